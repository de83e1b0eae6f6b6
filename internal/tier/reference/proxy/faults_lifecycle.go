package proxy

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// lifecycleFaults appear only after a deletion, after several changes, with long lists, or in traffic that is not for a Service.
var lifecycleFaults = []faultEdit{
	{fault.New("deleted-affinity-service-served", "A deleted Service keeps receiving traffic if it had session affinity.",
		spec.ProxyServiceRemoved), changeServiceList(func(before, now []*corev1.Service) []*corev1.Service {
		for _, old := range before {
			if old.Spec.SessionAffinity == corev1.ServiceAffinityClientIP && indexOfService(now, old) < 0 {
				now = append(now, old)
			}
		}
		return now
	})},
	{fault.New("deleted-formerly-local-served", "A deleted Service keeps receiving traffic if its externalTrafficPolicy had changed from Local to Cluster.",
		spec.ProxyServiceRemoved), func(b *book) {
		wasLocal := map[types.UID]bool{}
		changeServiceList(func(before, now []*corev1.Service) []*corev1.Service {
			for _, old := range before {
				if policy := old.Spec.ExternalTrafficPolicy; policy == corev1.ServiceExternalTrafficPolicyLocal {
					wasLocal[old.UID] = true
				} else if policy != "" && wasLocal[old.UID] && indexOfService(now, old) < 0 {
					now = append(now, old)
				}
			}
			return now
		})(b)
	}},
	{fault.New("recreation-with-same-selector-ignored", "A Service that is deleted and created again at once with the same selector keeps its former addresses.",
		spec.ProxyServiceRecreated, spec.ProxyServiceRemoved), changeServiceList(func(before, now []*corev1.Service) []*corev1.Service {
		for _, old := range before {
			if i := indexOfService(now, old); i >= 0 && now[i].UID != old.UID && len(old.Spec.Selector) > 0 && maps.Equal(old.Spec.Selector, now[i].Spec.Selector) {
				now[i] = old
			}
		}
		return now
	})},
	{fault.New("third-external-ip-unserved", "Only the first two external IPs of each IP family are proxied.",
		spec.ProxyExternalIPReachable), changeServiceList(func(_, now []*corev1.Service) []*corev1.Service {
		for i, svc := range now {
			if most := 2 * len(svc.Spec.IPFamilies); len(svc.Spec.ExternalIPs) > most {
				now[i] = svc.DeepCopy()
				now[i].Spec.ExternalIPs = svc.Spec.ExternalIPs[:most]
			}
		}
		return now
	})},
	{fault.New("third-policy-change-ignored", "From the third change of a Service's internalTrafficPolicy on, changes to it are ignored.",
		spec.ProxyInternalLocalNodeEndpoints), func(b *book) {
		changes := map[types.UID]int{}
		ignorePartOfUpdate(func(old, next *corev1.Service) {
			if was, is := old.Spec.InternalTrafficPolicy, next.Spec.InternalTrafficPolicy; was != nil && is != nil && *was != *is {
				changes[next.UID]++
				if changes[next.UID] >= 3 {
					next.Spec.InternalTrafficPolicy = was
				}
			}
		})(b)
	}},
	{fault.New("ipv6-node-port-closes-node", "While an IPv6 Service has a node port, the nodes' IPv6 addresses refuse connections to host processes.",
		spec.ProxyOtherTrafficUnaffected), allowsNonServiceTraffic.Replaced(func(c *connection) bool {
		return c.To.Port() >= firstNodePort || !c.To.Addr().Is6() || !c.hasAddress(c.To.Addr()) || !slices.ContainsFunc(c.programmed.services, func(s *service) bool {
			return s.Spec.Type == corev1.ServiceTypeNodePort && s.Spec.IPFamilies[0] == corev1.IPv6Protocol
		})
	})},
}

// firstNodePort is the start of the default node port range.
const firstNodePort = 30000

func indexOfService(services []*corev1.Service, svc *corev1.Service) int {
	return slices.IndexFunc(services, func(s *corev1.Service) bool { return s.Namespace == svc.Namespace && s.Name == svc.Name })
}

// changeServiceList replaces the Services that the proxy sees with the callback's result. The callback receives the list that it
// returned last time, and a copy of the real list.
func changeServiceList(distort func(before, now []*corev1.Service) []*corev1.Service) func(*book) {
	return func(b *book) {
		var seen []*corev1.Service
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				seen = distort(seen, slices.Clone(services))
				right(o, seen, of)
			}
		})
	}
}
