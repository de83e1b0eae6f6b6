# The bugs of Calico v3.32.1 that --quick finds, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file from two runs with --quick --seed 1, and the reasons were added.
format: 2
run: {seed: 1, quick: true, suite: proxy, feature: [DualStack, EndpointControllers, EndpointSlices, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, NodePort, ServiceDNS, ServiceEnvironment, ServicePorts, SessionAffinity, TrafficDistribution, TrafficPolicy, UDP, VirtualIP], catalogue: 32}
deviations:
- requirement: proxy-affinity-timeout
  reason: Sessions end early with IPv6, with source ranges, and when any Service changes. See ../defects/proxy-affinity-timeout.md and the other reports on affinity there.
  failures:
  - {check: proxy-affinity-client-ip-11, requirement: proxy-affinity-backend-added, when: {endpointsChanged: true, externalIPs: set, sessionAffinity: ClientIP, type: LoadBalancer}, from: external, to: nodePort, observed: affinity-lost, intermittent: true}
  - {check: proxy-affinity-client-ip-11, requirement: proxy-affinity-client-ip, when: {externalIPs: set, sessionAffinity: ClientIP}, from: [external, pod], to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-affinity-client-ip-9, requirement: proxy-affinity-backend-added, when: {dualStack: true, sessionAffinity: ClientIP, type: NodePort}, from: external, to: nodePort, observed: affinity-lost}
  - {check: proxy-affinity-client-ip-9, requirement: proxy-affinity-client-ip, when: {sessionAffinity: ClientIP}, from: [external, pod], to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-affinity-client-ip-9, requirement: proxy-nodeport-reachable, when: {sessionAffinity: ClientIP, type: NodePort}, from: external, to: nodePort, observed: affinity-lost, intermittent: true}
  - {check: proxy-affinity-timeout-6, requirement: proxy-affinity-client-ip, when: {dualStack: true, externalIPs: set, ipFamily: IPv6, sessionAffinity: ClientIP, timeoutSeconds: set, type: LoadBalancer}, from: [node, pod], to: clusterIP, observed: affinity-lost, intermittent: true}
  - {check: proxy-affinity-timeout-6, when: {sessionAffinity: ClientIP, timeoutSeconds: set}, to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-affinity-timeout-7, requirement: proxy-affinity-client-ip, when: {dualStack: true, protocol: UDP, sessionAffinity: ClientIP, timeoutSeconds: set}, from: external, to: nodePort, observed: affinity-lost}
  - {check: proxy-affinity-timeout-7, when: {dualStack: true, sessionAffinity: ClientIP, timeoutSeconds: set}, to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-affinity-timeout-7, requirement: proxy-affinity-timeout-default, when: {dualStack: true, sessionAffinity: ClientIP}, to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
  - {check: proxy-affinity-timeout-8, when: {externalIPs: set, sessionAffinity: ClientIP, timeoutSeconds: set}, to: [clusterIP, externalIP, loadBalancerIP, nodePort], observed: affinity-lost}
- requirement: proxy-internal-local-node-endpoints
  reason: A session overrides a policy that becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {endpointsChanged: true, internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}, from: node, to: clusterIP, observed: answered-by-remote-endpoint}
  - {check: proxy-affinity-client-ip-9, when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}, from: [node, pod], to: clusterIP, observed: answered-by-remote-endpoint}
- requirement: proxy-external-local-node-endpoints
  reason: externalTrafficPolicy Local does not apply to external IPs, and a session overrides it on other addresses. See ../defects/proxy-external-local-node-endpoints.md.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, sessionAffinity: ClientIP, type: LoadBalancer, updated: true}, from: external, to: [externalIP, loadBalancerIP], observed: answered-by-remote-endpoint}
  - {check: proxy-affinity-client-ip-9, when: {endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}, from: external, to: [externalIP, loadBalancerIP], observed: answered-by-remote-endpoint}
  - {check: proxy-affinity-timeout-5, requirement: proxy-external-ip-shared, when: {appProtocol: set, dualStack: true, externalIPs: set, externalTrafficPolicy: Local, loadBalancerSourceRanges: set, protocol: UDP, publishNotReadyAddresses: true, sessionAffinity: ClientIP, targetPort: name, timeoutSeconds: set, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-client-address-1, requirement: proxy-external-local-client-address, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-cluster-ip-type-1, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-drops-1, requirement: proxy-external-local-drops, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-from-cluster-1, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-1, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-2, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-3, requirement: proxy-external-local-drops, when: {dualStack: true, externalIPs: set, externalTrafficPolicy: Local, localEndpoints: none, ports: several, protocol: UDP, type: NodePort, updated: true}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-3, when: {dualStack: true, externalIPs: set, externalTrafficPolicy: Local, hints: set, ports: several, trafficDistribution: set, updated: true}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-5, requirement: proxy-external-local-drops, when: {externalIPs: set, externalTrafficPolicy: Local, localEndpoints: none, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-5, when: {externalIPs: set, externalTrafficPolicy: Local, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-6, when: {externalIPs: set, externalTrafficPolicy: Local, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-7, requirement: proxy-external-local-drops, when: {externalIPs: set, externalTrafficPolicy: Local, localEndpoints: none}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-7, when: {externalIPs: set, externalTrafficPolicy: Local}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-7, requirement: proxy-service-recreated, when: {externalIPs: set, externalTrafficPolicy: Local, loadBalancerSourceRanges: set, ports: several, recreated: true, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-silent-1, requirement: proxy-external-local-silent, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-silent-1, requirement: proxy-external-local-silent, when: {externalIPs: set, externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: [loadBalancerIP, nodePort], observed: refused}
  - {check: proxy-external-policy-scope-1, when: {externalIPs: set, externalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-internal-local-node-endpoints-4, requirement: proxy-external-local-drops, when: {dualStack: true, externalIPs: set, externalTrafficPolicy: Local, hostNetwork: true, internalTrafficPolicy: Local, ipMode: Proxy, loadBalancerSourceRanges: set, localEndpoints: none, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
  - {check: proxy-internal-local-node-endpoints-6, requirement: proxy-external-local-drops, when: {dualStack: true, endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, hints: set, internalTrafficPolicy: Local, ipMode: Proxy, loadBalancerSourceRanges: set, localEndpoints: none, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: answered-by-remote-endpoint}
- requirement: proxy-internal-policy-scope
  reason: internalTrafficPolicy Local drops node port traffic to other nodes, and so does an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
  failures:
  - {check: proxy-affinity-client-ip-11, requirement: proxy-nodeport-reachable, when: {externalIPs: set, sessionAffinity: ClientIP, type: LoadBalancer}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-affinity-client-ip-11, requirement: proxy-udp-forwarded, when: {externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, ipFamily: IPv6, protocol: UDP, sessionAffinity: ClientIP, type: LoadBalancer, unreadyEndpoints: some, updated: true}, from: external, to: nodePort, observed: no-answer, intermittent: true}
  - {check: proxy-affinity-client-ip-9, requirement: proxy-nodeport-reachable, when: {internalTrafficPolicy: Local, sessionAffinity: ClientIP}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-affinity-client-ip-9, requirement: proxy-udp-forwarded, when: {dualStack: true, externalTrafficPolicy: Local, internalTrafficPolicy: Local, ports: several, protocol: UDP, sessionAffinity: ClientIP, type: NodePort, updated: true}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-affinity-timeout-5, requirement: proxy-nodeport-reachable, when: {dualStack: true, internalTrafficPolicy: Local, ipFamily: IPv6, sessionAffinity: ClientIP, timeoutSeconds: set, type: NodePort}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-affinity-timeout-5, requirement: proxy-udp-forwarded, when: {appProtocol: set, dualStack: true, endpointSlices: several, externalIPs: set, hints: set, internalTrafficPolicy: Local, protocol: UDP, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: NodePort}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-affinity-timeout-8, requirement: proxy-nodeport-reachable, when: {endpointsChanged: true, externalIPs: set, hints: set, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-external-local-node-endpoints-5, requirement: proxy-nodeport-reachable, when: {internalTrafficPolicy: Local, type: NodePort}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-internal-local-from-cluster-1, requirement: proxy-internal-local-from-cluster, when: {externalIPs: set, internalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: pod, to: nodePort, observed: no-answer}
  - {check: proxy-internal-local-from-cluster-2, requirement: proxy-internal-local-from-cluster, when: {externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: [node, pod], to: loadBalancerIP, observed: unbalanced}
  - {check: proxy-internal-local-node-endpoints-4, requirement: proxy-nodeport-reachable, when: {internalTrafficPolicy: Local}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-internal-local-node-endpoints-6, requirement: proxy-nodeport-reachable, when: {internalTrafficPolicy: Local}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-internal-local-node-endpoints-6, requirement: proxy-service-recreated, when: {internalTrafficPolicy: Local, loadBalancerSourceRanges: set, recreated: true, type: LoadBalancer}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-internal-policy-scope-1, when: {externalIPs: set, internalTrafficPolicy: Local, ports: several, type: LoadBalancer}, from: external, to: nodePort, observed: no-answer}
  - {check: proxy-policies-independent-1, requirement: proxy-policies-independent, when: {internalTrafficPolicy: Local, ports: several, type: NodePort}, from: external, to: nodePort, observed: no-answer}
- requirement: proxy-affinity-backend-added
  reason: A change to any Service ends sessions through a node port. See ../defects/proxy-affinity-backend-added.md.
  failures:
  - {check: proxy-affinity-backend-added-1, when: {endpointsChanged: true, ports: several, sessionAffinity: ClientIP, type: NodePort}, from: external, to: nodePort, observed: answered-by-wrong-endpoint}
- requirement: proxy-loadbalancer-reachable
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {externalIPs: set, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, type: LoadBalancer}, from: external, to: loadBalancerIP, observed: no-answer}
  - {check: proxy-affinity-timeout-8, when: {endpointsChanged: true, externalIPs: set, hints: set, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: loadBalancerIP, observed: no-answer}
- requirement: proxy-loadbalancer-source-ranges-external-ips
  reason: These cases have source ranges, which also restrict external IPs, or an endpoint without nodeName.
  failures:
  - {check: proxy-affinity-client-ip-11, when: {externalIPs: set, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, type: LoadBalancer}, from: external, to: externalIP, observed: no-answer}
  - {check: proxy-affinity-timeout-8, when: {externalIPs: set, loadBalancerSourceRanges: set, sessionAffinity: ClientIP, timeoutSeconds: set, type: LoadBalancer, updated: true}, from: external, to: externalIP, observed: no-answer}
- requirement: proxy-health-check-local-endpoints
  reason: In one of the two runs, a health check node port did not answer. The cause has not been investigated.
  failures:
  - {check: proxy-internal-local-node-endpoints-4, when: {dualStack: true, externalIPs: set, externalTrafficPolicy: Local, hostNetwork: true, internalTrafficPolicy: Local, ipMode: Proxy, loadBalancerSourceRanges: set, localEndpoints: none, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: healthCheckNodePort, observed: no-answer, intermittent: true}
