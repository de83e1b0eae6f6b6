package proxy

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// collisionFaults appear only if two Services have a similar name or address, or if a node gains an address.
var collisionFaults = []faultEdit{
	{fault.New("update-drops-longer-address", "An update of a Service makes those unreachable whose cluster IP starts with its own, such as 10.96.0.210 for 10.96.0.21.",
		spec.ProxyServicesIndependent), breakOtherServicesIf(func(old, next, other *corev1.Service) bool {
		return next != nil && next.UID == old.UID && next.ResourceVersion != old.ResourceVersion && old.Spec.ClusterIP != "" && strings.HasPrefix(other.Spec.ClusterIP, old.Spec.ClusterIP)
	})},
	{fault.New("deletion-drops-longer-name", "Deleting a Service makes those unreachable whose name starts with its own.",
		spec.ProxyServicesIndependent), breakOtherServicesIf(func(old, next, other *corev1.Service) bool {
		return next == nil && strings.HasPrefix(other.Name, old.Name)
	})},
	{fault.New("cluster-ip-hand-over-race", "One time in eight, a Service is unreachable if it gets the cluster IP of one that was deleted since the last sync.",
		spec.ProxyServiceRemoved), func(b *book) {
		random := rand.New(rand.NewPCG(1, 1))
		breakOtherServicesIf(func(old, _, other *corev1.Service) bool {
			_, err := netip.ParseAddr(old.Spec.ClusterIP)
			return err == nil && other.Spec.ClusterIP == old.Spec.ClusterIP && other.Name != old.Name && random.IntN(8) == 0
		})(b)
	}},
	{fault.New("external-ip-takes-node-port", "A Service is unreachable after the deletion of another that had an external IP, and its node port as a port.",
		spec.ProxyNodePortEveryNode), breakOtherServicesIf(func(old, next, other *corev1.Service) bool {
		return next == nil && len(old.Spec.ExternalIPs) > 0 && len(old.Spec.Ports) > 0 &&
			slices.ContainsFunc(other.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == old.Spec.Ports[0].Port })
	})},
	{fault.New("slice-names-collide", "Updates of an EndpointSlice are ignored while another namespace has one with the same name.",
		spec.ProxyEndpointRemoved, spec.ProxyEndpointAdded), func(b *book) {
		var seen map[types.UID]*discoveryv1.EndpointSlice
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, now []*discoveryv1.EndpointSlice) {
				uses, before := map[string]int{}, seen
				for _, s := range now {
					uses[s.Name]++
				}
				now, seen = slices.Clone(now), map[types.UID]*discoveryv1.EndpointSlice{}
				for i, s := range now {
					if old := before[s.UID]; old != nil && uses[s.Name] > 1 {
						now[i] = old
					}
					seen[s.UID] = now[i]
				}
				right(o, services, now)
			}
		})
	}},
	{fault.New("node-ports-move-to-new-address", "When a running node gains an address, node ports stop answering on those that it had.",
		spec.ProxyNodePortEveryNode), servesNodePortsOn.Wrapped(func(right func(*Node, netip.Addr) bool) func(*Node, netip.Addr) bool {
		return func(n *Node, a netip.Addr) bool {
			return right(n, a) && !(n.startCountAtAddressAdd > 0 && n.startCountAtAddressAdd == n.startCount && slices.Contains(n.Addresses, a))
		}
	})},
}

// breakOtherServicesIf returns an edit under which a change to one Service breaks other Services in its namespace, until they are next updated.
// hit reports whether the change of one Service from old to next (nil if it was deleted) breaks the Service other.
func breakOtherServicesIf(hit func(old, next, other *corev1.Service) bool) func(*book) {
	return func(b *book) {
		var last []*corev1.Service
		lost := map[types.UID]string{} // the resourceVersion that each broken Service had when it broke
		changeServiceList(func(_, now []*corev1.Service) []*corev1.Service {
			for _, old := range last {
				var next *corev1.Service
				if i := indexOfService(now, old); i >= 0 {
					next = now[i]
				}
				for _, other := range now {
					if other.Namespace == old.Namespace && other.UID != old.UID && hit(old, next, other) {
						lost[other.UID] = other.ResourceVersion
					}
				}
			}
			last = slices.Clone(now)
			return slices.DeleteFunc(now, func(svc *corev1.Service) bool { return lost[svc.UID] == svc.ResourceVersion })
		})(b)
	}
}
