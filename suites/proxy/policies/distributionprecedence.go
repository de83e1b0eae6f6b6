package policies

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

func withTrafficDistribution(distribution string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.TrafficDistribution = &distribution })
}

func nodeIndex(net *check.Network, name string) int {
	return slices.IndexFunc(net.Nodes(), func(n candidate.Node) bool { return n.Name == name })
}

var _ = ginkgo.Describe("what trafficDistribution gives way to", func() {
	check.It(spec.ProxyTrafficDistributionNodeFallsBack, "falls back to the zone, then to all endpoints, with trafficDistribution PreferSameNode",
		func(ctx context.Context, net *check.Network) {
			in := newZoneLayout(net)
			pods := net.Backends(ctx, "app", in.baseNode, in.sameZoneNode, in.otherZoneNode, in.otherZoneNode)
			svc := createServiceWithDistribution(ctx, net, "app", corev1.ServiceTrafficDistributionPreferSameNode)
			client := net.ClientPod(ctx, in.baseNode)
			net.SetReady(ctx, pods[0], false)
			net.Expect(ctx, "the client's node has no ready endpoint", kit.ClusterIPCalls(svc, kit.OnlyBy(4, pods[1]), client, client)...)
			net.SetReady(ctx, pods[1], false)
			net.Expect(ctx, "the client's zone has no ready endpoint either", kit.ClusterIPCalls(svc, kit.ExactlyBy(4, pods[2:]...), client, client)...)
		})

	check.It(spec.ProxyTrafficDistributionExternal, "keeps external traffic in the receiving node's zone with trafficDistribution PreferClose",
		func(ctx context.Context, net *check.Network) {
			in := newZoneLayout(net)
			pods := net.Backends(ctx, "app", in.baseNode, in.sameZoneNode, in.otherZoneNode)
			svc, addresses := kit.ExposeOutside(ctx, net, "app", withTrafficDistribution(corev1.ServiceTrafficDistributionPreferClose))
			net.Expect(ctx, "the Service is created", slices.Concat(
				kit.Arrivals(net, nodeIndex(net, in.baseNode), svc, addresses, kit.OnlyBy(3, pods[:2]...)), kit.Arrivals(net, nodeIndex(net, in.otherZoneNode), svc, addresses, kit.OnlyBy(3, pods[2])))...)
		})

	check.It(spec.ProxyTopologyModeFirst, "gives the topology-mode annotation precedence over trafficDistribution when it sets hints",
		func(ctx context.Context, net *check.Network) {
			kit.PodObjects(ctx, net, "app", 1, newZoneLayout(net).baseNode)
			zoned := withTrafficDistribution(corev1.ServiceTrafficDistributionPreferClose)
			auto := check.With(func(s *corev1.Service) { s.Annotations = map[string]string{corev1.AnnotationTopologyMode: "Auto"} })
			by := net.Expose(ctx, check.Service("field", kit.Selecting("app"), zoned, check.Headless()))
			both := net.Expose(ctx, check.Service("both", kit.Selecting("app"), zoned, auto, check.Headless()))
			alone := net.Expose(ctx, check.Service("annotation", kit.Selecting("app"), auto, check.Headless()))
			hints := func(found []discoveryv1.EndpointSlice) (zones int) {
				for _, s := range found {
					for _, e := range s.Endpoints {
						if e.Hints != nil {
							zones += len(e.Hints.ForZones)
						}
					}
				}
				return zones
			}
			check.Deciding(func() {
				kit.ExpectSlices(ctx, net, by, "a Service with only trafficDistribution is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
					g.Expect(hints(found)).To(Equal(1), "zone hints")
				})
			}, spec.ProxyTrafficDistributionSameZone)
			kit.ExpectSlices(ctx, net, alone, "a Service with only the topology annotation is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
				g.Expect(kit.AddressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(1))
				if hints(found) > 0 {
					check.Abort("the annotation alone adds a hint to a single endpoint, so its hints cannot be distinguished from those of trafficDistribution")
				}
			})
			const step = "a Service with both trafficDistribution and the annotation is created, with too few endpoints for CPU-proportional hints"
			check.Deciding(func() {
				kit.ExpectSlices(ctx, net, both, step, func(g Gomega, found []discoveryv1.EndpointSlice) {
					g.Expect(kit.AddressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(1))
					g.Expect(hints(found)).To(BeZero(), "zone hints")
				})
			}, spec.ProxyTopologyModeFirst)
		}, check.MayFail(spec.ProxyTrafficDistributionSameZone))
})
