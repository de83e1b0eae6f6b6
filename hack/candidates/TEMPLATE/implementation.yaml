# What my-proxy claims. fixtures/implementation.example.yaml has every field.
organization: Example
project: my-proxy
version: v1.0.0
url: https://example.com/my-proxy
contact: [conformance@example.com]
suites: [proxy]
dataPlane: {name: my-proxy, version: v1.0.0}
# The supported features. `conformance list` shows all of them; omit this line to claim all.
features: [VirtualIP, ServicePorts, EndpointSlices, HeadlessService, TerminatingEndpoints]
# Behavior where the specification leaves a choice. Without a declaration, checks require only what all choices share.
declarations: {}
