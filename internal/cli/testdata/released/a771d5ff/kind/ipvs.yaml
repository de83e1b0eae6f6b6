# ipvs mode; the kernel of the container engine must have IPVS.
serviceCIDR: 10.96.0.0/16
proxyMode: ipvs
