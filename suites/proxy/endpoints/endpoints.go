package endpoints

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// wantEachPodAndPort returns the expectation that each of the pods responds on each of the ports, and that no other pod or port responds.
func wantEachPodAndPort(pods []candidate.Pod, ports []int) check.Want {
	type endpoint struct {
		pod  candidate.PodName
		port int
	}
	n := len(pods) * len(ports)
	by := check.AnsweredBy(pods...)
	return check.Want{
		Text:  fmt.Sprintf("%s, with every pod reached on each of the ports %v", by.Text, ports),
		Still: &by, AboutPort: true,
		Shots: check.TrialsUntil(1/float64(n)) + int(float64(n)*math.Log(float64(n))) + 1, // enough requests to reach all n endpoints
		Met: func(os []candidate.Outcome) bool {
			seen := map[endpoint]bool{}
			for _, o := range os {
				if !slices.Contains(ports, o.PodPort) {
					return false
				}
				seen[endpoint{o.Pod, o.PodPort}] = true
			}
			return by.Met(os) && len(seen) == n
		},
	}
}

var _ = ginkgo.Describe("endpoints", func() {
	engine.Declare(engine.Row{ID: "proxy-selectorless-slices-used-1", Requirement: spec.ProxySelectorlessSlicesUsed, Decoys: []Backend{A1},
		Title: "routes a Service without a selector to the endpoints of a manually created EndpointSlice", Steps: Steps{
			When("an EndpointSlice is created", Service("app", TypeNodePort, Endpoints(A0, A2))).Then(
				From(Pods(), Hosts(1)).To(ClusterIP).And(Outside(1).To(EveryNodePort)).Alternating().Gets(EachOf(A0, A2))),
		}})

	check.It(spec.ProxyEveryEndpointSelected, "sends traffic to every endpoint, including those that share an IP and differ in port",
		func(ctx context.Context, net *check.Network) {
			numbers := make([]int, endpointsPerSlice/3+2)
			for i := range numbers {
				numbers[i] = check.BackendPort + i
			}
			pods := kit.Listening(ctx, net, "app", numbers, net.Node(0), net.Node(1), net.Node(2))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			client := net.ClientPod(ctx, net.Node(0))
			clients := []candidate.Client{client, check.FromPod(pods[2]), check.Host(net.Node(1))}
			for i, n := range numbers {
				slice := net.Slice(svc, pods...)
				for k := range slice.Ports {
					slice.Ports[k].Port = new(int32(n))
				}
				net.CreateSlice(ctx, slice)
				if i == 1 {
					net.Expect(ctx, "the Service is created", kit.ToClusterIP(svc, wantEachPodAndPort(pods, numbers[:2]), clients...)...)
				}
			}
			kit.Settled(ctx, net, client) // wait for the proxy first, so that the many probes below need no retry
			net.Expect(ctx, "the Service has more than 100 endpoints", kit.ToClusterIP(svc, wantEachPodAndPort(pods, numbers), client)...)
		})

	check.It(spec.ProxyEveryEndpointSelected, "sends traffic to both of two endpoints that share an IP and differ in port",
		func(ctx context.Context, net *check.Network) {
			numbers := []int{check.BackendPort, scenario.SecondBackendPort}
			pods, client := kit.Listening(ctx, net, "app", numbers, net.Node(0)), net.ClientPod(ctx, net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			for _, number := range numbers {
				slice := net.Slice(svc, pods...)
				for k := range slice.Ports {
					slice.Ports[k].Port = new(int32(number))
				}
				net.CreateSlice(ctx, slice)
			}
			net.Expect(ctx, "the Service is created", kit.ToClusterIP(svc, wantEachPodAndPort(pods, numbers), client)...)
		})

	traffic := From(Pods(), Hosts(2)).To(ClusterIP).And(Outside(0).To(EveryNodePort)).Alternating()
	engine.Declare(engine.Row{ID: "proxy-endpoint-added-1", Requirement: spec.ProxyEndpointAdded, Options: engine.Options{check.Also(spec.ProxyEndpointRemoved)},
		Title: "sends cluster IP and node port traffic to added endpoints and none to removed ones", Steps: Steps{
			When("the Service is created", Service("app", TypeNodePort, Endpoints(A0))).Then(Pods().To(ClusterIP).Gets(AnyOf(A0))),
			When("a second endpoint is added", Service("app", Endpoints(A0, A1))).Then(traffic.Gets(EachOf(A0, A1))).Deciding(spec.ProxyEndpointAdded),
			When("the first of two endpoints is removed", Service("app", Endpoints(A1))).Then(traffic.Gets(EachOf(A1))).Deciding(spec.ProxyEndpointRemoved),
			When("two endpoints are added and one removed", Service("app", Endpoints(A2, A0))).Then(traffic.Gets(EachOf(A2, A0))),
		}})

	check.It(spec.ProxyEndpointAdded, "sends external IP and load balancer IP traffic to added endpoints and none to removed ones", check.Needs(spec.RoutedClient),
		check.Also(spec.ProxyEndpointRemoved, spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			var served []netip.Addr // the addresses that were probed successfully; only they can show the effect of an endpoint change
			for i, kind := range []spec.ID{spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable}[:len(addresses)] {
				outcomes := net.Expect(ctx, "the Service is created", check.About(kind, kit.ToOutside(addresses[i:i+1], check.AnsweredBy(pods[0]), kit.Outsiders(net)...)...)...)
				if !slices.ContainsFunc(outcomes, func(os []candidate.Outcome) bool { return len(os) == 0 }) {
					served = append(served, addresses[i])
				}
			}
			list := func(what string, deciding spec.ID, listed ...candidate.Pod) {
				slice.Endpoints = net.Slice(svc, listed...).Endpoints
				slice = net.UpdateSlice(ctx, slice)
				if len(served) > 0 {
					check.Deciding(func() {
						net.Expect(ctx, what, kit.ToOutside(served, kit.ExactlyBy(2, listed...), kit.Outsiders(net)...)...)
					}, deciding)
				}
			}
			list("a second endpoint is added", spec.ProxyEndpointAdded, pods...)
			list("the first of two endpoints is removed", spec.ProxyEndpointRemoved, pods[1])
		})

	check.It(spec.ProxyEndpointRemoved, "sends no new connection to a removed endpoint when a client reuses its source port",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			slice := net.CreateSlice(ctx, net.Slice(svc, pods...))
			again := func(want check.Want) []check.Case {
				var cases []check.Case
				for i := range check.TrialsUntil(1 / float64(len(pods))) { // use enough source ports that some reach the pod that is removed later
					cases = append(cases, check.Case{From: clients[i%2], To: check.ServiceAddress(svc, kit.ExposedPort), SourcePort: kit.FirstChosenPort + i, Want: want})
				}
				return cases
			}
			// First wait until the Service responds, using random source ports. From a fixed source port, an attempt that came too early would
			// leave a conntrack entry that makes the retries fail too.
			net.Expect(ctx, "the Service is created", kit.ToClusterIP(svc, check.AnsweredByEach(pods...), clients[:2]...)...)
			net.Expect(ctx, "clients connect from fixed source ports", again(check.AnsweredBy(pods...))...)
			slice.Endpoints = net.Slice(svc, pods[1]).Endpoints
			net.UpdateSlice(ctx, slice) // the removed pod keeps running
			net.Expect(ctx, "one of two endpoints is removed", again(check.AnsweredBy(pods[1]))...)
		})

	engine.Declare(engine.Row{ID: "proxy-endpoint-removed-1", Requirement: spec.ProxyEndpointRemoved,
		Title: "stops sending traffic to a deleted pod", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1, A2))).Then(Pods().To(ClusterIP).Alternating().Gets(EachOf(A0, A1, A2))),
			When("a pod is deleted", Absent(A0)).Then(Pods().To(ClusterIP).Alternating().Gets(EachOf(A1, A2))),
		}})

	engine.Declare(engine.Row{ID: "proxy-ready-unset-used-1", Requirement: spec.ProxyReadyUnsetUsed,
		Title: "treats an endpoint whose ready condition is unset as ready", Steps: Steps{
			When("an EndpointSlice is created", Service("app", Endpoints(A0.Conditions(nil, new(true), nil), A1.Conditions(nil, nil, nil)))).Then(
				From(Pods(), Hosts(0)).To(ClusterIP).Alternating().Gets(EachOf(A0, A1))),
		}})

	traffic = From(Pods(), Backends(A2), Hosts(2)).To(ClusterIP).And(Outside(2).To(EveryNodePort)).Alternating()
	engine.Declare(engine.Row{ID: "proxy-unready-endpoint-avoided-1", Requirement: spec.ProxyUnreadyEndpointAvoided,
		Title: "sends traffic to a pod only while it is ready", Steps: Steps{
			When("a Service with an unready pod is created", Unready(A2), Service("app", Selects(A0, A1, A2), TypeNodePort)).Then(traffic.Gets(EachOf(A0, A1))),
			When("a pod becomes ready", Ready(A2)).Then(traffic.Gets(EachOf(A0, A1, A2))),
			When("a pod becomes unready", Unready(A0)).Then(traffic.Gets(EachOf(A1, A2))),
		}})
})
