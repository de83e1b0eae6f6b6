package reference

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
)

// Faults is the set of enabled faults (deliberate bugs).
type Faults = fault.Set

// faultEdit pairs a fault (deliberate bug) with the function that injects it into the simulated cluster's rules.
type faultEdit fault.Edit[book]

var allFaults = slices.Concat(balancerFaults, podAndNodeFaults, packetFaults, packetLevelFaults, pathFaults, dnsSearchListFaults, dnsReplicaFaults)

// newConfiguredBook returns the rules for one simulated cluster, with the declared behaviors and enabled faults applied.
func newConfiguredBook(behaviors map[spec.Declarable]string, faults Faults) *book {
	b := registry.NewBook()
	for d, value := range behaviors {
		if edit := editsByDeclaredBehavior[d][value]; edit != nil {
			edit(b)
		}
	}
	return fault.Apply(b, allFaults, faults)
}

var balancerFaults = []faultEdit{
	{fault.New("load-balancers-never-made", "No load balancer is provisioned for a LoadBalancer Service.",
		spec.ProxyLoadBalancerCreated, spec.ProxyLoadBalancerClassDefault), func(b *book) { syncAllBalancers.In(b).Off() }},
	{fault.New("load-balancer-name-too-long", "A Service with a name of 63 characters gets no load balancer.",
		spec.ProxyLoadBalancerCreated), needsBalancer.Wrapped(func(right balancerWantedRule) balancerWantedRule {
		return func(w *world, svc *corev1.Service) bool { return len(svc.Name) < 63 && right(w, svc) }
	})},
	{fault.New("load-balancers-of-any-class", "The default implementation provisions load balancers regardless of loadBalancerClass.",
		spec.ProxyLoadBalancerClassIgnored), func(b *book) {
		foreign := map[types.UID]bool{} // Services whose status another controller has set
		needsBalancer.In(b).Wrap(func(right balancerWantedRule) balancerWantedRule {
			return func(w *world, svc *corev1.Service) bool {
				if svc.Spec.Type != corev1.ServiceTypeLoadBalancer || svc.Spec.LoadBalancerClass == nil {
					return right(w, svc)
				}
				if len(svc.Status.LoadBalancer.Ingress) > 0 && w.balancers.balancersByService[svc.UID] == nil {
					foreign[svc.UID] = true
				}
				return !foreign[svc.UID]
			}
		})
	}},
	{fault.New("load-balancer-finalizer-missing", "A Service with a load balancer has no cleanup finalizer.",
		spec.ProxyLoadBalancerCleanupFinalizer), func(b *book) { needsFinalizer.In(b).Off() }},
	{fault.New("load-balancer-finalizer-stays", "The load balancer finalizer is never removed from a deleted Service.",
		spec.ProxyLoadBalancerCleanupDeletion), func(b *book) { needsCleanupAfterDeletion.In(b).Off() }},
	{fault.New("load-balancer-outlives-type", "A Service keeps its load balancer and finalizer after a type change.",
		spec.ProxyLoadBalancerCleanupType), func(b *book) { needsCleanupAfterTypeChange.In(b).Off() }},
	{fault.New("load-balancer-left-behind", "The cleanup finalizer is removed while the load balancer still exists.",
		spec.ProxyLoadBalancerCleanupDeletion), keepBalancerIf(func(svc *corev1.Service) bool { return svc.DeletionTimestamp != nil })},
	{fault.New("load-balancer-outlives-service", "The load balancer of a deleted Service keeps forwarding directly to its Pods.",
		spec.ProxyLoadBalancerCleanupDeletion), func(b *book) {
		selectors := map[netip.Addr]labels.Selector{}
		deleteBalancer.In(b).Wrap(func(right func(*world, *corev1.Service)) func(*world, *corev1.Service) {
			return func(w *world, svc *corev1.Service) {
				right(w, svc)
				for _, in := range svc.Status.LoadBalancer.Ingress {
					if a, err := netip.ParseAddr(in.IP); err == nil && svc.DeletionTimestamp != nil {
						selectors[a] = labels.SelectorFromSet(svc.Spec.Selector)
					}
				}
			}
		})
		podAtReleasedAddress.In(b).Replace(func(d *dataPlane, to netip.Addr) *pod {
			for _, p := range d.pods {
				if s := selectors[to]; s != nil && s.Matches(labels.Set(p.Labels)) {
					return p
				}
			}
			return nil
		})
	}},
	{fault.New("load-balancer-serves-on", "After a type change, the load balancer keeps forwarding although the status and finalizer are cleared.",
		spec.ProxyLoadBalancerCleanupType), keepBalancerIf(func(svc *corev1.Service) bool { return svc.DeletionTimestamp == nil })},
	{fault.New("load-balancer-not-remade", "A Service that changes back to type LoadBalancer does not get a new load balancer.",
		spec.ProxyLoadBalancerCreated), func(b *book) {
		had := map[types.UID]bool{}
		deleteBalancer.In(b).Wrap(func(right func(*world, *corev1.Service)) func(*world, *corev1.Service) {
			return func(w *world, of *corev1.Service) {
				right(w, of)
				had[of.UID] = true
			}
		})
		needsBalancer.In(b).Wrap(func(right balancerWantedRule) balancerWantedRule {
			return func(w *world, svc *corev1.Service) bool { return !had[svc.UID] && right(w, svc) }
		})
	}},
	{fault.New("load-balancer-keeps-removed-family", "A load balancer still publishes its address of an IP family that the Service no longer has.",
		spec.ProxyLoadBalancerCreated), func(b *book) {
		type assignRule = func(*world, *balancer, *corev1.Service)
		assignBalancerAddresses.In(b).Wrap(func(right assignRule) assignRule {
			return func(w *world, b *balancer, svc *corev1.Service) {
				if len(b.addresses) < len(svc.Spec.IPFamilies) {
					right(w, b, svc)
				}
			}
		})
	}},
	{fault.New("load-balancer-keeps-first-policy", "After externalTrafficPolicy changes to Local, a load balancer keeps using nodes that have no local endpoints.",
		spec.ProxyLoadBalancerLocal), func(b *book) {
		updateBalancer.In(b).Wrap(func(right balancerUpdateRule) balancerUpdateRule {
			return func(b *balancer, nodes []string, svc *corev1.Service) {
				was := *b
				right(b, nodes, svc)
				if was.ports != nil {
					b.healthCheckPort = was.healthCheckPort
				}
			}
		})
	}},
	{fault.New("load-balancer-ip-not-retried", "A Service whose loadBalancerIP was in use stays pending after the holder is deleted.",
		spec.ProxyLoadBalancerCreated), neverRetryAddressRequest(false)},
	{fault.New("load-balancer-pool-not-retried", "A Service that found its address pool exhausted stays pending after an address is released.",
		spec.ProxyLoadBalancerCreated), neverRetryAddressRequest(true)},
	{fault.New("load-balancer-misses-new-nodes", "With externalTrafficPolicy Local, a load balancer never uses a node that joined after it was provisioned.",
		spec.ProxyLoadBalancerLocal), func(b *book) {
		first := map[*balancer][]string{}
		updateBalancer.In(b).Wrap(func(right balancerUpdateRule) balancerUpdateRule {
			return func(b *balancer, nodes []string, svc *corev1.Service) {
				if first[b] == nil {
					first[b] = nodes
				}
				right(b, slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return svc.Spec.HealthCheckNodePort != 0 && !slices.Contains(first[b], name) }), svc)
			}
		})
	}},
	{fault.New("load-balancer-keeps-deleted-nodes", "A load balancer keeps using deleted Nodes.", spec.ProxyLoadBalancerNodeDeleted), func(b *book) {
		used := map[string]bool{}
		currentBalancerNodes.In(b).Wrap(func(right func(*world) []string) func(*world) []string {
			return func(w *world) []string {
				names := right(w)
				for _, name := range names {
					used[name] = true
				}
				for name := range used {
					if w.nodes[name] != nil && w.server.Node(name) == nil {
						names = append(names, name)
					}
				}
				slices.Sort(names)
				return names
			}
		})
	}},
	{fault.New("load-balancer-remade-by-nodes", "A Node change recreates the load balancer of a Service that is being deleted.",
		spec.ProxyLoadBalancerCleanupDeletion), func(b *book) {
		type former struct {
			*balancer
			nodes []string
		}
		gone := map[types.UID]former{}
		deleteBalancer.In(b).Wrap(func(right func(*world, *corev1.Service)) func(*world, *corev1.Service) {
			return func(w *world, of *corev1.Service) {
				if was := w.balancers.balancersByService[of.UID]; was != nil && gone[of.UID].balancer == nil {
					gone[of.UID] = former{was, currentBalancerNodes.In(w.book).Do(w)}
				}
				right(w, of)
			}
		})
		syncAllBalancers.In(b).Wrap(func(right func(*world, []*corev1.Service) bool) func(*world, []*corev1.Service) bool {
			return func(w *world, services []*corev1.Service) bool {
				wrote := right(w, services)
				for _, svc := range services {
					was := gone[svc.UID]
					if svc.DeletionTimestamp != nil && was.balancer != nil && !slices.Equal(was.nodes, currentBalancerNodes.In(w.book).Do(w)) {
						w.balancers.balancersByService[svc.UID] = was.balancer
					}
				}
				return wrote
			}
		})
	}},
	{fault.New("load-balancer-asks-no-health-check", "With externalTrafficPolicy Local, load balancers use nodes that have no local endpoints.",
		spec.ProxyLoadBalancerLocal), func(b *book) { passesHealthCheck.In(b).Replace(func(*host, int, bool) bool { return true }) }},
	{fault.New("load-balancer-asks-health-check-once", "With externalTrafficPolicy Local, a load balancer keeps using a node that has lost its endpoints.",
		spec.ProxyLoadBalancerLocal), func(b *book) {
		type place struct {
			node string
			port int
			ipv6 bool
		}
		wasHealthy := map[place]bool{}
		passesHealthCheck.In(b).Wrap(func(right healthCheckRule) healthCheckRule {
			return func(h *host, port int, ipv6 bool) bool {
				at := place{h.Name, port, ipv6}
				wasHealthy[at] = wasHealthy[at] || right(h, port, ipv6)
				return wasHealthy[at]
			}
		})
	}},
	{fault.New("load-balancer-uses-excluded-nodes", "Load balancers use nodes that are labeled as excluded.",
		spec.ProxyLoadBalancerNodeExclusion), func(b *book) { isEligibleForBalancers.In(b).Replace(func(*corev1.Node) bool { return true }) }},
}

var podAndNodeFaults = []faultEdit{
	{fault.New("proxy-awaits-address", "The proxy programs nothing until its Node has an IP address.",
		spec.ProxyStartBeforeNode), proxyCanSync.Replaced(func(n *corev1.Node) bool { return n != nil && len(n.Status.Addresses) > 0 })},
	{fault.New("proxy-awaits-node", "The proxy programs nothing until its Node exists.",
		spec.ProxyStartBeforeNode), func(b *book) { proxyCanSync.In(b).Replace(func(n *corev1.Node) bool { return n != nil }) }},
	{fault.New("zone-change-missed", "The proxy ignores changes to its Node's zone after startup.",
		spec.ProxyNodeZoneFollowed), func(b *book) { updateNodeZone.In(b).Off() }},
	{fault.New("node-deletion-ignored", "The proxy health check still passes on a node that is being deleted.",
		spec.ProxyNodeDrainHealth), func(b *book) { isNodeBeingDeleted.In(b).Off() }},
	{fault.New("readiness-probe-ignored", "A Pod stays ready when its readiness probe fails.",
		spec.ProxyUnreadyEndpointAvoided), func(b *book) { readinessFromProbe.In(b).Replace(func(bool) bool { return true }) }},
	{fault.New("terminating-connections-cut", "Connections to a Pod are broken as soon as it starts terminating.",
		spec.ProxyTerminatingConnectionsKept), connectionEpochAfterTermination.Replaced(func(connectionEpoch int) int { return connectionEpoch + 1 })},
	{fault.New("unready-connections-cut", "Connections to a Pod are broken as soon as it stops serving.",
		spec.ProxyBackendChangeLossless), connectionEpochAfterUnready.Replaced(func(connectionEpoch int) int { return connectionEpoch + 1 })},
}

var packetFaults = []faultEdit{
	{fault.New("outside-backends-unserved", "Endpoints that are neither Pods nor nodes get no connections.",
		spec.ProxyOutsideBackends), func(b *book) { reachesExternalBackends.In(b).Off() }},
	{fault.New("outside-backends-from-outside", "External clients cannot reach endpoints outside the cluster.",
		spec.ProxyOutsideBackends), reachesExternalBackends.Replaced(func(from *sender) bool { return from.inCluster })},
	{fault.New("fragments-lost", "Fragmented datagrams sent through a Service are dropped.",
		spec.ProxyLargeDatagrams), dropTransfersIf(func(c *payloadTransfer) bool {
		return c.protocol == corev1.ProtocolUDP && c.payloadSize > maxUnfragmentedPayload
	})},
	{fault.New("fragments-need-first", "Fragments sent through a Service are dropped if they arrive before the first fragment.",
		spec.ProxyLargeDatagrams), dropTransfersIf(func(c *payloadTransfer) bool { return c.fragmentsReversed && c.viaService })},
	{fault.New("fragments-lost-between-nodes", "Fragmented datagrams are dropped if the backend is on another node.",
		spec.ProxyLargeDatagrams), dropTransfersIf(func(c *payloadTransfer) bool {
		return c.protocol == corev1.ProtocolUDP && c.payloadSize > maxUnfragmentedPayload && c.crossesNodes
	})},
	{fault.New("direct-return-too-big", "Full-size packets from external clients to a load balancer IP are dropped if the backend is on another node.",
		spec.ProxyLargeDatagrams, spec.ProxyLargeStreams, spec.ProxyNarrowLinks),
		dropTransfersIf(func(c *payloadTransfer) bool {
			return c.isFromOutsideToBalancer && c.crossesNodes && c.payloadSize > maxUnfragmentedPayload
		})},
	{fault.New("streams-cut", "A stream through a Service stalls after 64 KiB.",
		spec.ProxyLargeStreams, spec.ProxyStreamIntact), dropTransfersIf(func(c *payloadTransfer) bool {
		return c.protocol == corev1.ProtocolTCP && c.payloadSize > stalledStreamSize
	})},
	{fault.New("too-big-untold-to-clients", "A client gets no ICMP error when its packets exceed the MTU of the backend's link.",
		spec.ProxyNarrowLinks), dropTransfersIf(func(c *payloadTransfer) bool { return c.backendHasSmallMTU && c.payloadSize > candidate.NarrowMTU })},
	{fault.New("too-big-untold-to-backends", "A backend gets no ICMP error when its packets exceed the MTU of the client's link.",
		spec.ProxyNarrowLinks), dropTransfersIf(func(c *payloadTransfer) bool { return c.clientHasSmallMTU && c.payloadSize > candidate.NarrowMTU })},
	{proxy.HeadlessProxied, passThroughDestination.Replaced(func(d *dataPlane, p *candidate.Probe) netip.AddrPort {
		if d.world.podsByAddress[p.To.Addr()] != nil {
			if to, ok := d.world.currentObjects().HeadlessTarget(p.To, p.Protocol); ok {
				return to
			}
		}
		return p.To
	})},
	{fault.New("reply-from-the-pod", "The reply comes from the endpoint's own address.",
		spec.ProxyRedirectTransparent, spec.ProxyClusterIPReachable),
		func(b *book) { replyComesFromServiceIP.In(b).Off() }}, // the client discards replies from an unexpected address
	{fault.New("busy-udp-flow-stale", "A UDP flow that is never idle stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints), reroutesUDPFlow.Replaced(func(f *flow, busy bool) bool { return f == nil || !busy })},
	{fault.New("udp-socket-pinned-silently", "A connected UDP socket keeps sending to a deleted Pod, and gets no error.",
		spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyUDPFlowEndsWithService), func(b *book) {
		pinUDPSockets(b)
		abortsPinnedSocket.In(b).Off()
	}},
	{fault.New("mapped-udp-socket-pinned-silently", "A connected IPv6 socket with an IPv4 destination keeps sending to a deleted Pod, and gets no error.",
		spec.ProxyUDPFlowFollowsEndpoints), func(b *book) {
		isUDPSocketPinned.In(b).Replace(func(p *candidate.Probe) bool { return p.Mapped })
		abortsPinnedSocket.In(b).Off()
	}},
	{fault.New("ipv6-udp-socket-pinned-silently", "A connected UDP socket keeps sending to the IPv6 address of a deleted Pod, and gets no error.",
		spec.ProxyUDPFlowFollowsEndpoints), func(b *book) {
		isUDPSocketPinned.In(b).Replace(func(p *candidate.Probe) bool { return p.To.Addr().Is6() && !p.Unconnected && p.From.Gateway == "" })
		abortsPinnedSocket.In(b).Off()
	}},
	{fault.New("last-use-of-backend-cuts-connections",
		"Established connections to an endpoint break when it stops serving, unless another Service has it as a serving endpoint.",
		spec.ProxyBackendChangeLossless), keepsConnection.Replaced(func(f *flow, _ bool) bool {
		return f.decision.Answer != proxy.Forward || f.proxyNode.HasServingEndpoint(f.backendAddress)
	})},
	{fault.New("dns-service-unreachable", "Queries to the cluster IP of the DNS Service get no response.",
		spec.ProxyUDPForwarded), func(b *book) { reachesDNSService.In(b).Off() }},
	{fault.New("udp-flow-older-than-proxy-stale", "A UDP flow that started before a proxy restart stays pinned to a removed endpoint.",
		spec.ProxyUDPFlowFollowsEndpoints), reroutesUDPFlow.Replaced(func(f *flow, _ bool) bool { return f == nil || f.proxyStartCount == f.proxyNode.Starts() })},
	{fault.New("restart-cuts-further-slices", "On startup, the proxy breaks the connections to all but the first endpoint that it sees for a Service.",
		spec.ProxyRestartKeepsTraffic), keepsConnection.Replaced(func(f *flow, ipv6 bool) bool {
		return f.decision.Answer != proxy.Forward || f.proxyStartCount == f.proxyNode.Starts() || f.proxyNode.IsFirst(f.decision, ipv6)
	})},
	{fault.New("only-terminating-pod-loses-connections", "Established connections break when the only Pod of a Service starts to terminate.",
		spec.ProxyTerminatingConnectionsKept), keepsConnection.Replaced(func(f *flow, ipv6 bool) bool {
		endpoints := f.proxyNode.EndpointsOf(f.decision, ipv6)
		return len(endpoints) != 1 || !endpoints[0].Terminating
	})},
	{fault.New("health-of-connected-kept", "Open connections to a health check node port keep getting 200 after the Service is deleted.",
		spec.ProxyHealthCheckPortCloses), func(b *book) { reevaluatesHealthCheck.In(b).Replace(func(connected bool) bool { return !connected }) }},
	{fault.New("ended-connection-remembered", "A connection that reuses a client source port goes to the previous connection's endpoint, even if it was removed.",
		spec.ProxyEndpointRemoved), func(b *book) { forgetsClosedConnections.In(b).Off() }},
	{fault.New("flows-of-one-port-confused", "If a client uses one source port for several addresses with the same endpoint, only the first connection succeeds.",
		spec.ProxySourcePortShared), func(b *book) { sharedSourcePortAllowed.In(b).Off() }},
	{fault.New("dns-reverse-remembered", "A PTR record keeps its first name after the cluster IP is reassigned to another Service.",
		spec.ProxyDNSReverse), choosePTRAnswer.Replaced(func(before, now candidate.Resolution) candidate.Resolution { return before })},
	{fault.New("dns-miss-remembered", "A name that was queried before it existed does not resolve for another minute.",
		spec.ProxyDNSClusterIP, spec.ProxyDNSHeadless, spec.ProxyDNSHeadlessHostnames),
		func(b *book) {
			negativeAnswerExpired.In(b).Replace(func(ago time.Duration) bool { return ago > time.Minute })
		}},
	{fault.New("equal-ports-unanswered", "A client whose source port equals the Service port gets no response.",
		spec.ProxyRedirectTransparent), replyComesFromServiceIP.Replaced(func(source, to netip.AddrPort) bool { return source.Port() != to.Port() })},
	{fault.New("busy-udp-flow-lost", "A UDP flow that is never idle does not recover if it started before the Service had endpoints.",
		spec.ProxyUDPFlowFollowsEndpoints), reroutesUDPFlow.Replaced(func(f *flow, busy bool) bool { return f != nil || !busy })},
	{fault.New("udp-flow-begun-early-lost", "A UDP flow that started while the Service had no endpoints does not recover when one is added.",
		spec.ProxyUDPFlowFollowsEndpoints), func(b *book) { reroutesUDPFlow.In(b).Replace(func(f *flow, _ bool) bool { return f != nil }) }},
	{fault.New("nftables-range-not-added", "In nftables mode, traffic to unallocated addresses in an added ServiceCIDR is not dropped.",
		spec.ProxyNftablesUnallocatedRangeAdded), func(b *book) { serviceCIDRsForProxy.In(b).Replace((*apiserver.Server).ServiceCIDRs) }},
}

func keepBalancerIf(of func(*corev1.Service) bool) func(*book) {
	return deleteBalancer.Wrapped(func(right func(*world, *corev1.Service)) func(*world, *corev1.Service) {
		return func(w *world, svc *corev1.Service) {
			if !of(svc) {
				right(w, svc)
			}
		}
	})
}

// maxUnfragmentedPayload is the largest UDP payload in a 1500-byte IPv4 packet. A faulty proxy stalls after stalledStreamSize bytes.
const maxUnfragmentedPayload, stalledStreamSize = 1472, 64 << 10

// dropTransfersIf returns a function that injects a bug: payloads that are sent through a Service are dropped if lost returns true.
func dropTransfersIf(lost func(*payloadTransfer) bool) func(*book) {
	return deliversPayload.Replaced(func(c *payloadTransfer) bool { return !c.viaService || !lost(c) })
}

// neverRetryAddressRequest returns a function that injects a bug: a load balancer stays pending forever once its requested address was found in use.
// If ofPool is true, it affects Services with testobjects.SingleAddressPoolAnnotation, which requests the first address of the range. Otherwise it affects loadBalancerIP.
func neverRetryAddressRequest(ofPool bool) func(*book) {
	return func(b *book) {
		type requestedIPRule = func(*world, *balancer, netip.Addr) bool
		refused := map[*balancer]bool{}
		isRequestedIPFree.In(b).Wrap(func(right requestedIPRule) requestedIPRule {
			return func(w *world, b *balancer, a netip.Addr) bool {
				inPool := a == balancerCIDRs[corev1.IPv4Protocol].Addr() || a == balancerCIDRs[corev1.IPv6Protocol].Addr()
				refused[b] = refused[b] && inPool == ofPool || !right(w, b, a)
				return !refused[b]
			}
		})
	}
}
