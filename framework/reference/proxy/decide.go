package proxy

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// Packet is the first packet of a connection, or a datagram, as it enters a node.
type Packet struct {
	Source, To netip.AddrPort
	Protocol   corev1.Protocol
	// Inside is true if a pod or node of the cluster sent the packet, and Host if this node's own host network did.
	Inside, Host bool
	// Namespace is the sending pod's namespace, or empty if the sender is not a pod.
	Namespace string
	// Unconnected is true for a datagram from an unconnected socket.
	Unconnected bool
}

// Answer is the action that a node takes on a packet.
type Answer int

// The actions.
const (
	// Pass leaves the packet to normal routing, because it is not for a Service.
	Pass Answer = iota
	// Forward sends it to an endpoint.
	Forward
	// Refuse rejects it.
	Refuse
	// Drop discards it silently.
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
	// Service identifies the Service and port, so that the flow can be matched to them later.
	Service string
	// Kind is the kind of Service address. ExternalLocal is true if the Service has externalTrafficPolicy Local.
	Kind          Kind
	ExternalLocal bool
}

// connection is the first packet of a connection, with the context needed to route it.
type connection struct {
	*Node // the node that the packet enters
	*Packet
	dest   *destination // the Service port that the packet is for
	now    time.Time
	random *rand.Rand
	open   func(netip.AddrPort) int
}

func (c *connection) serviceSpec() *corev1.ServiceSpec { return &c.dest.port.service.Spec }

// Decide returns what the node does with an incoming packet. open counts an endpoint's open connections, for IPVS schedulers.
func (n *Node) Decide(now time.Time, p *Packet, random *rand.Rand, open func(netip.AddrPort) int) Decision {
	if !rulesInEffect.In(n.book).Do(n) {
		return Decision{Answer: Pass}
	}
	c := &connection{Node: n, Packet: p, now: now, random: random, open: open}
	c.dest = c.destination()
	if c.dest == nil {
		if treatedAsNodeAddress.In(c.book).Do(c) {
			return Decision{Answer: Forward, To: netip.AddrPortFrom(c.Address(p.To.Addr()), p.To.Port()), On: c.Name, Source: p.Source.Addr(), Kind: ClusterIP}
		}
		if !otherTrafficPassed.In(c.book).Do(c) {
			return Decision{Answer: Refuse}
		}
		return Decision{Answer: c.unclaimed()}
	}
	for i := range admits.In(c.book) {
		if !admits.In(c.book)[i].Do(c) {
			return Decision{Answer: Drop}
		}
	}
	eligible, ifNone := c.candidates()
	if c.ipvs() && c.realServers == addedRealServer && c.foreignRealServerChosen() {
		return Decision{Answer: Drop} // nothing listens at the foreign real server
	}
	if len(eligible) == 0 {
		return Decision{Answer: ifNone}
	}
	chosen := c.sticky(eligible)
	if chosen == nil {
		chosen = c.choose(eligible)
		c.remember(chosen)
	}
	return Decision{
		Answer: Forward, To: chosen.Address, On: chosen.Node, Source: c.sourceSeenBy(chosen), Service: c.dest.port.key(), Kind: c.dest.kind,
		ExternalLocal: c.serviceSpec().ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal,
	}
}

// key identifies the Service port in a Decision and across syncs.
func (p *servicePort) key() string { return string(p.service.UID) + p.port.Name }

// foreignRealServerChosen randomly reports whether IPVS picks a real server that another program added, with an equal share.
func (c *connection) foreignRealServerChosen() bool {
	return c.random.IntN(1+len(c.dest.port.v4)+len(c.dest.port.v6)) == 0
}

// Traffic that is not for a Service is unaffected.
var otherTrafficPassed = rulebook.Rule(registry, "proxy-other-traffic-passed", func(*connection) bool { return true }, spec.ProxyOtherTrafficUnaffected)

// Programmed rules stay in effect when the proxy stops.
var rulesInEffect = rulebook.Rule(registry, "proxy-programmed-rules-in-effect", func(n *Node) bool {
	return n.programmed != nil && !n.flushed && !(n.ipvs() && n.config.WithoutIPVS)
}, spec.ProxyRestartKeepsTraffic, spec.ProxyIPVSBalances)

// destination returns the Service port that a packet is for, or nil.
func (c *connection) destination() *destination {
	t := targetOf.In(c.book).Do(c.To.Addr(), c.To.Port(), c.Protocol)
	if c.has(t.address) && (nodePortAddress.In(c.book).Do(c.Node, t.address) || nftablesLoopback.In(c.book).Do(c.Node, t)) {
		everyAddress := t
		everyAddress.address = netip.Addr{}
		if ds := c.programmed.byTarget[everyAddress]; len(ds) > 0 {
			return ds[0]
		}
	}
	if d := c.foreignVirtualServer(t); d != nil {
		return d
	}
	return lookUpService.In(c.book).Do(c, t)
}

// foreignVirtualServer returns the destination of an IPVS virtual server that another program added for the target, or nil.
func (c *connection) foreignVirtualServer(t target) *destination {
	if !c.ipvs() || !c.foreignVirtualServers {
		return nil
	}
	for u, ds := range c.programmed.byTarget {
		if u.port == t.port && u.protocol == t.protocol && u.address.Is4() && candidate.TwinAddress(u.address) == t.address {
			return ds[0]
		}
	}
	return nil
}

var ignores = rulebook.List(registry, externalIPsOff)

// Rules for matching a packet to a Service.
var (
	// Ports with the same number and different protocols are distinct.
	targetOf = rulebook.Rule(registry, "proxy-target-of-packet", func(address netip.Addr, port uint16, protocol corev1.Protocol) target {
		return target{address: address, port: port, protocol: protocol}
	}, spec.ProxyCapturesPort, spec.ProxyCapturesProtocol)

	// A Service's addresses and ports match for every client.
	lookUpService = rulebook.Rule(registry, "proxy-service-claims", func(c *connection, t target) *destination {
		for _, d := range c.programmed.byTarget[t] {
			if !c.ignored(d) {
				return d
			}
		}
		return nil
	}, spec.ProxyCapturesPort, spec.ProxyEqualPortsSeparate, spec.ProxyClusterIPReachable, spec.ProxyNoClientKnowledge, spec.ProxyClusterIPAcrossNamespaces,
		spec.ProxyLoadBalancerFromCluster, spec.ProxyRedirectTransparent)

	// The administrator can forbid external IPs.
	externalIPsOff = rule.New("proxy-external-ips-off-by-gate", func(c *connection, d *destination) bool {
		allowed, set := c.config.FeatureGates["AllowServiceExternalIPs"]
		return d.kind == ExternalIP && set && !allowed
	}, spec.ProxyExternalIPsGate, spec.ProxyExternalIPReachable)
)

// ignored reports whether the node leaves traffic for the destination unproxied.
func (c *connection) ignored(d *destination) bool {
	if d.kind == ClusterIP && c.dropped {
		return true
	}
	for i := range ignores.In(c.book) {
		if ignores.In(c.book)[i].Do(c, d) {
			return true
		}
	}
	return false
}

// unclaimed returns the action for a packet that matches no Service port.
func (c *connection) unclaimed() Answer {
	to := c.To.Addr()
	switch {
	case c.programmed.virtualIPs[to]:
		return unusedPort.In(c.book).Do(c.Node)
	case slices.ContainsFunc(c.programmed.ServiceRanges, func(r netip.Prefix) bool { return r.Contains(to) }):
		return unallocated.In(c.book).Do(c.Node)
	}
	return Pass
}

// Rules for packets that match no Service port. The reference applies the nftables mode's behavior in every mode.
var (
	// Service addresses are not node addresses, so host processes that listen on all addresses do not answer on them.
	treatedAsNodeAddress = rulebook.Rule(registry, "proxy-service-address-taken-for-node", func(*connection) bool { return false }, spec.ProxyHostPortsHidden, spec.ProxyExternalIPOfNode)

	unusedPort = rulebook.Rule(registry, "proxy-unused-port-refused", func(*Node) Answer { return Refuse }, spec.ProxyNftablesUnusedPortRejected, spec.ProxyCapturesPort)

	unallocated = rulebook.Rule(registry, "proxy-unallocated-address-dropped", func(*Node) Answer { return Drop }, spec.ProxyNftablesUnallocatedAddressDropped)
)

var admits = rulebook.List(registry, sourceRanges)

// Rules for which clients may connect.
var (
	// If loadBalancerSourceRanges is set, only clients within those ranges are admitted.
	sourceRanges = rule.New("proxy-source-ranges", func(c *connection) bool {
		ranges := c.serviceSpec().LoadBalancerSourceRanges
		return len(ranges) == 0 || !sourceRangesApply.In(c.book).Do(c) || slices.ContainsFunc(ranges, func(text string) bool {
			r, err := netip.ParsePrefix(text)
			return err == nil && inSourceRange.In(c.book).Do(r, c.Source.Addr())
		})
	}, spec.ProxyLoadBalancerSourceRanges)

	// The ranges apply only to load balancer IPs.
	sourceRangesApply = rulebook.Rule(registry, "proxy-source-ranges-of-load-balancer", func(c *connection) bool {
		return c.dest.kind == LoadBalancer
	}, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerSourceRangesInCluster, spec.ProxyLoadBalancerSourceRangesExternalIPs)

	inSourceRange = rulebook.Rule(registry, "proxy-source-range", netip.Prefix.Contains, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerSourceRangesZero)
)

// sourceSeenBy returns the source address that the endpoint sees. It is the node's if the reply would otherwise bypass this node.
func (c *connection) sourceSeenBy(e *Endpoint) netip.Addr {
	client := c.Source.Addr()
	masquerades := clusterMasquerades.In(c.book).Do
	switch {
	case e.Address.Addr() == client:
		return c.Address(client) // hairpin
	case c.dest.kind == ClusterIP:
		masquerades = clusterIPMasquerades.In(c.book).Do
	case local(c.serviceSpec(), c.dest.kind):
		masquerades = localMasquerades.In(c.book).Do
	}
	if masquerades(c) {
		return c.Address(client)
	}
	return client
}

// Rules for masquerading, which replaces the client's address with the node's.
var (
	clusterIPMasquerades = rulebook.Rule(registry, "proxy-client-address-at-cluster-ip", func(c *connection) bool {
		return !c.Inside
	}, spec.ProxyClientAddressKept)

	// Under the Cluster policy, the endpoint may be on another node, and its reply must return through this one.
	clusterMasquerades = rulebook.Rule(registry, "proxy-client-address-under-cluster", func(*connection) bool {
		return true
	}, spec.ProxyNodePortClientAddressAltered, spec.ProxyLoadBalancerClientAddressAltered)

	// Under the Local policy, the client's address is preserved, unless the client is this node's host network.
	localMasquerades = rulebook.Rule(registry, "proxy-client-address-under-local", func(c *connection) bool {
		return c.Inside && c.Host
	}, spec.ProxyExternalLocalClientAddress)

	// A pod can reach itself through a Service, because its source address is rewritten.
	hairpinAnswered = rulebook.Rule(registry, "proxy-hairpin-answered", func(*Node, Decision) bool { return true }, spec.ProxyHairpin, spec.ProxyHairpinDeclared, spec.ProxyEndpointWithoutNodeRemote)
)

// Hairpins reports whether a packet that the decision forwards back to its sender gets an answer.
func (n *Node) Hairpins(d Decision) bool { return hairpinAnswered.In(n.book).Do(n, d) }

// KeepsFlow reports whether an existing UDP flow, routed by d, stays with its endpoint.
func (n *Node) KeepsFlow(d Decision, ipv6 bool) bool {
	if n.programmed == nil {
		return true
	}
	for _, s := range n.programmed.services {
		for _, sp := range s.ports {
			if sp.key() == d.Service {
				return flowKept.In(n.book).Do(d, sp.endpoints(ipv6))
			}
		}
	}
	return flowOutlivesService.In(n.book).Do()
}

// Rules for UDP flows.
var (
	// A flow continues as long as its endpoint belongs to the Service and is serving.
	flowKept = rulebook.Rule(registry, "proxy-udp-flow-with-endpoint", func(d Decision, es []*Endpoint) bool {
		i := indexOf(es, d.To)
		return i >= 0 && es[i].Serving
	}, spec.ProxyUDPFlowFollowsEndpoints)

	flowOutlivesService = rulebook.Rule(registry, "proxy-udp-flow-without-service", func() bool { return false }, spec.ProxyUDPFlowEndsWithService)
)
