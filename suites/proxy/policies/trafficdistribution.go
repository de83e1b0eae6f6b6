package policies

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

func createServiceWithDistribution(ctx context.Context, net *check.Network, app, distribution string) *corev1.Service {
	ginkgo.GinkgoHelper()
	return net.Expose(ctx, kit.Exposed(app, check.With(func(s *corev1.Service) { s.Spec.TrafficDistribution = &distribution })))
}

// zoneLayout holds the names of three nodes: two in one zone, and one in another zone.
type zoneLayout struct {
	baseNode, sameZoneNode, otherZoneNode string
}

func newZoneLayout(net *check.Network) zoneLayout {
	ginkgo.GinkgoHelper()
	nodes := net.DistinctNodes()
	for i, a := range nodes {
		k := slices.IndexFunc(nodes[i+1:], func(b candidate.Node) bool { return b.Zone == a.Zone })
		far := slices.IndexFunc(nodes, func(b candidate.Node) bool { return b.Zone != a.Zone })
		if k >= 0 && far >= 0 && a.Zone != "" {
			return zoneLayout{a.Name, nodes[i+1+k].Name, nodes[far].Name}
		}
	}
	check.LeaveUnjudged(check.ByZones, "the check needs three nodes, two of them in the same zone (label topology.kubernetes.io/zone)")
	return zoneLayout{}
}

func expectSameZonePreferred(ctx context.Context, net *check.Network, distribution string) {
	ginkgo.GinkgoHelper()
	in := newZoneLayout(net)
	pods := net.Backends(ctx, "app", in.baseNode, in.sameZoneNode, in.otherZoneNode)
	svc := createServiceWithDistribution(ctx, net, "app", distribution)
	near, far := net.ClientPod(ctx, in.baseNode), net.ClientPod(ctx, in.otherZoneNode)
	calls := func(wantNear, wantFar check.Want) []check.Case {
		at := check.ServiceAddress(svc, kit.ExposedPort)
		return []check.Case{
			{From: near, To: at, Want: wantNear}, {From: near, To: at, Protocol: corev1.ProtocolUDP, Want: wantNear},
			{From: far, To: at, Want: wantFar}, {From: far, To: at, Protocol: corev1.ProtocolUDP, Want: wantFar},
		}
	}
	net.Expect(ctx, "the Service is created", calls(check.AnsweredByEach(pods[:2]...), kit.OnlyBy(3, pods[2]))...)
	net.SetReady(ctx, pods[2], false)
	net.Expect(ctx, "the only endpoint of a zone is no longer ready", calls(check.AnsweredByEach(pods[:2]...), check.AnsweredByEach(pods[:2]...))...)
	net.SetReady(ctx, pods[2], true)
	net.SetReady(ctx, pods[0], false)
	net.Expect(ctx, "one zone has a ready endpoint again, and the other loses one", calls(kit.OnlyBy(3, pods[1]), kit.OnlyBy(3, pods[2]))...)
}

var _ = ginkgo.Describe("trafficDistribution", func() {
	check.It(spec.ProxyTrafficDistributionSameZone, "prefers ready endpoints in the client's zone with trafficDistribution PreferClose",
		func(ctx context.Context, net *check.Network) {
			expectSameZonePreferred(ctx, net, corev1.ServiceTrafficDistributionPreferClose)
		})

	check.It(spec.ProxyTrafficDistributionSameZone, "prefers ready endpoints in the client's zone with trafficDistribution PreferSameZone",
		check.Versions(">=1.34"), func(ctx context.Context, net *check.Network) {
			expectSameZonePreferred(ctx, net, corev1.ServiceTrafficDistributionPreferSameZone)
		})

	check.It(spec.ProxyTrafficDistributionSameNode, "prefers ready endpoints on the client's node with trafficDistribution PreferSameNode",
		func(ctx context.Context, net *check.Network) {
			in := newZoneLayout(net)
			pods := net.Backends(ctx, "app", in.baseNode, in.sameZoneNode, in.otherZoneNode)
			svc := createServiceWithDistribution(ctx, net, "app", corev1.ServiceTrafficDistributionPreferSameNode)
			near, neighbor, far := net.ClientPod(ctx, in.baseNode), net.ClientPod(ctx, in.sameZoneNode), net.ClientPod(ctx, in.otherZoneNode)
			calls := func(wantNear check.Want) []check.Case {
				at := check.ServiceAddress(svc, kit.ExposedPort)
				return []check.Case{
					{From: near, To: at, Want: wantNear}, {From: near, To: at, Protocol: corev1.ProtocolUDP, Want: wantNear},
					{From: neighbor, To: at, Want: kit.OnlyBy(3, pods[1])}, {From: far, To: at, Want: kit.OnlyBy(3, pods[2])},
				}
			}
			net.Expect(ctx, "the Service is created", calls(kit.OnlyBy(3, pods[0]))...)
			net.SetReady(ctx, pods[0], false)
			// Accept either remaining pod. Whether the traffic falls back to the client's zone first is a separate requirement, with its own check.
			net.Expect(ctx, "the only endpoint of a node is no longer ready", calls(kit.OnlyBy(3, pods[1], pods[2]))...)
			net.SetReady(ctx, pods[0], true)
			net.Expect(ctx, "the node has a ready endpoint again", calls(kit.OnlyBy(3, pods[0]))...)
		})
})

// nodeAndZoneNames returns the node names and the distinct zone names. It skips the check unless the nodes are in two or more zones.
func nodeAndZoneNames(net *check.Network) (names, zones []string) {
	ginkgo.GinkgoHelper()
	for _, n := range net.Nodes() {
		names = append(names, n.Name)
		if !slices.Contains(zones, n.Zone) {
			zones = append(zones, n.Zone)
		}
	}
	if len(zones) < 2 || slices.Contains(zones, "") {
		check.LeaveUnjudged(check.ByZones, "the nodes are not in two or more zones (label topology.kubernetes.io/zone)")
	}
	return names, zones
}

// withTopologyModeAuto sets the topology-mode annotation to Auto, which requests hints in proportion to each zone's CPUs.
func withTopologyModeAuto() check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Annotations = map[string]string{corev1.AnnotationTopologyMode: "Auto"} })
}

// endpointCountForHints is enough endpoints for topology-mode Auto to set hints. The controller sets none if a zone would be overloaded
// by more than 20%, which cannot happen with this many endpoints, however the CPUs are divided among up to four zones.
const endpointCountForHints = 24

// countHintsByZone returns the number of endpoints that are hinted for each zone. Those without hints are counted under "without a hint".
func countHintsByZone(found []discoveryv1.EndpointSlice) map[string]int {
	count := map[string]int{}
	for _, s := range found {
		for _, e := range s.Endpoints {
			if e.Hints == nil || len(e.Hints.ForZones) == 0 {
				count["without a hint"]++
				continue
			}
			for _, z := range e.Hints.ForZones {
				count[z.Name]++
			}
		}
	}
	return count
}

// expectHintsForZones waits until every endpoint has a hint, and every zone appears in some hint.
func expectHintsForZones(ctx context.Context, net *check.Network, svc *corev1.Service, what string, zones []string) {
	ginkgo.GinkgoHelper()
	kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
		g.Expect(kit.AddressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(endpointCountForHints))
		g.Expect(slices.Sorted(maps.Keys(countHintsByZone(found)))).To(Equal(slices.Sorted(slices.Values(zones))), "zone hints of the endpoints")
	})
}

var _ = ginkgo.Describe("the annotation topology-mode Auto", func() {
	check.It(spec.ProxyTopologyModeAuto, "sets hints for every zone with topology-mode Auto, and none when there are too few endpoints", check.Alone(), // runs alone because another check could add a node without a zone, which disables hints
		func(ctx context.Context, net *check.Network) {
			names, zones := nodeAndZoneNames(net)
			kit.PodObjects(ctx, net, "many", endpointCountForHints, names...)
			kit.PodObjects(ctx, net, "few", 1, names...)
			many := net.Expose(ctx, kit.Exposed("many", withTopologyModeAuto(), check.Headless()))
			few := net.Expose(ctx, kit.Exposed("few", withTopologyModeAuto(), check.Headless()))
			expectHintsForZones(ctx, net, many, "a Service with 24 endpoints is created", zones)
			what := fmt.Sprintf("a Service with one endpoint for %d zones is created", len(zones))
			kit.ExpectSlices(ctx, net, few, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
				g.Expect(countHintsByZone(found)).To(Equal(map[string]int{"without a hint": 1}), "endpoints per hinted zone")
			})
		})

	check.It(spec.ProxyTopologyModeAuto, "sets hints for every zone with topology-mode Auto after a node without a zone label gets one", check.Needs(spec.OwnNodes), check.Alone(), check.Long(), // runs alone because its node without a zone disables the hints of all Services
		func(ctx context.Context, net *check.Network) {
			names, zones := nodeAndZoneNames(net)
			kit.PodObjects(ctx, net, "many", endpointCountForHints, names...)
			many := net.Expose(ctx, kit.Exposed("many", withTopologyModeAuto(), check.Headless()))
			expectHintsForZones(ctx, net, many, "a Service with 24 endpoints is created", zones)
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			setZoneLabel(ctx, net, node.Name, "")
			// Give the controller up to 5s to see the node without a zone. Stop waiting early if the hints disappear, which shows that it has.
			net.Poll(ctx, 5*time.Second, func() bool {
				return countHintsByZone(kit.SlicesNaming(ctx, net, many))["without a hint"] == endpointCountForHints
			})
			later := net.Expose(ctx, kit.Exposed("later", kit.Selecting("many"), check.Headless()))
			kit.ExpectSlices(ctx, net, later, "a node has no zone", func(g Gomega, found []discoveryv1.EndpointSlice) {
				g.Expect(kit.AddressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(endpointCountForHints)) // shows that the controllers have caught up
			})
			setZoneLabel(ctx, net, node.Name, zones[0])
			expectHintsForZones(ctx, net, many, "a zone label is added to the node", zones)
		})
})
