# Dual-stack with IPv4 first, and kube-proxy in nftables mode.
serviceCIDR: 10.96.0.0/20,fd00:10:96::/112
proxyMode: nftables
