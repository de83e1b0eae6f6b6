package policies

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("externalTrafficPolicy Cluster", func() {
	engine.Declare(engine.Row{ID: "proxy-external-cluster-all-endpoints-1", Requirement: spec.ProxyExternalClusterAllEndpoints,
		Title: "spreads external traffic evenly over all endpoints with externalTrafficPolicy Cluster", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed)).Then(
				Outside().To(ExternalAddresses).Gets(EachOf(A0, B0, A1)), Outside().To(NodePort).Port(0).Gets(Evenly(A0, B0, A1))),
		}})
})

var _ = ginkgo.Describe("externalTrafficPolicy Local", func() {
	engine.Declare(engine.Row{ID: "proxy-external-local-node-endpoints-1", Requirement: spec.ProxyExternalLocalNodeEndpoints,
		Title: "sends external traffic only to node-local endpoints with externalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed, ExternalLocal)).Then(
				Outside(0).To(ExternalAddresses).Gets(EachOf(A0, B0)), Outside(1).To(ExternalAddresses).Gets(AnyOf(A1))),
		}})

	check.It(spec.ProxyExternalLocalNodeEndpoints, "sends external traffic to a node-local hostNetwork endpoint with externalTrafficPolicy Local", check.Deepens(),
		func(ctx context.Context, net *check.Network) {
			program, number := kit.HostBackend(ctx, net, "program", net.Node(0))
			ports := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, number), check.Port("udp", corev1.ProtocolUDP, kit.ExposedPort, number))
			plain := net.Expose(ctx, kit.Exposed("plain", kit.Selecting("program"), kit.OnNodePorts(), ports))
			want := check.AnsweredBy(program)
			// Test a Service without the Local policy first. If the endpoint is unreachable there too, the policy is not the cause.
			reached := net.Expect(ctx, "a Service with a host-network endpoint is created", check.About(spec.ProxyNodePortReachable, kit.Arrivals(net, 0, plain, nil, want)...)...)
			if reached[0] != nil {
				net.Unexpose(ctx, plain.Name)
				svc, addresses := kit.ExposeOutside(ctx, net, "program", ports, kit.ExternalLocal)
				net.Expect(ctx, "a Service with externalTrafficPolicy Local selects the same endpoint", kit.Arrivals(net, 0, svc, addresses, want)...)
			}
		})

	engine.Declare(engine.Row{ID: "proxy-external-local-node-endpoints-2", Requirement: spec.ProxyExternalLocalNodeEndpoints, Options: engine.Options{check.KeepsTimeline()},
		Title: "applies an update of externalTrafficPolicy from Cluster to Local and back", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed)).Then(Outside(0, 1).To(ExternalAddresses).Gets(EachOf(A0, B0, A1))),
			When("externalTrafficPolicy becomes Local", Service("app", ExternalLocal)).Then(
				Outside(0).To(ExternalAddresses).Gets(EachOf(A0, B0)), Outside(1).To(ExternalAddresses).Gets(AnyOf(A1))),
			When("externalTrafficPolicy becomes Cluster", Service("app", ExternalCluster)).Then(Outside(0, 1).To(ExternalAddresses).Gets(EachOf(A0, B0, A1))),
		}})

	check.It(spec.ProxyExternalLocalClientAddress, "preserves the client source IP with externalTrafficPolicy Local",
		func(ctx context.Context, net *check.Network) {
			first, second, all := kit.Lopsided(ctx, net, "app")
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.ExternalLocal)
			sources := 1
			if net.Has(spec.RoutedClient) {
				sources = 2
			}
			var cases []check.Case
			for i, pods := range [][]candidate.Pod{first, second} {
				for address := range sources {
					from := candidate.Client{Gateway: net.Node(i), Address: address}
					want := check.AllOf(check.AnsweredBy(pods...), check.SeenFrom(kit.OwnAddress(ctx, net, from, all[i])))
					for _, c := range kit.Arrivals(net, i, svc, addresses, want) {
						c.From = from
						cases = append(cases, c)
					}
				}
			}
			net.Expect(ctx, "the Service is created", cases...)
			expectSourceIPKeptOnSecondaryIP(ctx, net, svc, first)
		})

	check.It(spec.ProxyExternalLocalClientAddress, "preserves the client source IP on a node's secondary IP with externalTrafficPolicy Local", check.Deepens(), check.Needs(spec.ProxyConfiguration), check.Claiming(spec.FeatureNodePort), check.Long(),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Absent: true})
			secondary := check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily())
			if !secondary.IsValid() {
				check.LeaveUnjudged("nodes with two addresses", "the nodes have only one address")
			}
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{NodePortAddresses: kit.Everywhere}))
			pods := net.Backends(ctx, "app", net.Node(0), node.Name)
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts(), kit.ExternalLocal))
			from := check.Outside(node.Name)
			want := check.AllOf(check.AnsweredBy(pods[1]), check.SeenFrom(kit.OwnAddress(ctx, net, from, pods[1])))
			net.Expect(ctx, "the Service is created", append(kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, want), kit.NodePortsAt(secondary, node.Name, svc, want)...)...)
		})

	served, unserved := Outside(0).To(ExternalAddresses).Gets(EachOf(A0, B0)), Outside(2).To(ExternalAddresses).Gets(NoAnswer)
	engine.Declare(engine.Row{ID: "proxy-external-local-drops-1", Requirement: spec.ProxyExternalLocalDrops, Options: engine.Options{check.KeepsTimeline(), check.Long()}, Spare: []Backend{A1},
		Title: "serves no external traffic on a node without local endpoints with externalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", Absent(A2), Service("app", Selects(A0, B0, A1, A2), Exposed, ExternalLocal)).Then(served, unserved),
			When("an endpoint is added on the node", Ready(A2)).Then(unserved.Gets(AnyOf(A2))),
			When("the node's only endpoint is removed", Absent(A2)).Then(served, unserved),
		}})

	engine.Declare(engine.Row{ID: "proxy-external-local-silent-1", Requirement: spec.ProxyExternalLocalSilent, Options: engine.Options{check.Long()}, Spare: []Backend{A1},
		Title: "silently drops external traffic on a node without endpoints with externalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed, ExternalLocal)).Then(served, unserved.Gets(Dropped)),
		}})

	engine.Declare(engine.Row{ID: "proxy-external-policy-scope-1", Requirement: spec.ProxyExternalPolicyScope, Options: engine.Options{check.MayFail(spec.ProxyExternalLocalNodeEndpoints)},
		Title: "does not apply externalTrafficPolicy Local to cluster IP traffic", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed, ExternalLocal)).Then(
				Outside(0).To(ExternalAddresses).Gets(EachOf(A0, B0)).About(spec.ProxyExternalLocalNodeEndpoints), // control: shows that the Local policy has taken effect
				From(Pods(0, 2), Hosts(2, 1)).To(ClusterIP).Alternating().Gets(EachOf(A0, B0, A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-external-local-from-cluster-1", Requirement: spec.ProxyExternalLocalFromCluster, Options: engine.Options{check.MayFail(spec.ProxyExternalLocalNodeEndpoints)},
		Title: "does not apply externalTrafficPolicy Local to in-cluster traffic to external and load balancer IPs", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed, ExternalLocal)).Then(
				Outside(0).To(ExternalAddresses).Gets(EachOf(A0, B0)).About(spec.ProxyExternalLocalNodeEndpoints), // control: shows that the Local policy has taken effect
				From(Pods(0, 2), Hosts(1, 2)).To(ExternalIP, LoadBalancerIP).Gets(EachOf(A0, B0, A1)).Essential()),
		}})
})

var _ = ginkgo.Describe("the traffic policies", func() {
	localInside := Pods(0).To(ClusterIP).Gets(EachOf(A0, B0)).And(Pods(1).To(ClusterIP).Gets(AnyOf(A1))).Port(0).And(Outside().To(NodePort).Gets(EachOf(A0, B0, A1)))
	localOutside := Outside(0).To(NodePort).Gets(EachOf(A0, B0)).And(Outside(1).To(NodePort).Gets(AnyOf(A1)), Pods().To(ClusterIP).Alternating().Gets(EachOf(A0, B0, A1)))
	engine.Declare(engine.Row{ID: "proxy-policies-independent-1", Requirement: spec.ProxyPoliciesIndependent, Options: engine.Options{check.KeepsTimeline()},
		Title: "applies internalTrafficPolicy and externalTrafficPolicy independently", Steps: Steps{
			When("two Services with opposite policies are created",
				Service("one", Selects(A0, B0, A1), TypeNodePort, InternalLocal), Service("two", Selects(A0, B0, A1), TypeNodePort, ExternalLocal)).Then(
				localInside.Of("one"), localOutside.Of("two")),
			When("both Services change their policies", Service("one", InternalCluster, ExternalLocal), Service("two", InternalLocal, ExternalCluster)).Then(
				localInside.Of("two"), localOutside.Of("one")),
		}})

	check.It(spec.ProxyPolicyReadyBackends, "sends traffic only to ready endpoints with Cluster and Local traffic policies", check.KeepsTimeline(), check.Backends(3),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(1), thirdNodeOrFirst(net))
			ready, unready, alone, far := pods[0], pods[1], pods[2], pods[3]
			net.SetReady(ctx, unready, false)
			net.SetReady(ctx, alone, false)
			clients := kit.ClientPods(ctx, net)
			cluster := net.Expose(ctx, kit.Exposed("cluster", kit.Selecting("app"), kit.OnNodePorts()))
			local := net.Expose(ctx, kit.Exposed("local", kit.Selecting("app"), kit.OnNodePorts(), kit.InternalLocal, kit.ExternalLocal))
			both := check.AnsweredByEach(ready, far)
			here := kit.OnlyBy(len(pods), ready)
			if far.Node == ready.Node {
				here = kit.ExactlyBy(len(pods), ready, far)
			}
			net.Expect(ctx, "backends become unready", slices.Concat(
				kit.ClusterIPCalls(cluster, both, clients[:2]...),
				kit.Arrivals(net, 0, cluster, nil, both), kit.Arrivals(net, 1, cluster, nil, both),
				kit.ClusterIPCalls(local, here, clients[0]), kit.Arrivals(net, 0, local, nil, here),
				addNoResponseCases(spec.ProxyInternalLocalDrops, kit.ClusterIPCalls(local, check.NotBy(alone), clients[1])...),
				addNoResponseCases(spec.ProxyExternalLocalDrops, kit.Arrivals(net, 1, local, nil, check.NotBy(alone))...))...)
			net.SetReady(ctx, alone, true)
			three := check.AnsweredByEach(ready, alone, far)
			net.Expect(ctx, "a backend becomes ready", slices.Concat(
				kit.ClusterIPCalls(cluster, three, clients[0]), kit.Arrivals(net, 1, cluster, nil, three),
				kit.ClusterIPCalls(local, kit.OnlyBy(len(pods), alone), clients[1]), kit.Arrivals(net, 1, local, nil, kit.OnlyBy(len(pods), alone)))...)
		})
})

// expectSourceIPKeptOnSecondaryIP asserts that the client's source IP is preserved for node ports on the first node's secondary IP. The pods
// must run on that node. It asserts nothing if the proxy does not serve node ports on that IP, which is allowed.
func expectSourceIPKeptOnSecondaryIP(ctx context.Context, net *check.Network, svc *corev1.Service, pods []candidate.Pod) {
	ginkgo.GinkgoHelper()
	node := net.Nodes()[0]
	secondary := check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily())
	if !secondary.IsValid() || !net.Has(spec.RoutedClient) || !net.Claims(spec.FeatureNodePort) {
		return
	}
	from := check.Outside(node.Name)
	cases := kit.NodePortsAt(secondary, node.Name, svc, check.AllOf(check.AnsweredBy(pods...), check.SeenFrom(kit.OwnAddress(ctx, net, from, pods[0]))))
	if net.Send(ctx, candidate.Probe{From: from, To: cases[0].To, Protocol: corev1.ProtocolTCP})[0][0].Pod.Name != "" {
		check.Record("secondary IP", "node %s also serves the node port on %s", node.Name, secondary)
		net.Expect(ctx, "the client uses a secondary IP of the node", cases...)
	}
}

// addNoResponseCases returns the cases, plus a stricter copy of each that expects no response at all. A failing copy fails the given requirement.
// Use it for a node without a usable endpoint under a Local policy, where the original cases only expect that no local pod responds.
func addNoResponseCases(requirement spec.ID, cases ...check.Case) []check.Case {
	silent := check.About(requirement, cases...)
	for i := range silent {
		silent[i].Want = check.Unanswered()
	}
	return append(silent, cases...)
}

func thirdNodeOrFirst(net *check.Network) string {
	if net.Has(spec.ThreeNodes) {
		return net.Node(2)
	}
	return net.Node(0)
}
