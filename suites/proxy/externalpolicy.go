package proxy

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var _ = ginkgo.Describe("externalTrafficPolicy Cluster", func() {
	check.It(spec.ProxyExternalClusterAllEndpoints, "spreads external traffic evenly over all endpoints with externalTrafficPolicy Cluster",
		func(ctx context.Context, net *check.Network) {
			_, _, all := lopsided(ctx, net, "app")
			svc, addresses := exposeOutside(ctx, net, "app")
			even, each := check.Evenly(all...), check.AnsweredByEach(all...)
			cases := slices.Concat(
				arrivals(net, 0, svc, addresses, each),
				arrivals(net, 1, svc, addresses, each),
				arrivals(net, 2, svc, addresses, each))
			for i := range 3 {
				cases = append(cases, check.Case{From: check.Outside(net.Node(i)), To: onNode(net, i, svc), Want: even})
			}
			net.Expect(ctx, "the Service is created", cases...)
		})
})

var _ = ginkgo.Describe("externalTrafficPolicy Local", func() {
	check.It(spec.ProxyExternalLocalNodeEndpoints, "sends external traffic only to node-local endpoints with externalTrafficPolicy Local",
		func(ctx context.Context, net *check.Network) {
			first, second, all := lopsided(ctx, net, "app")
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			net.Expect(ctx, "the Service is created", append(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)),
				arrivals(net, 1, svc, addresses, onlyBy(len(all), second...))...)...)
		})

	check.It(spec.ProxyExternalLocalNodeEndpoints, "sends external traffic to a node-local hostNetwork endpoint with externalTrafficPolicy Local", check.Deepens(),
		func(ctx context.Context, net *check.Network) {
			program, number := hostBackend(ctx, net, "program", net.Node(0))
			ports := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, exposedPort, number), check.Port("udp", corev1.ProtocolUDP, exposedPort, number))
			plain := net.Expose(ctx, exposed("plain", selecting("program"), onNodePorts(), ports))
			svc, addresses := exposeOutside(ctx, net, "program", ports, externalLocal)
			want := check.AnsweredBy(program)
			// If the endpoint is unreachable without the policy too, the policy is not to blame.
			reached := net.Expect(ctx, "a Service with a host-network endpoint is created", check.About(spec.ProxyNodePortReachable, arrivals(net, 0, plain, nil, want)...)...)
			if reached[0] != nil {
				net.Expect(ctx, "a Service with externalTrafficPolicy Local selects the same endpoint", arrivals(net, 0, svc, addresses, want)...)
			}
		})

	check.It(spec.ProxyExternalLocalNodeEndpoints, "applies an update of externalTrafficPolicy from Cluster to Local and back", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			first, second, all := lopsided(ctx, net, "app")
			svc, addresses := exposeOutside(ctx, net, "app")
			everywhere := append(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(all...)),
				arrivals(net, 1, svc, addresses, check.AnsweredByEach(all...))...)
			net.Expect(ctx, "the Service is created", everywhere...)
			net.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Local"}}`)
			net.Expect(ctx, "externalTrafficPolicy becomes Local", append(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)),
				arrivals(net, 1, svc, addresses, onlyBy(len(all), second...))...)...)
			net.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Cluster"}}`)
			net.Expect(ctx, "externalTrafficPolicy becomes Cluster", everywhere...)
		})

	check.It(spec.ProxyExternalLocalClientAddress, "preserves the client source IP with externalTrafficPolicy Local",
		func(ctx context.Context, net *check.Network) {
			first, second, all := lopsided(ctx, net, "app")
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			sources := 1
			if net.Has(spec.RoutedClient) {
				sources = 2
			}
			var cases []check.Case
			for i, pods := range [][]candidate.Pod{first, second} {
				for address := range sources {
					from := candidate.Client{Gateway: net.Node(i), Address: address}
					want := check.AllOf(check.AnsweredBy(pods...), check.SeenFrom(ownAddress(ctx, net, from, all[i])))
					for _, c := range arrivals(net, i, svc, addresses, want) {
						c.From = from
						cases = append(cases, c)
					}
				}
			}
			net.Expect(ctx, "the Service is created", cases...)
			preservedOnSecondary(ctx, net, svc, first)
		})

	check.It(spec.ProxyExternalLocalClientAddress, "preserves the client source IP on a node's secondary IP with externalTrafficPolicy Local", check.Deepens(), check.Needs(spec.ProxyConfiguration), check.Claiming(spec.FeatureNodePort), check.Long(),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Absent: true})
			secondary := check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily())
			if !secondary.IsValid() {
				check.LeaveUnjudged("nodes with two addresses", "the nodes have only one address")
			}
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{NodePortAddresses: everywhere}))
			pods := net.Backends(ctx, "app", net.Node(0), node.Name)
			svc := net.Expose(ctx, exposed("app", onNodePorts(), externalLocal))
			from := check.Outside(node.Name)
			want := check.AllOf(check.AnsweredBy(pods[1]), check.SeenFrom(ownAddress(ctx, net, from, pods[1])))
			net.Expect(ctx, "the Service is created", append(nodePortsAt(primaryOf(net, node), node.Name, svc, want), nodePortsAt(secondary, node.Name, svc, want)...)...)
		})

	check.It(spec.ProxyExternalLocalDrops, "serves no external traffic on a node without local endpoints with externalTrafficPolicy Local", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			first, all := lopsidedWithEmptyNode(ctx, net, "app")
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			none := net.NoEndpoints(net.Declared(spec.ExternalLocalWithoutEndpoints))
			net.Expect(ctx, "the Service is created", append(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)),
				arrivals(net, 2, svc, addresses, none)...)...)
			come := net.Backends(ctx, "app", net.Node(2))
			net.Expect(ctx, "an endpoint is added on the node", arrivals(net, 2, svc, addresses, onlyBy(len(all)+1, come...))...)
			net.Remove(ctx, come[0])
			net.Expect(ctx, "the node's only endpoint is removed", append(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)),
				arrivals(net, 2, svc, addresses, none)...)...)
		})

	check.It(spec.ProxyExternalLocalSilent, "silently drops external traffic on a node without endpoints with externalTrafficPolicy Local", check.Long(),
		func(ctx context.Context, net *check.Network) {
			first, _ := lopsidedWithEmptyNode(ctx, net, "app")
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			net.Expect(ctx, "the Service is created", append(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)),
				arrivals(net, 2, svc, addresses, check.Dropped())...)...)
		})

	check.It(spec.ProxyExternalPolicyScope, "does not apply externalTrafficPolicy Local to cluster IP traffic",
		func(ctx context.Context, net *check.Network) {
			first, _, all := lopsided(ctx, net, "app")
			clients := clientPods(ctx, net)
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			each := check.AnsweredByEach(all...)
			net.Expect(ctx, "the Service is created", slices.Concat(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)), // the policy is in force
				clusterIPCalls(svc, each, clients[0], clients[2], check.Host(net.Node(2)), check.Host(net.Node(1))))...)
		})

	check.It(spec.ProxyExternalLocalFromCluster, "does not apply externalTrafficPolicy Local to in-cluster traffic to external and load balancer IPs",
		func(ctx context.Context, net *check.Network) {
			first, _, all := lopsided(ctx, net, "app")
			clients := clientPods(ctx, net)
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			each := check.AnsweredByEach(all...)
			net.Expect(ctx, "the Service is created", slices.Concat(
				arrivals(net, 0, svc, addresses, check.AnsweredByEach(first...)), // the policy is in force
				check.Essential(toOutside(addresses, each, clients[0], clients[2], check.Host(net.Node(1)), check.Host(net.Node(2)))...))...)
		})
})

var _ = ginkgo.Describe("the traffic policies", func() {
	check.It(spec.ProxyPoliciesIndependent, "applies internalTrafficPolicy and externalTrafficPolicy independently", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			first, second, all := lopsided(ctx, net, "app")
			clients := clientPods(ctx, net)
			inward := net.Expose(ctx, exposed("inward", selecting("app"), onNodePorts(), internalLocal, externalCluster))
			outward := net.Expose(ctx, exposed("outward", selecting("app"), onNodePorts(), internalCluster, externalLocal))
			each, one, two := check.AnsweredByEach(all...), check.AnsweredByEach(first...), onlyBy(len(all), second...)
			paths := func(internal, external *corev1.Service) []check.Case {
				return slices.Concat(
					clusterIPCalls(internal, one, clients[0]), clusterIPCalls(internal, two, clients[1]),
					arrivals(net, 0, internal, nil, each), arrivals(net, 1, internal, nil, each), arrivals(net, 2, internal, nil, each),
					arrivals(net, 0, external, nil, one), arrivals(net, 1, external, nil, two),
					clusterIPCalls(external, each, clients...))
			}
			net.Expect(ctx, "two Services with opposite policies are created", paths(inward, outward)...)
			net.Change(ctx, inward.Name, `{"spec":{"internalTrafficPolicy":"Cluster","externalTrafficPolicy":"Local"}}`)
			net.Change(ctx, outward.Name, `{"spec":{"internalTrafficPolicy":"Local","externalTrafficPolicy":"Cluster"}}`)
			net.Expect(ctx, "both Services change their policies", paths(outward, inward)...)
		})

	check.It(spec.ProxyPolicyReadyBackends, "sends traffic only to ready endpoints with Cluster and Local traffic policies", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(1), apartFromSecond(net))
			ready, unready, alone, far := pods[0], pods[1], pods[2], pods[3]
			net.SetReady(ctx, unready, false)
			net.SetReady(ctx, alone, false)
			clients := clientPods(ctx, net)
			cluster := net.Expose(ctx, exposed("cluster", selecting("app"), onNodePorts()))
			local := net.Expose(ctx, exposed("local", selecting("app"), onNodePorts(), internalLocal, externalLocal))
			both := check.AnsweredByEach(ready, far)
			here := onlyBy(len(pods), ready)
			if far.Node == ready.Node {
				here = exactlyBy(len(pods), ready, far)
			}
			net.Expect(ctx, "backends become unready", slices.Concat(
				clusterIPCalls(cluster, both, clients[:2]...),
				arrivals(net, 0, cluster, nil, both), arrivals(net, 1, cluster, nil, both),
				clusterIPCalls(local, here, clients[0]), arrivals(net, 0, local, nil, here),
				dropped(spec.ProxyInternalLocalDrops, clusterIPCalls(local, check.NotBy(alone), clients[1])...),
				dropped(spec.ProxyExternalLocalDrops, arrivals(net, 1, local, nil, check.NotBy(alone))...))...)
			net.SetReady(ctx, alone, true)
			three := check.AnsweredByEach(ready, alone, far)
			net.Expect(ctx, "a backend becomes ready", slices.Concat(
				clusterIPCalls(cluster, three, clients[0]), arrivals(net, 1, cluster, nil, three),
				clusterIPCalls(local, onlyBy(len(pods), alone), clients[1]), arrivals(net, 1, local, nil, onlyBy(len(pods), alone)))...)
		})
})

// preservedOnSecondary tests the client source IP on the secondary IP of the first node, which has the pods. A proxy
// need not serve node ports there.
func preservedOnSecondary(ctx context.Context, net *check.Network, svc *corev1.Service, pods []candidate.Pod) {
	ginkgo.GinkgoHelper()
	node := net.Nodes()[0]
	secondary := check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily())
	if !secondary.IsValid() || !net.Has(spec.RoutedClient) || !net.Claims(spec.FeatureNodePort) {
		return
	}
	from := check.Outside(node.Name)
	cases := nodePortsAt(secondary, node.Name, svc, check.AllOf(check.AnsweredBy(pods...), check.SeenFrom(ownAddress(ctx, net, from, pods[0]))))
	if net.Send(ctx, candidate.Probe{From: from, To: cases[0].To, Protocol: corev1.ProtocolTCP})[0][0].Pod.Name != "" {
		check.Record("secondary IP", "node %s also serves the node port on %s", node.Name, secondary)
		net.Expect(ctx, "the client uses a secondary IP of the node", cases...)
	}
}

// dropped is for cases that reach a node without a usable endpoint under a Local policy. They rule out the node's own
// pods, which is what the check is about. That no other node answers either counts against the requirement drops.
func dropped(drops spec.ID, cases ...check.Case) []check.Case {
	silent := check.About(drops, cases...)
	for i := range silent {
		silent[i].Want = check.Unanswered()
	}
	return append(silent, cases...)
}

// apartFromSecond is the third node or, if there are only two, the first.
func apartFromSecond(net *check.Network) string {
	if net.Has(spec.ThreeNodes) {
		return net.Node(2)
	}
	return net.Node(0)
}
