package endpoints

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// toUDPFlows keeps only the UDP cases, and makes each a long-lived flow that reuses one socket for the whole check. The sockets are
// connected only if the implementation declares that connected sockets follow endpoint changes too. A proxy that hooks into socket calls picks
// an endpoint only once for a connected socket, but anew for every datagram of an unconnected one.
func toUDPFlows(net *check.Network, cases []check.Case) []check.Case {
	follow := net.Declared(spec.UDPFlows) == "follow"
	var steady []check.Case
	for _, c := range cases {
		if c.Protocol == corev1.ProtocolUDP {
			c.Connection, c.Unconnected = "to "+c.To.String(), !follow
			steady = append(steady, c)
		}
	}
	return steady
}

// withContinuousTraffic returns copies of flows that also send 1,000 datagrams per second between probes. If a proxy clears a conntrack entry
// before it updates its rules, that traffic immediately recreates the stale entry.
func withContinuousTraffic(flows []check.Case) []check.Case {
	busy := slices.Clone(flows)
	for i := range busy {
		busy[i].Rate = 1000
	}
	return busy
}

// startFlowsWhenReachable waits until new sockets get responses, and only then starts the long-lived flows in steady. A proxy that hooks
// into connect() picks a socket's endpoint only once, so a socket that connects before the proxy knows the Service would never work.
func startFlowsWhenReachable(ctx context.Context, net *check.Network, what string, steady []check.Case) {
	ginkgo.GinkgoHelper()
	fresh := slices.Clone(steady)
	for i := range fresh {
		fresh[i].Connection, fresh[i].Rate = "", 0
	}
	net.Expect(ctx, what, fresh...)
	net.Expect(ctx, "UDP flows start", steady...)
}

// awaitSyncKeepingFlowsAlive waits until the clients' nodes have applied all earlier changes. Meanwhile it keeps sending on the UDP flows,
// because an idle flow would expire by itself, and hide a proxy that fails to remove it.
func awaitSyncKeepingFlowsAlive(ctx context.Context, net *check.Network, clients []candidate.Client, flows func(check.Want) []check.Case) {
	ginkgo.GinkgoHelper()
	anything := check.Want{Text: "anything", Shots: 1, Met: func([]candidate.Outcome) bool { return true }}
	kit.EveryRequest(ctx, net, func() { kit.Settled(ctx, net, clients...) }, flows(anything)...)
}

// expectSocketsLeaveDeletedPod replaces the only endpoint of a Service, and expects connected sockets to reach the new one. The prober replaces
// a socket that the proxy aborts, as an application would. "Connection refused" is not enough, because the ending pod sends that itself.
func expectSocketsLeaveDeletedPod(ctx context.Context, net *check.Network, family corev1.IPFamily) {
	ginkgo.GinkgoHelper()
	old := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("old")}, Node: net.Node(1)})
	next, client := net.Backends(ctx, "app", net.Node(1))[0], net.ClientPod(ctx, net.Node(0))
	svc := kit.ExposeSelectorless(ctx, net, "app", check.WithFamilies(family))
	slice := net.Slice(svc)
	slice.AddressType, slice.Endpoints = discoveryv1.AddressType(family), []discoveryv1.Endpoint{check.Endpoint(old, family)}
	slice = net.CreateSlice(ctx, slice)
	connected := func(pod candidate.Pod) []check.Case {
		cases := toUDPFlows(net, kit.ToClusterIP(svc, check.AnsweredBy(pod), client, check.Host(net.Node(0))))
		for i := range cases {
			cases[i].Unconnected = false
			if c := cases[i]; family == corev1.IPv4Protocol {
				c.Mapped, c.Connection = true, "IPv6 socket "+c.Connection
				cases = append(cases, c)
			}
		}
		return cases
	}
	startFlowsWhenReachable(ctx, net, "the Service is created", connected(old))
	slice.Endpoints[0] = check.Endpoint(next, family)
	net.UpdateSlice(ctx, slice)
	net.Remove(ctx, old)
	net.Expect(ctx, "the pod that served the sockets is replaced and deleted", connected(next)...)
}

// staleFlowTimeout is how long a UDP flow may still reach a removed endpoint after the nodes have applied the removal.
const staleFlowTimeout = 10 * time.Second

var _ = ginkgo.Describe("a steady flow of UDP", func() {
	check.It(spec.ProxyUDPFlowFollowsEndpoints, "moves a UDP flow to a remaining endpoint when its endpoint is removed, on every Service address", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			steady := func(want check.Want) []check.Case {
				cases := slices.Concat(
					kit.ToClusterIP(svc, want, append(slices.Clone(clients), check.Host(net.Node(0)), check.Host(net.Node(2)))...),
					kit.ToOutside(addresses, want, kit.Outsiders(net)...))
				for i, c := range kit.Outsiders(net) {
					cases = append(cases, check.Case{From: c, To: kit.OnNodePort(net, i, svc, 1), Protocol: corev1.ProtocolUDP, Want: want})
				}
				return toUDPFlows(net, cases)
			}
			list := func(listed ...candidate.Pod) {
				slice.Endpoints = net.Slice(svc, listed...).Endpoints
				slice = net.UpdateSlice(ctx, slice)
			}
			startFlowsWhenReachable(ctx, net, "the Service is created with one endpoint", steady(check.AnsweredBy(pods[0])))
			list(pods...)
			net.Expect(ctx, "another endpoint is added", append(steady(check.AnsweredBy(pods...)),
				kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), clients...)...)...)
			list(pods[1]) // the removed pod keeps running
			net.Expect(ctx, "the endpoint that served the flows is removed", steady(check.AnsweredBy(pods[1]))...)
		})

	check.It(spec.ProxyUDPFlowFollowsEndpoints, "moves or aborts a connected UDP socket when its pod is deleted", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			expectSocketsLeaveDeletedPod(ctx, net, net.PrimaryFamily())
		})

	check.It(spec.ProxyUDPFlowFollowsEndpoints, "moves or aborts a connected UDP socket of the secondary IP family when its pod is deleted",
		check.DualStack(), check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			expectSocketsLeaveDeletedPod(ctx, net, net.OtherFamily())
		})

	check.It(spec.ProxyUDPFlowFollowsEndpoints, "forwards an existing UDP flow once a Service without endpoints gets one", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector())
			callers := append(clients, check.Host(net.Node(0)))
			steady := func(want check.Want) []check.Case {
				return toUDPFlows(net, append(kit.ToClusterIP(svc, want, callers...), kit.ToOutside(addresses, want, kit.Outsiders(net)...)...))
			}
			net.Expect(ctx, "a Service without endpoints is created", append(kit.Once(steady(check.NotBy(pods...))), kit.CaughtUp(ctx, net, clients...)...)...)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			net.Expect(ctx, "its first endpoint is added", steady(check.AnsweredBy(pods[0]))...)
			slice.Endpoints = nil
			slice = net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "its only endpoint is removed", kit.Once(steady(check.NotBy(pods...)))...)
			slice.Endpoints = net.Slice(svc, pods[1]).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "another endpoint is added", steady(check.AnsweredBy(pods[1]))...)
		})

	check.It(spec.ProxyUDPFlowFollowsEndpoints, "stops forwarding an existing UDP flow on a node port when the last endpoint is removed", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnNodePorts())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			steady := func(want check.Want) []check.Case {
				var cases []check.Case
				for i := range 2 {
					cases = append(cases, check.Case{From: kit.Arriving(net, i), To: kit.OnNodePort(net, i, svc, 1), Protocol: corev1.ProtocolUDP, Want: want})
				}
				return toUDPFlows(net, cases)
			}
			startFlowsWhenReachable(ctx, net, "the Service is created", steady(check.AnsweredBy(pods[0])))
			slice.Endpoints = nil
			net.UpdateSlice(ctx, slice) // the removed pod keeps running
			awaitSyncKeepingFlowsAlive(ctx, net, clients, steady)
			net.ExpectWithin(ctx, "its only endpoint is removed", staleFlowTimeout, kit.Once(steady(check.NotBy(pods...)))...)
		})

	check.It(spec.ProxyUDPFlowFollowsEndpoints, "applies Service and endpoint changes made while the proxy was stopped to existing UDP flows", check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			node := kit.Stoppable(ctx, net)
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
			callers := []candidate.Client{client, check.Host(node.Name)}
			svc := kit.ExposeSelectorless(ctx, net, "app")
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			startFlowsWhenReachable(ctx, net, "a Service is created", toUDPFlows(net, kit.ToClusterIP(svc, check.AnsweredBy(pods[0]), callers...)))

			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			slice.Endpoints = net.Slice(svc, pods[1]).Endpoints
			net.UpdateSlice(ctx, slice) // the removed pod keeps running
			late := kit.ExposeSelectorless(ctx, net, "late")
			net.CreateSlice(ctx, net.Slice(late, pods[0]))
			net.ExpectNow(ctx, "the proxy is stopped", kit.Once(toUDPFlows(net, kit.ToClusterIP(late, check.NotBy(pods...), callers...)))...)
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
			net.Expect(ctx, "the proxy is started", append(
				toUDPFlows(net, kit.ToClusterIP(late, check.AnsweredBy(pods[0]), callers...)), toUDPFlows(net, kit.ToClusterIP(svc, check.AnsweredBy(pods[1]), callers...))...)...)
		})

	check.It(spec.ProxyUDPFlowFollowsEndpoints, "moves a UDP flow of 1,000 datagrams per second as endpoints are added, replaced and removed", check.Disruptive("it sends a sustained stream of UDP datagrams"), check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector())
			callers := append(clients, check.Host(net.Node(0)))
			busy := func(want check.Want) []check.Case {
				return withContinuousTraffic(toUDPFlows(net, append(kit.ToClusterIP(svc, want, callers...), kit.ToOutside(addresses, want, kit.Outsiders(net)[:1]...)...)))
			}
			// atNodePort returns the flows of busy, plus one to the node port. The step that removes the only endpoint uses busy instead,
			// because another check tests that removal on a node port.
			atNodePort := func(want check.Want) []check.Case {
				return append(busy(want), withContinuousTraffic(toUDPFlows(net, []check.Case{{From: kit.Arriving(net, 0), To: kit.OnNodePort(net, 0, svc, 1), Protocol: corev1.ProtocolUDP, Want: want}}))...)
			}
			net.Expect(ctx, "a Service without endpoints is created", append(kit.Once(atNodePort(check.NotBy(pods...))), kit.CaughtUp(ctx, net, clients...)...)...)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			net.Expect(ctx, "its first endpoint is added", atNodePort(check.AnsweredBy(pods[0]))...)
			slice.Endpoints = net.Slice(svc, pods[1]).Endpoints
			slice = net.UpdateSlice(ctx, slice) // the removed pod keeps running
			net.Expect(ctx, "another endpoint replaces it", atNodePort(check.AnsweredBy(pods[1]))...)
			slice.Endpoints = nil
			slice = net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "its only endpoint is removed", kit.Once(busy(check.NotBy(pods...)))...)
			slice.Endpoints = net.Slice(svc, pods[0]).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "an endpoint is added again", atNodePort(check.AnsweredBy(pods[0]))...)
		})

	check.It(spec.ProxyUDPFlowEndsWithService, "stops forwarding an existing UDP flow when its Service is deleted", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnStaticAddress(ctx, net))
			net.CreateSlice(ctx, net.Slice(svc, pods[0])) // this slice outlives the Service
			steady := func(want check.Want) []check.Case {
				return toUDPFlows(net, kit.ToClusterIP(svc, want, append(slices.Clone(clients), check.Host(net.Node(2)))...))
			}
			startFlowsWhenReachable(ctx, net, "the Service is created", steady(check.AnsweredBy(pods[0])))
			net.Unexpose(ctx, svc.Name)
			awaitSyncKeepingFlowsAlive(ctx, net, clients, steady)
			net.ExpectWithin(ctx, "the Service is deleted", staleFlowTimeout, kit.Once(steady(check.NotBy(pods...)))...)
		})
})
