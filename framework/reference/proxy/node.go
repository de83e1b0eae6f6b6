package proxy

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// Node is a node with its proxy: what the proxy has programmed, and what the kernel remembers. It is not safe for concurrent use.
type Node struct {
	candidate.Node
	// Own nodes belong to one check and are configured by it; the proxy of the others is always up to date.
	Own bool
	// Draining nodes are about to be removed: their health check fails (KEP-3836).
	Draining bool
	// Pick, if set, replaces the random number that selects an endpoint of a Service port.
	Pick func(p *Packet, port string) int
	// AffinityShortfall is how long before its timeout a session ends.
	AffinityShortfall time.Duration

	*book
	config     candidate.ProxyConfiguration
	running    bool
	starts     int      // how often the proxy was started
	programmed *Objects // nil before the first sync
	// Periods of the proxy, and what it has done.
	minSync, period time.Duration
	lastSync        time.Time
	syncs           int
	changes         int // endpoint changes that were programmed
	failures        int // updates that failed
	flushed         bool
	dropped         bool // single rules are gone
	blocked         bool
	twins           bool      // of all virtual servers
	pending         time.Time // since when there is a change that could not be programmed
	cutOff          bool
	expired         bool // its watches, for the API server was started again meanwhile
	neighbours      bool // rules of another program are there
	realServers     realServers
	removed         []netip.Addr // secondary addresses that it does not have at present
	gainedAt        int          // the value of starts when it last gained an address

	affinity map[affinityKey]*affinityEntry
	turns    map[*servicePort]int // of rr
}

// NewNode makes a node without a proxy.
func (r *Rules) NewNode(as candidate.Node, own bool) *Node {
	return &Node{Node: as, Own: own, book: r.book, affinity: map[affinityKey]*affinityEntry{}, turns: map[*servicePort]int{}}
}

// has reports whether an address belongs to the node; loopback addresses belong to every node.
func (n *Node) has(a netip.Addr) bool {
	return a.IsLoopback() || slices.Contains(n.Addresses, a) || slices.Contains(n.SecondaryAddresses, a)
}

// Address is the node's own address of the family of another one.
func (n *Node) Address(like netip.Addr) netip.Addr {
	for _, a := range n.Addresses {
		if a.Is4() == like.Is4() {
			return a
		}
	}
	return netip.Addr{}
}

func (n *Node) nftables() bool { return n.config.Mode == "nftables" }
func (n *Node) ipvs() bool     { return n.config.Mode == "ipvs" }

// namesLoopback reports whether a is a loopback address that nodePortAddresses includes other than by covering all addresses.
func (n *Node) namesLoopback(a netip.Addr) bool {
	return a.IsLoopback() && slices.ContainsFunc(candidate.NodePortCIDRs(n.config.NodePortAddresses), func(p netip.Prefix) bool {
		return p.Bits() > 0 && p.Contains(a)
	})
}

// Rules for the addresses of a node that serve node ports.
var (
	nodePortAddress = rulebook.Rule(registry, "proxy-node-ports-on-address", func(n *Node, a netip.Addr) bool {
		allowed := n.config.NodePortAddresses
		switch {
		case n.nftables() && a.IsLoopback():
			return false // but see nftablesLoopback
		case len(allowed) == 0:
			return nodePortDefault.In(n.book).Do(n, a)
		}
		return slices.ContainsFunc(candidate.NodePortCIDRs(allowed, n.Addresses...), func(p netip.Prefix) bool { return p.Contains(a) })
	}, spec.ProxyNodePortAddresses, spec.ProxyNodePortLoopbackDeclared, spec.ProxyNftablesNodePortsPrimary, spec.ProxyLocalhostNodePorts)

	// In nftables mode, a loopback address serves TCP node ports if nodePortAddresses includes it explicitly.
	nftablesLoopback = rulebook.Rule(registry, "proxy-nftables-node-ports-on-loopback", func(n *Node, t target) bool {
		enabled, set := n.config.FeatureGates["KubeProxyNFTablesLocalhostNodePorts"]
		return n.nftables() && (enabled || !set) && t.protocol == corev1.ProtocolTCP && n.namesLoopback(t.address)
	}, spec.ProxyLocalhostNodePorts)

	// Every address serves them, in nftables mode the primary ones.
	nodePortDefault = rulebook.Rule(registry, "proxy-node-ports-by-default", func(n *Node, a netip.Addr) bool {
		return !n.nftables() || slices.Contains(n.Addresses, a)
	}, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode, spec.ProxyDualStackNodePorts, spec.ProxyNftablesNodePortsPrimary)
)

// Programmed returns the objects that decide what becomes of packets.
func (n *Node) Programmed() *Objects { return n.programmed }

// Reprogram replaces them without a sync.
func (n *Node) Reprogram(objects *Objects) { n.programmed = objects }

// Starts is how often the proxy of the node was started.
func (n *Node) Starts() int { return n.starts }

// IsFirst reports whether a packet was sent to the first endpoint of its Service.
func (n *Node) IsFirst(d Decision, ipv6 bool) bool { return indexOf(n.EndpointsOf(d, ipv6), d.To) == 0 }

// EndpointsOf returns the current endpoints of the Service port that a packet was sent to.
func (n *Node) EndpointsOf(d Decision, ipv6 bool) []*Endpoint {
	if n.programmed == nil {
		return nil
	}
	for _, s := range n.programmed.services {
		for _, sp := range s.ports {
			if sp.flow() == d.Service {
				return sp.endpoints(ipv6)
			}
		}
	}
	return nil
}
