package proxy

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// hostBackend starts a backend in the host network of a node, on a number that it returns.
func hostBackend(ctx context.Context, net *check.Network, app, node string) (candidate.Pod, int) {
	ginkgo.GinkgoHelper()
	number := net.HostPort()
	return net.Start(ctx, candidate.Pod{
		PodName: candidate.PodName{Name: net.Name(app)}, Node: node, Labels: map[string]string{"app": app}, HostNetwork: true,
		Ports: []candidate.PodPort{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: number}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: number}},
	}), number
}

// hostBackends starts a program in the host network of each node, all on one number that it returns.
func hostBackends(ctx context.Context, net *check.Network, app string) ([]candidate.Pod, int) {
	ginkgo.GinkgoHelper()
	number := net.HostPort()
	nodes := []string{net.Node(0), net.Node(1), net.Node(2)}
	return listeningOn(ctx, net, candidate.Pod{Labels: map[string]string{"app": app}, HostNetwork: true}, []int{number}, nodes[:nodeCount(net)]...), number
}

// programsAnswer are calls of pods to the programs of hostBackends at the address of each node.
func programsAnswer(net *check.Network, programs []candidate.Pod, number int, clients []candidate.Client) (cases []check.Case) {
	for i, p := range programs {
		cases = append(cases, eachWay(netip.AddrPortFrom(nodeAddress(net, i), uint16(number)), check.AnsweredBy(p), clients[(i+1)%3])...)
	}
	return cases
}

// everyWay are calls of every client to every address of a Service that exposeOutside has made: pods and hosts of three nodes to all of them, clients outside
// to those for them. Only the cluster IP is the subject of the check; each other address decides its own requirement.
func everyWay(net *check.Network, svc *corev1.Service, addresses []netip.Addr, want check.Want, clients []candidate.Client) []check.Case {
	inside := append(slices.Clone(clients), hosts(net)...)
	cases := toClusterIP(svc, want, inside...)
	for _, c := range append(inside, outsiders(net)...) {
		for i := range 3 {
			for k := range 2 {
				cases = append(cases, check.Case{From: c, To: onNodePort(net, i, svc, k), Protocol: inTurn(k), Want: want, Decides: spec.ProxyNodePortReachable})
			}
		}
	}
	return slices.Concat(cases,
		reachable(addresses, spec.ProxyLoadBalancerFromCluster, want, inside...), reachable(addresses, spec.ProxyLoadBalancerReachable, want, outsiders(net)...))
}

// reachable are calls to the addresses of exposeOutside that decide whether the external IP is reachable, and the given
// requirement for the load balancer IP.
func reachable(addresses []netip.Addr, balancer spec.ID, want check.Want, clients ...candidate.Client) []check.Case {
	return append(check.About(spec.ProxyExternalIPReachable, toOutside(addresses[:1], want, clients...)...), check.About(balancer, toOutside(addresses[1:], want, clients...)...)...)
}

var _ = ginkgo.Describe("every client", func() {
	check.It(spec.ProxyEveryWay, "routes pods, nodes and external clients to a pod through every Service address", check.Long(), func(ctx context.Context, net *check.Network) {
		pods, clients := backendsAndClients(ctx, net, "app", net.Node(0))
		svc, addresses := exposeOutside(ctx, net, "app")
		net.Expect(ctx, "a Service with one endpoint is created", everyWay(net, svc, addresses, check.AnsweredBy(pods...), clients)...)
	})

	check.It(spec.ProxyEveryWay, "routes pods, nodes and external clients to a hostNetwork pod through every Service address", check.Long(), func(ctx context.Context, net *check.Network) {
		program, number := hostBackend(ctx, net, "program", net.Node(1))
		clients := clientPods(ctx, net)
		addressed := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, exposedPort, number), check.Port("udp", corev1.ProtocolUDP, exposedPort, number))
		svc, addresses := exposeOutside(ctx, net, "program", addressed)
		net.Expect(ctx, "a Service with a host-network endpoint is created", everyWay(net, svc, addresses, check.AnsweredBy(program), clients)...)
	})

	check.It(spec.ProxyEveryWayLocal, "routes pods, nodes and external clients to the endpoint's node with externalTrafficPolicy Local", check.MayFail(spec.ProxyExternalLocalFromCluster), check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0))
			svc, addresses := exposeOutside(ctx, net, "app", externalLocal)
			want := check.AnsweredBy(pods...)
			inside := append(slices.Clone(clients), hosts(net)...)
			cases := slices.Concat(toClusterIP(svc, want, inside...),
				check.About(spec.ProxyExternalLocalFromCluster, toOutside(addresses, want, inside...)...),
				reachable(addresses, spec.ProxyLoadBalancerReachable, want, check.Outside(net.Node(0))))
			for _, c := range append(inside, outsiders(net)...) {
				for k := range 2 {
					cases = append(cases, check.Case{From: c, To: onNodePort(net, 0, svc, k), Protocol: inTurn(k), Want: want})
				}
			}
			net.Expect(ctx, "a Service with externalTrafficPolicy Local and one endpoint is created", cases...)
		})
})
