# Written by "conformance init" from what it observed. Review it: checks test what it claims and declares.

# The submitter. Uncomment and fill in all five fields for "conformance certify".
# organization: Example, Inc.
# project: my-distribution
# version: 1.0.0
# url: https://example.com/my-distribution
# contact: ["@example"]

# IP families: IPv4 (Service CIDR 10.96.0.0/16).
# The profiles to test. A few basic checks of each were run, so certify may still find failures.
profiles: [distribution]
# These also work, and can be added. Some need more than one cluster to be tested completely.
#   DryRun, ExternalIPs, FieldValidation, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, OpenAPI, ServerSideApply, ServiceCIDR, ServiceEnvironment, Warnings
# These were not seen to work:
#   DualStack: not observed: kubernetes does not offer the capability dual-stack (needs a dual-stack cluster, such as --service-cidr 10.96.0.0/16,fd00:10:96::/112)
#   SCTP: not observed: kubernetes does not offer the capability sctp (needs --tier lab, on a kernel with SCTP)
#   TrafficDistribution: not observed: the check needs three nodes, two of them in the same zone (label topology.kubernetes.io/zone) (needs three nodes in two zones)

# Behavior where the specification leaves a choice.
declarations:
  # Whether session affinity applies per port or to the whole Service: port or service.
  affinity-scope: port
  # Whether timeoutSeconds sets the affinity timeout, or the proxy uses a fixed value: settable or fixed.
  affinity-timeout: settable
  # Whether each connection refreshes the affinity timeout, or it is fixed at the first: refreshed or fixed.
  affinity-timer: refreshed
  # What happens to traffic with externalTrafficPolicy Local at a node without endpoints: reject or drop.
  external-local-without-endpoints: drop
  # The Service addresses through which a backend can reach itself: every-address or cluster-ip or not-served.
  hairpin: every-address
  # Whether processes in the host network of a node reach Services: served or not-served.
  host-access: served
  # What happens to traffic with internalTrafficPolicy Local on a node without endpoints: reject or drop.
  internal-local-without-endpoints: drop
  # What provisions load balancers for Services without loadBalancerClass: service-controller or another-way or none.
  # load-balancers:  # not observed: it provisions a load balancer, which may cost money and affect other workloads (needs --allow-disruptive)
  # What happens to traffic for a Service without endpoints: reject or drop.
  no-endpoints: reject
  # Whether node ports are served on loopback addresses: served or not-served.
  node-port-loopback: served
  # Whether an endpoint without nodeName is remote or local to every node with a Local traffic policy: remote or local.
  nodeless-endpoints: remote
  # Whether the proxy serves a health endpoint on port 10256: port-10256 or none.
  proxy-health: port-10256
  # Whether active UDP flows follow endpoint changes or connected sockets stay with their backend until it is gone: follow or stay.
  udp-flows: follow
  # What happens to traffic for a port of the cluster IP that the Service does not define: reject or drop or network.
  unused-port: network
organization: conformance project (not its vendor)
project: kind
version: v1.37.1
url: https://kubernetes.io
contact: [https://github.com/service-conformance/conformance/issues]
