# The bugs of Cilium v1.20.2 that --quick finds, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file; only the reasons and one `intermittent` were added.
format: 2
extends: built-in
run: {seed: 1, quick: true, suite: proxy, feature: [DualStack, EndpointControllers, EndpointSlices, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, NodePort, ServiceDNS, ServiceEnvironment, ServicePorts, SessionAffinity, TerminatingEndpoints, TrafficDistribution, TrafficPolicy, UDP, VirtualIP], catalogue: 31}
deviations:
- requirement: proxy-health-check-local-endpoints
  when: {allocateLoadBalancerNodePorts: false, externalTrafficPolicy: Local, terminatingEndpoints: none}
  from: [external, pod]
  to: healthCheckNodePort
  observed: no-answer
  reason: Without node ports, the health check node port stays closed until the Service has a load balancer IP. See ../defects/proxy-health-check-local-endpoints.md.
- requirement: proxy-health-check-port-retried
  when:
    afterFirstNode: true
    endpointOnNode: true
    endpointsChanged: true
    externalTrafficPolicy: Local
    unreadyEndpoints: some
  from: [external, pod]
  to: healthCheckNodePort
  observed: no-answer
  reason: A health check node port that was busy at first never opens. See ../defects/proxy-health-check-local-endpoints.md.
- requirement: proxy-affinity-backend-lost
  when: {endpointRemoved: true, sessionAffinity: ClientIP}
  observed: answered-by-non-endpoint
  reason: Clients stay with a pod that left their Service, if another Service still has it. See ../defects/proxy-affinity-backend-lost.md.
- requirement: proxy-affinity-backend-lost
  when: {readinessChanged: true, sessionAffinity: ClientIP}
  observed: answered-by-unready-endpoint
  reason: Clients stay with a pod that becomes unready. See ../defects/proxy-affinity-backend-lost.md.
- requirement: proxy-affinity-backend-lost
  when: {endpointRemoved: true, selector: set, sessionAffinity: ClientIP}
  to: nodePort
  observed: no-answer
  reason: Clients stay with a deleted pod if a leaked node port still has it, which happens only in some runs. See ../defects/proxy-affinity-backend-lost.md.
  intermittent: true
- requirement: proxy-internal-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local}
  to: loadBalancerIP
  observed: unbalanced
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-affinity-client-ip
  when: {onlyTerminating: true, sessionAffinity: ClientIP, terminatingEndpoints: some}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: affinity-lost
  reason: There is no session affinity while all endpoints are terminating. See ../defects/proxy-affinity-client-ip.md.
- requirement: proxy-internal-local-node-endpoints
  when: {internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: answered-by-remote-endpoint
  also: proxy-external-local-node-endpoints
  reason: Clients stay with a pod on another node when a traffic policy becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
- requirement: proxy-service-removed
  when: {deleted: true, externalTrafficPolicyChanged: true, type: LoadBalancer, updated: true}
  from: pod
  to: nodePort
  observed: answered-by-non-endpoint
  reason: A node port outlives its Service if externalTrafficPolicy changed from Local to Cluster.
- requirement: proxy-health-check-response
  when: {endpointOnNode: true, externalTrafficPolicy: Local, terminatingEndpoints: none}
  to: healthCheckNodePort
  observed: http-200
  reason: A pod is counted once for each Service port.
- requirement: proxy-internal-local-from-cluster
  when: {externalIPs: set, internalTrafficPolicy: Local}
  from: pod
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  when: {loadBalancerSourceRanges: set, selector: set}
  from: pod
  to: loadBalancerIP
  observed: answered
  reason: Source ranges do not apply to pods.
- requirement: proxy-external-local-silent
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  to: [externalIP, loadBalancerIP, nodePort]
  observed: refused
  reason: A node without local endpoints rejects external traffic.
- requirement: proxy-topology-hints-used
  when: {hints: set, internalTrafficPolicy: Local, trafficDistribution: set, type: LoadBalancer}
  from: external
  to: [loadBalancerIP, nodePort]
  observed: answered-by-wrong-endpoint
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when:
    appProtocol: set
    dualStack: true
    loadBalancerSourceRanges: set
    ports: several
    publishNotReadyAddresses: true
    sessionAffinity: ClientIP
    targetPort: name
    timedSession: true
    timeoutSeconds: set
    type: LoadBalancer
    updated: true
  from: external
  to: externalIP
  observed: no-answer
  reason: Source ranges also restrict external IPs.
