# Three dual-stack nodes without a pod network or kube-proxy.
serviceCIDR: 10.96.0.0/16,fd00:10:96::/112
network: none
proxyMode: none
