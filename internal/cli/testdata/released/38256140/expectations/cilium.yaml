# The bugs of Cilium v1.20.2 that run.sh --quick finds, for --expectations. ../README.md has their source lines.
extends: built-in
deviations:
- requirement: proxy-service-removed
  when: {deleted: true, updated: true}
  to: nodePort
  observed: answered-by-non-endpoint
  reason: A node port outlives its Service if externalTrafficPolicy changed from Local to Cluster.
- requirement: proxy-affinity-backend-lost
  when: {endpointsChanged: true, sessionAffinity: ClientIP}
  observed: [answered-by-non-endpoint, no-answer]
  reason: Clients stay with a pod that left their Service or was deleted, if another Service or a leaked node port still has it.
- requirement: proxy-affinity-backend-lost
  when: {endpointsChanged: true, sessionAffinity: ClientIP, unreadyEndpoints: some}
  observed: answered-by-unready-endpoint
  reason: Clients stay with a pod that becomes unready.
- requirement: proxy-affinity-client-ip
  when: {sessionAffinity: ClientIP, terminatingEndpoints: some}
  observed: affinity-lost
  reason: There is no session affinity while all endpoints are terminating.
- requirement: proxy-external-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local}
  to: loadBalancerIP
  observed: [no-answer, unbalanced]
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints.
# The first bug of this file can hit any Service, so this entry has no condition. It hides other bugs that close the port or lead it to a pod.
- requirement: proxy-health-check-local-endpoints
  to: healthCheckNodePort
  observed: [answered-by-non-endpoint, no-answer]
  reason: A health check node port stays closed if it was busy at first, or has neither node ports nor a load balancer IP beside it. A leaked node port with its number takes its traffic.

# These break only a SHOULD, so the run passes without them. Listing them saves the time to shrink their failures.
- requirement: proxy-health-check-response
  to: healthCheckNodePort
  observed: http-200
  reason: A pod is counted once for each Service port.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local}
  from: [node, pod]
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when: {loadBalancerSourceRanges: set}
  to: externalIP
  observed: no-answer
  reason: Source ranges also restrict external IPs.
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  when: {loadBalancerSourceRanges: set}
  to: loadBalancerIP
  observed: answered
  reason: Source ranges do not apply to pods.
- requirement: proxy-external-local-silent
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  observed: refused
  reason: A node without local endpoints rejects external traffic.
- requirement: proxy-topology-hints-used
  when: {hints: set, trafficDistribution: set}
  observed: answered-by-wrong-endpoint
  reason: Hints are ignored with PreferSameNode, and with internalTrafficPolicy Local.
- requirement: proxy-traffic-distribution-same-zone
  when: {internalTrafficPolicy: Local, trafficDistribution: set}
  observed: answered-by-wrong-endpoint
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
