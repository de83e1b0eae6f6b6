# What fixtures/minimalproxy claims: IPv4 cluster IPs for TCP and UDP.
organization: conformance project
project: minimalproxy
version: devel
url: https://github.com/service-conformance/conformance/tree/main/fixtures/minimalproxy
contact: [https://github.com/service-conformance/conformance/issues]
suites: [proxy]
dataPlane: {name: minimalproxy, version: devel}
features: [VirtualIP, ServicePorts, EndpointSlices, HeadlessService, TerminatingEndpoints, UDP]
declarations:
  unused-port: network
  hairpin: cluster-ip
  host-access: served
