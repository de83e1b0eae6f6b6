package proxy

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// candidates returns the endpoints that the connection may be given. none is why there are none.
func (c *connection) candidates() (among []*Endpoint, none Answer) {
	all := c.dest.port.endpoints(c.To.Addr().Is6())
	// EndpointSlices of an IP family that the Service does not have, or no longer has, do not count.
	families := c.serviceSpec().IPFamilies
	if c.ipvs() && c.realServers == droppedRealServers || len(families) > 0 && !slices.Contains(families, familyOf(c.To.Addr())) {
		all = nil
	}
	if c.underLocal() {
		return localPolicy.In(c.book).Do(c, all)
	}
	return clusterPolicy.In(c.book).Do(c, all)
}

// underLocal reports whether only endpoints of this node count. trafficDistribution changes nothing of it.
func (c *connection) underLocal() bool {
	if c.dest.kind == ClusterIP {
		return internalLocal.In(c.book).Do(c)
	}
	return externalLocal.In(c.book).Do(c) && externalTraffic.In(c.book).Do(c)
}

// Rules for the traffic policies.
var (
	internalLocal = rulebook.Rule(registry, "proxy-internal-policy", func(c *connection) bool {
		return local(c.serviceSpec(), ClusterIP)
	}, spec.ProxyInternalPolicyScope, spec.ProxyInternalLocalFromCluster, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyPoliciesIndependent, spec.ProxyTrafficDistributionLocalFirst)

	externalLocal = rulebook.Rule(registry, "proxy-external-policy", func(c *connection) bool {
		return local(c.serviceSpec(), NodePort)
	}, spec.ProxyExternalPolicyScope, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalClusterIPType, spec.ProxyPoliciesIndependent, spec.ProxyExternalIPShared, spec.ProxyTrafficDistributionLocalFirst)

	// What comes from inside of the cluster to an address that is meant for the outside always follows Cluster.
	externalTraffic = rulebook.Rule(registry, "proxy-external-policy-of-outside-traffic", func(c *connection) bool {
		return !c.Inside
	}, spec.ProxyExternalLocalFromCluster)

	// Any endpoint of the cluster may be given, and every node serves.
	clusterPolicy = rulebook.Rule(registry, "proxy-policy-cluster", func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
		return c.clusterEndpoints(all), Refuse
	}, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyNoEndpointsRefused,
		spec.ProxyClusterIPSpreads, spec.ProxyClusterIPOnEveryNode, spec.ProxyNotAnsweredBySingleHost, spec.ProxyNodePortEveryNode, spec.ProxyTrafficDistributionExternal)

	localPolicy = rulebook.Rule(registry, "proxy-policy-local", func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
		if near := c.localEndpoints(all); len(near) > 0 {
			return near, 0
		}
		elsewhere := c.clusterEndpoints(all)
		if len(elsewhere) == 0 {
			return nil, Refuse // as under policy Cluster: there is nobody anywhere
		}
		return onlyElsewhere.In(c.book).Do(c, elsewhere)
	}, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyNoEndpointsRefused)

	onlyElsewhere = rulebook.Rule(registry, "proxy-policy-local-drops", func(*connection, []*Endpoint) ([]*Endpoint, Answer) {
		return nil, Drop
	}, spec.ProxyInternalLocalDrops, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalSilent)
)

// clusterEndpoints are those of policy Cluster: ready ones, and of these the ones that hints single out. Without any
// ready one, they are those that are terminating and still serve (KEP-1669, KEP-2433).
func (n *Node) clusterEndpoints(all []*Endpoint) []*Endpoint {
	ready := filter(all, readyEndpoint.In(n.book).Do)
	if len(ready) == 0 {
		return clusterLastResort.In(n.book).Do(n, all)
	}
	return hinted.In(n.book).Do(n, ready, all)
}

// localEndpoints are those of policy Local: ready ones of this node, or, without any, those that are terminating and still serve.
func (n *Node) localEndpoints(all []*Endpoint) []*Endpoint {
	near := nodeEndpoints.In(n.book).Do(n, all)
	if ready := filter(near, readyEndpoint.In(n.book).Do); len(ready) > 0 {
		return ready
	}
	return localLastResort.In(n.book).Do(n, near)
}

// Rules for which endpoints are used.
var (
	readyEndpoint = rulebook.Rule(registry, "proxy-ready-endpoints", func(e *Endpoint) bool {
		return e.Ready
	}, spec.ProxyPolicyReadyBackends, spec.ProxyUnreadyEndpointAvoided, spec.ProxyTerminatingAvoided, spec.ProxyEndpointComesBack)

	lastResort = rulebook.Rule(registry, "proxy-last-resort", func(e *Endpoint) bool {
		return e.Terminating && e.Serving
	}, spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed, spec.ProxyPolicyReadyBackends)

	clusterLastResort = rulebook.Rule(registry, "proxy-last-resort-of-policy-cluster", serving, spec.ProxyTerminatingClusterUsed)

	localLastResort = rulebook.Rule(registry, "proxy-last-resort-of-policy-local", serving, spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingDrains)

	nodeEndpoints = rulebook.Rule(registry, "proxy-endpoints-of-node", func(n *Node, all []*Endpoint) []*Endpoint {
		return filter(all, n.isLocal)
	}, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints)

	// An endpoint without a node name is local to no node.
	onNode = rulebook.Rule(registry, "proxy-endpoint-on-node", func(n *Node, e *Endpoint) bool {
		return e.Node == n.Name
	}, spec.ProxyEndpointWithoutNodeRemote)
)

func (n *Node) isLocal(e *Endpoint) bool { return onNode.In(n.book).Do(n, e) }

func serving(n *Node, es []*Endpoint) []*Endpoint { return filter(es, lastResort.In(n.book).Do) }

// The first kind of hint takes precedence.
var hintKinds = rulebook.List(registry, nodeHint, zoneHint)

// Rules for hints.
var (
	// Hints for nodes come before those for zones. They count where every ready endpoint has one and one fits.
	hinted = rulebook.Rule(registry, "proxy-hints-narrow", func(n *Node, ready, all []*Endpoint) []*Endpoint {
		for i := range hintKinds.In(n.book) {
			if !hintsComplete.In(n.book).Do(n, hintKinds.In(n.book)[i].Do, ready, all) {
				continue
			}
			if fitting := n.fitting(hintKinds.In(n.book)[i].Do, ready); len(fitting) > 0 {
				return fitting
			}
		}
		return ready
	}, spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsIncomplete, spec.ProxyTrafficDistributionNodeFallsBack, spec.ProxyEveryEndpointSelected)

	hintsComplete = rulebook.Rule(registry, "proxy-hints-complete", func(n *Node, kind hinting, ready, _ []*Endpoint) bool {
		return n.allHave(kind, ready)
	}, spec.ProxyTopologyHintsIncomplete)

	nodeHint = rule.New("proxy-hint-for-node", func(n *Node, e *Endpoint) (has, fits bool) {
		return len(e.nodes) > 0, slices.Contains(e.nodes, n.Name)
	}, spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameNode)

	zoneHint = rule.New("proxy-hint-for-zone", func(n *Node, e *Endpoint) (has, fits bool) {
		return len(e.zones) > 0, slices.Contains(e.zones, n.Zone)
	}, spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone)
)

func (n *Node) allHave(kind hinting, es []*Endpoint) bool {
	for _, e := range es {
		if has, _ := kind(n, e); !has {
			return false
		}
	}
	return true
}

// fitting are the endpoints whose hints of a kind fit the node.
func (n *Node) fitting(kind hinting, es []*Endpoint) []*Endpoint {
	return filter(es, func(e *Endpoint) bool {
		_, fits := kind(n, e)
		return fits
	})
}

func filter(es []*Endpoint, keep func(*Endpoint) bool) (out []*Endpoint) {
	for _, e := range es {
		if keep(e) {
			out = append(out, e)
		}
	}
	return out
}

func familyOf(a netip.Addr) corev1.IPFamily {
	if a.Is6() {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}
