package proxy

import (
	"net/netip"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// statefulFaults depend on the earlier state of a Service, or on other Services.
var statefulFaults = []faultEdit{
	{fault.New("affinity-lost-with-endpoints", "Session affinity stops working once a Service has had no endpoints.",
		spec.ProxyAffinityClientIP), func(b *book) {
		lost := trackMatchingServices(b, func(was, now *service) bool { return was != nil && was.hasEndpoints() && !now.hasEndpoints() })
		disableAffinityIf(func(d *destination) bool { return lost[d.port.service.UID] })(b)
	}},
	{fault.New("affinity-change-unserves", "A Service becomes unreachable after its sessionAffinity changes.",
		spec.ProxyAffinityClientIP), func(b *book) {
		changed := trackMatchingServices(b, func(was, now *service) bool {
			return was != nil && was.Spec.SessionAffinity != now.Spec.SessionAffinity
		})
		ignoreDestinationsIf(func(_ *connection, d *destination) bool { return changed[d.port.service.UID] })(b)
	}},
	{fault.New("node-port-of-new-only", "Node ports added to an existing Service are not proxied.", spec.ProxyVIPForEveryType, spec.ProxyNodePortReachable), func(b *book) {
		without := trackMatchingServices(b, func(was, now *service) bool { return was == nil && now.Spec.Type == corev1.ServiceTypeClusterIP })
		exposeOnlyIf(exposeNodePort, func(sp *servicePort) bool { return !without[sp.service.UID] })(b)
	}},
	{fault.New("port-added-later-unserved", "A port added to an existing Service is not proxied.",
		spec.ProxyManyPorts, spec.ProxyPartialSyncComplete, spec.ProxyRestoreFailuresNone, spec.ProxyNftablesUnusedPortRejected,
		spec.ProxyCapturesPort, spec.ProxyPortsIndependent), func(b *book) {
		first := map[types.UID][]*servicePort{}
		trackMatchingServices(b, func(was, now *service) bool {
			if was == nil {
				first[now.UID] = now.ports
			}
			return false
		})
		ignoreDestinationsIf(func(_ *connection, d *destination) bool {
			return !slices.ContainsFunc(first[d.port.service.UID], func(sp *servicePort) bool {
				return sp.port.Port == d.port.port.Port && sp.port.Protocol == d.port.port.Protocol
			})
		})(b)
	}},
	{fault.New("removed-port-served", "A port removed from a Service is still proxied if other ports remain.",
		spec.ProxyCapturesPort, spec.ProxyNftablesUnusedPortRejected), withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		runAfterIndexing(b, func(o *Objects) {
			for t, ds := range earlier().destinationsByTarget {
				if now := o.findService(ds[0].port.service.UID); now != nil && len(o.destinationsByTarget[t]) == 0 && ds[0].kind == ClusterIP && len(now.ports) > 0 && now.Spec.ClusterIP == t.address.String() {
					o.destinationsByTarget[t] = ds
				}
			}
		})
	})},
	{fault.New("later-family-unserved", "A dual-stack Service is proxied only for the IP families of its first endpoint.",
		spec.ProxyDualStackAddresses), func(b *book) {
		four, six := map[types.UID]bool{}, map[types.UID]bool{}
		runAfterIndexing(b, func(o *Objects) {
			for _, s := range o.services {
				for _, sp := range s.ports {
					if !four[s.UID] && !six[s.UID] {
						four[s.UID], six[s.UID] = len(sp.v4) > 0, len(sp.v6) > 0
					}
					if !four[s.UID] {
						sp.v4 = nil
					}
					if !six[s.UID] {
						sp.v6 = nil
					}
				}
			}
		})
	}},
	{fault.New("source-ranges-change-refuses", "After loadBalancerSourceRanges changes, all clients are blocked.",
		spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerSourceRangesAdmit), func(b *book) {
		changed := trackMatchingServices(b, func(was, now *service) bool {
			return was != nil && !reflect.DeepEqual(was.Spec.LoadBalancerSourceRanges, now.Spec.LoadBalancerSourceRanges)
		})
		dropConnectionsIf(b, func(c *connection) bool { return c.dest.kind == LoadBalancer && changed[c.dest.port.service.UID] })
	}},
	{fault.New("source-ranges-of-ipv4-only", "loadBalancerSourceRanges is not enforced for IPv6.",
		spec.ProxyLoadBalancerSourceRanges), sourceRangesApply.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) && c.To.Addr().Is4() }
	})},
	{fault.New("source-ranges-of-others", "Load balancers without loadBalancerSourceRanges block all clients while another Service sets the field.",
		spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerReachable), func(b *book) {
		dropConnectionsIf(b, func(c *connection) bool {
			return c.dest.kind == LoadBalancer && len(c.serviceSpec().LoadBalancerSourceRanges) == 0 &&
				slices.ContainsFunc(c.programmed.services, func(s *service) bool { return len(s.Spec.LoadBalancerSourceRanges) > 0 })
		})
	}},
	{fault.New("other-family-ingress-blocks", "No changes are programmed while a Service has a load balancer ingress IP from another IP family.",
		spec.ProxyLoadBalancerOtherFamily), withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		runAfterIndexing(b, func(o *Objects) {
			if slices.ContainsFunc(o.services, hasIngressOfOtherFamily) {
				o.services, o.destinationsByTarget, o.allocatedClusterIPs, o.healthCheckPorts = earlier().services, earlier().destinationsByTarget, earlier().allocatedClusterIPs, earlier().healthCheckPorts
			}
		})
	})},
	{fault.New("headless-twin-unserves", "A Service is not proxied while a headless Service selects the same Pods.",
		spec.ProxyHeadlessNotProxied), indexServices.Wrapped(func(right indexRule) indexRule {
		return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
			right(o, services, of)
			for _, headless := range services {
				if headless.Spec.ClusterIP != corev1.ClusterIPNone || len(headless.Spec.Selector) == 0 {
					continue
				}
				for t, ds := range o.destinationsByTarget {
					if s := ds[0].port.service; s.Namespace == headless.Namespace && reflect.DeepEqual(s.Spec.Selector, headless.Spec.Selector) {
						delete(o.destinationsByTarget, t)
					}
				}
			}
		}
	})},
	{fault.New("shared-ingress-one-protocol", "If two Services share a load balancer IP and port number, the UDP Service is not proxied.",
		spec.ProxyLoadBalancerAddressShared), func(b *book) {
		runAfterIndexing(b, func(o *Objects) {
			for t, ds := range o.destinationsByTarget {
				other := t
				other.protocol = corev1.ProtocolTCP
				if others := o.destinationsByTarget[other]; t.protocol == corev1.ProtocolUDP && ds[0].kind == LoadBalancer && len(others) > 0 && others[0].port.service != ds[0].port.service {
					delete(o.destinationsByTarget, t)
				}
			}
		})
	}},
	{fault.New("node-ports-on-others-addresses", "Node ports are reachable on the external IPs and load balancer IPs of other Services.",
		spec.ProxyExternalIPReachable), lookUpService.Wrapped(func(right lookupRule) lookupRule {
		return func(c *connection, t target) *destination {
			if d := right(c, t); d != nil {
				return d
			}
			everyAddress := t
			everyAddress.address = netip.Addr{}
			for u, ds := range c.programmed.destinationsByTarget {
				if u.address == t.address && (ds[0].kind == ExternalIP || ds[0].kind == LoadBalancer) {
					if nodePorts := c.programmed.destinationsByTarget[everyAddress]; len(nodePorts) > 0 {
						return nodePorts[0]
					}
				}
			}
			return nil
		}
	})},
	{fault.New("external-ip-new-endpoint-lost", "Traffic through an external IP to a newly added endpoint is dropped for a minute.",
		spec.ProxyEndpointAdded, spec.ProxyExternalIPReachable), func(b *book) {
		type member struct {
			service types.UID
			at      netip.AddrPort
		}
		addedLater, until, last := map[member]bool{}, map[member]time.Time{}, &Objects{}
		runAfterIndexing(b, func(o *Objects) {
			for _, s := range o.services {
				was := last.findService(s.UID)
				if was == nil || !was.hasEndpoints() {
					continue
				}
				for _, sp := range s.ports {
					for _, e := range slices.Concat(sp.v4, sp.v6) {
						addedLater[member{s.UID, e.Address}] = addedLater[member{s.UID, e.Address}] || !was.hasEndpointAt(e.Address)
					}
				}
			}
			last = o
		})
		applyClusterPolicy.In(b).Wrap(func(right policyRule) policyRule {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				chosen, ifNone := right(c, all)
				if c.dest.kind != ExternalIP || len(chosen) == 0 {
					return chosen, ifNone
				}
				e := chosen[c.random.IntN(len(chosen))]
				m := member{c.dest.port.service.UID, e.Address}
				if addedLater[m] && until[m].IsZero() {
					until[m] = c.now.Add(time.Minute)
				}
				if c.now.Before(until[m]) {
					return nil, Drop
				}
				return []*Endpoint{e}, ifNone
			}
		})
	}},
	{fault.New("other-family-node-port-swallowed", "On node IPs of an IP family that the Service does not use, node port connections are accepted but get no response.",
		spec.ProxyNodePortOtherFamily), dropInsteadOfReject(func(c *connection) bool {
		return c.dest.kind == NodePort && !slices.Contains(c.serviceSpec().IPFamilies, familyOf(c.To.Addr()))
	})},
	{fault.New("external-ip-first-port", "On an external IP, all ports of a Service route to the endpoints of the first port.",
		spec.ProxyExternalIPReachable), lookUpService.Wrapped(func(right lookupRule) lookupRule {
		return func(c *connection, t target) *destination {
			d := right(c, t)
			if d != nil && d.kind == ExternalIP {
				return &destination{kind: d.kind, port: d.port.service.ports[0]}
			}
			return d
		}
	})},
	{fault.New("affinity-outside-unserved", "A Service with session affinity is reachable only on its cluster IP.",
		spec.ProxyAffinityClientIP), func(b *book) {
		for _, r := range []rule.Rule[exposeRule]{exposeExternalIPs, exposeLoadBalancerIPs, exposeNodePort} {
			exposeOnlyIf(r, func(sp *servicePort) bool { return sp.service.Spec.SessionAffinity != corev1.ServiceAffinityClientIP })(b)
		}
	}},
	{fault.New("node-ports-first-address", "Node ports are reachable only on a node's first IP address.",
		spec.ProxyNodePortAddresses, spec.ProxyNftablesNodePortsPrimary), changeNodePortAddresses(func(n *Node, a netip.Addr, right bool) bool {
		first := slices.IndexFunc(n.Addresses, func(b netip.Addr) bool { return b.Is4() == a.Is4() })
		return right && (a.IsLoopback() || first >= 0 && n.Addresses[first] == a)
	})},
	{fault.New("unready-at-stop-forgotten", "An endpoint that is unready when a node's proxy exits is never selected on that node again.",
		spec.ProxyRestartKeepsTraffic, spec.ProxyEndpointAdded, spec.ProxyGapFollowed), func(b *book) {
		forgotten := map[*Node]map[netip.AddrPort]bool{}
		onStop.In(b).Wrap(func(right func(*Node)) func(*Node) {
			return func(n *Node) {
				right(n)
				if n.programmed == nil {
					return
				}
				unready := map[netip.AddrPort]bool{}
				for _, s := range n.programmed.services {
					for _, sp := range s.ports {
						for _, e := range slices.Concat(sp.v4, sp.v6) {
							if !e.Ready {
								unready[e.Address] = true
							}
						}
					}
				}
				forgotten[n] = unready
			}
		})
		restrictEndpoints(b, func(c *connection, e *Endpoint) bool { return !forgotten[c.Node][e.Address] })
	}},
	{fault.New("former-mode-refuses", "A Service that had no endpoints when a node's proxy mode changed stays unreachable on that node.",
		spec.ProxyModeConfigured, spec.ProxyClusterIPReachable), func(b *book) {
		refused := map[*Node]map[types.UID]bool{}
		onConfigure.In(b).Wrap(func(right func(*Node, *candidate.ProxyConfiguration)) func(*Node, *candidate.ProxyConfiguration) {
			return func(n *Node, config *candidate.ProxyConfiguration) {
				if n.programmed != nil && n.config.Mode != config.Mode {
					refused[n] = map[types.UID]bool{}
					for _, s := range n.programmed.services {
						refused[n][s.UID] = !s.hasEndpoints()
					}
				}
				right(n, config)
			}
		})
		restrictEndpoints(b, func(c *connection, _ *Endpoint) bool { return !refused[c.Node][c.dest.port.service.UID] })
	}},
	{fault.New("big-service-stops-sync", "Nodes stop programming changes once a Service has more than 800 endpoints.",
		spec.ProxyManyEndpoints, spec.ProxyClusterIPReachable), func(b *book) {
		stuck := map[*Node]bool{}
		syncSteps.Find(b, programServices).Wrap(func(right syncStep) syncStep {
			return func(n *Node, earlier, current *Objects) {
				stuck[n] = stuck[n] || slices.ContainsFunc(current.services, func(s *service) bool { return s.maxEndpointCount() > 800 })
				if !stuck[n] || earlier == nil {
					right(n, earlier, current)
				}
			}
		})
	}},
	{fault.New("big-service-unserved", "A Service with more than 900 endpoints is not proxied.",
		spec.ProxyManyEndpoints), ignoreDestinationsIf(func(_ *connection, d *destination) bool { return d.port.service.maxEndpointCount() > 900 })},
	{fault.New("load-balancer-policy-of-creation", "Traffic to a load balancer IP uses the externalTrafficPolicy that the Service was created with.",
		spec.ProxyExternalLocalNodeEndpoints, spec.ProxyLoadBalancerReachable), func(b *book) {
		known, wasLocal := map[types.UID]bool{}, map[types.UID]bool{}
		runAfterIndexing(b, func(o *Objects) {
			for _, s := range o.services {
				if !known[s.UID] {
					known[s.UID], wasLocal[s.UID] = true, hasLocalPolicy(&s.Spec, LoadBalancer)
				}
			}
		})
		isExternalPolicyLocal.In(b).Wrap(func(right connectionPredicate) connectionPredicate {
			return func(c *connection) bool {
				if c.dest.kind == LoadBalancer {
					return wasLocal[c.dest.port.service.UID]
				}
				return right(c)
			}
		})
	}},
	{fault.New("new-ingress-goes-with-old", "Deleting a LoadBalancer Service makes the load balancer IP of the newest remaining one unreachable.",
		spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerReachable, spec.ProxyServiceRemoved), func(b *book) {
		gone, last := map[types.UID]bool{}, &Objects{}
		balanced := func(s *service) bool { return len(s.Status.LoadBalancer.Ingress) > 0 }
		runAfterIndexing(b, func(o *Objects) {
			for _, was := range last.services {
				if !balanced(was) || o.findService(was.UID) != nil {
					continue
				}
				var newest *service
				for _, s := range o.services {
					if balanced(s) && (newest == nil || newest.CreationTimestamp.Before(&s.CreationTimestamp)) {
						newest = s
					}
				}
				if newest != nil {
					gone[newest.UID] = true
				}
			}
			last = o
		})
		ignoreDestinationsIf(func(_ *connection, d *destination) bool { return d.kind == LoadBalancer && gone[d.port.service.UID] })(b)
	}},
	{fault.New("restart-shared-ports-lost", "After a restart, the proxy programs only one of the Services that share a load balancer IP.",
		spec.ProxyLoadBalancerAddressShared, spec.ProxyRestartKeepsTraffic), func(b *book) {
		lost := map[*Node]map[types.UID]bool{}
		onStart.In(b).Wrap(func(right func(*Node)) func(*Node) {
			return func(n *Node) {
				right(n)
				if n.programmed == nil {
					return
				}
				lost[n] = map[types.UID]bool{}
				first := map[string]types.UID{}
				for _, s := range n.programmed.services {
					for _, in := range s.Status.LoadBalancer.Ingress {
						if of, taken := first[in.IP]; taken && of != s.UID {
							lost[n][s.UID] = true
							continue
						}
						first[in.IP] = s.UID
					}
				}
			}
		})
		ignoreDestinationsIf(func(c *connection, d *destination) bool {
			return d.kind == LoadBalancer && lost[c.Node][d.port.service.UID]
		})(b)
	}},
	{fault.New("swapped-ports-stale", "When two Services swap ports on a shared load balancer IP, each is still proxied on its old port.",
		spec.ProxyLoadBalancerAddressShared), withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		runAfterIndexing(b, func(o *Objects) {
			for t, ds := range o.destinationsByTarget {
				was := earlier().destinationsByTarget[t]
				if ds[0].kind == LoadBalancer && len(was) > 0 && was[0].port.service.UID != ds[0].port.service.UID && o.findService(was[0].port.service.UID) != nil {
					o.destinationsByTarget[t] = was
				}
			}
		})
	})},
	{fault.New("swapped-ports-rejected", "When two Services swap ports on a shared load balancer IP, both updates are ignored on every address.",
		spec.ProxyServicesIndependent), withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		runAfterIndexing(b, func(o *Objects) {
			rejected := map[types.UID]bool{}
			for t, ds := range o.destinationsByTarget {
				was := earlier().destinationsByTarget[t]
				if ds[0].kind != LoadBalancer || len(was) == 0 || was[0].port.service.UID == ds[0].port.service.UID {
					continue
				}
				shares := func(i corev1.LoadBalancerIngress) bool { return i.IP == t.address.String() }
				if other := o.findService(was[0].port.service.UID); other != nil && slices.ContainsFunc(other.Status.LoadBalancer.Ingress, shares) {
					rejected[ds[0].port.service.UID] = true
				}
			}
			for t, ds := range o.destinationsByTarget {
				if rejected[ds[0].port.service.UID] {
					delete(o.destinationsByTarget, t)
				}
			}
			for t, was := range earlier().destinationsByTarget {
				if rejected[was[0].port.service.UID] {
					o.destinationsByTarget[t] = was
				}
			}
		})
	})},
	{fault.New("secondary-address-masqueraded", "With externalTrafficPolicy Local, the client source IP is preserved only on a node's first IP address.",
		spec.ProxyExternalLocalClientAddress), masqueradesUnderLocalPolicy.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) || slices.Contains(c.SecondaryAddresses, c.To.Addr()) }
	})},
	{fault.New("no-endpoints-host-refused", "A Service without endpoints rejects only connections from hosts; other clients time out.",
		spec.ProxyNoEndpointsRefused), dropInsteadOfReject(func(c *connection) bool { return !c.Host })},
	{fault.New("no-endpoints-node-port-hangs", "Connections to the node ports of a Service without endpoints time out.",
		spec.ProxyNoEndpointsRefused), dropInsteadOfReject(func(c *connection) bool { return c.dest.kind == NodePort })},
}

func (s *service) hasEndpoints() bool {
	return slices.ContainsFunc(s.ports, func(sp *servicePort) bool { return len(sp.v4)+len(sp.v6) > 0 })
}

func (s *service) hasEndpointAt(at netip.AddrPort) bool {
	return slices.ContainsFunc(s.ports, func(sp *servicePort) bool { return indexOfEndpoint(sp.v4, at) >= 0 || indexOfEndpoint(sp.v6, at) >= 0 })
}

func (o *Objects) findService(uid types.UID) *service {
	if i := slices.IndexFunc(o.services, func(s *service) bool { return s.UID == uid }); i >= 0 {
		return o.services[i]
	}
	return nil
}

// hasIngressOfOtherFamily reports whether a Service has an ingress IP in an IP family that the Service does not use.
func hasIngressOfOtherFamily(s *service) bool {
	for _, in := range s.Status.LoadBalancer.Ingress {
		a, err := netip.ParseAddr(in.IP)
		if err == nil && !slices.Contains(s.Spec.IPFamilies, familyOf(a)) {
			return true
		}
	}
	return false
}

func (s *service) maxEndpointCount() (most int) {
	for _, sp := range s.ports {
		most = max(most, len(sp.v4), len(sp.v6))
	}
	return most
}

// restrictEndpoints makes only the matching endpoints eligible, under both traffic policies.
func restrictEndpoints(b *book, matches func(*connection, *Endpoint) bool) {
	for _, r := range []*rule.Rule[policyRule]{applyClusterPolicy.In(b), applyLocalPolicy.In(b)} {
		r.Wrap(func(right policyRule) policyRule {
			return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
				chosen, ifNone := right(c, all)
				return filterEndpoints(chosen, func(e *Endpoint) bool { return matches(c, e) }), ifNone
			}
		})
	}
}

// runAfterIndexing runs the callback on each snapshot of Services and EndpointSlices once the snapshot is indexed.
func runAfterIndexing(b *book, change func(*Objects)) {
	indexServices.In(b).Wrap(func(right indexRule) indexRule {
		return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
			right(o, services, of)
			change(o)
		}
	})
}

// trackMatchingServices returns a set that keeps growing: each new snapshot adds the UIDs of its matching Services. matches receives the previous
// version of a Service (nil if the Service is new) and its current version.
func trackMatchingServices(b *book, matches func(was, now *service) bool) map[types.UID]bool {
	noted, last := map[types.UID]bool{}, &Objects{}
	runAfterIndexing(b, func(o *Objects) {
		for _, now := range o.services {
			if matches(last.findService(now.UID), now) {
				noted[now.UID] = true
			}
		}
		last = o
	})
	return noted
}

func dropConnectionsIf(b *book, matches func(*connection) bool) {
	clientFilterRules.Append(b, func(c *connection) bool { return !matches(c) })
}

// dropInsteadOfReject returns an edit that silently drops the matching connections to a Service without endpoints, instead of rejecting them.
func dropInsteadOfReject(matches func(*connection) bool) func(*book) {
	return func(b *book) {
		for _, r := range []*rule.Rule[policyRule]{applyClusterPolicy.In(b), applyLocalPolicy.In(b)} {
			r.Wrap(func(right policyRule) policyRule {
				return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
					eligible, ifNone := right(c, all)
					if ifNone == Refuse && matches(c) {
						ifNone = Drop
					}
					return eligible, ifNone
				}
			})
		}
	}
}
