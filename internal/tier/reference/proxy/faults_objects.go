package proxy

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// serviceFaults affect which Services are proxied.
var serviceFaults = []faultEdit{
	{fault.New("proxy-name-ignored", "Services assigned to another proxy are still proxied.",
		spec.ProxyServiceProxyName), func(b *book) { skipServiceRules.Find(b, belongsToAnotherProxy).Off() }},
	{fault.New("headless-label-obeyed", "A Service with the service.kubernetes.io/headless label is not proxied, regardless of clusterIP.",
		spec.ProxyHeadlessLabel), func(b *book) {
		skipServiceRules.Append(b, func(svc *corev1.Service) bool {
			_, labelled := svc.Labels[corev1.IsHeadlessService]
			return labelled
		})
	}},
	{fault.New("headless-slice-used", "EndpointSlices with the service.kubernetes.io/headless label receive traffic.",
		spec.ProxyHeadlessSliceIgnored), func(b *book) { hasHeadlessLabel.In(b).Off() }},
	{fault.New("added-service-cidr-unserved", "Only cluster IPs from the Service CIDRs that the cluster started with are proxied.",
		spec.ProxyAddedServiceCIDR), func(b *book) {
		skipServiceRules.Append(b, func(svc *corev1.Service) bool {
			a, err := netip.ParseAddr(svc.Spec.ClusterIP)
			return err == nil && !slices.ContainsFunc(spec.DefaultServiceCIDRs, func(r netip.Prefix) bool { return r.Contains(a) })
		})
	}},
	{fault.New("external-name-proxied", "An ExternalName Service is proxied on any addresses that it lists.",
		spec.ProxyExternalNameNotProxied), func(b *book) { // also bypass the headless rule, which would skip the Service if its clusterIP is None
		skipServiceRules.Find(b, isExternalNameService).Off()
		skipServiceRules.Find(b, isHeadlessService).Wrap(func(right func(*corev1.Service) bool) func(*corev1.Service) bool {
			return func(svc *corev1.Service) bool { return svc.Spec.Type != corev1.ServiceTypeExternalName && right(svc) }
		})
	}},
	{fault.New("external-name-on-nodes", "The ports of an ExternalName Service are proxied on the addresses of the nodes.",
		spec.ProxyExternalNameNotProxied), func(b *book) {
		isAlias := func(svc *corev1.Service) bool { return svc.Spec.Type == corev1.ServiceTypeExternalName }
		skipServiceRules.Find(b, isExternalNameService).Off()
		exposePortRules.Find(b, exposeExternalIPs).Wrap(func(right func(*Objects, *servicePort)) func(*Objects, *servicePort) {
			return func(o *Objects, sp *servicePort) {
				if isAlias(sp.service.Service) {
					o.addRoute(NodePort, "", sp.port.Port, sp)
				} else {
					right(o, sp)
				}
			}
		})
	}},
	{HeadlessProxied, func(b *book) { skipServiceRules.Find(b, isHeadlessService).Off() }},
	{fault.New("service-stops-with-its-deletion", "A Service stops forwarding as soon as its deletion starts, regardless of finalizers.",
		spec.ProxyFinalizerKeepsTraffic), func(b *book) {
		skipServiceRules.Append(b, func(svc *corev1.Service) bool { return svc.DeletionTimestamp != nil })
	}},
	{fault.New("dual-stack-ignored", "Dual-stack Services are not proxied.",
		spec.ProxyDualStackAddresses, spec.ProxyDualStackNodePorts, spec.ProxyDualStackPolicies, spec.ProxyDualStackTransition, spec.ProxyDualStackAffinity), func(b *book) {
		skipServiceRules.Append(b, func(svc *corev1.Service) bool { return len(svc.Spec.ClusterIPs) > 1 })
		exposeOnlyIf(exposeClusterIPs, func(sp *servicePort) bool {
			policy := sp.service.Spec.IPFamilyPolicy
			return policy == nil || *policy == corev1.IPFamilyPolicySingleStack
		})(b)
	}},
	{fault.NewSlow("services-beyond-500-not-served", "Only the first 500 Services are proxied.", spec.ProxyManyServices), func(b *book) {
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				var few []*corev1.Service
				for _, svc := range services {
					if len(few) < scalabilityFaultThreshold && !b.skipsService(svc) {
						few = append(few, svc)
					}
				}
				right(o, few, of)
			}
		})
	}},
	{fault.New("deleted-service-served", "A deleted Service keeps receiving traffic.",
		spec.ProxyServiceRemoved), keepOldServiceIf(func(now *corev1.Service) bool { return now == nil })},
	{fault.New("external-name-keeps-cluster-ip", "A cluster IP is still proxied after its Service changes to type ExternalName.",
		spec.ProxyExternalNameStopsProxying), keepOldServiceIf(func(now *corev1.Service) bool {
		return now != nil && now.Spec.Type == corev1.ServiceTypeExternalName
	})},
}

// scalabilityFaultThreshold is the number of Services above which the faults that simulate scalability bugs take effect.
const scalabilityFaultThreshold = 500

// keepOldServiceIf returns an edit that keeps proxying the previous version of a Service if the predicate returns true.
// The predicate receives the current version, or nil if the Service was deleted.
func keepOldServiceIf(matches func(now *corev1.Service) bool) func(*book) {
	return withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				now := map[types.UID]*corev1.Service{}
				for _, s := range services {
					now[s.UID] = s
				}
				all := append([]*corev1.Service{}, services...)
				for _, s := range earlier().services {
					if matches(now[s.UID]) {
						all = append(all, s.Service)
					}
				}
				right(o, all, of)
			}
		})
	})
}

// HeadlessTarget translates podIP:port to podIP:targetPort if the pod is an endpoint of a headless Service, and reports whether it did.
// A correct proxy never does this. Only the fault (deliberate bug) "headless-service-proxied" calls it.
func (o *Objects) HeadlessTarget(to netip.AddrPort, protocol corev1.Protocol) (netip.AddrPort, bool) {
	for _, s := range o.services {
		if s.Spec.ClusterIP != corev1.ClusterIPNone {
			continue
		}
		for _, sp := range s.ports {
			if uint16(sp.port.Port) != to.Port() || sp.port.Protocol != protocol {
				continue
			}
			for _, e := range sp.endpoints(to.Addr().Is6()) {
				if e.Address.Addr() == to.Addr() {
					return netip.AddrPortFrom(to.Addr(), uint16(sp.port.TargetPort.IntVal)), true
				}
			}
		}
	}
	return netip.AddrPort{}, false
}

// exposedAddressFaults affect the addresses and ports on which a Service is exposed.
var exposedAddressFaults = []faultEdit{
	{fault.New("tcp-not-served", "TCP ports are not proxied.",
		spec.ProxyTCPForwarded, spec.ProxyClusterIPReachable), skipProxyingPortsIf(func(sp *servicePort) bool { return sp.port.Protocol == corev1.ProtocolTCP })},
	{fault.New("udp-not-served", "UDP ports are not proxied.",
		spec.ProxyUDPForwarded, spec.ProxyUDPFlowFollowsEndpoints), skipProxyingPortsIf(func(sp *servicePort) bool { return sp.port.Protocol == corev1.ProtocolUDP })},
	{fault.New("sctp-not-served", "SCTP ports are not proxied.",
		spec.ProxySCTPForwarded), skipProxyingPortsIf(func(sp *servicePort) bool { return sp.port.Protocol == corev1.ProtocolSCTP })},
	{fault.New("app-protocol-not-served", "Ports that have an appProtocol are not proxied.",
		spec.ProxyAppProtocolForwarded), skipProxyingPortsIf(func(sp *servicePort) bool { return sp.port.AppProtocol != nil })},
	{fault.New("first-port-only", "Only the first port of a Service is proxied.",
		spec.ProxyPortsIndependent), skipProxyingPortsIf(func(sp *servicePort) bool { return !isFirstPort(sp) })},

	{fault.New("cluster-ip-not-served", "Cluster IPs are not proxied.",
		spec.ProxyClusterIPReachable, spec.ProxyClusterIPOnEveryNode, spec.ProxyNoClientKnowledge, spec.ProxyRedirectTransparent, spec.ProxyServiceAdded,
		spec.ProxyNotAnsweredBySingleHost, spec.ProxyClusterIPOutlivesBackends, spec.ProxyDualStackAddresses, spec.ProxyScale,
		spec.ProxyBackendChangeTransparent), func(b *book) { exposePortRules.Find(b, exposeClusterIPs).Off() }},
	{fault.New("cluster-ip-lost-with-node-port", "The cluster IP is proxied only for Services of type ClusterIP.",
		spec.ProxyVIPForEveryType, spec.ProxyNodePortClusterIP), exposeOnlyIf(exposeClusterIPs, func(sp *servicePort) bool {
		return sp.service.Spec.Type == corev1.ServiceTypeClusterIP
	})},
	{fault.New("secondary-address-not-served", "Only the primary cluster IP of a Service is proxied.",
		spec.ProxyDualStackAddresses, spec.ProxyDualStackPolicies,
		spec.ProxyDualStackAffinity), exposePortRules.Replaced(exposeClusterIPs, func(o *Objects, sp *servicePort) {
		for _, ip := range sp.service.Spec.ClusterIPs[:min(1, len(sp.service.Spec.ClusterIPs))] {
			o.addRoute(ClusterIP, ip, sp.port.Port, sp)
		}
	})},

	{fault.New("load-balancer-not-served", "Load balancer IPs are not proxied.",
		spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerWithoutNodePorts, spec.ProxyLoadBalancerMixedProtocols, spec.ProxyLoadBalancerIPModeVIP),
		func(b *book) { exposePortRules.Find(b, exposeLoadBalancerIPs).Off() }},
	{fault.New("load-balancer-needs-node-port", "Load balancer IPs are proxied only for ports that have a node port.",
		spec.ProxyLoadBalancerWithoutNodePorts), exposeOnlyIf(exposeLoadBalancerIPs, func(sp *servicePort) bool { return sp.port.NodePort != 0 })},
	{fault.New("load-balancer-one-protocol", "A load balancer IP is proxied only for the protocol of the first port.",
		spec.ProxyLoadBalancerMixedProtocols, spec.ProxyLoadBalancerReachable), exposeOnlyIf(exposeLoadBalancerIPs, func(sp *servicePort) bool {
		return sp.port.Protocol == sp.service.ports[0].port.Protocol
	})},
	{fault.New("ip-mode-proxy-captured", "Nodes intercept traffic to a load balancer IP with ipMode Proxy.",
		spec.ProxyLoadBalancerIPModeProxy), interceptsIngressIP.Replaced(func(*corev1.LoadBalancerIngress) bool { return true })},
	{fault.New("ip-mode-vip-ignored", "A load balancer IP with ipMode VIP is not proxied.",
		spec.ProxyLoadBalancerIPModeVIP, spec.ProxyLoadBalancerFromCluster,
		spec.ProxyLoadBalancerReachable), interceptsIngressIP.Replaced(func(in *corev1.LoadBalancerIngress) bool { return in.IPMode == nil })},

	{fault.New("node-port-not-served", "Node ports are not proxied.",
		spec.ProxyNodePortReachable, spec.ProxyNodePortSameEndpoints, spec.ProxyDualStackNodePorts, spec.ProxyNodePortEveryNode, spec.ProxyNodePortAddresses,
		spec.ProxyNftablesNodePortsPrimary), func(b *book) { exposePortRules.Find(b, exposeNodePort).Off() }},
	{fault.New("node-port-of-first-port-only", "Only the first node port of a Service is proxied.",
		spec.ProxyNodePortSameEndpoints, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode), exposeOnlyIf(exposeNodePort, isFirstPort)},
	{fault.New("other-family-external-ip-blocks", "A Service with an external IP from another IP family is not proxied.",
		spec.ProxyExternalIPOtherFamily), skipProxyingPortsIf(func(sp *servicePort) bool {
		return slices.ContainsFunc(sp.service.Spec.ExternalIPs, func(ip string) bool {
			a, err := netip.ParseAddr(ip)
			family := corev1.IPv4Protocol
			if a.Is6() {
				family = corev1.IPv6Protocol
			}
			return err == nil && !slices.Contains(sp.service.Spec.IPFamilies, family)
		})
	})},
	{fault.New("shared-address-goes-with-first", "Deleting a Service makes other Services unreachable on the external IPs and load balancer IPs that they shared with it.",
		spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared), breakAddressesOfDeletedService(false)},
	{fault.New("address-taken-over-lost", "A Service is unreachable on an external IP or load balancer IP that it takes over at once from a deleted Service.",
		spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerFromCluster), breakAddressesOfDeletedService(true)},
	{fault.New("cluster-ip-service-on-node-addresses", "A ClusterIP Service is also exposed on node IPs.",
		spec.ProxyClusterIPClusterInternal), func(b *book) {
		exposePortRules.Append(b, func(o *Objects, sp *servicePort) {
			if sp.service.Spec.Type == corev1.ServiceTypeClusterIP {
				o.addRoute(NodePort, "", sp.port.Port, sp)
			}
		})
	}},
}

// breakAddressesOfDeletedService returns an edit under which deleting a Service breaks its external IPs and load balancer IPs for other Services.
// If takenOver is true, it breaks a Service that takes over the IPs in the same sync. Otherwise it breaks Services that already shared the IPs.
func breakAddressesOfDeletedService(takenOver bool) func(*book) {
	return withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		lost := map[target]types.UID{} // maps each broken address and port to the UID of its Service
		runAfterIndexing(b, func(o *Objects) {
			gone := map[netip.Addr]bool{}
			for t, ds := range earlier().destinationsByTarget {
				if d := ds[0]; (d.kind == ExternalIP || d.kind == LoadBalancer) && o.findService(d.port.service.UID) == nil {
					gone[t.address] = true
				}
			}
			for t, ds := range o.destinationsByTarget {
				uid := ds[0].port.service.UID
				if was := earlier().destinationsByTarget[t]; gone[t.address] && len(was) > 0 && takenOver == (was[0].port.service.UID != uid) {
					lost[t] = uid
				}
				if lost[t] == uid {
					delete(o.destinationsByTarget, t)
				}
			}
		})
	})
}

func isFirstPort(sp *servicePort) bool { return sp == sp.service.ports[0] }

func skipProxyingPortsIf(matches func(*servicePort) bool) func(*book) {
	return isPortProxied.Wrapped(func(right func(*servicePort) bool) func(*servicePort) bool {
		return func(sp *servicePort) bool { return right(sp) && !matches(sp) }
	})
}

// exposeOnlyIf returns an edit that applies the rule r only to the Service ports for which matches returns true.
func exposeOnlyIf(r rule.Rule[exposeRule], matches func(*servicePort) bool) func(*book) {
	return exposePortRules.Wrapped(r, func(right exposeRule) exposeRule {
		return func(o *Objects, sp *servicePort) {
			if matches(sp) {
				right(o, sp)
			}
		}
	})
}

var healthCheckPortFaults = []faultEdit{
	{fault.New("health-check-port-kept-by-deleted", "The health check node port of a deleted Service stays open.",
		spec.ProxyHealthCheckPortCloses), keepObsoleteHealthCheckPorts(func(was, now *service) *service {
		if now == nil {
			return was
		}
		return nil
	})},
	{fault.New("health-check-port-kept-unneeded", "A health check node port stays open after its Service stops needing it.",
		spec.ProxyHealthCheckPortCloses), keepObsoleteHealthCheckPorts(func(_, now *service) *service {
		if now != nil && now.Spec.HealthCheckNodePort == 0 {
			return now
		}
		return nil
	})},
	{fault.New("health-check-port-first-only", "The proxy keeps a Service's first health check node port and ignores later ones.",
		spec.ProxyHealthCheckPortFollows), func(b *book) {
		first := map[types.UID]int{} // the first healthCheckNodePort that each Service had
		registerHealthCheckPort.In(b).Wrap(func(right func(*Objects, *service)) func(*Objects, *service) {
			return func(o *Objects, s *service) {
				switch port := int(s.Spec.HealthCheckNodePort); {
				case port == 0:
				case first[s.UID] == 0:
					first[s.UID] = port
					right(o, s)
				default:
					o.healthCheckPorts[first[s.UID]] = s
				}
			}
		})
	}},
}

// keepObsoleteHealthCheckPorts returns an edit that leaves a health check node port open after its Service has given it up. The callback
// returns the Service that the port then reports on, or nil to close the port.
func keepObsoleteHealthCheckPorts(keep func(was, now *service) *service) func(*book) {
	return withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				right(o, services, of)
				now := map[types.UID]*service{}
				for _, s := range o.services {
					now[s.UID] = s
				}
				for port, was := range earlier().healthCheckPorts {
					if o.healthCheckPorts[port] != nil {
						continue
					}
					if s := keep(was, now[was.UID]); s != nil {
						o.healthCheckPorts[port] = s
					}
				}
			}
		})
	})
}

// HeadlessProxied also edits a rule in package reference.
var HeadlessProxied = fault.New("headless-service-proxied", "Traffic to the Pods of a headless Service is translated from port to targetPort.",
	spec.ProxyHeadlessNotProxied)
