package policies

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// setZoneLabel sets the zone label of node, or removes the label if zone is empty. Use it only on a node that the check has added.
func setZoneLabel(ctx context.Context, net *check.Network, node, zone string) {
	ginkgo.GinkgoHelper()
	value := "null"
	if zone != "" {
		value = fmt.Sprintf("%q", zone)
	}
	check.Must(insist.Patch(ctx, net.Client().CoreV1().Nodes(), node, types.MergePatchType, `{"metadata":{"labels":{"`+corev1.LabelTopologyZone+`":`+value+`}}}`))
}

var _ = ginkgo.Describe("the zone of a node", func() {
	check.It(spec.ProxyNodeZoneFollowed, "applies zone hints by the node's current zone label as it is added, changed and removed", check.Long(), func(ctx context.Context, net *check.Network) {
		z := newTwoZoneFixture(ctx, net)
		a, b := z.backends[0], z.backends[1]
		node := net.AddNode(ctx, candidate.ProxyConfiguration{})
		client := net.ClientPod(ctx, node.Name)
		svc, _ := createServiceWithHints(ctx, net, "app", corev1.ServiceTrafficDistributionPreferClose, endpointWithZoneHint(net, a, z.zoneNames[0]), endpointWithZoneHint(net, b, z.zoneNames[1]))
		reach := func(what string, want check.Want) {
			ginkgo.GinkgoHelper()
			net.Expect(ctx, what, kit.ClusterIPCalls(svc, want, client, check.Host(node.Name))...)
		}
		setZoneLabel(ctx, net, node.Name, "")
		reach("a node has no zone", check.AnsweredByEach(a, b))
		setZoneLabel(ctx, net, node.Name, z.zoneNames[1])
		reach("a zone label is added to a running node", kit.OnlyBy(2, b))
		setZoneLabel(ctx, net, node.Name, z.zoneNames[0])
		reach("a node's zone label changes", kit.OnlyBy(2, a))
		setZoneLabel(ctx, net, node.Name, "")
		reach("a node's zone label is removed", check.AnsweredByEach(a, b))
	})

	check.It(spec.ProxySliceZoneFollowed, "updates an endpoint's zone and hints in EndpointSlices when its node's zone label changes", check.Long(), check.Claiming(spec.FeatureEndpointControllers),
		func(ctx context.Context, net *check.Network) { expectSlicesFollowZone(ctx, net, false) })

	check.It(spec.ProxySliceZoneResynced, "updates an endpoint's zone and hints when its Service is updated after the node's zone label changed", check.Claiming(spec.FeatureEndpointControllers),
		func(ctx context.Context, net *check.Network) { expectSlicesFollowZone(ctx, net, true) })
})

// expectSlicesFollowZone changes the zone label of a pod's node, and asserts that the pod's endpoint gets the new zone and hints. If
// forceResync is set, it annotates the Service to trigger a resync. It does so on every poll, as the controller may see the Node's change late.
func expectSlicesFollowZone(ctx context.Context, net *check.Network, forceResync bool) {
	z := newTwoZoneFixture(ctx, net)
	node := net.AddNode(ctx, candidate.ProxyConfiguration{})
	setZoneLabel(ctx, net, node.Name, "")
	pod := kit.OwnBackends(ctx, net, map[string]string{"app": "zoned"}, node.Name)[0]
	services := make([]*corev1.Service, 8) // use several Services: a controller that ignores Node changes may still resync one by chance
	if forceResync {
		services = services[:1]
	}
	for i := range services {
		services[i] = net.Expose(ctx, kit.Exposed(fmt.Sprintf("zoned-%d", i), kit.Selecting("zoned"), check.With(func(s *corev1.Service) {
			if net.OfVersion(">=1.31") {
				s.Spec.TrafficDistribution = new(corev1.ServiceTrafficDistributionPreferClose)
			}
		})))
	}
	expectZone := func(svc *corev1.Service, what, zone string) {
		ginkgo.GinkgoHelper()
		kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
			if forceResync {
				net.Change(ctx, svc.Name, `{"metadata":{"annotations":{"conformance.example.com/touched":"`+net.Name("time")+`"}}}`)
			}
			e, _ := kit.EndpointOf(found, pod)
			g.Expect(e, check.As("the pod's entry in the EndpointSlices of Service %s", svc.Name).Expected("an endpoint").Observed("none")).NotTo(BeNil(), "the pod is not an endpoint of Service %s", svc.Name)
			got, hints := "", []string{}
			if e.Zone != nil {
				got = *e.Zone
			}
			g.Expect(got).To(Equal(zone), "zone of the endpoint")
			if e.Hints == nil || zone == "" {
				return
			}
			for _, h := range e.Hints.ForZones {
				hints = append(hints, h.Name)
			}
			g.Expect(slices.Compact(hints)).To(ConsistOf(zone), "zone hints of the endpoint")
		})
	}
	expectAll := func(what, zone string) {
		ginkgo.GinkgoHelper()
		check.Concurrently(len(services), func(i int) { expectZone(services[i], what, zone) })
	}
	expectAll("a pod is on a node without a zone", "")
	setZoneLabel(ctx, net, node.Name, z.zoneNames[0])
	expectAll("a zone label is added to its node", z.zoneNames[0])
	setZoneLabel(ctx, net, node.Name, z.zoneNames[1])
	expectAll("its node's zone label changes", z.zoneNames[1])
}
