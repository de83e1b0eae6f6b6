# The bugs of Cilium v1.20.2 that --quick finds, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file from three runs with --quick --seed 1, and the reasons were added.
format: 2
run: {seed: 1, quick: true, suite: proxy, feature: [DualStack, EndpointControllers, EndpointSlices, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, NodePort, ServiceDNS, ServiceEnvironment, ServicePorts, SessionAffinity, TerminatingEndpoints, TrafficDistribution, TrafficPolicy, UDP, VirtualIP], catalogue: 32}
deviations:
- requirement: proxy-internal-local-node-endpoints
  reason: Clients stay with a pod on another node when a traffic policy becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
  failures:
  - {check: proxy-affinity-client-ip-11, requirement: proxy-external-local-node-endpoints, when: {externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, sessionAffinity: ClientIP, type: LoadBalancer, updated: true}, from: external, to: [externalIP, loadBalancerIP, nodePort], observed: answered-by-remote-endpoint}
  - {check: proxy-affinity-client-ip-11, when: {internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}, from: [node, pod], to: clusterIP, observed: answered-by-remote-endpoint}
  - {check: proxy-affinity-client-ip-9, requirement: proxy-external-local-node-endpoints, when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}, from: external, to: [externalIP, loadBalancerIP, nodePort], observed: answered-by-remote-endpoint}
  - {check: proxy-affinity-client-ip-9, when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}, from: [node, pod], to: clusterIP, observed: answered-by-remote-endpoint}
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a pod that left their Service, if another Service or a leaked node port still has it. See ../defects/proxy-affinity-backend-lost.md.
  failures:
  - {check: proxy-affinity-backend-lost-3, when: {endpointsChanged: true, ports: several, sessionAffinity: ClientIP, type: NodePort}, from: external, to: nodePort, observed: answered-by-non-endpoint}
  - {check: proxy-affinity-client-ip-11, when: {endpointsChanged: true, externalIPs: set, hints: set, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: [external, node], to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: answered-by-non-endpoint}
  - {check: proxy-affinity-client-ip-9, when: {endpointsChanged: true, externalIPs: set, ipMode: Proxy, sessionAffinity: ClientIP, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: answered-by-non-endpoint, intermittent: true}
  - {check: proxy-external-local-node-endpoints-7, requirement: proxy-service-recreated, when: {endpointsChanged: true, externalIPs: set, hints: set, internalTrafficPolicy: Local, loadBalancerSourceRanges: set, recreated: true, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-non-endpoint}
  - {check: proxy-internal-local-node-endpoints-6, when: {dualStack: true, endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, hints: set, ipMode: Proxy, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: pod, to: clusterIP, observed: answered-by-non-endpoint, intermittent: true}
- requirement: proxy-affinity-backend-lost
  reason: Clients stay with a pod that becomes unready. See ../defects/proxy-affinity-backend-lost.md.
  failures:
  - {check: proxy-affinity-backend-lost-2, when: {endpointsChanged: true, ports: several, sessionAffinity: ClientIP, type: NodePort, unreadyEndpoints: some}, from: external, to: nodePort, observed: answered-by-unready-endpoint}
- requirement: proxy-affinity-client-ip
  reason: There is no session affinity while all endpoints are terminating. See ../defects/proxy-affinity-client-ip.md.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {externalIPs: set, sessionAffinity: ClientIP, terminatingEndpoints: some}, to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-internal-local-node-endpoints-4, when: {dualStack: true, externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, ipMode: Proxy, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, terminatingEndpoints: some, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: node, to: clusterIP, observed: affinity-lost}
- requirement: proxy-health-check-local-endpoints
  reason: The health check node port stays closed if it was busy at first, or while a Service has neither node ports nor a load balancer IP. See ../defects/proxy-health-check-local-endpoints.md.
  failures:
  - {check: proxy-external-local-node-endpoints-5, when: {allocateLoadBalancerNodePorts: false, externalIPs: set, externalTrafficPolicy: Local, ipMode: Proxy, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: no-answer}
  - {check: proxy-health-check-local-endpoints-5, requirement: proxy-health-check-port-retried, when: {endpointsChanged: true, externalTrafficPolicy: Local, ports: several, type: LoadBalancer, unreadyEndpoints: some}, from: external, to: healthCheckNodePort, observed: no-answer}
- requirement: proxy-service-removed
  reason: A node port outlives its Service if externalTrafficPolicy changed from Local to Cluster.
  failures:
  - {check: proxy-external-local-node-endpoints-3, when: {deleted: true, dualStack: true, ports: several, trafficDistribution: set, type: LoadBalancer, updated: true}, from: pod, to: nodePort, observed: answered-by-non-endpoint}
- requirement: proxy-external-local-silent
  reason: A node without local endpoints rejects external traffic.
  failures:
  - {check: proxy-external-local-silent-1, when: {externalIPs: set, externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: [externalIP, loadBalancerIP, nodePort], observed: refused}
- requirement: proxy-health-check-per-family
  reason: The health check counts a pod once for each Service port, and counts the endpoints of both IP families together.
  failures:
  - {check: proxy-health-check-per-family-1, when: {dualStack: true, externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-response-1, requirement: proxy-health-check-response, when: {externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
- requirement: proxy-internal-local-from-cluster
  reason: internalTrafficPolicy also applies to in-cluster traffic to node ports and load balancer IPs.
  failures:
  - {check: proxy-internal-local-from-cluster-1, when: {externalIPs: set, internalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: pod, to: nodePort, observed: no-answer}
- requirement: proxy-internal-local-from-cluster
  reason: If both traffic policies are Local, in-cluster traffic to a load balancer IP reaches only local endpoints. See ../defects/proxy-external-local-from-cluster.md.
  failures:
  - {check: proxy-internal-local-from-cluster-2, when: {externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: [node, pod], to: loadBalancerIP, observed: unbalanced}
- requirement: proxy-loadbalancer-source-ranges-external-ips
  reason: Source ranges also restrict external IPs.
  failures:
  - {check: proxy-affinity-timeout-8, when: {appProtocol: set, dualStack: true, externalIPs: set, loadBalancerSourceRanges: set, ports: several, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
- requirement: proxy-loadbalancer-source-ranges-in-cluster
  reason: Source ranges do not apply to pods.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {appProtocol: set, dualStack: true, externalIPs: set, loadBalancerSourceRanges: set, ports: several, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, type: LoadBalancer, updated: true}, from: pod, to: loadBalancerIP, observed: answered}
  - {check: proxy-external-local-node-endpoints-7, when: {appProtocol: set, dualStack: true, externalIPs: set, externalTrafficPolicy: Local, hints: set, loadBalancerSourceRanges: set, localEndpoints: none, ports: several, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: pod, to: loadBalancerIP, observed: answered}
- requirement: proxy-topology-hints-used
  reason: internalTrafficPolicy Local turns off trafficDistribution for external traffic too.
  failures:
  - {check: proxy-affinity-timeout-5, when: {appProtocol: set, dualStack: true, endpointSlices: several, externalIPs: set, hints: set, internalTrafficPolicy: Local, protocol: UDP, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: NodePort}, from: external, to: externalIP, observed: answered-by-wrong-endpoint}
  - {check: proxy-affinity-timeout-5, requirement: proxy-traffic-distribution-same-zone, when: {appProtocol: set, dualStack: true, externalIPs: set, hints: set, internalTrafficPolicy: Local, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, trafficDistribution: set, type: NodePort}, from: external, to: externalIP, observed: answered-by-wrong-endpoint, intermittent: true}
  - {check: proxy-internal-local-node-endpoints-4, when: {hints: set, internalTrafficPolicy: Local, terminatingEndpoints: some, trafficDistribution: set, type: LoadBalancer}, from: external, to: [loadBalancerIP, nodePort], observed: answered-by-wrong-endpoint}
