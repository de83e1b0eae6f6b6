package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of ports: of Services, of pods and of nodes.
var (
	AnyPortServed = New("any-port-served", "Every port on a cluster IP routes to an endpoint.",
		spec.ProxyCapturesPort, spec.ProxyNftablesUnusedPortRejected)
	ProtocolIgnored = New("protocol-ignored", "Ports with the same number and different protocols are treated as one port.",
		spec.ProxyCapturesProtocol)
	TCPNotServed = New("tcp-not-served", "TCP ports are not proxied.",
		spec.ProxyTCPForwarded, spec.ProxyClusterIPReachable)
	UDPNotServed = New("udp-not-served", "UDP ports are not proxied.",
		spec.ProxyUDPForwarded, spec.ProxyUDPFlowFollowsEndpoints)
	SCTPNotServed = New("sctp-not-served", "SCTP ports are not proxied.",
		spec.ProxySCTPForwarded)
	UDPFlowOutlivesService = New("udp-flow-outlives-service", "A UDP flow keeps reaching its endpoint after the Service is deleted.",
		spec.ProxyUDPFlowEndsWithService)
	UDPFlowStale = New("stale-udp-flow", "A UDP flow stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyUDPFlowEndsWithService)
	UDPFlowOutlivesLast = New("udp-flow-outlives-last-endpoint", "A UDP flow stays pinned to a removed endpoint while the Service has no other endpoints.",
		spec.ProxyUDPFlowFollowsEndpoints)
	UDPFlowStaleOutside = New("stale-udp-flow-outside", "A UDP flow through a node port or an external address stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints)
	UDPFlowBegunEarlyLost = New("udp-flow-begun-early-lost", "A UDP flow that started while the Service had no endpoints does not recover when one is added.",
		spec.ProxyUDPFlowFollowsEndpoints)
	UDPFlowOlderThanProxyStale = New("udp-flow-older-than-proxy-stale", "A UDP flow that started before a proxy restart stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints)
	EndedConnectionRemembered = New("ended-connection-remembered", "A connection that reuses a client source port goes to the previous connection's endpoint, even if it was removed.",
		spec.ProxyEndpointRemoved)
	EqualPortsUnanswered = New("equal-ports-unanswered", "A client whose source port equals the Service port gets no response.",
		spec.ProxyRedirectTransparent)
	FlowsOfOnePortConfused = New("flows-of-one-port-confused", "If a client uses one source port for several addresses with the same endpoint, only the first connection succeeds.",
		spec.ProxyRedirectTransparent)
	BusyFlowStale = New("busy-udp-flow-stale", "A UDP flow that is never idle stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints)
	BusyFlowLost = New("busy-udp-flow-lost", "A UDP flow that is never idle does not recover if it started before the Service had endpoints.",
		spec.ProxyUDPFlowFollowsEndpoints)
	FirstPortOnly = New("first-port-only", "Only the first port of a Service is proxied.",
		spec.ProxyPortsIndependent)
	TrafficToFirstTarget = New("target-port-of-first-port", "Every Service port routes to the targetPort of the first port.",
		spec.ProxyPortsIndependent, spec.ProxyTargetPortNumber, spec.ProxyCapturesProtocol)
	ServicePortToPods = New("target-port-ignored", "Pods receive connections on port instead of targetPort.",
		spec.ProxyTargetPortNumber, spec.ProxyClusterIPReachable)
	AppProtocolNotServed = New("app-protocol-not-served", "Ports that have an appProtocol are not proxied.",
		spec.ProxyAppProtocolForwarded)
	NodePortNotServed = New("node-port-not-served", "Node ports are not proxied.",
		spec.ProxyNodePortReachable, spec.ProxyNodePortSameEndpoints, spec.ProxyDualStackNodePorts, spec.ProxyNodePortEveryNode, spec.ProxyNodePortAddresses, spec.ProxyNftablesNodePortsPrimary)
	NodePortOnOneNode = New("node-port-on-one-node", "Node ports are reachable on only one node.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortReachable)
	NodePortOnBackendNodes = New("node-port-on-backend-nodes-only", "Node ports are unreachable on nodes that have no local endpoints.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortSameEndpoints, spec.ProxyNodePortReachable)
	NodePortOfFirstOnly = New("node-port-of-first-port-only", "Only the first node port of a Service is proxied.",
		spec.ProxyNodePortSameEndpoints, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode)
	NoMasquerade = New("node-port-client-address-kept", "Node port traffic is not masqueraded with externalTrafficPolicy Cluster, so replies from other nodes are lost.",
		spec.ProxyNodePortClientAddressAltered, spec.ProxyLoadBalancerClientAddressAltered)
	ExternalIPsNotServed = New("external-ips-not-served", "External IPs are not proxied.",
		spec.ProxyExternalIPReachable)
	SharedExternalIPOnePolicy = New("shared-external-ip-one-policy", "One Service's Local traffic policy applies to all Services that share its external IP.",
		spec.ProxyExternalIPShared)
	SharedAddressGoesWithFirst = New("shared-address-goes-with-first", "Deleting a Service makes other Services unreachable on the external IPs and load balancer IPs that they shared with it.",
		spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared)
	OtherFamilyExternalIPBlocks = New("other-family-external-ip-blocks", "A Service with an external IP from another IP family is not proxied.",
		spec.ProxyExternalIPOtherFamily)
	ClusterIPsOfNode = New("cluster-ips-of-node", "Nodes treat cluster IPs as local addresses, so host processes respond on them.",
		spec.ProxyCapturesPort)
	ExternalAddressesOfNode = New("external-addresses-of-node", "Nodes treat external IPs and load balancer IPs as local addresses, so host processes respond on them.",
		spec.ProxyExternalIPReachable, spec.ProxyExternalIPOfNode)
	ExternalIPTakesNodeAddress = New("external-ip-takes-node-address", "Node ports are unreachable on a node IP that is also an external IP.",
		spec.ProxyExternalIPOfNode)
)
