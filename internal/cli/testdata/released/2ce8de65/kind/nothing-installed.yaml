# Without kube-proxy and kind's pod network. Use --kind-setup to install replacements.
serviceCIDR: 10.96.0.0/16,fd00:10:96::/112
proxyMode: none
network: none
