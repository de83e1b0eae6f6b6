package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of who reaches a Service, and by which address.
var (
	ClusterIPNotServed = New("cluster-ip-not-served", "Cluster IPs are not proxied.",
		spec.ProxyClusterIPReachable, spec.ProxyClusterIPOnEveryNode, spec.ProxyNoClientKnowledge, spec.ProxyRedirectTransparent, spec.ProxyServiceAdded, spec.ProxyNotAnsweredBySingleHost, spec.ProxyClusterIPOutlivesBackends, spec.ProxyDualStackAddresses, spec.ProxyScale, spec.ProxyBackendChangeTransparent)
	ClusterIPOnBackendNodes = New("cluster-ip-on-backend-nodes-only", "A cluster IP is reachable only from nodes that have a local endpoint.",
		spec.ProxyClusterIPOnEveryNode, spec.ProxyNotAnsweredBySingleHost, spec.ProxyClusterIPReachable)
	ClusterIPInNamespace = New("cluster-ip-in-own-namespace-only", "A cluster IP is reachable only from Pods in the Service's namespace.",
		spec.ProxyClusterIPAcrossNamespaces, spec.ProxyClusterIPReachable)
	FirstEndpointAlways = New("first-endpoint-always", "All connections go to the first ready endpoint.",
		spec.ProxyClusterIPSpreads, spec.ProxyEveryEndpointSelected, spec.ProxyAffinityNone, spec.ProxyIptablesRandom, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyEndpointAdded, spec.ProxyIptablesAffinityOrRandom, spec.ProxyAffinityClientsIndependent)
	LastEndpointNever = New("last-endpoint-never", "The last of several endpoints is never chosen.",
		spec.ProxyEveryEndpointSelected, spec.ProxyClusterIPSpreads, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints)
	ClusterIPOnNodes = New("cluster-ip-service-on-node-addresses", "A ClusterIP Service is also exposed on node IPs.",
		spec.ProxyClusterIPClusterInternal)
	ServicesByPort = New("services-told-apart-by-port-only", "A connection to a cluster IP can reach any Service with the same port.",
		spec.ProxyEqualPortsSeparate)
	ClusterIPLostWithNodePort = New("cluster-ip-lost-with-node-port", "The cluster IP is proxied only for Services of type ClusterIP.",
		spec.ProxyVIPForEveryType, spec.ProxyNodePortClusterIP)
	HeadlessProxied = New("headless-service-proxied", "Traffic to the Pods of a headless Service is translated from port to targetPort.",
		spec.ProxyHeadlessNotProxied)
	ExternalNameProxied = New("external-name-proxied", "An ExternalName Service is proxied on any addresses that it lists.",
		spec.ProxyExternalNameNotProxied)
	ExternalNameKeepsClusterIP = New("external-name-keeps-cluster-ip", "A cluster IP is still proxied after its Service changes to type ExternalName.",
		spec.ProxyExternalNameStopsProxying)
	EndpointsFrozen = New("endpoints-frozen", "The proxy keeps using a Service's initial endpoints.",
		spec.ProxyClusterIPOutlivesBackends, spec.ProxyBackendChangeTransparent, spec.ProxyEndpointAdded, spec.ProxyEndpointRemoved, spec.ProxyEndpointSlicesJoined, spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyIPVSWatches)
	MasqueradeAll = New("client-address-always-rewritten", "All traffic is masqueraded to a node IP.",
		spec.ProxyClientAddressKept, spec.ProxyExternalLocalClientAddress)
	HairpinLost = New("hairpin-lost", "Hairpin traffic from a Pod to itself gets no response.",
		spec.ProxyHairpin)
	HairpinWithoutNodeLost = New("hairpin-without-node-lost", "Hairpin traffic gets no response if the endpoint has no nodeName.",
		spec.ProxyHairpin)
	NoEndpointsDropped = New("no-endpoints-dropped", "A connection to a Service without endpoints times out.",
		spec.ProxyNoEndpointsRefused)
	HeadlessLabelObeyed = New("headless-label-obeyed", "A Service with the service.kubernetes.io/headless label is not proxied, regardless of clusterIP.",
		spec.ProxyHeadlessLabel)
	ProxyNameIgnored = New("proxy-name-ignored", "Services assigned to another proxy are still proxied.",
		spec.ProxyServiceProxyName)
	DeletedServiceStops = New("service-stops-with-its-deletion", "A Service stops forwarding as soon as its deletion starts, regardless of finalizers.",
		spec.ProxyFinalizerKeepsTraffic)
	DualStackIgnored = New("dual-stack-ignored", "Dual-stack Services are not proxied.",
		spec.ProxyDualStackAddresses, spec.ProxyDualStackNodePorts, spec.ProxyDualStackPolicies, spec.ProxyDualStackTransition)
	SecondaryNotServed = New("secondary-address-not-served", "Only the primary cluster IP of a Service is proxied.",
		spec.ProxyDualStackAddresses, spec.ProxyDualStackPolicies)
	ReplyFromPod = New("reply-from-the-pod", "The reply comes from the endpoint's own address.",
		spec.ProxyRedirectTransparent, spec.ProxyClusterIPReachable)
)
