# Calico's eBPF data plane as a replacement of kube-proxy. Where nothing is declared, checks demand what all values have in common.
organization: conformance project (not its vendor)
project: calico
version: v3.32.1
url: https://www.tigera.io/project-calico/
contact: [https://github.com/service-conformance/conformance/issues]
suites: [proxy]
dataPlane: {name: calico, version: v3.32.1}
# Not claimed is what clients outside reach: see README.md.
features: [VirtualIP, ServicePorts, EndpointSlices, HeadlessService, UDP, DualStack, SessionAffinity, TrafficPolicy,
  TrafficDistribution, ExternalName]
declarations:
  affinity-scope: port
  affinity-timer: fixed
  affinity-timeout: settable
  no-endpoints: reject
  udp-flows: follow
  hairpin: every-address
  host-access: served
  proxy-health: port-10256
