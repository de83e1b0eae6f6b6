# The bugs of Cilium v1.20.2 that --quick finds, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file from the published report; only the reasons were added, and untriaged bugs removed.
format: 2
extends: built-in
run: {seed: 1, slow: true, suite: proxy, feature: [DualStack, EndpointControllers, EndpointSlices, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, NodePort, ServiceDNS, ServiceEnvironment, ServicePorts, SessionAffinity, TerminatingEndpoints, TrafficDistribution, TrafficPolicy, UDP, VirtualIP], catalogue: 31}
deviations:
- requirement: proxy-health-check-local-endpoints
  when: {allocateLoadBalancerNodePorts: false, externalTrafficPolicy: Local, terminatingEndpoints: none}
  from: [external, pod]
  to: healthCheckNodePort
  observed: no-answer
  reason: Without node ports, the health check node port stays closed until the Service has a load balancer IP. See ../defects/proxy-health-check-local-endpoints.md.
- requirement: proxy-health-check-port-retried
  reason: A health check node port that was busy at first never opens. See ../defects/proxy-health-check-local-endpoints.md.
  failures: []
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a pod that left their Service, if another Service still has it. See ../defects/proxy-affinity-backend-lost.md.
  failures:
  - {check: proxy-affinity-backend-lost-3, when: {endpointsChanged: true, ports: several, sessionAffinity: ClientIP, type: NodePort}, from: external, to: nodePort, observed: answered-by-non-endpoint}
  - {check: proxy-affinity-client-ip-11, when: {endpointsChanged: true, externalIPs: set, sessionAffinity: ClientIP, type: LoadBalancer, updated: true}, from: [external, node], to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: answered-by-non-endpoint}
  - {check: proxy-affinity-client-ip-9, when: {endpointsChanged: true, externalIPs: set, sessionAffinity: ClientIP, updated: true}, from: external, to: externalIP, observed: answered-by-non-endpoint}
  - {check: proxy-internal-local-node-endpoints-6, when: {dualStack: true, endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, hints: set, ipMode: Proxy, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: pod, to: clusterIP, observed: answered-by-non-endpoint}
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a pod that becomes unready. See ../defects/proxy-affinity-backend-lost.md.
  failures:
  - {check: proxy-affinity-backend-lost-2, when: {endpointsChanged: true, ports: several, sessionAffinity: ClientIP, type: NodePort, unreadyEndpoints: some}, from: external, to: nodePort, observed: answered-by-unready-endpoint}
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a deleted pod if a leaked node port still has it, which happens only in some runs. See ../defects/proxy-affinity-backend-lost.md.
  failures: []
- requirement: proxy-internal-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local}
  to: loadBalancerIP
  observed: unbalanced
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-affinity-client-ip
  reason: There is no session affinity while all endpoints are terminating. See ../defects/proxy-affinity-client-ip.md.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {endpointSlices: several, externalIPs: set, externalTrafficPolicy: Local, hints: set, internalTrafficPolicy: Local, ports: several, sessionAffinity: ClientIP, terminatingEndpoints: some, trafficDistribution: set}, to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-every-way-16, when: {allocateLoadBalancerNodePorts: false, appProtocol: set, endpointSlices: several, endpointsChanged: true, externalIPs: set, internalTrafficPolicy: Local, ipFamily: IPv6, ipMode: Proxy, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, terminatingEndpoints: some, timeoutSeconds: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: affinity-lost}
  - {check: proxy-every-way-22, when: {appProtocol: set, dualStack: true, endpointsChanged: true, sessionAffinity: ClientIP, terminatingEndpoints: some, trafficDistribution: set, type: NodePort, updated: true}, to: [clusterIP, nodePort], observed: affinity-lost}
  - {check: proxy-every-way-4, requirement: proxy-condition-unset, when: {dualStack: true, sessionAffinity: ClientIP, terminatingEndpoints: some, timeoutSeconds: set}, from: pod, to: clusterIP, observed: affinity-lost}
  - {check: proxy-internal-local-node-endpoints-4, when: {sessionAffinity: ClientIP, terminatingEndpoints: some}, from: [node, pod], to: clusterIP, observed: affinity-lost}
- requirement: proxy-internal-local-node-endpoints
  when: {internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: answered-by-remote-endpoint
  also: proxy-external-local-node-endpoints
  reason: Clients stay with a pod on another node when a traffic policy becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
- requirement: proxy-service-removed
  reason: A node port outlives its Service if externalTrafficPolicy changed from Local to Cluster.
  failures:
  - {check: proxy-external-local-node-endpoints-3, when: {deleted: true, dualStack: true, ports: several, updated: true}, from: [external, pod], to: nodePort, observed: answered-by-non-endpoint}
  - {check: proxy-service-removed-1, when: {deleted: true, ports: several, type: NodePort, updated: true}, from: [external, pod], to: nodePort, observed: answered-by-non-endpoint}
  - {check: proxy-service-removed-3, when: {recreated: true}, from: [node, pod], to: clusterIP, observed: answered-by-non-endpoint}
  - {check: proxy-service-removed-3, when: {recreated: true}, from: [node, pod], to: clusterIP, observed: no-answer}
  - {check: proxy-services-independent-1, requirement: proxy-service-recreated, when: {ports: several, recreated: true}, from: [external, pod], to: [externalIP, loadBalancerIP, nodePort], observed: answered-by-non-endpoint}
  - {check: proxy-services-independent-1, when: {recreated: true}, from: [node, pod], to: clusterIP, observed: answered-by-non-endpoint}
- requirement: proxy-health-check-response
  reason: A pod is counted once for each Service port.
  failures:
  - {check: proxy-external-local-node-endpoints-5, requirement: proxy-health-check-local-endpoints, when: {externalIPs: set, externalTrafficPolicy: Local, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: no-answer}
  - {check: proxy-health-check-local-endpoints-5, requirement: proxy-health-check-local-endpoints, when: {endpointsChanged: true, externalTrafficPolicy: Local, ports: several, type: LoadBalancer, unreadyEndpoints: some}, from: external, to: healthCheckNodePort, observed: no-answer}
  - {check: proxy-health-check-response-1, when: {externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
- requirement: proxy-internal-local-from-cluster
  when: {externalIPs: set, internalTrafficPolicy: Local}
  from: pod
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  reason: Source ranges do not apply to pods.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {appProtocol: set, dualStack: true, externalIPs: set, loadBalancerSourceRanges: set, ports: several, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, type: LoadBalancer, updated: true}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-every-way-21, when: {allocateLoadBalancerNodePorts: false, dualStack: true, endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, hairpin: true, hints: set, ipFamily: IPv6, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-every-way-24, when: {allocateLoadBalancerNodePorts: false, appProtocol: set, externalIPs: set, loadBalancerSourceRanges: set, ports: several, sessionAffinity: ClientIP, type: LoadBalancer, unreadyEndpoints: some}, from: [node, pod], to: loadBalancerIP, observed: answered}
  - {check: proxy-every-way-26, when: {loadBalancerSourceRanges: set, ports: several, type: LoadBalancer, updated: true}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-every-way-4, when: {appProtocol: set, dualStack: true, externalIPs: set, externalTrafficPolicy: Local, hostNetwork: true, internalTrafficPolicy: Local, ipFamily: IPv6, loadBalancerSourceRanges: set, type: LoadBalancer}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-external-local-node-endpoints-7, when: {loadBalancerSourceRanges: set, type: LoadBalancer}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-loadbalancer-source-ranges-1, when: {externalIPs: set, loadBalancerSourceRanges: set, ports: several, type: LoadBalancer, updated: true}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-loadbalancer-source-ranges-3, when: {loadBalancerSourceRanges: set, ports: several, type: LoadBalancer}, from: [node, pod], to: loadBalancerIP, observed: answered}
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
  reason: Source ranges also restrict external IPs.
  failures:
  - {check: proxy-affinity-timeout-8, when: {appProtocol: set, dualStack: true, externalIPs: set, loadBalancerSourceRanges: set, ports: several, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-11, when: {allocateLoadBalancerNodePorts: false, endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, ipFamily: IPv6, loadBalancerSourceRanges: set, terminatingEndpoints: some, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-14, when: {allocateLoadBalancerNodePorts: false, endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, loadBalancerSourceRanges: set, protocol: UDP, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-15, when: {externalIPs: set, hints: set, internalTrafficPolicy: Local, ipMode: Proxy, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, unreadyEndpoints: some}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-17, when: {allocateLoadBalancerNodePorts: false, externalIPs: set, hints: set, internalTrafficPolicy: Local, loadBalancerSourceRanges: set, ports: several, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, unreadyEndpoints: some}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-20, when: {allocateLoadBalancerNodePorts: false, appProtocol: set, dualStack: true, endpointSlices: several, endpointsChanged: true, externalIPs: set, hints: set, loadBalancerSourceRanges: set, protocol: UDP, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-24, when: {allocateLoadBalancerNodePorts: false, appProtocol: set, externalIPs: set, loadBalancerSourceRanges: set, ports: several, sessionAffinity: ClientIP, type: LoadBalancer, unreadyEndpoints: some}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-4, when: {appProtocol: set, dualStack: true, externalIPs: set, externalTrafficPolicy: Local, hostNetwork: true, internalTrafficPolicy: Local, loadBalancerSourceRanges: set, type: LoadBalancer}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-every-way-8, when: {appProtocol: set, endpointsChanged: true, externalIPs: set, internalTrafficPolicy: Local, ipFamily: IPv6, loadBalancerSourceRanges: set, protocol: UDP, sessionAffinity: ClientIP, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-loadbalancer-source-ranges-1, when: {externalIPs: set, loadBalancerSourceRanges: set, ports: several, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
