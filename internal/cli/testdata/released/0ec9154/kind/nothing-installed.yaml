# Neither kube-proxy nor kind's network: --kind-setup installs another proxy and network of pods.
serviceCIDR: 10.96.0.0/16,fd00:10:96::/112
proxyMode: none
network: none
