package proxy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// updateFaults appear only when a particular field of an object is updated.
var updateFaults = []faultEdit{
	{fault.New("affinity-timeout-change-ignored", "Changes to sessionAffinityConfig.clientIP.timeoutSeconds are ignored.",
		spec.ProxyAffinityTimeout), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if old.Spec.SessionAffinity == next.Spec.SessionAffinity {
			next.Spec.SessionAffinityConfig = old.Spec.SessionAffinityConfig
		}
	})},
	{fault.New("node-port-change-ignored", "A Service port that gets a different nodePort stays on the old one.",
		spec.ProxyAddressWithdrawn, spec.ProxyNodePortReachable), ignorePartOfUpdate(func(old, next *corev1.Service) {
		for _, was := range old.Spec.Ports {
			for i, port := range next.Spec.Ports {
				if port.Name == was.Name && port.NodePort != 0 && was.NodePort != 0 {
					next.Spec.Ports[i].NodePort = was.NodePort
				}
			}
		}
	})},
	{fault.New("node-port-outlives-type", "Node ports stay open after a Service changes to type ClusterIP.",
		spec.ProxyAddressWithdrawn, spec.ProxyClusterIPClusterInternal), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if next.Spec.Type == corev1.ServiceTypeClusterIP && len(next.Spec.Ports) > 0 && len(old.Spec.Ports) == len(next.Spec.Ports) {
			for i := range next.Spec.Ports {
				next.Spec.Ports[i].NodePort = old.Spec.Ports[i].NodePort
			}
		}
	})},
	{fault.New("external-ip-replacement-ignored", "Replacing one external IP with another is ignored.",
		spec.ProxyAddressWithdrawn, spec.ProxyExternalIPReachable), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if len(old.Spec.ExternalIPs) == len(next.Spec.ExternalIPs) {
			next.Spec.ExternalIPs = old.Spec.ExternalIPs
		}
	})},
	{fault.New("external-ips-compared-by-ends", "An update of externalIPs that keeps the first and the last entry is ignored.",
		spec.ProxyExternalIPReachable, spec.ProxyAddressWithdrawn), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if was, is := old.Spec.ExternalIPs, next.Spec.ExternalIPs; len(was) > 1 && len(is) > 1 && was[0] == is[0] && was[len(was)-1] == is[len(is)-1] {
			next.Spec.ExternalIPs = was
		}
	})},
	{fault.New("leading-external-ips-kept", "An update that removes several entries from the front of externalIPs is ignored.",
		spec.ProxyAddressWithdrawn, spec.ProxyExternalIPReachable), ignorePartOfUpdate(func(old, next *corev1.Service) {
		was, is := old.Spec.ExternalIPs, next.Spec.ExternalIPs
		if removed := len(was) - len(is); len(is) > 0 && removed > len(next.Spec.ClusterIPs) && slices.Equal(was[removed:], is) {
			next.Spec.ExternalIPs = was
		}
	})},
	{fault.New("udp-port-number-change-ignored", "A UDP port that an update gives a higher number stays on the old one.",
		spec.ProxyCapturesPort), ignorePartOfUpdate(func(old, next *corev1.Service) {
		for i, port := range next.Spec.Ports[:min(len(next.Spec.Ports), len(old.Spec.Ports))] {
			if was := old.Spec.Ports[i]; port.Protocol == corev1.ProtocolUDP && port.Name == was.Name && port.Port > was.Port {
				next.Spec.Ports[i].Port = was.Port
			}
		}
	})},
	{fault.New("last-ipv6-external-ips-kept", "IPv6 external IPs stay in use after an update clears externalIPs.",
		spec.ProxyAddressWithdrawn, spec.ProxyExternalIPReachable), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if len(next.Spec.ExternalIPs) == 0 {
			next.Spec.ExternalIPs = slices.DeleteFunc(slices.Clone(old.Spec.ExternalIPs), func(ip string) bool { return !strings.Contains(ip, ":") })
		}
	})},
	{fault.New("source-ranges-added-ignored", "loadBalancerSourceRanges is ignored if it is added after the load balancer has an address.",
		spec.ProxyLoadBalancerSourceRanges), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if len(old.Status.LoadBalancer.Ingress) > 0 && len(old.Spec.LoadBalancerSourceRanges) == 0 {
			next.Spec.LoadBalancerSourceRanges = nil
		}
	})},
	{fault.New("source-ranges-stuck-with-other-family", "A change of loadBalancerSourceRanges is ignored if it has ranges of both IP families.",
		spec.ProxyLoadBalancerSourceRangesAdmit), ignorePartOfUpdate(func(old, next *corev1.Service) {
		if ranges := strings.Join(old.Spec.LoadBalancerSourceRanges, " "); strings.Contains(ranges, ".") && strings.Contains(ranges, ":") {
			next.Spec.LoadBalancerSourceRanges = old.Spec.LoadBalancerSourceRanges
		}
	})},
	{fault.New("old-service-keeps-endpoints", "On its cluster IP, a Service keeps the endpoints that it had in its first three minutes.",
		spec.ProxyEndpointRemoved, spec.ProxyEndpointAdded), func(b *book) {
		type key struct {
			target
			service types.UID
		}
		firstSeen, last := map[types.UID]time.Time{}, map[key]*destination{}
		lookUpService.In(b).Wrap(func(right lookupRule) lookupRule {
			return func(c *connection, t target) *destination {
				d := right(c, t)
				if d == nil || d.kind != ClusterIP {
					return d
				}
				k := key{t, d.port.service.UID}
				firstSeen[k.service] = cmp.Or(firstSeen[k.service], c.now)
				if last[k] == nil || c.now.Sub(firstSeen[k.service]) < 3*time.Minute {
					last[k] = d
				}
				return last[k]
			}
		})
	}},
	{fault.New("slice-stays-with-first-service", "An EndpointSlice keeps serving the first Service that its label named.",
		spec.ProxySliceRelabeled), func(b *book) {
		owners := map[types.UID]string{}
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				of = slices.Clone(of)
				for i, slice := range of {
					owners[slice.UID] = cmp.Or(owners[slice.UID], slice.Labels[serviceNameLabel])
					if owners[slice.UID] != slice.Labels[serviceNameLabel] {
						of[i] = slice.DeepCopy()
						of[i].Labels = map[string]string{serviceNameLabel: owners[slice.UID]}
					}
				}
				right(o, services, of)
			}
		})
	}},
}

// ignorePartOfUpdate hides part of each Service update from the proxy. undo reverts fields of next to those of old, the version last seen.
func ignorePartOfUpdate(undo func(old, next *corev1.Service)) func(*book) {
	return func(b *book) {
		seen := map[types.UID]*corev1.Service{}
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				services = slices.Clone(services)
				for i, svc := range services {
					if old := seen[svc.UID]; old != nil {
						services[i] = svc.DeepCopy()
						undo(old, services[i])
					}
					seen[svc.UID] = services[i]
				}
				right(o, services, of)
			}
		})
	}
}
