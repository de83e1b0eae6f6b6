package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of a proxy that goes by what a Service was before, or by what others have.
var (
	AffinityLostWithEndpoints = New("affinity-lost-with-endpoints", "Session affinity stops working once a Service has had no endpoints.",
		spec.ProxyAffinityClientIP)
	AffinityChangeUnserves = New("affinity-change-unserves", "A Service becomes unreachable after its sessionAffinity changes.",
		spec.ProxyAffinityClientIP)
	NodePortOfNewOnly = New("node-port-of-new-only", "Node ports added to an existing Service are not proxied.",
		spec.ProxyVIPForEveryType)
	PortAddedLaterUnserved = New("port-added-later-unserved", "A port added to an existing Service is not proxied.",
		spec.ProxyManyPorts, spec.ProxyPartialSyncComplete, spec.ProxyRestoreFailuresNone, spec.ProxyNftablesUnusedPortRejected)
	RemovedPortServed = New("removed-port-served", "A port removed from a Service is still proxied if other ports remain.",
		spec.ProxyCapturesPort, spec.ProxyNftablesUnusedPortRejected)
	LaterFamilyUnserved = New("later-family-unserved", "A dual-stack Service is proxied only for the IP families of its first endpoint.",
		spec.ProxyDualStackAddresses)
	SourceRangesChangeRefuses = New("source-ranges-change-refuses", "After loadBalancerSourceRanges changes, all clients are blocked.",
		spec.ProxyLoadBalancerSourceRanges)
	SourceRangesOfOthers = New("source-ranges-of-others", "Load balancers without loadBalancerSourceRanges block all clients while another Service sets the field.",
		spec.ProxyLoadBalancerAddressShared)
	OtherFamilyIngressBlocks = New("other-family-ingress-blocks", "No changes are programmed while a Service has a load balancer ingress IP from another IP family.",
		spec.ProxyLoadBalancerOtherFamily)
	UnreadyAtStopForgotten = New("unready-at-stop-forgotten", "An endpoint that is unready when a node's proxy exits is never selected on that node again.",
		spec.ProxyRestartKeepsTraffic, spec.ProxyEndpointAdded, spec.ProxyGapFollowed)
	FormerModeRefuses = New("former-mode-refuses", "A Service that had no endpoints when a node's proxy mode changed stays unreachable on that node.",
		spec.ProxyModeConfigured, spec.ProxyClusterIPReachable)
	BigServiceStopsSync = New("big-service-stops-sync", "Nodes stop programming changes once a Service has more than 800 endpoints.",
		spec.ProxyManyEndpoints, spec.ProxyClusterIPReachable)
	BigServiceUnserved = New("big-service-unserved", "A Service with more than 900 endpoints is not proxied.",
		spec.ProxyManyEndpoints)
	BalancerPolicyOfCreation = New("load-balancer-policy-of-creation", "Traffic to a load balancer IP uses the externalTrafficPolicy that the Service was created with.",
		spec.ProxyExternalLocalNodeEndpoints, spec.ProxyLoadBalancerReachable)
	NewIngressGoesWithOld = New("new-ingress-goes-with-old", "Deleting a LoadBalancer Service makes the load balancer IP of the newest remaining one unreachable.",
		spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerReachable, spec.ProxyServiceRemoved)
	RestartSharedPortsLost = New("restart-shared-ports-lost", "After a restart, the proxy programs only one of the Services that share a load balancer IP.",
		spec.ProxyLoadBalancerAddressShared, spec.ProxyRestartKeepsTraffic)
	SwappedPortsStale = New("swapped-ports-stale", "When two Services swap ports on a shared load balancer IP, each is still proxied on its old port.",
		spec.ProxyLoadBalancerAddressShared, spec.ProxyEqualPortsSeparate)
	SecondaryMasqueraded = New("secondary-address-masqueraded", "With externalTrafficPolicy Local, the client source IP is preserved only on a node's first IP address.",
		spec.ProxyExternalLocalClientAddress)
	HealthzOnLoopback = New("healthz-on-loopback", "The proxy's health port listens only on loopback.",
		spec.ProxyHealthz, spec.ProxyNodeDrainHealth)
	HeadlessTwinUnserves = New("headless-twin-unserves", "A Service is not proxied while a headless Service selects the same Pods.",
		spec.ProxyHeadlessNotProxied)
	SharedIngressOneProtocol = New("shared-ingress-one-protocol", "If two Services share a load balancer IP and port number, the UDP Service is not proxied.",
		spec.ProxyLoadBalancerAddressShared)
	NodePortsOnOthersAddresses = New("node-ports-on-others-addresses", "Node ports are reachable on the external IPs and load balancer IPs of other Services.",
		spec.ProxyExternalIPReachable)
	ExternalIPNewEndpointLost = New("external-ip-new-endpoint-lost", "Traffic through an external IP to a newly added endpoint is dropped for a minute.",
		spec.ProxyEndpointAdded, spec.ProxyExternalIPReachable)
	OtherFamilyNodePortSwallowed = New("other-family-node-port-swallowed", "On node IPs of an IP family that the Service does not use, node port connections are accepted but get no response.",
		spec.ProxyNodePortOtherFamily)
	ExternalIPFirstPort = New("external-ip-first-port", "On an external IP, all ports of a Service route to the endpoints of the first port.",
		spec.ProxyCapturesProtocol)
	AffinityOutsideUnserved = New("affinity-outside-unserved", "A Service with session affinity is reachable only on its cluster IP.",
		spec.ProxyAffinityClientIP)
	NodePortsFirstAddress = New("node-ports-first-address", "Node ports are reachable only on a node's first IP address.",
		spec.ProxyNodePortAddresses, spec.ProxyNftablesNodePortsPrimary)
	NoEndpointsHostRefused = New("no-endpoints-host-refused", "A Service without endpoints rejects only connections from hosts; other clients time out.",
		spec.ProxyNoEndpointsRefused)
	NoEndpointsNodePortHangs = New("no-endpoints-node-port-hangs", "Connections to the node ports of a Service without endpoints time out.",
		spec.ProxyNoEndpointsRefused)
)
