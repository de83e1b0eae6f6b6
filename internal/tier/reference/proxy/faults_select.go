package proxy

import (
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

var policyFaults = []faultEdit{
	// Faults that apply a traffic policy to the wrong traffic.
	{fault.New("policies-tied", "Setting either traffic policy to Local makes both Local.",
		spec.ProxyPoliciesIndependent, spec.ProxyInternalPolicyScope, spec.ProxyExternalPolicyScope), func(b *book) {
		either := func(c *connection) bool {
			return hasLocalPolicy(c.serviceSpec(), ClusterIP) || hasLocalPolicy(c.serviceSpec(), NodePort)
		}
		isInternalPolicyLocal.In(b).Replace(either)
		isExternalPolicyLocal.In(b).Replace(either)
	}},
	{fault.New("external-policy-on-cluster-ip", "externalTrafficPolicy also applies to traffic to the cluster IP.",
		spec.ProxyExternalPolicyScope, spec.ProxyPoliciesIndependent), isInternalPolicyLocal.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) || hasLocalPolicy(c.serviceSpec(), NodePort) }
	})},
	{fault.New("internal-policy-on-external-traffic", "internalTrafficPolicy also applies to external traffic.",
		spec.ProxyInternalPolicyScope, spec.ProxyPoliciesIndependent), isExternalPolicyLocal.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) || hasLocalPolicy(c.serviceSpec(), ClusterIP) }
	})},
	{fault.New("internal-policy-on-internal-clients", "internalTrafficPolicy also applies to traffic from inside the cluster to a Service's other addresses.",
		spec.ProxyInternalLocalFromCluster), func(b *book) {
		for _, r := range []*rule.Rule[connectionPredicate]{isExternalPolicyLocal.In(b), isExternalTraffic.In(b)} {
			r.Wrap(func(right connectionPredicate) connectionPredicate {
				return func(c *connection) bool {
					return right(c) || c.Inside && hasLocalPolicy(c.serviceSpec(), ClusterIP) && !hasLocalPolicy(c.serviceSpec(), NodePort)
				}
			})
		}
	}},
	{fault.New("both-local-from-inside", "If both traffic policies are Local, traffic from inside the cluster to external addresses reaches only local endpoints.",
		spec.ProxyInternalLocalFromCluster), func(b *book) {
		for _, r := range []*rule.Rule[connectionPredicate]{isExternalPolicyLocal.In(b), isExternalTraffic.In(b)} {
			r.Wrap(func(right connectionPredicate) connectionPredicate {
				return func(c *connection) bool {
					return right(c) || c.Inside && hasLocalPolicy(c.serviceSpec(), ClusterIP) && hasLocalPolicy(c.serviceSpec(), NodePort)
				}
			})
		}
	}},
	{fault.New("internal-local-ignored", "internalTrafficPolicy Local is ignored.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops, spec.ProxyPoliciesIndependent, spec.ProxyDualStackPolicies),
		func(b *book) { isInternalPolicyLocal.In(b).Off() }},
	{fault.New("external-local-ignored", "externalTrafficPolicy Local is ignored.",
		spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalClientAddress, spec.ProxyPoliciesIndependent),
		func(b *book) { isExternalPolicyLocal.In(b).Off() }},
	{fault.New("shared-external-ip-one-policy", "One Service's Local traffic policy applies to all Services that share its external IP.",
		spec.ProxyExternalIPShared), func(b *book) {
		isExternalPolicyLocal.In(b).Wrap(func(right connectionPredicate) connectionPredicate {
			return func(c *connection) bool {
				return right(c) || slices.ContainsFunc(c.programmed.destinationsOfOtherServices(c, ExternalIP), func(d *destination) bool { return hasLocalPolicy(&d.port.service.Spec, ExternalIP) })
			}
		})
	}},
	{fault.New("external-local-from-inside", "externalTrafficPolicy Local also applies to traffic from inside the cluster.",
		spec.ProxyExternalLocalFromCluster), func(b *book) { isExternalTraffic.In(b).Replace(func(*connection) bool { return true }) }},
	{fault.New("one-local-policy-refuses-inside", "If exactly one traffic policy is Local, external IPs refuse clients inside the cluster.",
		spec.ProxyPolicyKeepsExternalIP, spec.ProxyExternalLocalFromCluster), applyClusterPolicy.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			if s := c.serviceSpec(); c.Inside && c.dest.kind == ExternalIP && hasLocalPolicy(s, ClusterIP) != hasLocalPolicy(s, ExternalIP) {
				return nil, Refuse
			}
			return right(c, all)
		}
	})},
	{fault.New("distribution-before-local", "trafficDistribution takes precedence over a Local traffic policy.",
		spec.ProxyTrafficDistributionLocalFirst), func(b *book) {
		undistributed := func(right connectionPredicate) connectionPredicate {
			return func(c *connection) bool { return right(c) && c.serviceSpec().TrafficDistribution == nil }
		}
		isInternalPolicyLocal.In(b).Wrap(undistributed)
		isExternalPolicyLocal.In(b).Wrap(undistributed)
	}},

	// Faults in the Cluster traffic policy.
	{fault.New("cluster-ip-on-backend-nodes-only", "A cluster IP is reachable only from nodes that have a local endpoint.",
		spec.ProxyClusterIPOnEveryNode, spec.ProxyNotAnsweredBySingleHost, spec.ProxyClusterIPReachable), serveOnlyOnBackendNodes(ClusterIP)},
	{fault.New("node-port-on-backend-nodes-only", "Node ports are unreachable on nodes that have no local endpoints.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortSameEndpoints, spec.ProxyNodePortReachable), serveOnlyOnBackendNodes(NodePort)},
	{fault.New("cluster-prefers-local", "The Cluster traffic policy prefers node-local endpoints.",
		spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyClusterIPSpreads,
		spec.ProxyAffinityNone), applyClusterPolicy.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			eligible, ifNone := right(c, all)
			if sameNode := filterEndpoints(eligible, c.isLocal); len(sameNode) > 0 {
				return sameNode, 0
			}
			return eligible, ifNone
		}
	})},
	{fault.New("no-endpoints-dropped", "A connection to a Service without endpoints times out.", spec.ProxyNoEndpointsRefused), dropTrafficWithoutEndpoints},
	{fault.New("distribution-inside-only", "trafficDistribution is ignored for external traffic.",
		spec.ProxyTrafficDistributionExternal, spec.ProxyTopologyHintsUsed), applyClusterPolicy.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			if c.Inside || c.serviceSpec().TrafficDistribution == nil {
				return right(c, all)
			}
			return filterEndpoints(all, func(e *Endpoint) bool { return e.Ready }), Refuse
		}
	})},

	// Faults in the Local traffic policy.
	{fault.New("internal-local-falls-back", "internalTrafficPolicy Local falls back to other nodes.",
		spec.ProxyInternalLocalDrops), overrideNoLocalEndpointsIf(targetsClusterIP, useRemoteEndpoints)},
	{fault.New("external-local-falls-back", "externalTrafficPolicy Local falls back to other nodes.",
		spec.ProxyExternalLocalDrops), overrideNoLocalEndpointsIf(targetsExternalAddress, useRemoteEndpoints)},
	{fault.New("external-local-refused", "With externalTrafficPolicy Local, a node with no local endpoints rejects external traffic instead of dropping it.",
		spec.ProxyExternalLocalSilent, spec.ProxyRejectOrDropDeclared),
		overrideNoLocalEndpointsIf(targetsExternalAddress, func(*connection, []*Endpoint) ([]*Endpoint, Answer) { return nil, Refuse })},
	{fault.New("nodeless-endpoint-local-everywhere", "An endpoint without a nodeName is treated as local to every node.",
		spec.ProxyEndpointWithoutNodeRemote), isEndpointOnNode.Wrapped(func(right func(*Node, *Endpoint) bool) func(*Node, *Endpoint) bool {
		return func(n *Node, e *Endpoint) bool { return right(n, e) || e.Node == "" }
	})},
	{fault.New("local-pods-unseen", "With a Local traffic policy, a node with several local endpoints is treated as having none.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints), hideLocalEndpointsIf(func(sameNode []*Endpoint) bool { return len(sameNode) > 1 })},
	{fault.New("unready-hides-ready", "With a Local traffic policy, one unready endpoint hides the ready endpoints on its node.",
		spec.ProxyPolicyReadyBackends, spec.ProxyBackendChangeLossless, spec.ProxyInternalLocalNodeEndpoints), hideLocalEndpointsIf(func(sameNode []*Endpoint) bool {
		return slices.ContainsFunc(sameNode, func(e *Endpoint) bool { return !e.Ready && !e.Terminating })
	})},
}

// serveOnlyOnBackendNodes returns an edit that drops traffic for one kind of address on nodes without a local endpoint.
func serveOnlyOnBackendNodes(kind Kind) func(*book) {
	return applyClusterPolicy.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			if c.dest.kind == kind && !slices.ContainsFunc(all, c.isLocal) {
				return nil, Drop
			}
			return right(c, all)
		}
	})
}

// overrideNoLocalEndpointsIf returns an edit that changes how a Local policy handles matching connections when all endpoints are on other nodes.
func overrideNoLocalEndpointsIf(matches connectionPredicate, do policyRule) func(*book) {
	return handleNoLocalEndpoints.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, elsewhere []*Endpoint) ([]*Endpoint, Answer) {
			if matches(c) {
				return do(c, elsewhere)
			}
			return right(c, elsewhere)
		}
	})
}

func targetsClusterIP(c *connection) bool       { return c.dest.kind == ClusterIP }
func targetsExternalAddress(c *connection) bool { return c.dest.kind != ClusterIP }

func useRemoteEndpoints(_ *connection, elsewhere []*Endpoint) ([]*Endpoint, Answer) {
	return elsewhere, 0
}

// hideLocalEndpointsIf returns an edit under which a Local policy finds no endpoints on a node if the predicate accepts that node's endpoints.
func hideLocalEndpointsIf(when func(sameNode []*Endpoint) bool) func(*book) {
	return filterSameNodeEndpoints.Wrapped(func(right endpointFilter) endpointFilter {
		return func(n *Node, all []*Endpoint) []*Endpoint {
			sameNode := right(n, all)
			if when(sameNode) {
				return nil
			}
			return sameNode
		}
	})
}

var eligibilityFaults = []faultEdit{
	{fault.New("unready-endpoint-used", "Unready endpoints receive connections.",
		spec.ProxyUnreadyEndpointAvoided, spec.ProxyPolicyReadyBackends, spec.ProxyAffinityBackendLost),
		treatAsReadyIf(func(e *Endpoint) bool { return !e.Terminating })},
	{fault.New("terminating-mixed-with-ready", "Terminating endpoints receive connections even if ready endpoints exist.",
		spec.ProxyTerminatingAvoided), treatAsReadyIf(func(e *Endpoint) bool { return e.Serving && e.Terminating })},
	{fault.New("ready-terminating-unused", "An endpoint that is both ready and terminating, as with publishNotReadyAddresses, counts as not ready.",
		spec.ProxyPolicyReadyBackends, spec.ProxyPublishNotReadyTraffic), isReadyEndpoint.Wrapped(func(right func(*Endpoint) bool) func(*Endpoint) bool {
		return func(e *Endpoint) bool { return right(e) && !e.Terminating }
	})},
	{fault.New("local-fallback-outlasts-rollout", "Under a Local policy, a node that has fallen back to terminating endpoints keeps them when a ready one appears.",
		spec.ProxyTerminatingAvoided), func(b *book) {
		var fellBack sync.Map
		applyLocalPolicy.In(b).Wrap(func(right policyRule) policyRule {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				eligible, ifNone := right(c, all)
				key := c.Name + string(c.dest.port.service.UID)
				if len(eligible) > 0 && !eligible[0].Ready {
					fellBack.Store(key, true)
				} else if _, stale := fellBack.Load(key); stale {
					eligible = slices.Concat(eligible, filterEndpoints(all, func(e *Endpoint) bool { return c.isLocal(e) && e.Serving && e.Terminating }))
				}
				return eligible, ifNone
			}
		})
	}},
	{fault.New("rollout-node-port-lost", "Some new node port connections are dropped while an endpoint is terminating.",
		spec.ProxyTerminatingAvoided, spec.ProxyTerminatingDrains, spec.ProxyBackendChangeLossless,
		spec.ProxyNodePortReachable), applyClusterPolicy.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			if c.dest.kind == NodePort && c.random.IntN(4) == 0 && slices.ContainsFunc(all, func(e *Endpoint) bool { return e.Terminating }) {
				return nil, Drop
			}
			return right(c, all)
		}
	})},
	{fault.New("finished-endpoint-used", "Endpoints that are no longer serving are also used as a fallback.",
		spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed, spec.ProxyPolicyReadyBackends, spec.ProxyUnreadyEndpointAvoided),
		func(b *book) {
			isFallbackEndpoint.In(b).Wrap(widenEndpointPredicate(func(e *Endpoint) bool { return !e.Serving }))
		}},
	{fault.New("terminating-unused-under-cluster", "With the Cluster traffic policy, terminating endpoints receive no traffic even if there are no others.",
		spec.ProxyTerminatingClusterUsed), func(b *book) { clusterPolicyFallback.In(b).Off() }},
	{fault.New("terminating-unused-under-local", "With a Local traffic policy, terminating endpoints receive no traffic even if there are no others.",
		spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingDrains), func(b *book) { localPolicyFallback.In(b).Off() }},
	{fault.New("first-endpoint-always", "All connections go to the first ready endpoint.",
		spec.ProxyClusterIPSpreads, spec.ProxyEveryEndpointSelected, spec.ProxyAffinityNone, spec.ProxyIptablesRandom, spec.ProxyInternalClusterAllEndpoints,
		spec.ProxyExternalClusterAllEndpoints, spec.ProxyEndpointAdded, spec.ProxyIptablesAffinityOrRandom, spec.ProxyAffinityClientsIndependent),
		limitReadyEndpoints(func(es []*Endpoint) []*Endpoint { return es[:min(1, len(es))] })},
	{fault.New("last-endpoint-never", "The last of several endpoints is never chosen.",
		spec.ProxyEveryEndpointSelected, spec.ProxyClusterIPSpreads, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyAffinityNone),
		limitReadyEndpoints(func(es []*Endpoint) []*Endpoint {
			if len(es) > 1 {
				return es[:len(es)-1]
			}
			return es
		})},
}

func treatAsReadyIf(other func(*Endpoint) bool) func(*book) {
	return func(b *book) { isReadyEndpoint.In(b).Wrap(widenEndpointPredicate(other)) }
}

func widenEndpointPredicate(other func(*Endpoint) bool) func(right func(*Endpoint) bool) func(*Endpoint) bool {
	return func(right func(*Endpoint) bool) func(*Endpoint) bool {
		return func(e *Endpoint) bool { return right(e) || other(e) }
	}
}

// limitReadyEndpoints returns an edit that uses only a subset of the ready endpoints under the Cluster policy.
func limitReadyEndpoints(subset func([]*Endpoint) []*Endpoint) func(*book) {
	return filterByHints.Wrapped(func(right hintFilter) hintFilter {
		return func(n *Node, ready, all []*Endpoint) []*Endpoint { return subset(right(n, ready, all)) }
	})
}

var hintFaults = []faultEdit{
	{fault.New("hints-ignored", "Topology hints are ignored.",
		spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone,
		spec.ProxyTrafficDistributionSameNode), filterByHints.Replaced(func(_ *Node, ready, _ []*Endpoint) []*Endpoint { return ready })},
	{fault.New("zone-of-start-missed", "After a restart, the proxy does not learn its node's zone.",
		spec.ProxyTopologyHintsUsed), filterByHints.Wrapped(func(right hintFilter) hintFilter {
		return func(n *Node, ready, all []*Endpoint) []*Endpoint {
			if n.startCount > 1 {
				return ready
			}
			return right(n, ready, all)
		}
	})},
	{fault.New("hints-of-unready-count", "Topology hints are ignored if an unready endpoint lacks them.",
		spec.ProxyTopologyHintsUsed), areHintsComplete.Replaced(func(n *Node, kind hintRule, _, all []*Endpoint) bool { return n.allHaveHint(kind, all) })},
	{fault.New("incomplete-hints-used", "Topology hints are used even if an endpoint lacks them.",
		spec.ProxyTopologyHintsIncomplete), areHintsComplete.Replaced(func(n *Node, kind hintRule, ready, _ []*Endpoint) bool { return n.anyHasHint(kind, ready) })},
	{fault.New("unfitting-hints-used", "If no topology hint matches, the Service is treated as having no endpoints.",
		spec.ProxyTopologyHintsIncomplete, spec.ProxyEveryWay), filterByHints.Replaced(func(n *Node, ready, all []*Endpoint) []*Endpoint {
		for i := range hintRules.In(n.book) {
			if areHintsComplete.In(n.book).Do(n, hintRules.In(n.book)[i].Do, ready, all) {
				return n.endpointsWithMatchingHint(hintRules.In(n.book)[i].Do, ready)
			}
		}
		return ready
	})},
	{fault.New("unready-endpoint-preferred", "An unready endpoint whose hint matches keeps a node from falling back to the ready ones.",
		spec.ProxyTopologyHintsIncomplete), noFallbackIf(func(c *connection) []*Endpoint { return c.dest.port.endpoints(c.To.Addr().Is6()) })},
	{fault.New("endpoint-of-other-port-preferred", "An endpoint of another port whose hint matches keeps a node from falling back to those that have the port.",
		spec.ProxyTopologyHintsIncomplete), noFallbackIf(func(c *connection) (ready []*Endpoint) {
		for _, sp := range c.dest.port.service.ports {
			ready = append(ready, filterEndpoints(sp.endpoints(c.To.Addr().Is6()), func(e *Endpoint) bool { return e.Ready })...)
		}
		return ready
	})},
	{fault.New("node-hints-by-place", "If endpoints have node hints, those on the client's node are preferred regardless of the hint values.",
		spec.ProxyTopologyHintsUsed), func(b *book) {
		forNode := hintRules.Find(b, matchNodeHint).Do
		filterByHints.In(b).Wrap(func(right hintFilter) hintFilter {
			return func(n *Node, ready, all []*Endpoint) []*Endpoint {
				if !n.anyHasHint(forNode, ready) {
					return right(n, ready, all)
				}
				if here := filterEndpoints(ready, func(e *Endpoint) bool { return e.Node == n.Name }); len(here) > 0 {
					return here
				}
				return ready
			}
		})
	}},
}

// noFallbackIf makes a node use only endpoints with a matching hint, if one of those that the callback returns has such a hint.
func noFallbackIf(considered func(*connection) []*Endpoint) func(*book) {
	type policy = func(*connection, []*Endpoint) ([]*Endpoint, Answer)
	return applyClusterPolicy.Wrapped(func(right policy) policy {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			eligible, ifNone := right(c, all)
			for _, kind := range hintRules.In(c.book) {
				if len(c.endpointsWithMatchingHint(kind.Do, considered(c))) > 0 && c.allHaveHint(kind.Do, eligible) {
					return c.endpointsWithMatchingHint(kind.Do, eligible), ifNone
				}
			}
			return eligible, ifNone
		}
	})
}

func (n *Node) anyHasHint(kind hintRule, es []*Endpoint) bool {
	return slices.ContainsFunc(es, func(e *Endpoint) bool {
		has, _ := kind(n, e)
		return has
	})
}
