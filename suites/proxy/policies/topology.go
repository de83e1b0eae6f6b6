package policies

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// twoZoneFixture holds two nodes in different zones, with a backend and a client pod on each.
type twoZoneFixture struct {
	zoneNames   [2]string
	nodeNames   [2]string
	nodeIndexes [2]int // indexes into Network.Nodes()
	backends    []candidate.Pod
	clients     [2]candidate.Client
}

func newTwoZoneFixture(ctx context.Context, net *check.Network) *twoZoneFixture {
	ginkgo.GinkgoHelper()
	z, all := &twoZoneFixture{nodeIndexes: [2]int{0, kit.InOtherZone(net)}}, net.Nodes()
	for k, i := range z.nodeIndexes {
		z.zoneNames[k], z.nodeNames[k] = all[i].Zone, all[i].Name
		z.clients[k] = net.ClientPod(ctx, all[i].Name)
	}
	z.backends = net.Backends(ctx, "app", z.nodeNames[0], z.nodeNames[1])
	return z
}

// createServiceWithHints creates a NodePort Service and an EndpointSlice with the given endpoints, which should have hints. It also sets
// trafficDistribution, because a proxy may ignore the hints of a Service that did not ask for them.
func createServiceWithHints(ctx context.Context, net *check.Network, name, distribution string, endpoints ...discoveryv1.Endpoint) (*corev1.Service, *discoveryv1.EndpointSlice) {
	ginkgo.GinkgoHelper()
	svc := net.Expose(ctx, kit.WithHintsEnabled(net, kit.Exposed(name, kit.WithoutSelector(), kit.OnNodePorts(), withTrafficDistribution(distribution))))
	slice := net.Slice(svc)
	slice.Endpoints = endpoints
	return svc, net.CreateSlice(ctx, slice)
}

// endpointWithZone returns the pod's endpoint with the zone of its node, as the EndpointSlice controller would write it.
func endpointWithZone(net *check.Network, pod candidate.Pod) discoveryv1.Endpoint {
	e := check.Endpoint(pod, net.PrimaryFamily())
	for _, n := range net.Nodes() {
		if n.Name == pod.Node && n.Zone != "" {
			e.Zone = &n.Zone
		}
	}
	return e
}

func endpointWithZoneHint(net *check.Network, pod candidate.Pod, zone string) discoveryv1.Endpoint {
	e := endpointWithZone(net, pod)
	e.Hints = &discoveryv1.EndpointHints{ForZones: []discoveryv1.ForZone{{Name: zone}}}
	return e
}

var _ = ginkgo.Describe("topology hints", func() {
	// Each Service sets the trafficDistribution that matches its hints (zone or node), because a proxy may otherwise ignore the hints.
	byZone, byNode := All(TypeNodePort, PreferClose), All(TypeNodePort, PreferSameNode)
	via := func(nodes ...int) Traffic {
		return Pods(nodes...).To(ClusterIP).Port(0).And(Outside(nodes...).To(NodePort))
	}
	straight, crossed := via(0).Gets(AnyOf(A0)).And(via(1).Gets(AnyOf(A1))), via(0).Gets(AnyOf(A1)).And(via(1).Gets(AnyOf(A0)))

	engine.Declare(engine.Row{ID: "proxy-topology-hints-used-1", Requirement: spec.ProxyTopologyHintsUsed, TwoZones: true,
		Title: "sends traffic only to endpoints whose hints name the node's zone", Steps: Steps{
			When("endpoints have hints for their own zones", Service("app", byZone, Endpoints(A0.ForZone(0), A1.ForZone(1)))).Then(straight),
			When("endpoints have hints for each other's zone", Service("app", Endpoints(A0.ForZone(1), A1.ForZone(0)))).Then(crossed),
		}})

	check.It(spec.ProxyTopologyHintsUsed, "applies zone hints when the node's zone label was set before the proxy started", check.OwnNodes(1),
		func(ctx context.Context, net *check.Network) {
			z := newTwoZoneFixture(ctx, net)
			a, b := z.backends[0], z.backends[1]
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			client := net.ClientPod(ctx, node.Name)
			own, other := z.zoneNames[0], z.zoneNames[1]
			if node.Zone != own {
				check.Abort("node %s is in zone %q, not in %s", node.Name, node.Zone, own)
			}
			svc, slice := createServiceWithHints(ctx, net, "app", corev1.ServiceTrafficDistributionPreferClose, endpointWithZoneHint(net, a, own), endpointWithZoneHint(net, b, other))
			for range 2 {
				check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
				check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
				net.Expect(ctx, "the proxy has started on a node in zone "+own, kit.ClusterIPCalls(svc, kit.OnlyBy(2, a), client)...)
				a, b = b, a
				slice.Endpoints = []discoveryv1.Endpoint{endpointWithZoneHint(net, a, own), endpointWithZoneHint(net, b, other)}
				slice = net.UpdateSlice(ctx, slice)
				net.Expect(ctx, "endpoints have hints for each other's zone", kit.ClusterIPCalls(svc, kit.OnlyBy(2, a), client)...)
			}
		})

	engine.Declare(engine.Row{ID: "proxy-topology-hints-used-3", Requirement: spec.ProxyTopologyHintsUsed, TwoZones: true,
		Title: "applies zone hints when only an unready endpoint has no hint", Steps: Steps{
			When("the Service is created", Service("app", byZone, Endpoints(A0.ForZone(0), A1.ForZone(1), B0.Unready()))).Then(straight),
		}})

	engine.Declare(engine.Row{ID: "proxy-topology-hints-used-4", Requirement: spec.ProxyTopologyHintsUsed, Options: engine.Options{check.Versions(">=1.34")}, TwoZones: true,
		Title: "sends traffic only to endpoints whose hints name the node", Steps: Steps{
			When("endpoints have hints for their own nodes", Service("app", byNode, Endpoints(A0.ForNode(0), A1.ForNode(1)))).Then(straight),
			When("endpoints have hints for each other's node", Service("app", Endpoints(A0.ForNode(1), A1.ForNode(0)))).Then(crossed),
		}})

	engine.Declare(engine.Row{ID: "proxy-topology-hints-incomplete-1", Requirement: spec.ProxyTopologyHintsIncomplete, Options: engine.Options{check.Also(spec.ProxyTopologyHintsUsed)}, TwoZones: true,
		Title: "ignores zone hints while a ready endpoint has no hint", Steps: Steps{
			When("only the first of two endpoints has a hint", Service("app", byZone, Endpoints(A0.ForZone(0), A1))).Then(
				via(0, 1).Gets(EachOf(A0, A1))).Deciding(spec.ProxyTopologyHintsIncomplete),
			When("the second endpoint gets a hint too", Service("app", Endpoints(A0.ForZone(0), A1.ForZone(1)))).Then(straight).Deciding(spec.ProxyTopologyHintsUsed),
			When("the first endpoint loses its hint", Service("app", Endpoints(A0, A1.ForZone(1)))).Then(
				via(0, 1).Gets(EachOf(A0, A1))).Deciding(spec.ProxyTopologyHintsIncomplete),
		}})

	engine.Declare(engine.Row{ID: "proxy-topology-hints-incomplete-2", Requirement: spec.ProxyTopologyHintsIncomplete, TwoZones: true,
		Title: "ignores zone hints when no endpoint has a hint for the node's zone", Steps: Steps{
			When("the Services are created",
				Service("app", byZone, Endpoints(A0.ForZone(0), A1.ForZone(0))), Service("elsewhere", byZone, Endpoints(A0.ForZone(Elsewhere), A1.ForZone(1)))).Then(
				via(1).Of("app").And(via(0).Of("elsewhere")).Gets(EachOf(A0, A1))),
		}})

	// Hints choose among the endpoints that could serve the connection. One that could not must not keep a node from falling back.
	a, b, nearby := TCP("a", 80, 8080), TCP("b", 81, 8080), Pods(0).To(ClusterIP)
	for _, c := range []struct {
		id, place, versions string
		prefer              Setting
		hinted              func(Backend, int) Backend
	}{{"4", "zone", ">=1.31", PreferClose, Backend.ForZone}, {"5", "node", ">=1.34", PreferSameNode, Backend.ForNode}} {
		near, far := c.hinted(A0, 0), c.hinted(A1, 1)
		engine.Declare(engine.Row{ID: "proxy-topology-hints-incomplete-" + c.id, Requirement: spec.ProxyTopologyHintsIncomplete,
			Options: engine.Options{check.Versions(c.versions), check.MayFail(spec.ProxyTopologyHintsUsed)}, TwoZones: true,
			Title: "falls back to other endpoints when that of the client's " + c.place + " is unready, terminating or lacks the port", Steps: Steps{
				When("the preferred endpoint has only the first of two ports",
					Service("app", c.prefer, Ports(a, b)), Slice("app", 1, Ports(a), Endpoints(near)), Slice("app", 2, Endpoints(far))).Then(
					nearby.Port(0).Gets(AnyOf(A0)).About(spec.ProxyTopologyHintsUsed), nearby.Port(1).Gets(AnyOf(A1))),
				When("the preferred endpoint becomes unready", Slice("app", 1, Endpoints(near.Unready()))).Then(nearby.Gets(AnyOf(A1))),
				When("the preferred endpoint is terminating", Slice("app", 1, Endpoints(near.Draining()))).Then(nearby.Gets(AnyOf(A1))).SeenBy(Pods(0)),
			}})
	}

	// The client is on node 2, which has no endpoint. Some proxies implement PreferSameNode from the endpoints' nodeName instead of the hints.
	// On a node with an endpoint, those proxies would use only the local endpoint, and fail this check for a reason that another check covers.
	engine.Declare(engine.Row{ID: "proxy-topology-hints-incomplete-3", Requirement: spec.ProxyTopologyHintsIncomplete, Options: engine.Options{check.Versions(">=1.34"), check.Needs(spec.ThreeNodes)}, TwoZones: true,
		Title: "ignores node hints when none names the node or a ready endpoint has no hint", Steps: Steps{
			When("the Services are created",
				Service("app", byNode, Endpoints(A0.ForNode(Elsewhere), A1.ForNode(Elsewhere))), Service("part", byNode, Endpoints(A0.ForNode(2), A1))).Then(
				via(2).Of("app", "part").Gets(EachOf(A0, A1))),
		}})
})
