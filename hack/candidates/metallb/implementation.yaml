organization: conformance project (not its vendor)
project: metallb
version: v0.16.2
url: https://metallb.io
contact: [https://github.com/service-conformance/conformance/issues]
suites: [proxy]
profiles: [LoadBalancer, HealthCheckNodePort, NodePort] # the latter two are kube-proxy's, and load balancers lead to them
declarations:
  load-balancers: another-way # one node answers for an address on the link of the nodes
  # Of kube-proxy in iptables mode, which is beside it.
  proxy-health: port-10256
  node-port-loopback: served
loadBalancer:
  singleAddressPool: {metallb.io/address-pool: single}
