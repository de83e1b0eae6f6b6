package proxy

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// packetMatchingFaults affect which Service a packet matches, and which clients may connect.
var packetMatchingFaults = []faultEdit{
	{fault.New("ipvs-not-served", "In ipvs mode, virtual IPs are not proxied.",
		spec.ProxyIPVSBalances, spec.ProxyIPVSWatches), areRulesInEffect.Wrapped(func(right func(*Node) bool) func(*Node) bool {
		return func(n *Node) bool { return right(n) && !n.isIPVSMode() }
	})},
	{fault.New("protocol-ignored", "Ports with the same number and different protocols are treated as one port.",
		spec.ProxyCapturesProtocol), func(b *book) {
		makeLookupTarget.In(b).Replace(func(address netip.Addr, port uint16, _ corev1.Protocol) target {
			return target{address: address, port: port}
		})
		matchesServicePort.In(b).Replace(matchesPortNameOnly)
	}},
	{fault.New("services-told-apart-by-port-only", "A connection to a cluster IP can reach any Service with the same port.",
		spec.ProxyEqualPortsSeparate), lookUpService.Wrapped(func(right lookupRule) lookupRule {
		return func(c *connection, t target) *destination {
			if d := c.programmed.findDestinationIgnoringIP(t); d != nil {
				return d
			}
			return right(c, t)
		}
	})},
	{fault.New("host-services-told-apart-by-port-only", "A node's connection to a cluster IP can reach any Service with the same port.",
		spec.ProxyEqualPortsSeparate), lookUpService.Wrapped(func(right lookupRule) lookupRule {
		return func(c *connection, t target) *destination {
			if d := c.programmed.findDestinationIgnoringIP(t); c.Host && d != nil {
				return d
			}
			return right(c, t)
		}
	})},
	{fault.New("backends-shut-out", "A Pod cannot use a Service that it backs, even to reach the other endpoints.",
		spec.ProxyClusterIPReachable, spec.ProxyHairpin), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			return c.Namespace == "" || !slices.ContainsFunc(c.dest.port.endpoints(c.To.Addr().Is6()), func(e *Endpoint) bool { return e.Address.Addr() == c.Source.Addr() })
		})
	}},
	{fault.New("drain-stops-serving", "The proxy drops new connections as soon as its node is being drained.",
		spec.ProxyNodeDrainHealth), func(b *book) { clientFilterRules.Append(b, func(c *connection) bool { return !c.Draining }) }},
	{fault.New("any-port-served", "Every port on a cluster IP routes to an endpoint.",
		spec.ProxyCapturesPort, spec.ProxyNftablesUnusedPortRejected), lookUpService.Wrapped(func(right lookupRule) lookupRule {
		return func(c *connection, t target) *destination {
			if d := right(c, t); d != nil || !c.programmed.allocatedClusterIPs[t.address] {
				return d
			}
			for u, ds := range c.programmed.destinationsByTarget {
				if u.address == t.address {
					return ds[0]
				}
			}
			return nil
		}
	})},
	{fault.New("external-ips-not-served", "External IPs are not proxied.",
		spec.ProxyExternalIPReachable), ignoreDestinationsIf(func(_ *connection, d *destination) bool { return d.kind == ExternalIP })},
	{fault.New("external-ips-gate-ignored", "External IPs are proxied even if the AllowServiceExternalIPs feature gate is disabled.",
		spec.ProxyExternalIPsGate), func(b *book) { ignoreDestinationRules.Find(b, externalIPsDisabledByGate).Off() }},
	{fault.New("load-balancer-not-from-inside", "Load balancer IPs are unreachable from inside the cluster.",
		spec.ProxyLoadBalancerFromCluster, spec.ProxyExternalLocalFromCluster),
		ignoreDestinationsIf(func(c *connection, d *destination) bool { return d.kind == LoadBalancer && c.Inside })},
	{fault.New("cluster-ip-in-own-namespace-only", "A cluster IP is reachable only from Pods in the Service's namespace.",
		spec.ProxyClusterIPAcrossNamespaces, spec.ProxyClusterIPReachable), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			return c.Namespace == "" || c.Namespace == c.dest.port.service.Namespace
		})
	}},

	// Faults in the handling of packets that match no Service port.
	{fault.New("cluster-ips-of-node", "Nodes treat cluster IPs as local addresses, so host processes respond on them.",
		spec.ProxyHostPortsHidden), isTreatedAsNodeAddress.Replaced(func(c *connection) bool { return c.programmed.allocatedClusterIPs[c.To.Addr()] })},
	{fault.New("external-addresses-expose-hosts", "Host processes respond on external IPs and load balancer IPs that belong to no node.",
		spec.ProxyHostPortsHidden), isTreatedAsNodeAddress.Replaced(func(c *connection) bool {
		for t := range c.programmed.destinationsByTarget {
			if t.address == c.To.Addr() && contract.IsExternal(t.address) {
				return true
			}
		}
		return false
	})},
	{fault.New("external-addresses-of-node", "Nodes treat external IPs and load balancer IPs as local addresses, so host processes respond on them.",
		spec.ProxyHostPortsHidden, spec.ProxyExternalIPOfNode), isTreatedAsNodeAddress.Replaced(func(c *connection) bool {
		for t, ds := range c.programmed.destinationsByTarget {
			if t.address == c.To.Addr() && (ds[0].kind == ExternalIP || ds[0].kind == LoadBalancer) && !c.hasAddress(t.address) {
				return true
			}
		}
		return false
	})},
	{fault.New("nftables-unused-port-silent", "In nftables mode, traffic to an unused port on a cluster IP is dropped instead of rejected.",
		spec.ProxyNftablesUnusedPortRejected), func(b *book) { unusedPortAction.In(b).Wrap(overrideInNFTablesMode(Drop)) }},
	{fault.New("nftables-unallocated-address-refused", "In nftables mode, traffic to an unallocated cluster IP is rejected instead of dropped.",
		spec.ProxyNftablesUnallocatedAddressDropped), func(b *book) { unallocatedIPAction.In(b).Wrap(overrideInNFTablesMode(Refuse)) }},

	// Faults in loadBalancerSourceRanges.
	{fault.New("source-ranges-ignored", "loadBalancerSourceRanges is not enforced.",
		spec.ProxyLoadBalancerSourceRanges), func(b *book) { sourceRangesApply.In(b).Off() }},
	{fault.New("source-ranges-on-node-ports", "loadBalancerSourceRanges also restricts node ports.",
		spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerSourceRangesAdmit), sourceRangesApply.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) || c.dest.kind == NodePort }
	})},
	{fault.New("source-ranges-on-external-ips", "loadBalancerSourceRanges also restricts external IPs.",
		spec.ProxyLoadBalancerSourceRangesExternalIPs), sourceRangesApply.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) || c.dest.kind == ExternalIP }
	})},
	{fault.New("source-ranges-exempt-cluster", "loadBalancerSourceRanges does not apply to Pods and nodes.",
		spec.ProxyLoadBalancerSourceRangesInCluster), sourceRangesApply.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) && !c.Inside }
	})},
	{fault.New("source-ranges-of-address", "One Service's loadBalancerSourceRanges applies to all Services that share its load balancer IP.",
		spec.ProxyLoadBalancerAddressShared), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			for _, d := range c.programmed.destinationsOfOtherServices(c, LoadBalancer) {
				other := *c
				other.dest = d
				if !allowedBySourceRanges.Do(&other) {
					return false
				}
			}
			return true
		})
	}},
	{fault.New("source-range-of-length-zero-refuses", "A /0 CIDR in loadBalancerSourceRanges allows no clients.",
		spec.ProxyLoadBalancerSourceRangesZero), inSourceRange.Wrapped(func(right func(netip.Prefix, netip.Addr) bool) func(netip.Prefix, netip.Addr) bool {
		return func(r netip.Prefix, client netip.Addr) bool { return r.Bits() != 0 && right(r, client) }
	})},
}

// destinationsOfOtherServices returns the destinations of other Services on the connection's address, if that address is of the given kind.
func (o *Objects) destinationsOfOtherServices(c *connection, kind Kind) (others []*destination) {
	if c.dest.kind != kind {
		return nil
	}
	for t, ds := range o.destinationsByTarget {
		if t.address == c.To.Addr() && ds[0].kind == kind && ds[0].port.service != c.dest.port.service {
			others = append(others, ds[0])
		}
	}
	return others
}

// findDestinationIgnoringIP returns the first Service port with the target's number and protocol, whichever cluster IP the target has. It skips the Service "kubernetes".
func (o *Objects) findDestinationIgnoringIP(t target) *destination {
	if !o.allocatedClusterIPs[t.address] {
		return nil
	}
	for _, s := range o.services {
		for _, sp := range s.ports {
			if uint16(sp.port.Port) == t.port && sp.port.Protocol == t.protocol && s.Name != "kubernetes" {
				return &destination{kind: ClusterIP, port: sp}
			}
		}
	}
	return nil
}

// ignoreDestinationsIf returns an edit that leaves traffic for the matching destinations unproxied.
func ignoreDestinationsIf(matches ignoreDestinationRule) func(*book) {
	return func(b *book) { ignoreDestinationRules.Append(b, matches) }
}

// overrideInNFTablesMode returns a rule wrapper that forces the given action in nftables mode. It also forces the action on the cluster's
// default nodes, which all checks share (Own is false), because those have no configured proxy mode.
func overrideInNFTablesMode(answer Answer) func(right func(*Node) Answer) func(*Node) Answer {
	return func(right func(*Node) Answer) func(*Node) Answer {
		return func(n *Node) Answer {
			if n.isNFTablesMode() || !n.Own {
				return answer
			}
			return right(n)
		}
	}
}

var nodePortFaults = []faultEdit{
	{fault.New("node-port-addresses-ignored", "Node ports are reachable on all node IPs, regardless of nodePortAddresses.",
		spec.ProxyNodePortAddresses, spec.ProxyNftablesNodePortsPrimary),
		func(b *book) { servesNodePortsOn.In(b).Replace(func(*Node, netip.Addr) bool { return true }) }},
	{fault.New("external-ip-takes-node-address", "Node ports are unreachable on a node IP that is also an external IP.",
		spec.ProxyExternalIPOfNode), changeNodePortAddresses(func(n *Node, a netip.Addr, right bool) bool {
		for t, ds := range n.programmed.destinationsByTarget {
			if t.address == a && ds[0].kind == ExternalIP {
				return false
			}
		}
		return right
	})},
	{fault.New("node-port-loopback-not-served", "In iptables mode, node ports are unreachable on loopback addresses, contrary to the declaration.",
		spec.ProxyNodePortLoopbackDeclared, spec.ProxyLocalhostNodePorts), changeNodePortAddresses(func(_ *Node, a netip.Addr, right bool) bool { return right && !a.IsLoopback() })},
	{fault.New("nftables-localhost-ignored", "In nftables mode, node ports are unreachable on loopback although nodePortAddresses names localhost.",
		spec.ProxyLocalhostNodePorts), func(b *book) { nftablesServesLoopback.In(b).Replace(func(*Node, target) bool { return false }) }},
	{fault.New("node-port-loopback-on-one-node", "Node ports are reachable on loopback addresses on only one node.",
		spec.ProxyNodePortLoopbackDeclared), changeNodePortAddresses(func(n *Node, a netip.Addr, right bool) bool {
		if a.IsLoopback() && !n.Own {
			return n.Name == "node-1"
		}
		return right
	})},
	{fault.New("node-port-on-one-node", "Node ports are reachable on only one node.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortReachable),
		changeNodePortAddresses(func(n *Node, _ netip.Addr, right bool) bool { return right && n.Name[len(n.Name)-1] == '1' })},
	{fault.New("nftables-node-ports-on-loopback", "In nftables mode, node ports are reachable on loopback addresses.",
		spec.ProxyNftablesNodePortsPrimary), changeNodePortAddresses(func(n *Node, a netip.Addr, right bool) bool { return right || n.isNFTablesMode() && a.IsLoopback() })},
	{fault.New("nftables-node-ports-everywhere", "In nftables mode, node ports are reachable on all node IPs.",
		spec.ProxyNftablesNodePortsPrimary), func(b *book) { servesNodePortsByDefault.In(b).Replace(func(*Node, netip.Addr) bool { return true }) }},
}

// changeNodePortAddresses returns an edit under which served decides whether node address a serves node ports. right is the correct answer.
func changeNodePortAddresses(served func(n *Node, a netip.Addr, right bool) bool) func(*book) {
	return servesNodePortsOn.Wrapped(func(right nodeAddressRule) nodeAddressRule {
		return func(n *Node, a netip.Addr) bool { return served(n, a, right(n, a)) }
	})
}

// sourceAddressFaults affect masquerading and hairpin traffic.
var sourceAddressFaults = []faultEdit{
	{fault.New("client-address-always-rewritten", "All traffic is masqueraded to a node IP.",
		spec.ProxyClientAddressKept, spec.ProxyExternalLocalClientAddress), func(b *book) {
		for _, r := range []*rule.Rule[connectionPredicate]{masqueradesClusterIPTraffic.In(b), masqueradesUnderClusterPolicy.In(b), masqueradesUnderLocalPolicy.In(b)} {
			r.Replace(func(*connection) bool { return true })
		}
	}},
	{fault.New("masquerade-under-local", "The client source IP is not preserved with externalTrafficPolicy Local.",
		spec.ProxyExternalLocalClientAddress), masqueradesUnderLocalPolicy.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) || !c.Inside }
	})},
	{fault.New("node-port-client-address-kept", "Node port traffic is not masqueraded with externalTrafficPolicy Cluster, so replies from other nodes are lost.",
		spec.ProxyNodePortClientAddressAltered, spec.ProxyLoadBalancerClientAddressAltered), func(b *book) {
		masqueradesUnderClusterPolicy.In(b).Off()
		masqueradesUnderLocalPolicy.In(b).Off()
	}},
	{fault.New("load-balancer-client-address-kept", "The client source IP is preserved through a load balancer with externalTrafficPolicy Cluster.",
		spec.ProxyLoadBalancerClientAddressAltered), func(b *book) {
		others := func(right connectionPredicate) connectionPredicate {
			return func(c *connection) bool { return right(c) && c.dest.kind != LoadBalancer }
		}
		masqueradesUnderClusterPolicy.In(b).Wrap(others)
		masqueradesUnderLocalPolicy.In(b).Wrap(others)
	}},
	{fault.New("hairpin-lost", "Hairpin traffic from a Pod to itself gets no response.",
		spec.ProxyHairpin), func(b *book) { supportsHairpin.In(b).Off() }},
	{fault.New("hairpin-without-node-lost", "Hairpin traffic gets no response if the endpoint has no nodeName.",
		spec.ProxyEndpointWithoutNodeRemote), func(b *book) { supportsHairpin.In(b).Replace(func(n *Node, d Decision) bool { return d.On == n.Name }) }},
	{fault.New("hairpin-cluster-ip-only", "Hairpin traffic gets a response only through the cluster IP, although it is declared for every address.",
		spec.ProxyHairpinDeclared), supportsHairpin.Replaced(func(_ *Node, d Decision) bool { return d.Kind == ClusterIP })},
}

// keepStaleUDPFlowsIf returns an edit that keeps the matching UDP flows on their endpoint when they should move.
func keepStaleUDPFlowsIf(matches func(Decision, []*Endpoint) bool) func(*book) {
	return keepsUDPFlow.Wrapped(func(right func(Decision, []*Endpoint) bool) func(Decision, []*Endpoint) bool {
		return func(d Decision, es []*Endpoint) bool { return matches(d, es) || right(d, es) }
	})
}

// udpFlowFaults leave UDP flows pinned to stale endpoints.
var udpFlowFaults = []faultEdit{
	{fault.New("stale-udp-flow", "A UDP flow stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyUDPFlowEndsWithService), func(b *book) {
		keepsUDPFlow.In(b).Replace(func(Decision, []*Endpoint) bool { return true })
		keepsUDPFlowOfDeletedService.In(b).Replace(func() bool { return true })
	}},
	{fault.New("udp-flow-outlives-last-endpoint", "A UDP flow stays pinned to a removed endpoint while the Service has no other endpoints.",
		spec.ProxyUDPFlowFollowsEndpoints), keepStaleUDPFlowsIf(func(_ Decision, es []*Endpoint) bool { return len(es) == 0 })},
	{fault.New("stale-udp-flow-outside", "A UDP flow through a node port or an external address stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints), keepStaleUDPFlowsIf(func(d Decision, _ []*Endpoint) bool { return d.Kind != ClusterIP })},
	{fault.New("stale-udp-flow-at-load-balancer", "A UDP flow through a load balancer IP stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints), keepStaleUDPFlowsIf(func(d Decision, _ []*Endpoint) bool { return d.Kind == LoadBalancer })},
	{fault.New("udp-flow-outlives-service", "A UDP flow keeps reaching its endpoint after the Service is deleted.",
		spec.ProxyUDPFlowEndsWithService), func(b *book) { keepsUDPFlowOfDeletedService.In(b).Replace(func() bool { return true }) }},
}
