# Cilium as setup.sh installs it. The report takes the version of the proxy from its image.
organization: conformance project (not its vendor)
project: cilium
version: v1.20.2
url: https://cilium.io
contact: [https://github.com/service-conformance/conformance/issues]
suites: [proxy]
features: [VirtualIP, ServicePorts, EndpointSlices, HeadlessService, TerminatingEndpoints, UDP, DualStack, NodePort, ExternalIPs,
  LoadBalancer, LoadBalancerSourceRanges, HealthCheckNodePort, SessionAffinity, TrafficPolicy, TrafficDistribution, ExternalName]
declarations:
  affinity-scope: port
  affinity-timer: refreshed
  affinity-timeout: settable
  no-endpoints: reject
  internal-local-without-endpoints: reject
  external-local-without-endpoints: reject
  unused-port: network
  nodeless-endpoints: local
  node-port-loopback: served
  hairpin: every-address
  host-access: served
  udp-flows: stay
  proxy-health: none
  load-balancers: none
