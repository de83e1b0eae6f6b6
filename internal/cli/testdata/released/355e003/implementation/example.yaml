# What an implementation says of itself, for `conformance run --implementation FILE` and `conformance certify --implementation FILE`.

# Who answers for it. `conformance certify` needs all five; a file without them is good for `run`.
organization: Example, Inc.
project: my-proxy
version: 0.1.0
url: https://example.com/my-proxy
contact: ["@example"]                           # addresses or handles of people who can answer questions

# The suites that are about it: allocation, apischema, proxy. Leave it out for all.
suites: [proxy]

# The names in reports. Lists of known deviations (fixtures/expectations) are found by them: who writes a proxy keeps those of the API server, which is another
# implementation. Leave one out to keep what the run finds by itself. "name: x" instead of both is for one that is API server and proxy.
dataPlane: {name: my-proxy, version: 0.1.0}
# controlPlane: {name: my-api-server, version: v1.37.1}

# The features that are claimed; checks of others are not applicable. Leave it out to claim all. `conformance list` shows the feature of each requirement.
features: [VirtualIP, ServicePorts, NodePort, EndpointSlices, SessionAffinity, TrafficPolicy]

# The profiles that are claimed; checks of others are not applicable. Leave it out to claim all. Each optional feature is a profile, too: a list of profiles names
# those that are claimed. `conformance list` shows the profile of each requirement.
# profiles: [core, NodePort, SessionAffinity]

# What it does where the specification leaves room. Checks test it against this; what is left out is not asked for.
declarations:
  affinity-scope: service                       # service or port: what session affinity holds for
  affinity-timer: refreshed                     # refreshed or fixed: whether connections begin the sticky time anew
  affinity-timeout: settable                    # settable or fixed: whether timeoutSeconds of a Service sets the sticky time
  udp-flows: follow                             # follow or stay: what becomes of datagrams from one socket when endpoints or the Service change
  nodeless-endpoints: remote                    # remote or local: what an endpoint without the name of a node is under policy Local
  proxy-health: port-10256                      # port-10256 or none: whether /healthz there says that the proxy is well and the node stays
  no-endpoints: reject                          # reject or drop: what a client of a Service without endpoints meets
  internal-local-without-endpoints: drop        # reject or drop: the same under internalTrafficPolicy Local, on a node without endpoints
  external-local-without-endpoints: reject      # reject or drop: the same under externalTrafficPolicy Local
  unused-port: reject                           # reject, drop or network: a port of a cluster IP that the Service does not have
  node-port-loopback: not-served                # served or not-served: node ports on loopback addresses
  hairpin: every-address                        # every-address, cluster-ip or not-served: whether a backend reaches itself through its Service
  host-access: served                           # served or not-served: Services for processes in the host network of a node
  load-balancers: none                          # service-controller (that of cloud providers), another-way or none: what makes load balancers for Services without a class
