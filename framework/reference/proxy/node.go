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

// Node is a node with its proxy, including the programmed rules and kernel state. It is not safe for concurrent use.
type Node struct {
	candidate.Node
	// Own is true for a node that one check adds and configures. The proxies of shared nodes are always up to date.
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
	// Sync settings and history.
	minSync, period       time.Duration
	lastSync              time.Time
	syncs                 int
	changes               int // endpoint changes that were programmed
	failures              int // updates that failed
	flushed               bool
	dropped               bool // another program has deleted individual rules
	blocked               bool
	foreignVirtualServers bool      // another program has added a copy of each IPVS virtual server
	pending               time.Time // when a change first failed to be programmed
	cutOff                bool
	expired               bool // the API server restarted while the proxy was cut off, so its watches have expired
	neighbours            bool // another program has its own packet filter rules
	realServers           realServers
	removed               []netip.Addr // secondary addresses that are currently removed
	startsAtAddressGain   int          // the value of starts when it last gained an address

	affinity map[affinityKey]*affinityEntry
	turns    map[*servicePort]int // position of the rr scheduler
}

// NewNode returns a node whose proxy is not running yet.
func (r *Rules) NewNode(as candidate.Node, own bool) *Node {
	return &Node{Node: as, Own: own, book: r.book, affinity: map[affinityKey]*affinityEntry{}, turns: map[*servicePort]int{}}
}

// has reports whether an address belongs to the node; loopback addresses belong to every node.
func (n *Node) has(a netip.Addr) bool {
	return a.IsLoopback() || slices.Contains(n.Addresses, a) || slices.Contains(n.SecondaryAddresses, a)
}

// Address returns the node's primary address in the same IP family as like.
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

	// By default, every node address serves node ports, but in nftables mode only the primary addresses do.
	nodePortDefault = rulebook.Rule(registry, "proxy-node-ports-by-default", func(n *Node, a netip.Addr) bool {
		return !n.nftables() || slices.Contains(n.Addresses, a)
	}, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode, spec.ProxyDualStackNodePorts, spec.ProxyNftablesNodePortsPrimary)
)

// Programmed returns the objects that the node currently routes packets by.
func (n *Node) Programmed() *Objects { return n.programmed }

// Reprogram replaces the programmed objects without a sync.
func (n *Node) Reprogram(objects *Objects) { n.programmed = objects }

// Starts returns how many times the node's proxy has started.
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
			if sp.key() == d.Service {
				return sp.endpoints(ipv6)
			}
		}
	}
	return nil
}
