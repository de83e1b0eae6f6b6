package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of load-balancer addresses.
var (
	LoadBalancerNotServed = New("load-balancer-not-served", "Load balancer IPs are not proxied.",
		spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerWithoutNodePorts, spec.ProxyLoadBalancerMixedProtocols, spec.ProxyLoadBalancerIPModeVIP)
	LoadBalancerNeedsNodePort = New("load-balancer-needs-node-port", "Load balancer IPs are proxied only for ports that have a node port.",
		spec.ProxyLoadBalancerWithoutNodePorts)
	LoadBalancerOneProtocol = New("load-balancer-one-protocol", "A load balancer IP is proxied only for the protocol of the first port.",
		spec.ProxyLoadBalancerMixedProtocols, spec.ProxyLoadBalancerReachable)
	LoadBalancerNotFromInside = New("load-balancer-not-from-inside", "Load balancer IPs are unreachable from inside the cluster.",
		spec.ProxyLoadBalancerFromCluster, spec.ProxyExternalLocalFromCluster)
	IPModeVIPIgnored = New("ip-mode-vip-ignored", "A load balancer IP with ipMode VIP is not proxied.",
		spec.ProxyLoadBalancerIPModeVIP, spec.ProxyLoadBalancerFromCluster, spec.ProxyLoadBalancerReachable)
	IPModeProxyCaptured = New("ip-mode-proxy-captured", "Nodes intercept traffic to a load balancer IP with ipMode Proxy.",
		spec.ProxyLoadBalancerIPModeProxy)
	NoMasqueradeForLoadBalancer = New("load-balancer-client-address-kept", "The client source IP is preserved through a load balancer with externalTrafficPolicy Cluster.",
		spec.ProxyLoadBalancerClientAddressAltered)
	SourceRangesIgnored = New("source-ranges-ignored", "loadBalancerSourceRanges is not enforced.",
		spec.ProxyLoadBalancerSourceRanges)
	SourceRangesOnNodePorts = New("source-ranges-on-node-ports", "loadBalancerSourceRanges also restricts node ports.",
		spec.ProxyLoadBalancerSourceRanges)
	SourceRangeZeroRefuses = New("source-range-of-length-zero-refuses", "A /0 CIDR in loadBalancerSourceRanges allows no clients.",
		spec.ProxyLoadBalancerSourceRangesZero)
	SourceRangesOfAddress = New("source-ranges-of-address", "One Service's loadBalancerSourceRanges applies to all Services that share its load balancer IP.",
		spec.ProxyLoadBalancerAddressShared)
)
