package proxy

import (
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// What can be wrong with the traffic policies.
var policyFaults = []wrong{
	// Which policy governs what.
	{rulebook.Fault("policies-tied", "Setting either traffic policy to Local makes both Local.",
		spec.ProxyPoliciesIndependent, spec.ProxyInternalPolicyScope, spec.ProxyExternalPolicyScope), func(b *book) {
		either := func(c *connection) bool { return local(c.serviceSpec(), ClusterIP) || local(c.serviceSpec(), NodePort) }
		internalLocal.In(b).Replace(either)
		externalLocal.In(b).Replace(either)
	}},
	{rulebook.Fault("external-policy-on-cluster-ip", "externalTrafficPolicy also applies to traffic to the cluster IP.",
		spec.ProxyExternalPolicyScope, spec.ProxyPoliciesIndependent), func(b *book) {
		internalLocal.In(b).Wrap(func(right asking) asking {
			return func(c *connection) bool { return right(c) || local(c.serviceSpec(), NodePort) }
		})
	}},
	{rulebook.Fault("internal-policy-on-external-traffic", "internalTrafficPolicy also applies to external traffic.",
		spec.ProxyInternalPolicyScope, spec.ProxyPoliciesIndependent), func(b *book) {
		externalLocal.In(b).Wrap(func(right asking) asking {
			return func(c *connection) bool { return right(c) || local(c.serviceSpec(), ClusterIP) }
		})
	}},
	{rulebook.Fault("internal-policy-on-internal-clients", "internalTrafficPolicy also applies to traffic from inside the cluster to a Service's other addresses.",
		spec.ProxyInternalLocalFromCluster), func(b *book) {
		for _, r := range []*rule.Rule[asking]{externalLocal.In(b), externalTraffic.In(b)} {
			r.Wrap(func(right asking) asking {
				return func(c *connection) bool {
					return right(c) || c.Inside && local(c.serviceSpec(), ClusterIP) && !local(c.serviceSpec(), NodePort)
				}
			})
		}
	}},
	{rulebook.Fault("both-local-from-inside", "If both traffic policies are Local, traffic from inside the cluster to external addresses reaches only local endpoints.",
		spec.ProxyExternalLocalFromCluster), func(b *book) {
		for _, r := range []*rule.Rule[asking]{externalLocal.In(b), externalTraffic.In(b)} {
			r.Wrap(func(right asking) asking {
				return func(c *connection) bool {
					return right(c) || c.Inside && local(c.serviceSpec(), ClusterIP) && local(c.serviceSpec(), NodePort)
				}
			})
		}
	}},
	{rulebook.Fault("internal-local-ignored", "internalTrafficPolicy Local is ignored.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops, spec.ProxyPoliciesIndependent, spec.ProxyDualStackPolicies),
		func(b *book) { internalLocal.In(b).Off() }},
	{rulebook.Fault("external-local-ignored", "externalTrafficPolicy Local is ignored.",
		spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalClientAddress, spec.ProxyPoliciesIndependent),
		func(b *book) { externalLocal.In(b).Off() }},
	{rulebook.Fault("shared-external-ip-one-policy", "One Service's Local traffic policy applies to all Services that share its external IP.",
		spec.ProxyExternalIPShared), func(b *book) {
		externalLocal.In(b).Wrap(func(right asking) asking {
			return func(c *connection) bool {
				return right(c) || slices.ContainsFunc(c.programmed.sharing(c, ExternalIP), func(d *destination) bool { return local(&d.port.service.Spec, ExternalIP) })
			}
		})
	}},
	{rulebook.Fault("external-local-from-inside", "externalTrafficPolicy Local also applies to traffic from inside the cluster.",
		spec.ProxyExternalLocalFromCluster), func(b *book) { externalTraffic.In(b).Replace(func(*connection) bool { return true }) }},
	{rulebook.Fault("distribution-before-local", "trafficDistribution takes precedence over a Local traffic policy.",
		spec.ProxyTrafficDistributionLocalFirst), func(b *book) {
		undistributed := func(right asking) asking {
			return func(c *connection) bool { return right(c) && c.serviceSpec().TrafficDistribution == nil }
		}
		internalLocal.In(b).Wrap(undistributed)
		externalLocal.In(b).Wrap(undistributed)
	}},

	// Policy Cluster.
	{rulebook.Fault("cluster-ip-on-backend-nodes-only", "A cluster IP is reachable only from nodes that have a local endpoint.",
		spec.ProxyClusterIPOnEveryNode, spec.ProxyNotAnsweredBySingleHost, spec.ProxyClusterIPReachable), onBackendNodesOnly(ClusterIP)},
	{rulebook.Fault("node-port-on-backend-nodes-only", "Node ports are unreachable on nodes that have no local endpoints.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortSameEndpoints, spec.ProxyNodePortReachable), onBackendNodesOnly(NodePort)},
	{rulebook.Fault("cluster-prefers-local", "The Cluster traffic policy prefers node-local endpoints.",
		spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyClusterIPSpreads, spec.ProxyAffinityNone), func(b *book) {
		clusterPolicy.In(b).Wrap(func(right governing) governing {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				among, none := right(c, all)
				if near := filter(among, c.isLocal); len(near) > 0 {
					return near, 0
				}
				return among, none
			}
		})
	}},
	{rulebook.Fault("no-endpoints-dropped", "A connection to a Service without endpoints times out.", spec.ProxyNoEndpointsRefused), dropWithoutEndpoints},
	{rulebook.Fault("distribution-inside-only", "trafficDistribution is ignored for external traffic.",
		spec.ProxyTrafficDistributionExternal, spec.ProxyTopologyHintsUsed), func(b *book) {
		clusterPolicy.In(b).Wrap(func(right governing) governing {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				if c.Inside || c.serviceSpec().TrafficDistribution == nil {
					return right(c, all)
				}
				return filter(all, func(e *Endpoint) bool { return e.Ready }), Refuse
			}
		})
	}},

	// Policy Local.
	{rulebook.Fault("internal-local-falls-back", "internalTrafficPolicy Local falls back to other nodes.",
		spec.ProxyInternalLocalDrops), elsewhereIf(isClusterIP, fallBack)},
	{rulebook.Fault("external-local-falls-back", "externalTrafficPolicy Local falls back to other nodes.",
		spec.ProxyExternalLocalDrops), elsewhereIf(isExternal, fallBack)},
	{rulebook.Fault("external-local-refused", "With externalTrafficPolicy Local, a node with no local endpoints rejects external traffic instead of dropping it.",
		spec.ProxyExternalLocalSilent, spec.ProxyExternalLocalDrops),
		elsewhereIf(isExternal, func(*connection, []*Endpoint) ([]*Endpoint, Answer) { return nil, Refuse })},
	{rulebook.Fault("nodeless-endpoint-local-everywhere", "An endpoint without a nodeName is treated as local to every node.",
		spec.ProxyEndpointWithoutNodeRemote), func(b *book) {
		onNode.In(b).Wrap(func(right func(*Node, *Endpoint) bool) func(*Node, *Endpoint) bool {
			return func(n *Node, e *Endpoint) bool { return right(n, e) || e.Node == "" }
		})
	}},
	{rulebook.Fault("local-pods-unseen", "With a Local traffic policy, a node with several local endpoints is treated as having none.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints), unseen(func(near []*Endpoint) bool { return len(near) > 1 })},
	{rulebook.Fault("unready-hides-ready", "With a Local traffic policy, one unready endpoint hides the ready endpoints on its node.",
		spec.ProxyPolicyReadyBackends, spec.ProxyBackendChangeLossless, spec.ProxyInternalLocalNodeEndpoints), unseen(func(near []*Endpoint) bool {
		return slices.ContainsFunc(near, func(e *Endpoint) bool { return !e.Ready && !e.Terminating })
	})},
}

// onBackendNodesOnly is a fault: nodes without an endpoint do not serve one kind of address.
func onBackendNodesOnly(kind Kind) func(*book) {
	return func(b *book) {
		clusterPolicy.In(b).Wrap(func(right governing) governing {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				if c.dest.kind == kind && !slices.ContainsFunc(all, c.isLocal) {
					return nil, Drop
				}
				return right(c, all)
			}
		})
	}
}

// elsewhereIf is a fault: something else becomes of some connections under policy Local that only other nodes have endpoints for.
func elsewhereIf(some asking, do governing) func(*book) {
	return func(b *book) {
		onlyElsewhere.In(b).Wrap(func(right governing) governing {
			return func(c *connection, elsewhere []*Endpoint) ([]*Endpoint, Answer) {
				if some(c) {
					return do(c, elsewhere)
				}
				return right(c, elsewhere)
			}
		})
	}
}

func isClusterIP(c *connection) bool { return c.dest.kind == ClusterIP }
func isExternal(c *connection) bool  { return c.dest.kind != ClusterIP }

func fallBack(_ *connection, elsewhere []*Endpoint) ([]*Endpoint, Answer) { return elsewhere, 0 }

// unseen is a fault: under policy Local a node does not see its endpoints.
func unseen(when func(near []*Endpoint) bool) func(*book) {
	return func(b *book) {
		nodeEndpoints.In(b).Wrap(func(right selecting) selecting {
			return func(n *Node, all []*Endpoint) []*Endpoint {
				near := right(n, all)
				if when(near) {
					return nil
				}
				return near
			}
		})
	}
}

// What can be wrong with which endpoints are used.
var selectFaults = []wrong{
	{rulebook.Fault("unready-endpoint-used", "Unready endpoints receive connections.",
		spec.ProxyUnreadyEndpointAvoided, spec.ProxyPolicyReadyBackends, spec.ProxyAffinityBackendLost),
		alsoReady(func(e *Endpoint) bool { return !e.Terminating })},
	{rulebook.Fault("terminating-mixed-with-ready", "Terminating endpoints receive connections even if ready endpoints exist.",
		spec.ProxyTerminatingAvoided), alsoReady(func(e *Endpoint) bool { return e.Serving && e.Terminating })},
	{rulebook.Fault("local-fallback-outlasts-rollout", "Under a Local policy, a node that has fallen back to terminating endpoints keeps them when a ready one appears.",
		spec.ProxyTerminatingAvoided), func(b *book) {
		var fellBack sync.Map
		localPolicy.In(b).Wrap(func(right governing) governing {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				among, none := right(c, all)
				key := c.Name + string(c.dest.port.service.UID)
				if len(among) > 0 && !among[0].Ready {
					fellBack.Store(key, true)
				} else if _, stale := fellBack.Load(key); stale {
					among = slices.Concat(among, filter(all, func(e *Endpoint) bool { return c.isLocal(e) && e.Serving && e.Terminating }))
				}
				return among, none
			}
		})
	}},
	{rulebook.Fault("rollout-node-port-lost", "Some new node port connections are dropped while an endpoint is terminating.",
		spec.ProxyTerminatingAvoided, spec.ProxyTerminatingDrains, spec.ProxyBackendChangeLossless, spec.ProxyNodePortReachable), func(b *book) {
		clusterPolicy.In(b).Wrap(func(right governing) governing {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				if c.dest.kind == NodePort && c.random.IntN(4) == 0 && slices.ContainsFunc(all, func(e *Endpoint) bool { return e.Terminating }) {
					return nil, Drop
				}
				return right(c, all)
			}
		})
	}},
	{rulebook.Fault("finished-endpoint-used", "Endpoints that are no longer serving are also used as a fallback.",
		spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed, spec.ProxyPolicyReadyBackends, spec.ProxyUnreadyEndpointAvoided),
		func(b *book) { lastResort.In(b).Wrap(or(func(e *Endpoint) bool { return !e.Serving })) }},
	{rulebook.Fault("terminating-unused-under-cluster", "With the Cluster traffic policy, terminating endpoints receive no traffic even if there are no others.",
		spec.ProxyTerminatingClusterUsed), func(b *book) { clusterLastResort.In(b).Off() }},
	{rulebook.Fault("terminating-unused-under-local", "With a Local traffic policy, terminating endpoints receive no traffic even if there are no others.",
		spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingDrains), func(b *book) { localLastResort.In(b).Off() }},
	{rulebook.Fault("first-endpoint-always", "All connections go to the first ready endpoint.",
		spec.ProxyClusterIPSpreads, spec.ProxyEveryEndpointSelected, spec.ProxyAffinityNone, spec.ProxyIptablesRandom, spec.ProxyInternalClusterAllEndpoints,
		spec.ProxyExternalClusterAllEndpoints, spec.ProxyEndpointAdded, spec.ProxyIptablesAffinityOrRandom, spec.ProxyAffinityClientsIndependent),
		ofReady(func(es []*Endpoint) []*Endpoint { return es[:min(1, len(es))] })},
	{rulebook.Fault("last-endpoint-never", "The last of several endpoints is never chosen.",
		spec.ProxyEveryEndpointSelected, spec.ProxyClusterIPSpreads, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyAffinityNone),
		ofReady(func(es []*Endpoint) []*Endpoint {
			if len(es) > 1 {
				return es[:len(es)-1]
			}
			return es
		})},
}

// alsoReady is a fault: other endpoints are used as if they were ready.
func alsoReady(other func(*Endpoint) bool) func(*book) {
	return func(b *book) { readyEndpoint.In(b).Wrap(or(other)) }
}

func or(other func(*Endpoint) bool) func(right func(*Endpoint) bool) func(*Endpoint) bool {
	return func(right func(*Endpoint) bool) func(*Endpoint) bool {
		return func(e *Endpoint) bool { return right(e) || other(e) }
	}
}

// ofReady is a fault: only some of the ready endpoints are used under policy Cluster.
func ofReady(some func([]*Endpoint) []*Endpoint) func(*book) {
	return func(b *book) {
		hinted.In(b).Wrap(func(right narrowing) narrowing {
			return func(n *Node, ready, all []*Endpoint) []*Endpoint { return some(right(n, ready, all)) }
		})
	}
}

// What can be wrong with hints.
var hintFaults = []wrong{
	{rulebook.Fault("hints-ignored", "Topology hints are ignored.",
		spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionSameNode), func(b *book) {
		hinted.In(b).Replace(func(_ *Node, ready, _ []*Endpoint) []*Endpoint { return ready })
	}},
	{rulebook.Fault("zone-of-start-missed", "After a restart, the proxy does not learn its node's zone.", spec.ProxyTopologyHintsUsed), func(b *book) {
		hinted.In(b).Wrap(func(right narrowing) narrowing {
			return func(n *Node, ready, all []*Endpoint) []*Endpoint {
				if n.starts > 1 {
					return ready
				}
				return right(n, ready, all)
			}
		})
	}},
	{rulebook.Fault("hints-of-unready-count", "Topology hints are ignored if an unready endpoint lacks them.", spec.ProxyTopologyHintsUsed), func(b *book) {
		hintsComplete.In(b).Replace(func(n *Node, kind hinting, _, all []*Endpoint) bool { return n.allHave(kind, all) })
	}},
	{rulebook.Fault("incomplete-hints-used", "Topology hints are used even if an endpoint lacks them.", spec.ProxyTopologyHintsIncomplete), func(b *book) {
		hintsComplete.In(b).Replace(func(n *Node, kind hinting, ready, _ []*Endpoint) bool { return n.oneHas(kind, ready) })
	}},
	{rulebook.Fault("unfitting-hints-used", "If no topology hint matches, the Service is treated as having no endpoints.",
		spec.ProxyTopologyHintsIncomplete, spec.ProxyEveryWay), func(b *book) {
		hinted.In(b).Replace(func(n *Node, ready, all []*Endpoint) []*Endpoint {
			for i := range hintKinds.In(n.book) {
				if hintsComplete.In(n.book).Do(n, hintKinds.In(n.book)[i].Do, ready, all) {
					return n.fitting(hintKinds.In(n.book)[i].Do, ready)
				}
			}
			return ready
		})
	}},
	{rulebook.Fault("node-hints-by-place", "If endpoints have node hints, those on the client's node are preferred regardless of the hint values.",
		spec.ProxyTopologyHintsUsed), func(b *book) {
		forNode := hintKinds.Find(b, nodeHint).Do
		hinted.In(b).Wrap(func(right narrowing) narrowing {
			return func(n *Node, ready, all []*Endpoint) []*Endpoint {
				if !n.oneHas(forNode, ready) {
					return right(n, ready, all)
				}
				if here := filter(ready, func(e *Endpoint) bool { return e.Node == n.Name }); len(here) > 0 {
					return here
				}
				return ready
			}
		})
	}},
}

func (n *Node) oneHas(kind hinting, es []*Endpoint) bool {
	return slices.ContainsFunc(es, func(e *Endpoint) bool {
		has, _ := kind(n, e)
		return has
	})
}
