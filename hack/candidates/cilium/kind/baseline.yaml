# The bugs of Cilium v1.20.2, for --expectations. ../README.md has their source lines.
# The entries are from `conformance report baseline`, and were edited to fit those causes. They cover --smoke and --quick, but not a full run.
format: 2
extends: built-in
deviations:
- requirement: proxy-service-removed
  when: {recreated: true}
  from: [node, pod]
  to: clusterIP
  observed: answered-by-non-endpoint
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-service-removed
  when: {deleted: true, externalTrafficPolicyChanged: true}
  from: [external, pod]
  to: nodePort
  observed: answered-by-non-endpoint
  reason: A node port outlives its Service if externalTrafficPolicy changed from Local to Cluster.
- requirement: proxy-service-removed
  when: {recreated: true}
  from: [node, pod]
  to: clusterIP
  observed: no-answer
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-nodeport-reachable
  when: {externalIPs: set, ports: several, recreated: true, type: NodePort, updated: true}
  from: [external, pod]
  to: [externalIP, nodePort]
  observed: answered-by-non-endpoint
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-nodeport-reachable
  when: {endpointsChanged: true, externalIPs: set, ports: several, recreated: true, type: NodePort}
  from: [external, pod]
  to: [externalIP, nodePort]
  observed: no-answer
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-endpoint-slices-joined
  when: {endpointsChanged: true}
  from: [node, pod]
  to: clusterIP
  observed: no-answer
  reason: An endpoint removed from one EndpointSlice is dropped even if another lists it. See ../defects/proxy-endpoint-duplicate.md.
- requirement: proxy-endpoint-port-name-matched
  when: {endpointSlices: several}
  from: [node, pod]
  to: clusterIP
  observed: answered-by-wrong-endpoint
  reason: An unnamed Service port also routes to endpoint ports that have a name, and a named one to those that have none.
- requirement: proxy-health-check-local-endpoints
  when: {externalTrafficPolicy: Local}
  to: healthCheckNodePort
  observed: no-answer
  reason: A health check node port stays closed if it was busy at first, or has neither node ports nor a load balancer IP beside it.
- requirement: proxy-loadbalancer-address-shared
  when: {updated: true}
  from: [external, pod]
  to: loadBalancerIP
  observed: answered-by-previous-service
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-loadbalancer-address-shared
  when: {ports: several, type: LoadBalancer, updated: true}
  from: [node, pod]
  to: clusterIP
  observed: no-answer
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-loadbalancer-address-shared
  when: {ports: several, type: LoadBalancer, updated: true}
  from: pod
  to: clusterIP
  observed: answered
  reason: A Service that takes over an address or port is not served if the agent sees it before the former owner lets go. See ../defects/proxy-services-independent.md.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when: {loadBalancerSourceRanges: set}
  from: pod
  to: loadBalancerIP
  observed: answered
  reason: Source ranges do not apply to pods.
- requirement: proxy-externalname-not-proxied
  when: {ports: several, type: ExternalName}
  from: external
  to: externalIP
  observed: answered
  also: proxy-externalname-stops-proxying
  reason: External IPs of ExternalName Services are proxied.
- requirement: proxy-external-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local}
  to: loadBalancerIP
  observed: unbalanced
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints.
- requirement: proxy-external-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local, localEndpoints: none}
  to: loadBalancerIP
  observed: no-answer
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints.
- requirement: proxy-affinity-backend-lost
  when: {endpointsChanged: true, sessionAffinity: ClientIP}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: answered-by-non-endpoint
  reason: Clients stay with a pod that left their Service, if another Service or a leaked node port still has it.
- requirement: proxy-affinity-client-ip
  when: {onlyTerminating: true, sessionAffinity: ClientIP}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: affinity-lost
  reason: There is no session affinity while all endpoints are terminating.
- requirement: proxy-affinity-backend-lost
  when: {endpointsChanged: true, sessionAffinity: ClientIP, unreadyEndpoints: some}
  from: external
  to: nodePort
  observed: answered-by-unready-endpoint
  reason: Clients stay with a pod that becomes unready. See ../defects/proxy-affinity-backend-lost.md.
- requirement: proxy-traffic-distribution-same-zone
  when: {hints: set, internalTrafficPolicy: Local, trafficDistribution: set}
  from: external
  observed: answered-by-wrong-endpoint
  also: [proxy-ready-unset-used, proxy-topology-hints-used, proxy-traffic-distribution-same-node]
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
- requirement: proxy-headless-label
  to: clusterIP
  observed: no-answer
  reason: Services with the headless label are ignored.
- requirement: proxy-external-ip-from-node
  to: externalIP
  observed: no-answer
  also: proxy-external-ip-from-pod
  reason: Socket load balancing does not translate external IPs.
- requirement: proxy-other-traffic-unaffected
  observed: wrong-value
  reason: A direct connection to a pod is dropped if its source port has just reached that pod through an external IP. Compare https://github.com/cilium/cilium/issues/37566.
- requirement: proxy-health-check-response
  when: {externalTrafficPolicy: Local}
  to: healthCheckNodePort
  observed: http-200
  reason: A pod is counted once for each Service port.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local}
  from: [node, pod]
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local}
  from: [node, pod]
  to: [loadBalancerIP, nodePort]
  observed: unbalanced
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
- requirement: proxy-internal-local-from-cluster
  when: {hints: set, internalTrafficPolicy: Local, trafficDistribution: set}
  to: [externalIP, loadBalancerIP, nodePort]
  observed: answered-by-wrong-endpoint
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  when: {loadBalancerSourceRanges: set}
  from: [node, pod]
  to: loadBalancerIP
  observed: answered
  reason: Source ranges do not apply to pods.
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  when: {loadBalancerSourceRanges: set}
  from: external
  to: externalIP
  observed: no-answer
  also: proxy-loadbalancer-source-ranges-external-ips
  reason: Source ranges also restrict external IPs.
- requirement: proxy-topology-hints-incomplete
  when: {trafficDistribution: set}
  from: [node, pod]
  to: clusterIP
  observed: unbalanced
  reason: The cause is not known.
- requirement: proxy-endpoint-address-reused
  when: {endpointSlices: several, terminatingEndpoints: some}
  to: clusterIP
  observed: unbalanced
  reason: Of two endpoints with the same address, the last one wins.
- requirement: proxy-endpoint-duplicate
  when: {endpointSlices: several, endpointsChanged: true}
  to: clusterIP
  observed: unbalanced
  reason: An endpoint removed from one EndpointSlice is dropped even if another lists it. See ../defects/proxy-endpoint-duplicate.md.
- requirement: proxy-topology-hints-used
  when: {hints: set, trafficDistribution: set}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: answered-by-wrong-endpoint
  also: proxy-traffic-distribution-node-falls-back
  reason: Hints are ignored with PreferSameNode, and with internalTrafficPolicy Local. See ../defects/proxy-topology-hints-used.md.
- requirement: proxy-external-local-silent
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  to: [externalIP, loadBalancerIP, nodePort]
  observed: refused
  reason: A node without local endpoints rejects external traffic.
- requirement: proxy-udp-flow-follows-endpoints
  when: {connection: reused, endpointsChanged: true, externalIPs: set, protocol: UDP, type: LoadBalancer}
  from: external
  to: [externalIP, loadBalancerIP, nodePort]
  observed: answered-by-non-endpoint
  reason: A UDP flow keeps reaching an endpoint that was removed.

# That report lacks these two effects of a leaked node port, which show only in some runs.
- requirement: proxy-health-check-local-endpoints
  to: healthCheckNodePort
  observed: answered-by-non-endpoint
  intermittent: true
  reason: A leaked node port takes the traffic of a health check node port with its number.
- requirement: proxy-affinity-backend-lost
  when: {endpointsChanged: true, sessionAffinity: ClientIP}
  observed: no-answer
  intermittent: true
  reason: Clients stay with a deleted pod if a leaked node port still has it.

# Only checks that are newer than the report find this.
- requirement: proxy-internal-local-node-endpoints
  when: {internalTrafficPolicy: Local, internalTrafficPolicyChanged: true, sessionAffinity: ClientIP}
  to: clusterIP
  observed: answered-by-remote-endpoint
  reason: Clients stay with a pod on another node when a traffic policy becomes Local, if another address still leads to that pod.
- requirement: proxy-external-local-node-endpoints
  when: {externalTrafficPolicy: Local, externalTrafficPolicyChanged: true, sessionAffinity: ClientIP}
  from: external
  to: [externalIP, loadBalancerIP, nodePort]
  observed: answered-by-remote-endpoint
  reason: Clients stay with a pod on another node when a traffic policy becomes Local, if another address still leads to that pod.
