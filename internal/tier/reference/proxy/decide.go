package proxy

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Packet is the first packet of a connection, or a datagram, as it enters a node.
type Packet struct {
	Source, To netip.AddrPort
	Protocol   corev1.Protocol
	// Inside is true if a pod or node of the cluster sent the packet. Host is true if it came from this node's own host network.
	Inside, Host bool
	// Namespace is the sending pod's namespace, or empty if the sender is not a pod.
	Namespace string
	// Unconnected is true for a datagram from an unconnected socket.
	Unconnected bool
}

// Answer is the action that a node takes on a packet.
type Answer int

// The actions that a node can take on a packet.
const (
	// Pass leaves the packet to normal routing, because it is not for a Service.
	Pass Answer = iota
	// Forward sends the packet to an endpoint.
	Forward
	// Refuse rejects the packet with an error.
	Refuse
	// Drop discards the packet silently.
	Drop
)

// Decision is a node's action on a packet, with the details of forwarding it.
type Decision struct {
	Answer Answer
	// To is the endpoint, and Source the client address that the endpoint sees.
	To     netip.AddrPort
	Source netip.Addr
	// On is the endpoint's nodeName, or empty if it has none.
	On string
	// Service is an opaque key of the Service port. KeepsFlow and EndpointsOf use it to find the port again.
	Service string
	// Kind is the kind of Service address. ExternalLocal is true if the Service has externalTrafficPolicy Local.
	Kind          Kind
	ExternalLocal bool
}

// connection is the first packet of a connection, with the context needed to route it.
type connection struct {
	*Node // the node that the packet enters
	*Packet
	dest             *destination // the Service port that the packet is for
	now              time.Time
	random           *rand.Rand
	countConnections func(netip.AddrPort) int
}

func (c *connection) serviceSpec() *corev1.ServiceSpec { return &c.dest.port.service.Spec }

// Decide returns what the node does with an incoming packet. open counts an endpoint's connections for IPVS schedulers (-1 if its pod is dead).
func (n *Node) Decide(now time.Time, p *Packet, random *rand.Rand, open func(netip.AddrPort) int) Decision {
	if !areRulesInEffect.In(n.book).Do(n) {
		return Decision{Answer: Pass}
	}
	c := &connection{Node: n, Packet: p, now: now, random: random, countConnections: open}
	c.dest = c.destination()
	if c.dest == nil {
		if isTreatedAsNodeAddress.In(c.book).Do(c) {
			return Decision{Answer: Forward, To: netip.AddrPortFrom(c.Address(p.To.Addr()), p.To.Port()), On: c.Name, Source: p.Source.Addr(), Kind: ClusterIP}
		}
		if !allowsNonServiceTraffic.In(c.book).Do(c) {
			return Decision{Answer: Refuse}
		}
		return Decision{Answer: c.actionForUnmatchedPacket()}
	}
	for i := range clientFilterRules.In(c.book) {
		if !clientFilterRules.In(c.book)[i].Do(c) {
			return Decision{Answer: Drop}
		}
	}
	eligible, ifNone := c.eligibleEndpoints()
	if c.isIPVSMode() && c.realServerState == foreignRealServerAdded && c.picksForeignRealServer() {
		return Decision{Answer: Drop} // IPVS chose a real server that another program added, where nothing listens
	}
	if len(eligible) == 0 {
		return Decision{Answer: ifNone}
	}
	chosen := c.sessionEndpoint(eligible)
	if chosen == nil {
		chosen = c.chooseEndpoint(eligible)
		c.startSession(chosen)
	}
	return Decision{
		Answer: Forward, To: chosen.Address, On: chosen.Node, Source: c.sourceSeenBy(chosen), Service: c.dest.port.key(), Kind: c.dest.kind,
		ExternalLocal: c.serviceSpec().ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal,
	}
}

// key returns an identifier of the Service port that stays the same across syncs. It is stored in Decision.Service.
func (p *servicePort) key() string { return string(p.service.UID) + p.port.Name }

// picksForeignRealServer reports whether IPVS picks the backend ("real server") that another program added. The chance is 1 in n+1, for n endpoints in both IP families.
func (c *connection) picksForeignRealServer() bool {
	return c.random.IntN(1+len(c.dest.port.v4)+len(c.dest.port.v6)) == 0
}

// The proxy leaves traffic that is not for a Service alone.
var allowsNonServiceTraffic = rulebook.Rule(registry, "proxy-other-traffic-passed", func(*connection) bool { return true }, spec.ProxyOtherTrafficUnaffected)

// Programmed rules stay in effect when the proxy stops.
var areRulesInEffect = rulebook.Rule(registry, "proxy-programmed-rules-in-effect", func(n *Node) bool {
	return n.programmed != nil && !n.rulesFlushed && !(n.isIPVSMode() && n.config.WithoutIPVS)
}, spec.ProxyRestartKeepsTraffic, spec.ProxyIPVSBalances)

// destination returns the Service port that a packet is for, or nil.
func (c *connection) destination() *destination {
	t := makeLookupTarget.In(c.book).Do(c.To.Addr(), c.To.Port(), c.Protocol)
	if c.hasAddress(t.address) && (servesNodePortsOn.In(c.book).Do(c.Node, t.address) || nftablesServesLoopback.In(c.book).Do(c.Node, t)) {
		everyAddress := t
		everyAddress.address = netip.Addr{}
		if ds := c.programmed.destinationsByTarget[everyAddress]; len(ds) > 0 {
			return ds[0]
		}
	}
	if d := c.destinationBehindForeignVirtualServer(t); d != nil {
		return d
	}
	return lookUpService.In(c.book).Do(c, t)
}

// destinationBehindForeignVirtualServer returns the Service port behind t if t is an IPVS virtual server that another program copied to a new address, or nil.
func (c *connection) destinationBehindForeignVirtualServer(t target) *destination {
	if !c.isIPVSMode() || !c.hasForeignVirtualServers {
		return nil
	}
	for u, ds := range c.programmed.destinationsByTarget {
		if u.port == t.port && u.protocol == t.protocol && u.address.Is4() && candidate.TwinAddress(u.address) == t.address {
			return ds[0]
		}
	}
	return nil
}

var ignoreDestinationRules = rulebook.List(registry, externalIPsDisabledByGate)

// Rules for matching a packet to a Service.
var (
	// Ports with the same number and different protocols are distinct.
	makeLookupTarget = rulebook.Rule(registry, "proxy-target-of-packet", func(address netip.Addr, port uint16, protocol corev1.Protocol) target {
		return target{address: address, port: port, protocol: protocol}
	}, spec.ProxyCapturesPort, spec.ProxyCapturesProtocol)

	// Every client can reach a Service on each of its addresses and ports.
	lookUpService = rulebook.Rule(registry, "proxy-service-claims", func(c *connection, t target) *destination {
		for _, d := range c.programmed.destinationsByTarget[t] {
			if !c.ignoresDestination(d) {
				return d
			}
		}
		return nil
	}, spec.ProxyCapturesPort, spec.ProxyEqualPortsSeparate, spec.ProxyClusterIPReachable, spec.ProxyNoClientKnowledge, spec.ProxyClusterIPAcrossNamespaces,
		spec.ProxyLoadBalancerFromCluster, spec.ProxyRedirectTransparent)

	// External IPs are not proxied if the feature gate AllowServiceExternalIPs is set to false.
	externalIPsDisabledByGate = rule.New("proxy-external-ips-off-by-gate", func(c *connection, d *destination) bool {
		allowed, set := c.config.FeatureGates["AllowServiceExternalIPs"]
		return d.kind == ExternalIP && set && !allowed
	}, spec.ProxyExternalIPsGate, spec.ProxyExternalIPReachable)
)

// ignoresDestination reports whether the node leaves traffic for the destination unproxied.
func (c *connection) ignoresDestination(d *destination) bool {
	if d.kind == ClusterIP && c.rulesDeleted {
		return true
	}
	for i := range ignoreDestinationRules.In(c.book) {
		if ignoreDestinationRules.In(c.book)[i].Do(c, d) {
			return true
		}
	}
	return false
}

func (c *connection) actionForUnmatchedPacket() Answer {
	to := c.To.Addr()
	switch {
	case c.programmed.allocatedClusterIPs[to]:
		return unusedPortAction.In(c.book).Do(c.Node)
	case slices.ContainsFunc(c.programmed.ServiceRanges, func(r netip.Prefix) bool { return r.Contains(to) }):
		return unallocatedIPAction.In(c.book).Do(c.Node)
	}
	return Pass
}

// Rules for packets that match no Service port. In every proxy mode, the reference handles them as kube-proxy's nftables mode does.
var (
	// A node does not treat a Service IP as its own address, so a host process that listens on all addresses is not reachable through that IP.
	isTreatedAsNodeAddress = rulebook.Rule(registry, "proxy-service-address-taken-for-node", func(*connection) bool { return false }, spec.ProxyHostPortsHidden, spec.ProxyExternalIPOfNode)

	unusedPortAction = rulebook.Rule(registry, "proxy-unused-port-refused", func(*Node) Answer { return Refuse }, spec.ProxyNftablesUnusedPortRejected, spec.ProxyCapturesPort)

	unallocatedIPAction = rulebook.Rule(registry, "proxy-unallocated-address-dropped", func(*Node) Answer { return Drop }, spec.ProxyNftablesUnallocatedAddressDropped)
)

// clientFilterRules lists the rules that decide which clients may connect. A connection is dropped unless all of them return true.
var clientFilterRules = rulebook.List(registry, allowedBySourceRanges)

var (
	// If loadBalancerSourceRanges is set, only clients within those ranges are admitted.
	allowedBySourceRanges = rule.New("proxy-source-ranges", func(c *connection) bool {
		ranges := c.serviceSpec().LoadBalancerSourceRanges
		return len(ranges) == 0 || !sourceRangesApply.In(c.book).Do(c) || slices.ContainsFunc(ranges, func(text string) bool {
			r, err := netip.ParsePrefix(text)
			return err == nil && inSourceRange.In(c.book).Do(r, c.Source.Addr())
		})
	}, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerSourceRangesAdmit)

	// loadBalancerSourceRanges applies only to load balancer IPs.
	sourceRangesApply = rulebook.Rule(registry, "proxy-source-ranges-of-load-balancer", func(c *connection) bool {
		return c.dest.kind == LoadBalancer
	}, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerSourceRangesInCluster, spec.ProxyLoadBalancerSourceRangesExternalIPs)

	inSourceRange = rulebook.Rule(registry, "proxy-source-range", netip.Prefix.Contains, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerSourceRangesZero)
)

// sourceSeenBy returns the source address that e sees: the client's, or this node's if the reply has to return through this node.
func (c *connection) sourceSeenBy(e *Endpoint) netip.Addr {
	client := c.Source.Addr()
	masquerades := masqueradesUnderClusterPolicy.In(c.book).Do
	switch {
	case e.Address.Addr() == client:
		return c.Address(client) // hairpin traffic (a pod reaching itself) is always masqueraded
	case c.dest.kind == ClusterIP:
		masquerades = masqueradesClusterIPTraffic.In(c.book).Do
	case hasLocalPolicy(c.serviceSpec(), c.dest.kind):
		masquerades = masqueradesUnderLocalPolicy.In(c.book).Do
	}
	if masquerades(c) {
		return c.Address(client)
	}
	return client
}

// Rules for masquerading, which replaces the client's address with the node's.
var (
	masqueradesClusterIPTraffic = rulebook.Rule(registry, "proxy-client-address-at-cluster-ip", func(c *connection) bool {
		return !c.Inside
	}, spec.ProxyClientAddressKept)

	// Under the Cluster policy, traffic is always masqueraded, so that replies from an endpoint on another node return through this node.
	masqueradesUnderClusterPolicy = rulebook.Rule(registry, "proxy-client-address-under-cluster", func(*connection) bool {
		return true
	}, spec.ProxyNodePortClientAddressAltered, spec.ProxyLoadBalancerClientAddressAltered)

	// Under the Local policy, the client's address is preserved, unless the client is this node's host network.
	masqueradesUnderLocalPolicy = rulebook.Rule(registry, "proxy-client-address-under-local", func(c *connection) bool {
		return c.Inside && c.Host
	}, spec.ProxyExternalLocalClientAddress)

	// A pod can reach itself through a Service, because its source address is rewritten.
	supportsHairpin = rulebook.Rule(registry, "proxy-hairpin-answered", func(*Node, Decision) bool { return true }, spec.ProxyHairpin, spec.ProxyHairpinDeclared, spec.ProxyEndpointWithoutNodeRemote)
)

// Hairpins reports whether hairpin traffic works for d, that is, whether a pod gets a response when d forwards its packet to itself.
func (n *Node) Hairpins(d Decision) bool { return supportsHairpin.In(n.book).Do(n, d) }

// KeepsFlow reports whether an existing UDP flow stays with the endpoint that the earlier decision d chose for it.
func (n *Node) KeepsFlow(d Decision, ipv6 bool) bool {
	if n.programmed == nil {
		return true
	}
	for _, s := range n.programmed.services {
		for _, sp := range s.ports {
			if sp.key() == d.Service {
				return keepsUDPFlow.In(n.book).Do(d, sp.endpoints(ipv6))
			}
		}
	}
	return keepsUDPFlowOfDeletedService.In(n.book).Do()
}

var (
	// A flow continues as long as its endpoint belongs to the Service and is serving.
	keepsUDPFlow = rulebook.Rule(registry, "proxy-udp-flow-with-endpoint", func(d Decision, es []*Endpoint) bool {
		i := indexOfEndpoint(es, d.To)
		return i >= 0 && es[i].Serving
	}, spec.ProxyUDPFlowFollowsEndpoints)

	keepsUDPFlowOfDeletedService = rulebook.Rule(registry, "proxy-udp-flow-without-service", func() bool { return false }, spec.ProxyUDPFlowEndsWithService)
)
