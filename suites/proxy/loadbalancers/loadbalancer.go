package loadbalancers

import (
	"context"
	"net/netip"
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

// casesViaEachNode returns cases from external clients to the addresses, through each of the first three nodes, alternating TCP and UDP.
func casesViaEachNode(net *check.Network, addresses []netip.Addr, want check.Want) []check.Case {
	var cases []check.Case
	for i := range 3 {
		for k, a := range addresses {
			cases = append(cases, check.Case{From: check.Outside(net.Node(i)), To: kit.ExposedAt(a), Protocol: kit.InTurn(i + k), Want: want})
		}
	}
	return cases
}

var _ = ginkgo.Describe("a load-balancer address", func() {
	engine.Declare(engine.Row{ID: "proxy-loadbalancer-reachable-1", Requirement: spec.ProxyLoadBalancerReachable, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "routes traffic for each load balancer IP to the Service's endpoints from every node", Steps: Steps{
			When("load balancer ingress addresses are set", Service("app", Selects(A0, B0, A1), Ingress(0, 1))).Then(
				Outside().To(LoadBalancerIP).Alternating().Gets(EachOf(A0, B0, A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-client-address-altered-1", Requirement: spec.ProxyLoadBalancerClientAddressAltered, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "masquerades the client source IP on a load balancer IP with externalTrafficPolicy Cluster", Steps: Steps{
			When("a load balancer IP is set", Service("app", Selects(A0, B0, A1), Ingress(0))).Then(Outside().To(LoadBalancerIP).Gets(EachOf(A0, B0, A1).Masqueraded())),
		}})

	check.It(spec.ProxyLoadBalancerMixedProtocols, "serves TCP and UDP on the same port number of a load balancer IP",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			net.Start(ctx, candidate.Pod{Node: net.Node(2), Labels: map[string]string{"app": "apart"}, Ports: []candidate.PodPort{
				{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: check.BackendPort},
				{Name: "udp", Protocol: corev1.ProtocolUDP, Number: check.BackendPort + 1}}})
			same := net.Expose(ctx, kit.Exposed("app", kit.Balanced()))
			// Unlike Service "app", Service "apart" sends TCP and UDP on the same port number to different target ports.
			different := net.Expose(ctx, check.Service("apart", kit.Balanced(), check.WithPorts(
				check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, check.BackendPort), check.Port("udp", corev1.ProtocolUDP, kit.ExposedPort, check.BackendPort+1))))
			a, b := net.ExternalAddress(), net.ExternalAddress()
			kit.Announce(ctx, net, same, a)
			kit.Announce(ctx, net, different, b)
			from := kit.RoutedOrPod(ctx, net, 0)
			each := check.AnsweredByEach(pods...)
			net.Expect(ctx, "load balancer ingress addresses are set",
				check.Case{From: from, To: kit.ExposedAt(a), Want: each},
				check.Case{From: from, To: kit.ExposedAt(a), Protocol: corev1.ProtocolUDP, Want: each},
				check.Case{From: from, To: kit.ExposedAt(b), Want: check.OnPort(check.BackendPort)},
				check.Case{From: from, To: kit.ExposedAt(b), Protocol: corev1.ProtocolUDP, Want: check.OnPort(check.BackendPort + 1)})
		})
})

var _ = ginkgo.Describe("ipMode", func() {
	engine.Declare(engine.Row{ID: "proxy-loadbalancer-from-cluster-1", Requirement: spec.ProxyLoadBalancerFromCluster,
		Title: "routes traffic from pods and nodes for a load balancer IP to the Service's endpoints", Steps: Steps{
			When("a load balancer IP is set", Service("app", Selects(A0, B0, A1), Ingress(0))).Then(kit.InCluster.To(LoadBalancerIP).Gets(EachOf(A0, B0, A1))),
		}})

	check.It(spec.ProxyLoadBalancerIPModeProxy, "does not intercept traffic to a load balancer IP with ipMode Proxy",
		func(ctx context.Context, net *check.Network) {
			_, _, all := kit.Lopsided(ctx, net, "app")
			clients := kit.ClientPods(ctx, net)
			// A pod acts as the load balancer, so that its responses can be told apart from those of the endpoints.
			balancer := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "balancer"}, Node: net.Node(2), Ports: []candidate.PodPort{
				{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: kit.ExposedPort}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: kit.ExposedPort}}})
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced()))
			a := []netip.Addr{check.AddressOf(balancer.Addresses, net.PrimaryFamily())}
			kit.AnnounceAs(ctx, net, svc, corev1.LoadBalancerIPModeProxy, a...)
			net.Expect(ctx, "a load balancer IP with ipMode Proxy is set", slices.Concat(
				kit.Calls(clients[0], a, check.AnsweredBy(balancer)), kit.Calls(clients[1], a, check.AnsweredBy(balancer)),
				kit.Calls(check.Host(net.Node(1)), a, check.AnsweredBy(balancer)), kit.Calls(check.Host(net.Node(2)), a, check.AnsweredBy(balancer)),
				// Only the node of the balancer's pod has to route an external client there.
				casesViaEachNode(net, a, check.NotBy(all...)), kit.Calls(check.Outside(net.Node(2)), a, check.AnsweredBy(balancer)),
				kit.Arrivals(net, 2, svc, nil, check.AnsweredByEach(all...)))...) // a load balancer would forward to these node ports
		})

	traffic, vip := Outside(0, 2).To(LoadBalancerIP).Gets(EachOf(A0, B0, A1)), IPMode(corev1.LoadBalancerIPModeVIP)
	engine.Declare(engine.Row{ID: "proxy-loadbalancer-ip-mode-proxy-2", Requirement: spec.ProxyLoadBalancerIPModeProxy, Options: engine.Options{check.Needs(spec.RoutedClient), check.Long(), check.Also(spec.ProxyLoadBalancerIPModeVIP)},
		Title: "applies an update of a load balancer IP's ipMode from VIP to Proxy and back", Steps: Steps{
			When("a load balancer IP with ipMode VIP is set", Service("app", Selects(A0, B0, A1), Ingress(0), vip)).Then(traffic).Deciding(spec.ProxyLoadBalancerIPModeVIP),
			When("ipMode becomes Proxy", Service("app", IPMode(corev1.LoadBalancerIPModeProxy))).Then(
				traffic.Essential().And(Pods(2).To(LoadBalancerIP)).Gets(NoneOf(A0, B0, A1))).Deciding(spec.ProxyLoadBalancerIPModeProxy),
			When("ipMode becomes VIP", Service("app", vip)).Then(traffic).Deciding(spec.ProxyLoadBalancerIPModeVIP),
		}})
})
