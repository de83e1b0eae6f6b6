# The bugs of Calico v3.32.1 that --quick finds, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file from six runs of --quick, and the reasons were added.
format: 3
seed: 1
catalogue: 33
deviations:
- requirement: proxy-affinity-timeout
  reason: Sessions end early with IPv6, with source ranges, and when any Service changes. See ../defects/proxy-affinity-timeout.md and the other reports on affinity there.
  checks:
  - proxy-affinity-client-ip-11
  - proxy-affinity-client-ip-9
  - proxy-affinity-timeout-6
  - proxy-affinity-timeout-7
  - proxy-affinity-timeout-8
- requirement: proxy-internal-local-node-endpoints
  reason: A session overrides a policy that becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
  checks:
  - proxy-affinity-client-ip-11
  - proxy-affinity-client-ip-9
- requirement: proxy-external-local-node-endpoints
  reason: externalTrafficPolicy Local does not apply to external IPs, and a session overrides it on other addresses. See ../defects/proxy-external-local-node-endpoints.md.
  checks:
  - proxy-affinity-client-ip-11
  - proxy-affinity-client-ip-9
  - proxy-affinity-timeout-5
  - proxy-external-ip-shared-1
  - proxy-external-local-client-address-1
  - proxy-external-local-cluster-ip-type-1
  - proxy-external-local-drops-1
  - proxy-external-local-from-cluster-1
  - proxy-external-local-node-endpoints-1
  - proxy-external-local-node-endpoints-2
  - proxy-external-local-node-endpoints-3
  - proxy-external-local-node-endpoints-5
  - proxy-external-local-node-endpoints-6
  - proxy-external-local-node-endpoints-7
  - proxy-external-policy-scope-1
  - proxy-health-check-healthy-serves-1
  - proxy-internal-local-node-endpoints-4
  - proxy-internal-local-node-endpoints-6
- requirement: proxy-external-local-silent
  reason: externalTrafficPolicy Local does not apply to external IPs, and a session overrides it on other addresses. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-internal-policy-scope
  reason: internalTrafficPolicy Local drops node port traffic to other nodes, and so does an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
  checks:
  - proxy-affinity-client-ip-11
  - proxy-affinity-client-ip-9
  - proxy-affinity-timeout-5
  - proxy-affinity-timeout-8
  - proxy-external-local-node-endpoints-5
  - proxy-internal-local-node-endpoints-4
  - proxy-internal-local-node-endpoints-6
  - proxy-internal-policy-scope-1
  - proxy-policies-independent-1
- requirement: proxy-internal-local-from-cluster
  reason: internalTrafficPolicy Local drops node port traffic to other nodes, and so does an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-affinity-backend-added
  reason: A change to any Service ends sessions through a node port. See ../defects/proxy-affinity-backend-added.md.
  checks:
  - proxy-affinity-backend-added-1
- requirement: proxy-loadbalancer-reachable
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
  checks:
  - proxy-affinity-client-ip-11
  - proxy-affinity-timeout-8
- requirement: proxy-loadbalancer-source-ranges-external-ips
  reason: These cases have source ranges, which also restrict external IPs, or an endpoint without nodeName.
- requirement: proxy-health-check-local-endpoints
  intermittent: true
  reason: In one run, a health check node port did not answer. The cause has not been investigated.
  checks:
  - proxy-internal-local-node-endpoints-4
- requirement: proxy-affinity-client-ip
  reason: A change to any Service ends sessions through a node port. See ../defects/proxy-affinity-backend-added.md.
  checks:
  - proxy-affinity-client-ip-10
- requirement: proxy-outside-backends
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
  checks:
  - proxy-outside-backends-1
- requirement: proxy-topology-hints-used
  reason: A node port drops external traffic if endpoints have zone hints. The cause has not been investigated.
- requirement: proxy-source-port-shared
  reason: With connect-time translation, the kernel rejects a second connection from one port to one backend, so the check is inconclusive.
  checks:
  - proxy-redirect-transparent-2
- requirement: proxy-udp-flow-follows-endpoints
  intermittent: true
  reason: In one run, external UDP flows through the node of the remaining endpoint stayed unreachable. The cause has not been found.
