# Both families, IPv4 first, and the mode of kube-proxy that is to become the usual one.
serviceCIDR: 10.96.0.0/20,fd00:10:96::/112
proxyMode: nftables
