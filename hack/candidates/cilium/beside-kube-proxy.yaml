# Cilium that does not replace kube-proxy, which is beside it. Where the two differ in what is to be declared, nothing is: checks demand what all values have in common.
organization: conformance project (not its vendor)
project: cilium
version: v1.20.2
url: https://cilium.io
contact: [https://github.com/service-conformance/conformance/issues]
suites: [proxy]
dataPlane: {name: cilium-beside-kube-proxy, version: v1.20.2}
features: [VirtualIP, ServicePorts, EndpointSlices, HeadlessService, TerminatingEndpoints, UDP, DualStack, NodePort, ExternalIPs,
  LoadBalancer, LoadBalancerSourceRanges, HealthCheckNodePort, SessionAffinity, TrafficPolicy, TrafficDistribution, ExternalName]
declarations:
  affinity-scope: port
  affinity-timer: refreshed
  affinity-timeout: settable
  no-endpoints: reject
  node-port-loopback: served
  hairpin: every-address
  host-access: served
  proxy-health: port-10256
  load-balancers: service-controller
