# Calico as setup.sh installs it. The report takes the version of the proxy from its image.
organization: conformance project (not its vendor)
project: calico
version: v3.32.1
url: https://www.tigera.io/project-calico/
contact: [https://github.com/service-conformance/conformance/issues]
suites: [proxy]
features: [VirtualIP, ServicePorts, EndpointSlices, HeadlessService, UDP, DualStack, NodePort, ExternalIPs,
  LoadBalancer, LoadBalancerSourceRanges, HealthCheckNodePort, SessionAffinity, TrafficPolicy, TrafficDistribution, ExternalName]
declarations:
  affinity-scope: port
  affinity-timer: fixed
  affinity-timeout: settable
  no-endpoints: reject
  internal-local-without-endpoints: reject
  external-local-without-endpoints: reject
  udp-flows: follow
  hairpin: every-address
  host-access: served
  proxy-health: port-10256
  load-balancers: none
