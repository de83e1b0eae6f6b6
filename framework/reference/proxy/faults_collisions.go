package proxy

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// collisionFaults need two Services with a similar name or address, or a node that gains an address.
var collisionFaults = []faultEdit{
	{rulebook.Fault("update-drops-longer-address", "An update of a Service makes those unreachable whose cluster IP starts with its own, such as 10.96.0.210 for 10.96.0.21.",
		spec.ProxyServicesIndependent), loseOthersIf(func(old, next, other *corev1.Service) bool {
		return next != nil && next.UID == old.UID && next.ResourceVersion != old.ResourceVersion && old.Spec.ClusterIP != "" && strings.HasPrefix(other.Spec.ClusterIP, old.Spec.ClusterIP)
	})},
	{rulebook.Fault("deletion-drops-longer-name", "Deleting a Service makes those unreachable whose name starts with its own.",
		spec.ProxyServicesIndependent), loseOthersIf(func(old, next, other *corev1.Service) bool {
		return next == nil && strings.HasPrefix(other.Name, old.Name)
	})},
	{rulebook.Fault("cluster-ip-hand-over-race", "One time in eight, a Service is unreachable if it gets the cluster IP of one that was deleted since the last sync.",
		spec.ProxyServiceRemoved), func(b *book) {
		random := rand.New(rand.NewPCG(1, 1))
		loseOthersIf(func(old, _, other *corev1.Service) bool {
			_, err := netip.ParseAddr(old.Spec.ClusterIP)
			return err == nil && other.Spec.ClusterIP == old.Spec.ClusterIP && other.Name != old.Name && random.IntN(8) == 0
		})(b)
	}},
	{rulebook.Fault("node-ports-move-to-new-address", "When a running node gains an address, node ports stop answering on those that it had.",
		spec.ProxyNodePortEveryNode), func(b *book) {
		nodePortAddress.In(b).Wrap(func(right func(*Node, netip.Addr) bool) func(*Node, netip.Addr) bool {
			return func(n *Node, a netip.Addr) bool {
				return right(n, a) && !(n.startsAtAddressGain > 0 && n.startsAtAddressGain == n.starts && slices.Contains(n.Addresses, a))
			}
		})
	}},
}

// loseOthersIf makes the proxy drop a Service until its next change. hit reports whether other is dropped when another
// Service in its namespace changes from old to next, which is nil after a deletion.
func loseOthersIf(hit func(old, next, other *corev1.Service) bool) func(*book) {
	return func(b *book) {
		var last []*corev1.Service
		lost := map[types.UID]string{} // the resourceVersion at which each Service was dropped
		distortServices(func(_, now []*corev1.Service) []*corev1.Service {
			for _, old := range last {
				var next *corev1.Service
				if i := indexByName(now, old); i >= 0 {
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
