package routing

import (
	"context"
	"fmt"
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

var _ = ginkgo.Describe("a cluster IP", func() {
	engine.Declare(engine.Row{ID: "proxy-clusterip-reachable-1", Requirement: spec.ProxyClusterIPReachable,
		Title: "routes cluster IP traffic from pods and nodes to an endpoint on the same or another node", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0))).Then(From(Pods(0, 2), Hosts(0, 1)).To(ClusterIP).Port(0).Gets(AnyOf(A0))), // TCP only; UDP is tested elsewhere
		}})

	check.It(spec.ProxyClusterIPOnEveryNode, "serves a cluster IP on every node", check.Also(spec.ProxyNotAnsweredBySingleHost),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app"))
			all := slices.Concat(clients, kit.Hosts(net))
			for _, n := range net.Nodes()[3:] {
				all = append(all, check.Host(n.Name))
			}
			net.Expect(ctx, "the Service is created", kit.ToClusterIP(svc, check.AnsweredBy(pods...), all...)...)
		})

	check.It(spec.ProxyClusterIPOnEveryNode, "serves existing and new cluster IPs on a node that joins the cluster later", check.Needs(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			old := kit.ExposeSelectorless(ctx, net, "old")
			net.CreateSlice(ctx, net.Slice(old, pods[0]))
			node := net.AddNode(ctx, candidate.ProxyConfiguration{}).Name
			clients := []candidate.Client{check.Host(node), net.ClientPod(ctx, node)}
			net.Expect(ctx, "a node is added", kit.ToClusterIP(old, check.AnsweredBy(pods[0]), clients...)...)
			late := kit.ExposeSelectorless(ctx, net, "late")
			net.CreateSlice(ctx, net.Slice(late, pods[1]))
			net.Expect(ctx, "a Service is created", kit.ToClusterIP(late, check.AnsweredBy(pods[1]), clients...)...)
		})

	check.It(spec.ProxyNotAnsweredBySingleHost, "keeps serving a cluster IP on other nodes when one node's proxy stops and loses its rules", check.Needs(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			node := net.AddNode(ctx, candidate.ProxyConfiguration{}).Name
			others := kit.ToClusterIP(svc, check.AnsweredBy(pods...), slices.Concat(clients, kit.Hosts(net))...)
			net.Expect(ctx, "a node is added", append(others, kit.ToClusterIP(svc, check.AnsweredBy(pods...), check.Host(node))...)...)
			kit.Settled(ctx, net, kit.Hosts(net)...)
			check.Must(net.OwnNodes().StopProxy(ctx, node))
			check.Must(net.OwnNodes().Interfere(ctx, node, candidate.FlushRules))
			net.ExpectNow(ctx, "the proxy on another node is stopped and its rules are flushed", others...)
		})

	check.It(spec.ProxyClusterIPAcrossNamespaces, "routes cluster IP traffic across namespaces and keeps Services of the same name separate",
		check.MayFail(spec.ProxyEndpointRemoved),
		func(ctx context.Context, net *check.Network) {
			home, other := net.Namespace(), net.NewNamespace(ctx)
			pods := make([]candidate.Pod, 2)
			check.Concurrently(2, func(i int) {
				pods[i] = net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Namespace: []string{home, other}[i], Name: "backend"}, Node: net.Node(i)})
			})
			clients := []candidate.Client{net.ClientPod(ctx, net.Node(0)), check.FromPod(pods[0]), check.FromPod(pods[1]), check.Host(net.Node(2))}
			services, lists := make([]*corev1.Service, 2), make([]*discoveryv1.EndpointSlice, 2)
			for i, ns := range []string{home, other} {
				services[i] = kit.ExposeSelectorless(ctx, net, "app", check.InNamespace(ns))
				lists[i] = net.Slice(services[i], pods[i])
				lists[i].Name = "app"
				lists[i] = net.CreateSlice(ctx, lists[i])
			}
			served := func(i int) []check.Case { return kit.ToClusterIP(services[i], kit.OnlyBy(2, pods[i]), clients...) }
			net.Expect(ctx, "a Service of the same name is created in two namespaces", append(served(0), served(1)...)...)
			lists[0].Endpoints = nil
			net.UpdateSlice(ctx, lists[0])
			removed := check.About(spec.ProxyEndpointRemoved, kit.ToClusterIP(services[0], kit.NotBy(pods...), clients...)...)
			net.Expect(ctx, "the endpoint is removed from one of two EndpointSlices that have the same name", append(removed, served(1)...)...)
		})

	engine.Declare(engine.Row{ID: "proxy-clusterip-spreads-1", Requirement: spec.ProxyClusterIPSpreads,
		Title: "spreads each client's connections to a cluster IP over all endpoints", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1, A2))).Then(kit.InCluster.To(ClusterIP).Alternating().Gets(EachOf(A0, B0, A1, A2))),
		}})

	traffic := From(Pods(0, 2), Hosts(1)).To(ClusterIP).Alternating()
	engine.Declare(engine.Row{ID: "proxy-equal-ports-separate-1", Requirement: spec.ProxyEqualPortsSeparate,
		Title: "routes two Services with the same port to their own endpoints", Steps: Steps{
			When("two Services are created", Service("one", Selects(A0, A1)), Service("two", Selects(B0, B1))).Then(
				traffic.Of("one").Gets(EachOf(A0, A1)), traffic.Of("two").Gets(EachOf(B0, B1))),
			When("one of two Services is deleted", Delete("one")).Then(
				traffic.Of("two").Gets(EachOf(B0, B1)), Pods(0).To(ClusterIP).Of("one").Former().Gets(NoneOf(A0, A1, B0, B1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-vip-for-every-type-1", Requirement: spec.ProxyVIPForEveryType,
		Title: "serves the cluster IP of ClusterIP, NodePort and LoadBalancer Services", Steps: Steps{
			When("Services of three types are created",
				Service("app", Selects(A0, A1)), Service("node-port", Selects(A0, A1), TypeNodePort), Service("load-balancer", Selects(A0, A1), TypeLoadBalancer)).Then(
				From(Pods(0, 2), Hosts(2)).To(ClusterIP).Alternating().Of("app", "node-port", "load-balancer").Gets(EachOf(A0, A1))),
		}})

	served, nodePorts := From(Pods(0, 2), Hosts(2)).To(ClusterIP).Alternating().Gets(EachOf(A0, A1)), Outside(0).To(EveryNodePort).Alternating().Gets(AnyOf(A0, A1))
	engine.Declare(engine.Row{ID: "proxy-vip-for-every-type-2", Requirement: spec.ProxyVIPForEveryType,
		Title: "keeps serving the cluster IP when the type changes between ClusterIP, NodePort and LoadBalancer", Steps: Steps{
			When("the Service is created", Service("app", Endpoints(A0, A1))).Then(served),
			When("its type becomes NodePort", Service("app", TypeNodePort)).Then(served, nodePorts),
			When("its type becomes LoadBalancer", Service("app", TypeLoadBalancer)).Then(served, nodePorts).If(spec.FeatureLoadBalancer),
			When("its type becomes ClusterIP", Service("app", TypeClusterIP)).Then(served).SeenBy(Pods(0, 2), Hosts(2)),
		}})

	check.It(spec.ProxyNoClientKnowledge, "serves a cluster IP to a node process and to an unlabeled pod in another namespace",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			// The clients are a pod without labels or ports in another namespace, and a host process.
			stranger := net.Start(ctx, candidate.Pod{
				PodName: candidate.PodName{Namespace: net.NewNamespace(ctx), Name: "stranger"}, Node: net.Node(2), Ports: []candidate.PodPort{},
			})
			svc := net.Expose(ctx, kit.Exposed("app"))
			var cases []check.Case
			for _, from := range []candidate.Client{check.FromPod(stranger), check.Host(net.Node(2))} {
				cases = append(cases, kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), from)...)
				cases = append(cases,
					check.Case{From: from, To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "kept", Want: check.AnsweredBy(pods...)},
					check.Case{From: from, To: check.ServiceAddress(svc, kit.ExposedPort), Path: "/", Want: check.AnsweredBy(pods...)})
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	check.It(spec.ProxySourcePortShared, "serves a client that uses one source port for two Services with the same endpoint",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0))
			one, two := net.Expose(ctx, kit.Exposed("app")), net.Expose(ctx, kit.Exposed("two", kit.Selecting("app")))
			callers := []candidate.Client{clients[0], clients[2], check.Host(net.Node(1))}
			var cases []check.Case
			for i, c := range callers {
				for k, svc := range []*corev1.Service{one, two} {
					for n := range 2 {
						cases = append(cases, check.Case{
							From: c, To: check.ServiceAddress(svc, kit.ExposedPort), Protocol: kit.InTurn(n), SourcePort: kit.FirstChosenPort + i, Connection: fmt.Sprintf("%d to %d", n, k), Want: check.AnsweredBy(pods...),
						})
					}
				}
			}
			// First wait until the Services work, using random source ports. With a fixed one, retries would reuse the conntrack entry of a failed attempt.
			net.Expect(ctx, "Services that share an endpoint are created", append(kit.ToClusterIP(one, check.AnsweredBy(pods...), callers...), kit.ToClusterIP(two, check.AnsweredBy(pods...), callers...)...)...)
			net.Expect(ctx, "clients connect to both Services from the same source port", cases...)
			net.ExpectNow(ctx, "clients connect to both Services again", cases...)
		})

	// The clients use connected sockets, which drop replies from any other address. So this catches a proxy that fails to rewrite the source
	// address of a reply from an endpoint on the client's node.
	engine.Declare(engine.Row{ID: "proxy-redirect-transparent-1", Requirement: spec.ProxyRedirectTransparent, Options: engine.Options{check.MayFail(spec.ProxyHairpin, spec.ProxyHairpinDeclared)},
		Title: "sends replies from the cluster IP or node port that the client connected to", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0), TypeNodePort)).Then(
				kit.InCluster.To(ClusterIP).And(From(Outside(), Pods(0)).To(EveryNodePort).Alternating()).Gets(AnyOf(A0)),
				Backends(A0).To(ClusterIP).Gets(AnyOf(A0)).About(spec.ProxyHairpin),
				Backends(A0).To(EveryNodePort).Alternating().Gets(AnyOf(A0)).About(spec.ProxyHairpinDeclared)),
		}})
})
