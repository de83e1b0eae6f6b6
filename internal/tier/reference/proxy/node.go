package proxy

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Node is a node with its proxy, including the programmed rules and kernel state. It is not safe for concurrent use.
type Node struct {
	candidate.Node
	// Own is true if one check added this node for its exclusive use. All checks share the other nodes, whose proxies sync without delay.
	Own bool
	// Draining is true if the node is about to be removed, which makes the proxy's /healthz fail (KEP-3836).
	Draining bool
	// Pick, if set, replaces the random choice of an endpoint. Its result, modulo the number of endpoints, is the chosen endpoint's index.
	Pick func(p *Packet, port string) int
	// AffinityShortfall makes affinity sessions expire this much earlier than their timeout.
	AffinityShortfall time.Duration

	*book
	config     candidate.ProxyConfiguration
	running    bool
	startCount int
	programmed *Objects // the Services and endpoints that the last sync programmed; nil before the first sync
	// Sync settings and history.
	minSyncInterval, syncPeriod time.Duration
	lastSyncTime                time.Time
	syncCount                   int
	programmedChangeCount       int // the number of syncs that programmed a change
	failedSyncCount             int
	rulesFlushed                bool      // another program has flushed all of the proxy's packet filter rules
	rulesDeleted                bool      // another program has deleted individual rules
	updatesBlocked              bool      // another program prevents the proxy from writing its rules
	hasForeignVirtualServers    bool      // another program has added a copy of each IPVS virtual server
	syncPendingSince            time.Time // when a change first failed to be programmed
	disconnected                bool      // the proxy receives no changes from the API server
	watchExpired                bool      // the API server restarted while the proxy was disconnected, so its watches have expired
	hasForeignRules             bool      // another program has installed packet filter rules
	realServerState             realServerState
	removedAddresses            []netip.Addr // secondary addresses that are currently removed
	startCountAtAddressAdd      int          // the value of startCount (proxy starts so far) when the node last gained an address

	affinitySessions   map[affinityKey]*affinityEntry
	roundRobinCounters map[*servicePort]int
}

// NewNode returns a node whose proxy is not running yet.
func (r *Rules) NewNode(as candidate.Node, own bool) *Node {
	return &Node{Node: as, Own: own, book: r.book, affinitySessions: map[affinityKey]*affinityEntry{}, roundRobinCounters: map[*servicePort]int{}}
}

// hasAddress reports whether the address belongs to the node. Loopback addresses belong to every node.
func (n *Node) hasAddress(a netip.Addr) bool {
	return a.IsLoopback() || slices.Contains(n.Addresses, a) || slices.Contains(n.SecondaryAddresses, a)
}

// Address returns the node's primary address in the IP family of the given address.
func (n *Node) Address(like netip.Addr) netip.Addr {
	for _, a := range n.Addresses {
		if a.Is4() == like.Is4() {
			return a
		}
	}
	return netip.Addr{}
}

func (n *Node) isNFTablesMode() bool { return n.config.Mode == "nftables" }
func (n *Node) isIPVSMode() bool     { return n.config.Mode == "ipvs" }

// explicitlyListsLoopback reports whether the address is a loopback address that nodePortAddresses covers, not counting /0 CIDRs.
func (n *Node) explicitlyListsLoopback(a netip.Addr) bool {
	return a.IsLoopback() && slices.ContainsFunc(kubeproxy.NodePortCIDRs(n.config.NodePortAddresses), func(p netip.Prefix) bool {
		return p.Bits() > 0 && p.Contains(a)
	})
}

var (
	servesNodePortsOn = rulebook.Rule(registry, "proxy-node-ports-on-address", func(n *Node, a netip.Addr) bool {
		allowed := n.config.NodePortAddresses
		switch {
		case n.isNFTablesMode() && a.IsLoopback():
			return false // the rule nftablesServesLoopback handles this case
		case len(allowed) == 0:
			return servesNodePortsByDefault.In(n.book).Do(n, a)
		}
		return slices.ContainsFunc(kubeproxy.NodePortCIDRs(allowed, n.Addresses...), func(p netip.Prefix) bool { return p.Contains(a) })
	}, spec.ProxyNodePortAddresses, spec.ProxyNodePortLoopbackDeclared, spec.ProxyNftablesNodePortsPrimary, spec.ProxyLocalhostNodePorts)

	// In nftables mode, a loopback address serves TCP node ports if nodePortAddresses includes it explicitly, unless the feature gate below is set to false.
	nftablesServesLoopback = rulebook.Rule(registry, "proxy-nftables-node-ports-on-loopback", func(n *Node, t target) bool {
		enabled, set := n.config.FeatureGates["KubeProxyNFTablesLocalhostNodePorts"]
		return n.isNFTablesMode() && (enabled || !set) && t.protocol == corev1.ProtocolTCP && n.explicitlyListsLoopback(t.address)
	}, spec.ProxyLocalhostNodePorts)

	// By default, every node address serves node ports, but in nftables mode only the primary addresses do.
	servesNodePortsByDefault = rulebook.Rule(registry, "proxy-node-ports-by-default", func(n *Node, a netip.Addr) bool {
		return !n.isNFTablesMode() || slices.Contains(n.Addresses, a)
	}, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode, spec.ProxyDualStackNodePorts, spec.ProxyNftablesNodePortsPrimary)
)

// Programmed returns the snapshot of Services and endpoints that the node currently routes packets by, or nil before the first sync.
func (n *Node) Programmed() *Objects { return n.programmed }

// Reprogram makes the node route packets by the given snapshot of Services and endpoints at once, without a proxy sync.
func (n *Node) Reprogram(objects *Objects) { n.programmed = objects }

// Starts returns how many times the node's proxy has started.
func (n *Node) Starts() int { return n.startCount }

// IsFirst reports whether d forwards to the first endpoint of its Service port.
func (n *Node) IsFirst(d Decision, ipv6 bool) bool {
	return indexOfEndpoint(n.EndpointsOf(d, ipv6), d.To) == 0
}

// HasServingEndpoint reports whether any programmed Service has a serving endpoint at this address.
func (n *Node) HasServingEndpoint(address netip.AddrPort) bool {
	serves := func(e *Endpoint) bool { return e.Address == address && e.Serving }
	return n.programmed == nil || slices.ContainsFunc(n.programmed.services, func(s *service) bool {
		return slices.ContainsFunc(s.ports, func(sp *servicePort) bool { return slices.ContainsFunc(sp.endpoints(address.Addr().Is6()), serves) })
	})
}

// EndpointsOf returns the currently programmed endpoints of the Service port that d forwards to.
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
