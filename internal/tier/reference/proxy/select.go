package proxy

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// eligibleEndpoints returns the endpoints that are eligible for the connection, and the action to take if there are none.
func (c *connection) eligibleEndpoints() (eligible []*Endpoint, ifNone Answer) {
	all := c.dest.port.endpoints(c.To.Addr().Is6())
	// EndpointSlices of an IP family that the Service does not have, or no longer has, do not count.
	families := c.serviceSpec().IPFamilies
	if c.isIPVSMode() && c.realServerState == realServersRemoved || len(families) > 0 && !slices.Contains(families, familyOf(c.To.Addr())) {
		all = nil
	}
	if c.usesLocalPolicy() {
		return applyLocalPolicy.In(c.book).Do(c, all)
	}
	return applyClusterPolicy.In(c.book).Do(c, all)
}

// usesLocalPolicy reports whether a Local traffic policy applies to the connection. Such a policy takes precedence over trafficDistribution.
func (c *connection) usesLocalPolicy() bool {
	if c.dest.kind == ClusterIP {
		return isInternalPolicyLocal.In(c.book).Do(c)
	}
	return isExternalPolicyLocal.In(c.book).Do(c) && isExternalTraffic.In(c.book).Do(c)
}

var (
	isInternalPolicyLocal = rulebook.Rule(registry, "proxy-internal-policy", func(c *connection) bool {
		return hasLocalPolicy(c.serviceSpec(), ClusterIP)
	}, spec.ProxyInternalPolicyScope, spec.ProxyInternalLocalFromCluster, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyPoliciesIndependent, spec.ProxyTrafficDistributionLocalFirst)

	isExternalPolicyLocal = rulebook.Rule(registry, "proxy-external-policy", func(c *connection) bool {
		return hasLocalPolicy(c.serviceSpec(), NodePort)
	}, spec.ProxyExternalPolicyScope, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalClusterIPType, spec.ProxyPoliciesIndependent, spec.ProxyExternalIPShared, spec.ProxyTrafficDistributionLocalFirst)

	// Traffic from inside the cluster to a Service's external addresses always follows the Cluster policy.
	isExternalTraffic = rulebook.Rule(registry, "proxy-external-policy-of-outside-traffic", func(c *connection) bool {
		return !c.Inside
	}, spec.ProxyExternalLocalFromCluster, spec.ProxyPolicyKeepsExternalIP)

	// Under the Cluster policy, every node serves the Service and may pick an endpoint on any node.
	applyClusterPolicy = rulebook.Rule(registry, "proxy-policy-cluster", func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
		return c.clusterPolicyEndpoints(all), Refuse
	}, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyNoEndpointsRefused,
		spec.ProxyClusterIPSpreads, spec.ProxyClusterIPOnEveryNode, spec.ProxyNotAnsweredBySingleHost, spec.ProxyNodePortEveryNode, spec.ProxyTrafficDistributionExternal)

	applyLocalPolicy = rulebook.Rule(registry, "proxy-policy-local", func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
		if sameNode := c.localEndpoints(all); len(sameNode) > 0 {
			return sameNode, 0
		}
		elsewhere := c.clusterPolicyEndpoints(all)
		if len(elsewhere) == 0 {
			return nil, Refuse // no endpoints anywhere: reject, as under the Cluster policy
		}
		return handleNoLocalEndpoints.In(c.book).Do(c, elsewhere)
	}, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyNoEndpointsRefused)

	handleNoLocalEndpoints = rulebook.Rule(registry, "proxy-policy-local-drops", func(*connection, []*Endpoint) ([]*Endpoint, Answer) {
		return nil, Drop
	}, spec.ProxyInternalLocalDrops, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalSilent, spec.ProxyRejectOrDropDeclared)
)

// clusterPolicyEndpoints returns the endpoints for the Cluster policy: the ready ones, narrowed by hints. If none is ready, it
// falls back to those that are terminating and still serving (KEP-1669, KEP-2433).
func (n *Node) clusterPolicyEndpoints(all []*Endpoint) []*Endpoint {
	ready := filterEndpoints(all, isReadyEndpoint.In(n.book).Do)
	if len(ready) == 0 {
		return clusterPolicyFallback.In(n.book).Do(n, all)
	}
	return filterByHints.In(n.book).Do(n, ready, all)
}

// localEndpoints returns this node's ready endpoints or, if there are none, its endpoints that are terminating and still serving.
func (n *Node) localEndpoints(all []*Endpoint) []*Endpoint {
	sameNode := filterSameNodeEndpoints.In(n.book).Do(n, all)
	if ready := filterEndpoints(sameNode, isReadyEndpoint.In(n.book).Do); len(ready) > 0 {
		return ready
	}
	return localPolicyFallback.In(n.book).Do(n, sameNode)
}

var (
	isReadyEndpoint = rulebook.Rule(registry, "proxy-ready-endpoints", func(e *Endpoint) bool {
		return e.Ready
	}, spec.ProxyPolicyReadyBackends, spec.ProxyUnreadyEndpointAvoided, spec.ProxyTerminatingAvoided, spec.ProxyEndpointComesBack)

	isFallbackEndpoint = rulebook.Rule(registry, "proxy-last-resort", func(e *Endpoint) bool {
		return e.Terminating && e.Serving
	}, spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed, spec.ProxyPolicyReadyBackends)

	clusterPolicyFallback = rulebook.Rule(registry, "proxy-last-resort-of-policy-cluster", fallbackEndpoints, spec.ProxyTerminatingClusterUsed)

	localPolicyFallback = rulebook.Rule(registry, "proxy-last-resort-of-policy-local", fallbackEndpoints, spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingDrains)

	filterSameNodeEndpoints = rulebook.Rule(registry, "proxy-endpoints-of-node", func(n *Node, all []*Endpoint) []*Endpoint {
		return filterEndpoints(all, n.isLocal)
	}, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints)

	// An endpoint without a node name is local to no node.
	isEndpointOnNode = rulebook.Rule(registry, "proxy-endpoint-on-node", func(n *Node, e *Endpoint) bool {
		return e.Node == n.Name
	}, spec.ProxyEndpointWithoutNodeRemote)
)

func (n *Node) isLocal(e *Endpoint) bool { return isEndpointOnNode.In(n.book).Do(n, e) }

func fallbackEndpoints(n *Node, es []*Endpoint) []*Endpoint {
	return filterEndpoints(es, isFallbackEndpoint.In(n.book).Do)
}

// Node hints are listed first, because they take precedence over zone hints.
var hintRules = rulebook.List(registry, matchNodeHint, matchZoneHint)

var (
	// Node hints are tried first, then zone hints. Each kind is used only if all ready endpoints have such a hint and at least one matches this node.
	filterByHints = rulebook.Rule(registry, "proxy-hints-narrow", func(n *Node, ready, all []*Endpoint) []*Endpoint {
		for i := range hintRules.In(n.book) {
			if !areHintsComplete.In(n.book).Do(n, hintRules.In(n.book)[i].Do, ready, all) {
				continue
			}
			if matching := n.endpointsWithMatchingHint(hintRules.In(n.book)[i].Do, ready); len(matching) > 0 {
				return matching
			}
		}
		return ready
	}, spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsIncomplete, spec.ProxyTrafficDistributionNodeFallsBack, spec.ProxyEveryEndpointSelected)

	areHintsComplete = rulebook.Rule(registry, "proxy-hints-complete", func(n *Node, kind hintRule, ready, _ []*Endpoint) bool {
		return n.allHaveHint(kind, ready)
	}, spec.ProxyTopologyHintsIncomplete)

	matchNodeHint = rule.New("proxy-hint-for-node", func(n *Node, e *Endpoint) (has, fits bool) {
		return len(e.nodeHints) > 0, slices.Contains(e.nodeHints, n.Name)
	}, spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameNode)

	matchZoneHint = rule.New("proxy-hint-for-zone", func(n *Node, e *Endpoint) (has, fits bool) {
		return len(e.zoneHints) > 0, slices.Contains(e.zoneHints, n.Zone)
	}, spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone)
)

func (n *Node) allHaveHint(kind hintRule, es []*Endpoint) bool {
	for _, e := range es {
		if has, _ := kind(n, e); !has {
			return false
		}
	}
	return true
}

// endpointsWithMatchingHint returns the endpoints whose hint matches the node. The first argument selects node hints or zone hints.
func (n *Node) endpointsWithMatchingHint(kind hintRule, es []*Endpoint) []*Endpoint {
	return filterEndpoints(es, func(e *Endpoint) bool {
		_, fits := kind(n, e)
		return fits
	})
}

func filterEndpoints(es []*Endpoint, keep func(*Endpoint) bool) (out []*Endpoint) {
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
