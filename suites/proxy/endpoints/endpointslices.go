package endpoints

import (
	"context"
	"slices"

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

var _ = ginkgo.Describe("several EndpointSlices", func() {
	traffic := From(Pods(), Hosts(1)).To(ClusterIP).Alternating()
	engine.Declare(engine.Row{ID: "proxy-endpoint-slices-joined-1", Requirement: spec.ProxyEndpointSlicesJoined,
		Title: "uses the endpoints of all of a Service's EndpointSlices as they are created, updated and deleted", Steps: Steps{
			When("two EndpointSlices are created", Service("app"), Slice("app", 1, Endpoints(A0)), Slice("app", 2, Endpoints(A1))).Then(traffic.Gets(EachOf(A0, A1))),
			When("a third EndpointSlice is created", Slice("app", 3, Endpoints(A2))).Then(traffic.Gets(EachOf(A0, A1, A2))),
			When("an EndpointSlice is deleted", DeleteSlice("app", 2)).Then(traffic.Gets(EachOf(A0, A2))),
			When("an EndpointSlice is emptied", Slice("app", 1)).Then(traffic.Gets(EachOf(A2))),
			When("endpoints are added to an EndpointSlice", Slice("app", 3, Endpoints(A0, A1, A2))).Then(traffic.Gets(EachOf(A0, A1, A2))),
		}})

	check.It(spec.ProxyEndpointSlicesJoined, "loses no connection while endpoints move from one EndpointSlice to another", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			all := kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), append(clients, check.Host(net.Node(2)))...)
			one, two := net.CreateSlice(ctx, net.Slice(svc, pods...)), net.CreateSlice(ctx, net.Slice(svc))
			net.Expect(ctx, "the Service is created", all...)
			kit.Settled(ctx, net, clients[0], check.Host(net.Node(2)))
			kit.Unbroken(ctx, net, check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredBy(pods...), func() {
				two.Endpoints = net.Slice(svc, pods...).Endpoints
				two = net.UpdateSlice(ctx, two)
				one.Endpoints = nil
				one = net.UpdateSlice(ctx, one)
				net.Expect(ctx, "all endpoints move to another EndpointSlice", append(slices.Clone(all), kit.CaughtUp(ctx, net, clients...)...)...)
				net.DeleteSlice(ctx, one)
				net.Expect(ctx, "their previous EndpointSlice is deleted", append(slices.Clone(all), kit.CaughtUp(ctx, net, clients...)...)...)
			}, clients[0], check.Host(net.Node(2)))
		})

	var copies, deletions []Change // eight extra slices list pod A0, so a proxy that counts duplicates would send it 90% of the traffic, not 50%
	for n := 1; n <= 8; n++ {
		copies, deletions = append(copies, Slice("app", n, Endpoints(A0))), append(deletions, DeleteSlice("app", n))
	}
	traffic = Pods(0, 2).To(ClusterIP).Alternating()
	engine.Declare(engine.Row{ID: "proxy-endpoint-duplicate-1", Requirement: spec.ProxyEndpointDuplicate,
		Title: "gives no extra traffic to an endpoint that several EndpointSlices list", Steps: Steps{
			When("nine EndpointSlices list the same endpoint, and one also lists a second endpoint", Service("app"), AtOnce(copies...), Slice("app", 9, Endpoints(A0, A1))).Then(
				traffic.Gets(Evenly(A0, A1))).SeenBy(Pods(0, 2)),
			When("seven of nine EndpointSlices that list an endpoint are deleted", deletions[1:]...).Then(traffic.Gets(Evenly(A0, A1))).SeenBy(Pods(0, 2)),
		}})

	engine.Declare(engine.Row{ID: "proxy-endpoint-address-reused-1", Requirement: spec.ProxyEndpointAddressReused, Options: engine.Options{check.Disruptive("it publishes contradictory endpoints")},
		Title: "sends traffic to an IP that is ready in one EndpointSlice and terminating in another", Steps: Steps{
			When("EndpointSlices list the same address as both running and terminating", // the terminating entry is first in one Service, last in the other
				Service("before", Endpoints(A0.Draining())), Slice("before", 1, Endpoints(A0, A1)),
				Service("after", Endpoints(A0, A1)), Slice("after", 1, Endpoints(A0.Draining()))).Then(
				traffic.Of("before", "after").Gets(EachOf(A0, A1))).SeenBy(Pods(0, 2)),
		}})

	check.It(spec.ProxySliceRelabeled, "stops using the endpoints of an EndpointSlice whose label comes to name another Service",
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, net.Node(0))
			// A proxy with this bug keeps the endpoints under the Service's name, so that name must be unique.
			from, to := kit.ExposeSelectorless(ctx, net, "relabeled-from"), kit.ExposeSelectorless(ctx, net, "relabeled-to")
			net.CreateSlice(ctx, net.Slice(from, pods[0]))
			moving := net.CreateSlice(ctx, net.Slice(from, pods[1]))
			net.Expect(ctx, "the Services are created", kit.ClusterIPCalls(from, check.AnsweredByEach(pods...), client)...)
			moving.Labels[discoveryv1.LabelServiceName] = to.Name
			net.UpdateSlice(ctx, moving)
			net.Expect(ctx, "an EndpointSlice is relabeled for another Service", append(
				kit.ClusterIPCalls(from, kit.OnlyBy(2, pods[0]), client), kit.ClusterIPCalls(to, check.AnsweredBy(pods[1]), client)...)...)
		})

	check.It(spec.ProxyEndpointWithoutNodeRemote, "treats an endpoint without a nodeName as local or remote, as declared",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(0))
			everywhere, local := kit.ExposeSelectorless(ctx, net, "everywhere"), kit.ExposeSelectorless(ctx, net, "local", kit.InternalLocal)
			list := func(svc *corev1.Service) *discoveryv1.EndpointSlice {
				slice := net.Slice(svc, pods...)
				slice.Endpoints[1].NodeName = nil
				return net.CreateSlice(ctx, slice)
			}
			list(everywhere)
			slice := list(local)
			atFirst := []candidate.Client{clients[0], check.Host(net.Node(0))}
			nodeless := kit.ClusterIPCalls(everywhere, check.AnsweredByEach(pods...), clients...)
			switch net.Declared(spec.NodelessEndpoints) {
			case "remote":
				nodeless = slices.Concat(nodeless, kit.ToClusterIP(local, kit.OnlyBy(2, pods[0]), atFirst...), kit.ToClusterIP(local, kit.TurnedAway(), clients[1]))
			case "local":
				nodeless = slices.Concat(nodeless, kit.ClusterIPCalls(local, check.AnsweredByEach(pods...), atFirst...), kit.ToClusterIP(local, check.AnsweredBy(pods[1]), clients[1]))
			}
			net.Expect(ctx, "an endpoint has no nodeName", nodeless...)
			slice.Endpoints[1].NodeName = slice.Endpoints[0].NodeName
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "nodeName is set on the endpoint", kit.ClusterIPCalls(local, check.AnsweredByEach(pods...), atFirst...)...)
		})

	check.It(spec.ProxyEndpointUnusableIgnored, "ignores EndpointSlices with addressType FQDN, the other IP family or no port numbers",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			ready := func(address string) []discoveryv1.Endpoint {
				yes := true
				return []discoveryv1.Endpoint{{Addresses: []string{address}, Conditions: discoveryv1.EndpointConditions{Ready: &yes, Serving: &yes}}}
			}
			named := net.Slice(svc)
			named.AddressType, named.Endpoints = discoveryv1.AddressTypeFQDN, ready(kit.ExternalHost)
			net.CreateSlice(ctx, named)
			other := net.Slice(svc)
			other.AddressType, other.Endpoints = discoveryv1.AddressType(net.OtherFamily()), ready("2001:db8::1") // a documentation address (RFC 3849)
			if net.OtherFamily() == corev1.IPv4Protocol {
				other.Endpoints = ready("192.0.2.1") // a documentation address (RFC 5737)
			}
			net.CreateSlice(ctx, other)
			unnumbered := net.Slice(svc, pods[1])
			for i := range unnumbered.Ports {
				unnumbered.Ports[i].Port = nil
			}
			net.CreateSlice(ctx, unnumbered)
			portless := net.Slice(svc, pods[1])
			portless.Ports = nil
			net.CreateSlice(ctx, portless)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			at := append(clients, check.Host(net.Node(1)))
			net.Expect(ctx, "a usable EndpointSlice is created alongside unusable ones (addressType FQDN, the other IP family, no port numbers, no ports)", append(
				kit.ToClusterIP(svc, kit.OnlyBy(4, pods[0]), at...), kit.CaughtUp(ctx, net, clients...)...)...)
			slice.Endpoints = net.Slice(svc, pods...).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "the usable EndpointSlice gets another endpoint", kit.ClusterIPCalls(svc, kit.ExactlyBy(4, pods...), at...)...)
		})

	a, b := TCP("a", 80, 8080), TCP("b", 81, 9090)
	engine.Declare(engine.Row{ID: "proxy-endpoint-slices-joined-3", Requirement: spec.ProxyEndpointSlicesJoined, Options: engine.Options{check.Also(spec.ProxyEndpointPortNameMatched)},
		Title: "serves every port of a Service whose pods are listed in one EndpointSlice per port", Steps: Steps{
			When("one EndpointSlice per port is created", Service("app", Ports(a, b)), Slice("app", 1, Ports(a), Endpoints(A0, A1)), Slice("app", 2, Ports(b), Endpoints(A0, A1))).Then(
				From(Pods(), Hosts(1)).To(ClusterIP).Gets(EachOf(A0, A1).OnTargetPort())),
		}})

	// The next check tests that a slice port is used only if its name equals a Service port's name; an empty name is not a wildcard. It creates
	// the non-matching slices first, so a proxy that serves the matching ones has already seen them all.
	offer := func(port string, pod Backend) Setting { return All(Ports(TCP(port, 80, 8080)), Endpoints(pod)) }
	traffic = From(Pods(), Hosts(0)).To(ClusterIP)
	engine.Declare(engine.Row{ID: "proxy-endpoint-port-name-matched-1", Requirement: spec.ProxyEndpointPortNameMatched, Options: engine.Options{check.Backends(3)},
		Title: "matches EndpointSlice ports to Service ports by name", Steps: Steps{
			When("one EndpointSlice per port is created",
				Service("app", Ports(a, TCP("b", 81, 8080))), Slice("app", 1, offer("c", A2)), Slice("app", 2, offer("", B2)), Slice("app", 3, offer("a", A0)), Slice("app", 4, offer("b", A1)),
				Service("unnamed", Ports(TCP("", 80, 8080))), Slice("unnamed", 1, offer("a", A1)), Slice("unnamed", 2, offer("", A0))).Then(
				traffic.Of("unnamed", "app").Port(0).Gets(AnyOf(A0)), traffic.Port(1).Gets(AnyOf(A1))).SeenBy(Pods()),
		}})
})
