# The bugs of Calico v3.32.1, for --expectations. ../README.md has their source lines.
# `conformance report baseline` wrote this file from the published report; only the reasons were added.
format: 2
extends: built-in
run: {seed: 1, slow: true, suite: proxy, feature: [DualStack, EndpointControllers, EndpointSlices, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges, NodePort, ServiceDNS, ServiceEnvironment, ServicePorts, SessionAffinity, TerminatingEndpoints, TrafficDistribution, TrafficPolicy, UDP, VirtualIP], catalogue: 31}
deviations:
- requirement: proxy-nodeport-reachable
  when: {endpointOnOtherNode: true, externalTrafficPolicy: Cluster, internalTrafficPolicy: Local}
  from: [external, node]
  to: nodePort
  observed: no-answer
  also:
  - proxy-internal-local-from-cluster
  - proxy-internal-policy-scope
  - proxy-policies-independent
  - proxy-service-recreated
  - proxy-udp-forwarded
  reason: internalTrafficPolicy Local drops node port traffic to other nodes. See ../defects/proxy-internal-policy-scope.md.
- requirement: proxy-nodeport-reachable
  when: {hostNetwork: true, ports: several, selector: set}
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: UDP from a node to an external address does not reach a hostNetwork endpoint.
- requirement: proxy-nodeport-reachable
  when: {dualStack: true, endpointOnOtherNode: true, externalIPs: unset, internalTrafficPolicy: Local}
  to: nodePort
  observed: no-answer
  also: [proxy-internal-local-from-cluster, proxy-udp-forwarded]
  reason: internalTrafficPolicy Local drops node port traffic to other nodes. See ../defects/proxy-internal-policy-scope.md.
- requirement: proxy-nodeport-reachable
  when: {appProtocol: unset, hints: set, nodeName: unset}
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  also: proxy-internal-local-from-cluster
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-nodeport-reachable
  when: {sessionAffinity: ClientIP}
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  also: [proxy-internal-policy-scope, proxy-udp-forwarded]
  reason: These cases have internalTrafficPolicy Local or an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-internal-local-from-cluster
  when: {afterFirstNode: true, internalTrafficPolicy: Local, nodePorts: set}
  from: pod
  to: [loadBalancerIP, nodePort]
  observed: no-answer
  reason: internalTrafficPolicy Local also applies to in-cluster traffic to external addresses. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local, preferSameNode: false, servingEndpoints: several}
  from: [node, pod]
  to: nodePort
  observed: no-answer
  reason: internalTrafficPolicy Local also applies to in-cluster traffic to external addresses. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local, protocol: UDP}
  from: [node, pod]
  to: [loadBalancerIP, nodePort]
  observed: unbalanced
  also: proxy-hairpin-declared
  reason: internalTrafficPolicy Local also applies to in-cluster traffic to external addresses. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-internal-local-from-cluster
  when: {internalTrafficPolicy: Local, type: NodePort, zoneHints: set}
  to: [externalIP, loadBalancerIP, nodePort]
  observed: unbalanced
  also: proxy-hairpin-declared
  reason: internalTrafficPolicy Local also applies to in-cluster traffic to external addresses. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-internal-local-from-cluster
  when: {dualStack: true, hints: set, internalTrafficPolicy: Local}
  from: [node, pod]
  to: [externalIP, loadBalancerIP, nodePort]
  observed: unbalanced
  also: proxy-hairpin-declared
  reason: internalTrafficPolicy Local also applies to in-cluster traffic to external addresses. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-loadbalancer-reachable
  when: {ports: one, terminatingEndpoints: some, zoneHints: set}
  from: external
  to: loadBalancerIP
  observed: no-answer
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-loadbalancer-reachable
  when: {afterFirstNode: true, conditions: set, nodeName: unset}
  from: external
  to: loadBalancerIP
  observed: no-answer
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-affinity-client-ip
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: affinity-lost
  reason: A change to any Service ends some sessions. See ../defects/proxy-affinity-backend-added.md.
  intermittent: true
- requirement: proxy-affinity-client-ip
  when: {sessionAffinity: ClientIP}
  from: [external, pod]
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: answered-by-wrong-endpoint
  reason: A change to any Service ends some sessions. See ../defects/proxy-affinity-backend-added.md.
- requirement: proxy-external-local-node-endpoints
  when: {endpointOnNode: true, externalTrafficPolicy: Local, hints: unset}
  to: externalIP
  observed: answered-by-remote-endpoint
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-external-local-node-endpoints
  when: {afterFirstNode: true, externalTrafficPolicy: Local, terminatingEndpoints: none}
  to: externalIP
  observed: answered-by-remote-endpoint
  also: proxy-external-local-drops
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-external-local-node-endpoints
  when: {externalTrafficPolicy: Local, sharedPortNumber: true, unconnected: false}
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
- requirement: proxy-external-local-node-endpoints
  when: {allocateLoadBalancerNodePortsChanged: true, appProtocol: set, externalTrafficPolicy: Local}
  to: [externalIP, loadBalancerIP, nodePort]
  observed: answered-by-remote-endpoint
  also: proxy-external-local-drops
  reason: The policy does not apply to external IPs, and a session overrides it on other addresses. See ../defects/proxy-internal-local-node-endpoints.md.
- requirement: proxy-external-local-drops
  when: {afterFirstAddress: true, externalTrafficPolicy: Local, localEndpoints: none, servingEndpoints: several}
  to: externalIP
  observed: answered-by-remote-endpoint
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-external-local-drops
  when:
    externalTrafficPolicy: Local
    localEndpoints: none
    nodePorts: set
    servingEndpoints: several
    type: LoadBalancer
  to: externalIP
  observed: answered-by-remote-endpoint
  reason: externalTrafficPolicy Local does not apply to external IPs. See ../defects/proxy-external-local-node-endpoints.md.
- requirement: proxy-affinity-backend-added
  when: {endpointAdded: true, sessionAffinity: ClientIP}
  from: external
  to: nodePort
  observed: answered-by-wrong-endpoint
  reason: A change to any Service ends some sessions. See ../defects/proxy-affinity-backend-added.md.
- requirement: proxy-terminating-local-used
  when: {connection: new, onlyTerminating: true}
  from: [external, node]
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  also: [proxy-condition-unset, proxy-terminating-cluster-used, proxy-terminating-drains]
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-local-used
  when: {onlyTerminating: true, slicePorts: several}
  to: [clusterIP, loadBalancerIP, nodePort]
  observed: no-answer
  also: [proxy-condition-unset, proxy-hairpin, proxy-terminating-cluster-used]
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-local-used
  when: {dualStack: true, onlyTerminating: true}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  also: [proxy-condition-unset, proxy-hairpin, proxy-terminating-cluster-used]
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-local-used
  when: {onlyTerminating: true, readinessChanged: true, servingEndpoints: several}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  also: [proxy-condition-unset, proxy-terminating-cluster-used, proxy-terminating-drains]
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-local-used
  when: {onlyTerminating: true, type: LoadBalancer}
  to: [clusterIP, externalIP, nodePort]
  observed: no-answer
  also: [proxy-condition-unset, proxy-terminating-cluster-used, proxy-terminating-drains]
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-terminating-cluster-used
  when: {allocateLoadBalancerNodePorts: false, localEndpoints: none, terminatingEndpoints: some}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  reason: Terminating endpoints get no traffic. See ../defects/proxy-terminating-local-used.md.
- requirement: proxy-internal-local-from-cluster
  when: {externalTrafficPolicy: Local, internalTrafficPolicy: Local, ports: several}
  to: loadBalancerIP
  observed: unbalanced
  reason: internalTrafficPolicy Local also applies to load balancer IPs. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-internal-local-node-endpoints
  when: {internalTrafficPolicy: Local, sessionAffinity: ClientIP, updated: true}
  from: [node, pod]
  to: clusterIP
  observed: answered-by-remote-endpoint
  reason: A session overrides a policy that becomes Local. See ../defects/proxy-internal-local-node-endpoints.md.
- requirement: proxy-external-ip-from-node
  when: {hostNetwork: true, protocol: UDP}
  from: node
  to: externalIP
  observed: no-answer
  reason: UDP from a node to an external address does not reach a hostNetwork endpoint.
- requirement: proxy-loadbalancer-address-shared
  when:
    appProtocol: set
    dualStack: true
    endpointOnOtherNode: true
    loadBalancerSourceRanges: set
    secondaryFamily: true
    slicePorts: several
  from: [external, pod]
  to: loadBalancerIP
  observed: no-answer
  reason: External traffic to an endpoint without nodeName is dropped. See ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-loadbalancer-address-shared
  when:
    appProtocol: set
    dualStack: true
    hostNetwork: true
    internalTrafficPolicy: Local
    loadBalancerSourceRanges: set
  from: [external, pod]
  to: loadBalancerIP
  observed: no-answer
  reason: internalTrafficPolicy Local also applies to load balancer IPs. See ../defects/proxy-external-local-from-cluster.md.
- requirement: proxy-headless-label
  when: {labels: set, sharedPortNumber: true}
  to: clusterIP
  observed: no-answer
  reason: Services with the headless label are ignored, as in kube-proxy before 1.36.
- requirement: proxy-other-traffic-unaffected
  observed: wrong-value
  reason: The cause has not been investigated.
- requirement: proxy-narrow-links
  when: {protocol: UDP, selector: set, specialTraffic: true}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  reason: Path MTU discovery fails for UDP.
- requirement: proxy-udp-flow-follows-endpoints
  when: {afterFirstNode: true, connection: reused, endpointOnNode: true, endpointRemoved: true, protocol: UDP}
  to: [externalIP, nodePort]
  observed: no-answer
  reason: The cause has not been investigated.
- requirement: proxy-loadbalancer-source-ranges-external-ips
  when: {loadBalancerSourceRanges: set}
  to: externalIP
  observed: no-answer
  reason: Source ranges also restrict external IPs.
  intermittent: true
- requirement: proxy-no-endpoints-refused
  when: {protocol: UDP}
  from: node
  to: nodePort
  observed: dropped
  reason: The cause has not been investigated.
- requirement: proxy-topology-hints-incomplete
  when: {hints: set, trafficDistribution: set}
  from: [external, pod]
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: unbalanced
  also: proxy-ready-unset-used
  reason: Hints are followed even if an endpoint has none.
  intermittent: true
- requirement: proxy-topology-hints-incomplete
  when:
    externalAddresses: several
    hints: set
    ipFamily: IPv6
    secondaryFamily: false
    slicePorts: several
    trafficDistribution: set
  from: [node, pod]
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: unbalanced
  also: proxy-ready-unset-used
  reason: Hints are followed even if an endpoint has none.
- requirement: proxy-endpoint-address-reused
  when: {duplicateEndpoints: true, endpointSlices: several, terminatingEndpoints: some}
  to: clusterIP
  observed: unbalanced
  reason: A terminating endpoint can override a ready one with the same address.
- requirement: proxy-external-local-silent
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  to: [loadBalancerIP, nodePort]
  observed: refused
  reason: A node without local endpoints rejects external traffic.
- requirement: proxy-ready-unset-used
  when:
    afterFirstNode: true
    allocateLoadBalancerNodePorts: false
    appProtocol: set
    dualStack: true
    internalTrafficPolicy: Local
    unsetConditions: true
  from: [external, pod]
  to: [externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  reason: These cases have internalTrafficPolicy Local or an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-ready-unset-used
  when:
    appProtocol: set
    dualStack: true
    endpointOnNode: true
    endpointSlices: several
    longName: false
    secondaryFamily: true
    unconnected: false
  from: [external, pod]
  to: [externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  reason: These cases have internalTrafficPolicy Local or an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-ready-unset-used
  when:
    afterSecondNode: false
    appProtocol: set
    dualStack: true
    endpointSlices: several
    externalIPs: unset
    internalTrafficPolicy: Local
  from: [external, pod]
  to: [externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  reason: These cases have internalTrafficPolicy Local or an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-ready-unset-used
  when: {afterFirstNode: false, appProtocol: set, dualStack: true, internalTrafficPolicy: Local, recreated: true}
  from: [external, pod]
  to: nodePort
  observed: no-answer
  reason: These cases have internalTrafficPolicy Local or an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-ready-unset-used
  when: {afterSecondNode: true, appProtocol: set, dualStack: true, endpointSlices: several, recreated: true}
  from: [external, pod]
  to: nodePort
  observed: no-answer
  reason: These cases have internalTrafficPolicy Local or an endpoint without nodeName. See ../defects/proxy-internal-policy-scope.md and ../defects/proxy-nodeport-reachable.md.
- requirement: proxy-topology-hints-used
  when: {endpointsChanged: true, fixedPort: false, hints: set, trafficDistribution: set}
  from: external
  to: nodePort
  observed: no-answer
  reason: The cause has not been investigated.
- requirement: proxy-large-datagrams
  when: {dualStack: true, externalIPs: set, ports: several, protocol: UDP, specialTraffic: true, type: LoadBalancer}
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: broken-connection
  also: proxy-packet-sizes
  reason: The cause has not been investigated.
