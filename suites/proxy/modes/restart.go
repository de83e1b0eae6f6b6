package modes

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("a restart of the proxy", func() {
	check.It(spec.ProxyRestartKeepsTraffic, "keeps serving new and established cluster IP connections while the proxy stops and restarts", check.KeepsTimeline(), check.Long(), check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			node := kit.Stoppable(ctx, net)
			pods, client := net.Backends(ctx, "app", net.Node(0), node.Name), net.ClientPod(ctx, node.Name)
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			for i := range 20 { // many Services make it likely to catch a proxy that writes its rules before it has listed all Services
				kit.Unrelated(ctx, net, fmt.Sprintf("more-%d", i))
			}
			each, by := check.AnsweredByEach(pods...), check.AnsweredBy(pods...)
			paths := func(want check.Want) []check.Case {
				return slices.Concat(
					kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), want, client, check.Host(node.Name)), kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, want))
			}
			held := check.Case{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "held", Want: by}
			net.Expect(ctx, "the Service is created", paths(each)...)
			kit.Settled(ctx, net, check.Host(node.Name))
			net.ExpectNow(ctx, "a connection is opened", held)

			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			// Expect a response from any pod, not from every pod. ExpectNow makes only one attempt, in which a round-robin proxy may send
			// all connections of a client to the same pod.
			net.ExpectNow(ctx, "the proxy is stopped", append(paths(by), held)...)
			late := kit.CaughtUp(ctx, net, check.Host(node.Name))
			kit.EveryRequest(ctx, net, func() {
				check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
				net.Expect(ctx, "the proxy is started", late...)
			}, kit.Connections(paths(by))...)
			kit.EveryRequest(ctx, net, func() {
				check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
				net.Expect(ctx, "the proxy is restarted", kit.CaughtUp(ctx, net, check.Host(node.Name))...)
			}, kit.Connections(paths(by))...)
			net.ExpectNow(ctx, "the proxy has been restarted", append(paths(by), held)...)
			net.Expect(ctx, "the proxy has been restarted", paths(each)...)
		})

	check.It(spec.ProxyRestartKeepsTraffic, "keeps established connections to endpoints in several EndpointSlices across a proxy restart", check.KeepsTimeline(), check.Long(), check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			node := kit.Stoppable(ctx, net)
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2), node.Name, node.Name), net.ClientPod(ctx, node.Name)
			svc := kit.ExposeSelectorless(ctx, net, "app")
			createSlicePerPod(ctx, net, svc, pods)
			callers := []candidate.Client{client, check.Host(node.Name)}
			var held []check.Case
			for i := range check.TrialsUntil(1 / float64(len(pods))) { // enough connections that each endpoint gets some
				held = append(held, check.Case{From: callers[i%2], To: check.ServiceAddress(svc, kit.ExposedPort), Connection: fmt.Sprintf("held-%d", i), Want: check.AnsweredBy(pods...)})
			}
			net.Expect(ctx, "the Service is created", kit.ToClusterIP(svc, check.AnsweredByEach(pods...), callers...)...)
			kit.Settled(ctx, net, check.Host(node.Name))
			net.ExpectNow(ctx, "connections are opened", held...)
			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			net.ExpectNow(ctx, "the proxy is stopped", held...)
			for _, what := range []string{"started", "restarted"} {
				check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
				net.Expect(ctx, "the proxy is "+what, kit.CaughtUp(ctx, net, check.Host(node.Name))...)
				net.ExpectNow(ctx, "the proxy has been "+what, held...)
			}
			net.Expect(ctx, "the proxy has been restarted", kit.ToClusterIP(svc, check.AnsweredByEach(pods...), callers...)...)
		})
})
