# The bugs of Cilium v1.20.2 that --smoke and --quick find, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file from runs of both, and the reasons were added.
format: 3
seed: 1
catalogue: 34
deviations:
- requirement: proxy-internal-local-node-endpoints
  reason: Clients stay with a pod on another node when a traffic policy becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
  also: proxy-external-local-node-endpoints
  checks:
  - proxy-affinity-client-ip-11
  - proxy-affinity-client-ip-9
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a pod that left their Service, if another Service or a leaked node port still has it. See ../defects/proxy-affinity-backend-lost.md.
  also: [proxy-affinity-client-ip, proxy-health-check-local-endpoints]
  checks:
  - proxy-affinity-backend-lost-3
  - proxy-affinity-client-ip-11
  - proxy-external-local-node-endpoints-7
- requirement: proxy-affinity-backend-lost
  intermittent: true
  reason: Clients stay with a pod that left their Service, if another Service or a leaked node port still has it. See ../defects/proxy-affinity-backend-lost.md.
  also: proxy-affinity-client-ip
  checks:
  - proxy-affinity-client-ip-9
  - proxy-internal-local-node-endpoints-6
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a pod that becomes unready. See ../defects/proxy-affinity-backend-lost.md.
  checks:
  - proxy-affinity-backend-lost-2
- requirement: proxy-affinity-client-ip
  reason: There is no session affinity while all endpoints are terminating. See ../defects/proxy-affinity-client-ip.md.
  checks:
  - proxy-affinity-client-ip-11
  - proxy-internal-local-node-endpoints-4
- requirement: proxy-health-check-local-endpoints
  reason: The health check node port stays closed if it was busy at first, or while a Service has neither node ports nor a load balancer IP. See ../defects/proxy-health-check-local-endpoints.md.
  checks:
  - proxy-external-local-node-endpoints-5
- requirement: proxy-health-check-port-retried
  reason: The health check node port stays closed if it was busy at first, or while a Service has neither node ports nor a load balancer IP. See ../defects/proxy-health-check-local-endpoints.md.
- requirement: proxy-service-removed
  reason: A node port outlives its Service if externalTrafficPolicy changed from Local to Cluster.
  checks:
  - proxy-external-local-node-endpoints-3
  - proxy-service-removed-4
- requirement: proxy-external-local-silent
  reason: A node without local endpoints rejects external traffic.
- requirement: proxy-health-check-per-family
  reason: The health check counts a pod once for each Service port, and counts the endpoints of both IP families together.
- requirement: proxy-health-check-response
  reason: The health check counts a pod once for each Service port, and counts the endpoints of both IP families together.
- requirement: proxy-internal-local-from-cluster
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
- requirement: proxy-internal-local-from-cluster
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  reason: Source ranges also restrict external IPs.
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  reason: Source ranges do not apply to pods.
- requirement: proxy-topology-hints-used
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
- requirement: proxy-traffic-distribution-same-zone
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
- requirement: proxy-endpoint-port-name-matched
  reason: An unnamed Service port also routes to named endpoint ports, and a named one to unnamed ones.
  checks:
  - proxy-endpoint-port-name-matched-1
- requirement: proxy-externalname-not-proxied
  reason: External IPs of ExternalName Services are proxied.
  checks:
  - proxy-externalname-not-proxied-1
- requirement: proxy-services-independent
  reason: Two Services cannot swap ports on a shared IP. See ../defects/proxy-services-independent.md.
  also: [proxy-captures-port, proxy-clusterip-reachable, proxy-udp-forwarded]
  checks:
  - proxy-loadbalancer-address-shared-3
- requirement: proxy-external-ip-from-pod
  reason: Socket load balancing does not translate external IPs, on purpose.
- requirement: proxy-external-ip-from-node
  reason: Socket load balancing does not translate external IPs, on purpose.
- requirement: proxy-udp-flow-follows-endpoints
  reason: An external client's UDP flow keeps reaching an endpoint that was removed. The cause has not been investigated.
- requirement: proxy-source-port-shared
  reason: With connect-time translation, the kernel rejects a second connection from one port to one backend, so the check is inconclusive.
  checks:
  - proxy-redirect-transparent-2
- requirement: proxy-externalname-stops-proxying
  reason: 'With type: ExternalName, the external IP is still proxied when a Service''s type becomes ExternalName.'
  checks:
  - proxy-externalname-stops-proxying-1
- requirement: proxy-other-traffic-unaffected
  reason: A direct connection to a pod is dropped if its source port has just reached that pod through an external IP.
- requirement: proxy-endpoint-address-reused
  observed: unbalanced
  reason: The proxy does not send traffic to an IP that is ready in one EndpointSlice and terminating in another.
- requirement: proxy-endpoint-duplicate
  observed: unbalanced
  reason: An endpoint that leaves one EndpointSlice gets no traffic, although another lists it.
- requirement: proxy-headless-label
  observed: no-answer
  reason: With the label service.kubernetes.io/headless, a Service that has a cluster IP is not proxied.
- requirement: proxy-traffic-distribution-node-falls-back
  observed: answered-by-wrong-endpoint
  reason: The proxy does not fall back to the zone, then to all endpoints, with trafficDistribution PreferSameNode.
- requirement: proxy-endpoint-address-reused
  reason: The proxy does not send traffic to an IP that is ready in one EndpointSlice and terminating in another.
  checks:
  - proxy-endpoint-address-reused-1
- requirement: proxy-endpoint-duplicate
  reason: An endpoint that leaves one EndpointSlice gets no traffic, although another lists it.
  checks:
  - proxy-endpoint-duplicate-1
- requirement: proxy-external-ip-from-node
  reason: Socket load balancing does not translate external IPs, on purpose.
  checks:
  - proxy-external-ip-from-node-1
- requirement: proxy-external-ip-from-pod
  reason: Socket load balancing does not translate external IPs, on purpose.
  checks:
  - proxy-external-ip-from-pod-1
- requirement: proxy-external-local-silent
  reason: A node without local endpoints rejects external traffic.
  checks:
  - proxy-external-local-silent-1
- requirement: proxy-headless-label
  reason: With the label service.kubernetes.io/headless, a Service that has a cluster IP is not proxied.
  checks:
  - proxy-headless-label-1
- requirement: proxy-health-check-per-family
  reason: The health check counts a pod once for each Service port, and counts the endpoints of both IP families together.
  checks:
  - proxy-health-check-per-family-1
- requirement: proxy-health-check-port-retried
  reason: The health check node port stays closed if it was busy at first, or while a Service has neither node ports nor a load balancer IP. See ../defects/proxy-health-check-local-endpoints.md.
  checks:
  - proxy-health-check-local-endpoints-5
- requirement: proxy-health-check-response
  reason: The health check counts a pod once for each Service port, and counts the endpoints of both IP families together.
  checks:
  - proxy-health-check-response-1
- requirement: proxy-internal-local-from-cluster
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
  checks:
  - proxy-internal-local-from-cluster-1
  - proxy-internal-local-from-cluster-2
- requirement: proxy-loadbalancer-source-ranges-external-ips
  reason: Source ranges also restrict external IPs.
  checks:
  - proxy-loadbalancer-source-ranges-external-ips-1
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  reason: Source ranges do not apply to pods.
  checks:
  - proxy-loadbalancer-source-ranges-in-cluster-1
- requirement: proxy-traffic-distribution-node-falls-back
  reason: The proxy does not fall back to the zone, then to all endpoints, with trafficDistribution PreferSameNode.
  checks:
  - proxy-traffic-distribution-node-falls-back-1
- requirement: proxy-loadbalancer-address-shared
  reason: Two Services cannot swap ports on a shared IP. See ../defects/proxy-services-independent.md.
