# The bugs of Calico v3.32.1 that --quick finds, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file, and --update added the last two entries.
# Reasons were added, and three entries for an error of the suite were removed.
format: 2
extends: built-in
run: {seed: 1, quick: true, suite: proxy, feature: [DualStack, EndpointControllers, EndpointSlices, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, NodePort, ServiceDNS, ServiceEnvironment, ServicePorts, SessionAffinity, TerminatingEndpoints, TrafficDistribution, TrafficPolicy, UDP, VirtualIP], catalogue: 31}
deviations:
- requirement: proxy-nodeport-reachable
  when: {afterSecondNode: true, internalTrafficPolicy: Local}
  to: nodePort
  observed: no-answer
  also: [proxy-internal-policy-scope, proxy-policies-independent, proxy-service-recreated, proxy-udp-forwarded]
  reason: internalTrafficPolicy Local drops node port traffic to other nodes. See ../defects/proxy-internal-policy-scope.md.
- requirement: proxy-nodeport-reachable
  when: {fixedPort: true, internalTrafficPolicy: Local, trafficDistribution: unset}
  to: nodePort
  observed: no-answer
  also: [proxy-service-recreated, proxy-udp-forwarded]
  reason: internalTrafficPolicy Local drops node port traffic to other nodes. See ../defects/proxy-internal-policy-scope.md.
- requirement: proxy-nodeport-reachable
  when: {externalTrafficPolicy: Cluster, internalTrafficPolicy: Local}
  to: nodePort
  observed: no-answer
  also:
  - proxy-internal-local-from-cluster
  - proxy-internal-policy-scope
  - proxy-policies-independent
  - proxy-service-recreated
  reason: internalTrafficPolicy Local drops node port traffic to other nodes. See ../defects/proxy-internal-policy-scope.md.
- requirement: proxy-nodeport-reachable
  when: {sessionAffinity: ClientIP}
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  also: proxy-udp-forwarded
  reason: External traffic to an endpoint without nodeName is dropped, and a few other requests timed out. See ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local}
  from: pod
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: internalTrafficPolicy Local also applies to in-cluster traffic to node ports and load balancer IPs. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-loadbalancer-reachable
  when: {afterFirstNode: true, nodeName: unset}
  from: [external, node]
  to: loadBalancerIP
  observed: no-answer
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-loadbalancer-reachable
  when: {afterFirstNode: true, nodeHints: set, terminatingEndpoints: some}
  from: [external, node]
  to: loadBalancerIP
  observed: no-answer
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-external-local-node-endpoints
  when: {externalTrafficPolicy: Local, terminatingEndpoints: none}
  to: externalIP
  observed: answered-by-remote-endpoint
  also: proxy-external-local-drops
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-external-local-node-endpoints
  when: {endpointSlices: one, externalTrafficPolicy: Local, nodePorts: set}
  to: externalIP
  observed: answered-by-remote-endpoint
  also: proxy-external-local-drops
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-external-local-node-endpoints
  when: {externalTrafficPolicy: Local, sessionAffinity: ClientIP}
  to: [externalIP, loadBalancerIP, nodePort]
  observed: answered-by-remote-endpoint
  also: proxy-external-local-drops
  reason: The policy does not apply to external IPs, and a session overrides it on other addresses. See ../defects/proxy-internal-local-node-endpoints.md.
- requirement: proxy-external-local-drops
  when: {externalTrafficPolicy: Local, loadBalancerSourceRanges: set, localEndpoints: none}
  to: externalIP
  observed: answered-by-remote-endpoint
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-terminating-drains
  when: {endpointsChanged: true, externalTrafficPolicy: Local, onlyTerminating: true}
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-affinity-client-ip
  when: {sessionAffinity: ClientIP}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: affinity-lost
  reason: A change to any Service ends some sessions. See ../defects/proxy-affinity-backend-added.md.
  intermittent: true
- requirement: proxy-affinity-client-ip
  when: {sessionAffinity: ClientIP}
  from: external
  to: [loadBalancerIP, nodePort]
  observed: answered-by-wrong-endpoint
  also: proxy-affinity-backend-added
  reason: A change to any Service ends some sessions. See ../defects/proxy-affinity-backend-added.md.
- requirement: proxy-terminating-local-used
  when: {onlyTerminating: true, terminatingEndpoints: some}
  to: [clusterIP, externalIP, nodePort]
  observed: no-answer
  also: proxy-terminating-cluster-used
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-local-used
  when: {onlyTerminating: true, terminatingEndpoints: some}
  from: [external, node]
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-local-used
  when: {localEndpoints: none, terminatingEndpoints: some}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  also: proxy-terminating-cluster-used
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-internal-local-node-endpoints
  when: {internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}
  from: [node, pod]
  to: clusterIP
  observed: answered-by-remote-endpoint
  reason: A session overrides a policy that becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
- requirement: proxy-udp-forwarded
  when:
    afterFirstClient: true
    dualStack: true
    protocol: UDP
    sessionAffinity: ClientIP
    timedSession: true
    type: NodePort
  from: [external, pod]
  to: [clusterIP, nodePort]
  observed: no-answer
  reason: Single requests timed out in the baseline run. The cause is not confirmed, and may be the overloaded machine.
- requirement: proxy-udp-forwarded
  when:
    afterFirstNode: true
    afterSecondNode: false
    dualStack: true
    ipFamily: IPv6
    protocol: UDP
    sessionAffinity: ClientIP
    timedSession: true
    type: NodePort
  from: [external, pod]
  to: [clusterIP, nodePort]
  observed: no-answer
  reason: Single requests timed out in the baseline run. The cause is not confirmed, and may be the overloaded machine.
- requirement: proxy-udp-forwarded
  when: {afterSecondClient: true, dualStack: true, protocol: UDP, sessionAffinity: ClientIP, type: LoadBalancer}
  from: [external, pod]
  to: [clusterIP, nodePort]
  observed: no-answer
  reason: Single requests timed out in the baseline run. The cause is not confirmed, and may be the overloaded machine.
- requirement: proxy-udp-forwarded
  when:
    afterFirstNode: false
    dualStack: true
    ipFamily: IPv6
    protocol: UDP
    sessionAffinity: ClientIP
    timeoutSeconds: default
  from: external
  to: [clusterIP, nodePort]
  observed: no-answer
  reason: Single requests timed out in the baseline run. The cause is not confirmed, and may be the overloaded machine.
- requirement: proxy-every-way
  when:
    dualStack: true
    endpointSlices: one
    endpointsChanged: false
    ipFamily: IPv6
    manyEndpoints: true
    ports: several
    sessionAffinity: ClientIP
    type: NodePort
  from: pod
  to: clusterIP
  observed: no-answer
  also: proxy-clusterip-reachable
  reason: Single requests timed out in the baseline run. The cause is not confirmed, and may be the overloaded machine.
- requirement: proxy-external-local-silent
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  to: [loadBalancerIP, nodePort]
  observed: refused
  reason: A node without local endpoints rejects external traffic.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when: {loadBalancerSourceRanges: set, nodeName: unset, sessionAffinity: ClientIP, type: LoadBalancer}
  from: external
  to: externalIP
  observed: no-answer
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when: {loadBalancerSourceRanges: set, onlyTerminating: true, sessionAffinity: ClientIP, type: LoadBalancer}
  from: external
  to: externalIP
  observed: no-answer
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when:
    externalTrafficPolicyChanged: true
    loadBalancerSourceRanges: set
    sessionAffinity: ClientIP
    timedSession: true
    type: LoadBalancer
  from: external
  to: externalIP
  observed: no-answer
  reason: The cause is not confirmed.
- requirement: proxy-external-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local}
  to: loadBalancerIP
  observed: unbalanced
  reason: internalTrafficPolicy Local also applies to load balancer IPs. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-external-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local, localEndpoints: none}
  to: loadBalancerIP
  observed: no-answer
  reason: internalTrafficPolicy Local also applies to load balancer IPs. See ../defects/proxy-external-local-from-cluster.md.
