package modes

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("while backends change", func() {
	check.It(spec.ProxyBackendChangeTransparent, "answers every connection to a cluster IP while its endpoints are replaced one by one", check.KeepsTimeline(), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2), net.Node(0))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[:2]...))
			callers := append(clients, check.Host(net.Node(1)))
			net.Expect(ctx, "the Service is created", kit.ClusterIPCalls(svc, check.AnsweredByEach(pods[:2]...), callers...)...)
			kit.Settled(ctx, net, check.Host(net.Node(0)), check.Host(net.Node(1)), check.Host(net.Node(2)))
			// The removed pods keep running, so a connection that still reaches one of them gets a response and does not count as lost.
			kit.Lossless(ctx, net, spec.ProxyBackendChangeLossless, func() {
				for last := 2; last < len(pods); last++ { // add one pod and remove one, as in a rolling update
					slice.Endpoints = net.Slice(svc, pods[last-1:last+1]...).Endpoints
					slice = net.UpdateSlice(ctx, slice)
					net.Expect(ctx, "a backend is replaced", kit.ClusterIPCalls(svc, kit.ExactlyBy(4, pods[last-1:last+1]...), callers...)...)
				}
			}, kit.Connections(kit.ToClusterIP(svc, check.AnsweredBy(pods...), clients[0], clients[2]))...)
		})

	check.It(spec.ProxyBackendChangeTransparent, "keeps established connections to an endpoint while other endpoints are added and removed", check.KeepsTimeline(), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnNodePorts())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			kept := []check.Case{{From: check.Outside(net.Node(2)), To: kit.OnNode(net, 2, svc), Connection: "kept", Want: check.AnsweredBy(pods[0])}}
			for _, c := range []candidate.Client{clients[0], clients[1], check.Host(net.Node(2))} {
				kept = append(kept, check.Case{From: c, To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "kept", Want: check.AnsweredBy(pods[0])})
			}
			net.Expect(ctx, "the Service is created", kept...)
			for _, listed := range [][]candidate.Pod{pods, {pods[1], pods[0]}, {pods[0]}} {
				slice.Endpoints = net.Slice(svc, listed...).Endpoints
				slice = net.UpdateSlice(ctx, slice)
				fresh := kit.ClusterIPCalls(svc, kit.ExactlyBy(3, listed...), clients[0], check.Host(net.Node(2)), clients[2])
				net.Expect(ctx, fmt.Sprintf("the Service has %d endpoints", len(listed)), append(fresh, check.About(spec.ProxyBackendChangeLossless, kept...)...)...)
			}
		})

	check.It(spec.ProxyBackendChangeLossless, "keeps established connections to an endpoint that becomes unready, or terminates and stops serving",
		func(ctx context.Context, net *check.Network) {
			pods, port := kit.UnsharedBackends(ctx, net, "app", 8087, net.Node(0), net.Node(1))
			svc, client := kit.ExposeSelectorless(ctx, net, "app", port, kit.OnNodePorts()), net.ClientPod(ctx, net.Node(1))
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			paths := func(want check.Want, connection string) []check.Case {
				cases := kit.Connections(kit.ToClusterIP(svc, want, client, check.Host(net.Node(1))))
				cases = append(cases, check.Case{From: check.Outside(net.Node(1)), To: kit.OnNode(net, 1, svc), Want: want})
				for i := range cases {
					cases[i].Connection = connection
				}
				return cases
			}
			net.Expect(ctx, "the Service is created", paths(check.AnsweredBy(pods[0]), "")...)
			kit.Settled(ctx, net, client)
			held := kit.Once(paths(check.AnsweredBy(pods[0]), "held"))
			net.ExpectNow(ctx, "connections are opened", held...)
			for i, what := range []string{"an endpoint with open connections becomes unready", "an endpoint with open connections terminates and is not serving"} {
				slice.Endpoints = net.Slice(svc, pods...).Endpoints
				slice.Endpoints[0].Conditions = discoveryv1.EndpointConditions{Ready: new(false), Serving: new(false), Terminating: new(i == 1)}
				slice = net.UpdateSlice(ctx, slice)
				kit.Settled(ctx, net, client)
				net.ExpectNow(ctx, what, held...)
			}
		})

	check.It(spec.ProxyClusterIPOutlivesBackends, "serves the same cluster IP after all pods of a Service are replaced", check.KeepsTimeline(), check.Backends(3),
		func(ctx context.Context, net *check.Network) {
			old, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app"))
			callers := append(clients, check.Host(net.Node(2)))
			remembered := check.ServiceAddress(svc, kit.ExposedPort)
			net.Expect(ctx, "the Service is created", kit.EachWay(remembered, check.AnsweredBy(old...), callers...)...)
			check.Concurrently(len(old), func(i int) { net.Remove(ctx, old[i]) })
			net.Expect(ctx, "all backends are removed", kit.Once(kit.EachWay(remembered, check.Unanswered(), callers...))...)
			pods := net.Backends(ctx, "app", net.Node(1), net.Node(2))
			net.Expect(ctx, "new backends are added", kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), callers...)...)
		})
})
