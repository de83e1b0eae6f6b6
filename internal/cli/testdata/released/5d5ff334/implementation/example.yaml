# Describes an implementation, for `conformance run --implementation FILE` and `conformance certify --implementation FILE`.
# `conformance init` writes a first one from what it observes.

# The submitter. `certify` requires all five fields; `run` requires none.
organization: Example, Inc.
project: my-proxy
version: 0.1.0
url: https://example.com/my-proxy
contact: ["@example"]                           # email addresses or handles

# The suites to run: allocation, apischema, proxy. Omit for all.
suites: [proxy]

# Component names, which appear in reports. Omit one to keep what the run detects.
# Use "name: x" in place of both for an implementation that is both API server and proxy.
dataPlane: {name: my-proxy, version: 0.1.0}
# controlPlane: {name: my-api-server, version: v1.37.1}

# Supported features; checks of others are not applicable. Omit for all. `conformance list` shows each requirement's feature and profile.
features: [VirtualIP, ServicePorts, NodePort, EndpointSlices, SessionAffinity, TrafficPolicy]

# Supported profiles. Each optional feature is also a profile. Omit for all.
# A Kubernetes distribution claims [distribution], and omits suites and features.
# profiles: [core, NodePort, SessionAffinity]

# Behavior where the specification leaves a choice. Checks test what you declare, and always what all values share.
declarations:
  affinity-scope: service                       # service or port: the scope of session affinity
  affinity-timer: refreshed                     # refreshed or fixed: whether a new connection restarts the affinity timeout
  affinity-timeout: settable                    # settable or fixed: whether timeoutSeconds is honored
  udp-flows: follow                             # follow or stay: whether connected UDP sockets follow endpoint and Service changes
  nodeless-endpoints: remote                    # remote or local: how a Local traffic policy treats an endpoint without nodeName
  proxy-health: port-10256                      # port-10256 or none: whether /healthz there reports proxy health and node draining
  no-endpoints: reject                          # reject or drop: traffic to a Service without endpoints
  internal-local-without-endpoints: drop        # reject or drop: traffic on a node without endpoints, with internalTrafficPolicy Local
  external-local-without-endpoints: reject      # reject or drop: the same with externalTrafficPolicy Local
  unused-port: reject                           # reject, drop or network: traffic to a cluster IP on a port that the Service lacks
  node-port-loopback: not-served                # served or not-served: node ports on loopback addresses
  hairpin: every-address                        # every-address, cluster-ip or not-served: whether a pod reaches itself through its Service
  host-access: served                           # served or not-served: access to Services from the host network
  load-balancers: none                          # service-controller, another-way or none: what provisions load balancers

# What your load balancer needs on a Service. Requires the LoadBalancer feature, and load-balancers other than none.
# loadBalancer:
#   class: example.com/my-balancer              # spec.loadBalancerClass; omit if yours is the default implementation
#   annotations: {example.com/address-pool: conformance}
#   singleAddressPool: {example.com/address-pool: single}   # selects a pool with one address, which one check exhausts
