package loadbalancers

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("two Services on different ports of one load-balancer address", func() {
	both := From(Outside(0), OtherOutside(0)).To(LoadBalancerIP)
	engine.Declare(engine.Row{ID: "proxy-loadbalancer-address-shared-1", Requirement: spec.ProxyLoadBalancerAddressShared, Options: engine.Options{check.Needs(spec.RoutedClient), check.Long()},
		Title: "keeps the source ranges, policies and deletion of two Services on one load balancer IP independent", Steps: Steps{
			When("one Service has loadBalancerSourceRanges, and the other has externalTrafficPolicy Local",
				Service("one", Selects(A0, A1), Ingress(0), SourceRanges(scenario.FirstExternal)), Service("two", Selects(B0, B1), Ingress(0), PortNumber(81), ExternalLocal)).Then(
				Outside(0).To(LoadBalancerIP).Gets(EachOf(A0, A1)), OtherOutside(0).To(LoadBalancerIP).Gets(NoAnswer), both.Of("two").Gets(AnyOf(B0))),
			When("the Service with loadBalancerSourceRanges is deleted", Delete("one")).Then(
				both.Of("two").Gets(AnyOf(B0)), both.Of("one").Former().Gets(NoneOf(A0, A1, B0, B1))),
		}})
})

// addressInOtherFamily returns a documentation address in the opposite IP family to the given address. No probe is sent to it.
// Each check needs its own host number, because a proxy may ignore a Service that has the address and port of another.
func addressInOtherFamily(a netip.Addr, host int) netip.Addr {
	if a.Is6() {
		return netip.MustParseAddr(fmt.Sprintf("198.51.100.%d", host))
	}
	return netip.MustParseAddr(fmt.Sprintf("2001:db8:7::%d", host))
}

// These are the host numbers for addressInOtherFamily.
const (
	ingressHost = 77 + iota
	externalIPHost
)

var _ = ginkgo.Describe("an ingress address of another family", func() {
	check.It(spec.ProxyLoadBalancerOtherFamily, "keeps serving Services when one has a load balancer IP of the other IP family", check.Needs(spec.RoutedClient),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			ingress := net.ExternalAddress()
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced()))
			kit.Announce(ctx, net, svc, addressInOtherFamily(ingress, ingressHost), ingress)
			served := func(svc *corev1.Service) []check.Case {
				return kit.ToClusterIP(svc, check.AnsweredByEach(pods...), append(clients, check.Host(net.Node(2)))...)
			}
			net.Expect(ctx, "the Service gets a load balancer IP of the other IP family", append(served(svc), kit.EachWay(kit.ExposedAt(ingress), check.AnsweredByEach(pods...), kit.Outsiders(net)...)...)...)
			later, pod := kit.Unrelated(ctx, net, "later")
			net.Expect(ctx, "another Service is created", kit.ToClusterIP(later, check.AnsweredBy(pod), clients...)...)
			kit.Announce(ctx, net, svc, addressInOtherFamily(ingress, ingressHost))
			net.Expect(ctx, "only the load balancer IP of the other IP family remains", append(served(svc), kit.Once(kit.EachWay(kit.ExposedAt(ingress), check.NotBy(pods...), kit.Outsiders(net)...))...)...)
		})
})

var _ = ginkgo.Describe("an external IP of another family", func() {
	check.It(spec.ProxyExternalIPOtherFamily, "keeps serving Services when one has an external IP of the other IP family", check.Needs(spec.RoutedClient),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			other := addressInOtherFamily(external, externalIPHost)
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts(), kit.OnExternalIPs(other, external)))
			paths := func(svc *corev1.Service) []check.Case {
				return slices.Concat(
					kit.ToClusterIP(svc, check.AnsweredByEach(pods...), append(clients, check.Host(net.Node(2)))...),
					kit.ToNodePorts(net, svc, check.AnsweredByEach(pods...), check.Outside(net.Node(1))))
			}
			net.Expect(ctx, "a Service with an external IP of the other IP family is created",
				append(paths(svc), kit.EachWay(kit.ExposedAt(external), check.AnsweredByEach(pods...), kit.Outsiders(net)...)...)...)
			later, pod := kit.Unrelated(ctx, net, "later", kit.OnNodePorts())
			net.Expect(ctx, "another Service is created", append(
				kit.ToClusterIP(later, check.AnsweredBy(pod), clients...), kit.Arrivals(net, 1, later, nil, check.AnsweredBy(pod))...)...)
			net.Change(ctx, svc.Name, `{"spec":{"externalIPs":["`+other.String()+`"]}}`)
			net.Expect(ctx, "only the external IP of the other IP family remains", append(paths(svc),
				kit.Once(kit.EachWay(kit.ExposedAt(external), check.NotBy(pods...), kit.Outsiders(net)...))...)...)
		})
})

var _ = ginkgo.Describe("an external IP that is an address of a node", func() {
	check.It(spec.ProxyExternalIPOfNode, "captures only the Service's ports on a node IP that is used as an external IP", check.Claiming(spec.FeatureNodePort), check.Long(),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			pods, client := net.Backends(ctx, "app", net.Node(0), node.Name), net.ClientPod(ctx, node.Name)
			others := net.Backends(ctx, "other", net.Node(0), net.Node(1))
			program, number := kit.HostBackend(ctx, net, "program", node.Name)
			address := kit.PrimaryOf(net, node)
			beside := net.Expose(ctx, kit.Exposed("other", kit.OnNodePorts()))
			each, ofOther := check.AnsweredByEach(pods...), check.AnsweredByEach(others...)
			// The clients are a pod on the node, the node itself, another node, a pod elsewhere, and an external client.
			near := []candidate.Client{client, check.Host(node.Name), check.Host(net.Node(0)), net.ClientPod(ctx, net.Node(1)), check.Outside(node.Name)}
			unaffected := func() []check.Case {
				var cases []check.Case
				for _, c := range near {
					for k := range 2 {
						to := netip.AddrPortFrom(address, uint16(beside.Spec.Ports[k].NodePort))
						cases = append(cases, check.Case{From: c, To: to, Protocol: kit.InTurn(k), Want: ofOther})
					}
				}
				return append(cases, kit.EachWay(netip.AddrPortFrom(address, uint16(number)), check.AnsweredBy(program), near...)...)
			}
			net.Expect(ctx, "a Service with node ports is created, and a host process listens on the node", unaffected()...)
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnExternalIPs(address)))
			net.Expect(ctx, "a Service uses the node IP as an external IP", append(unaffected(), kit.EachWay(kit.ExposedAt(address), each, near...)...)...)
			net.Change(ctx, svc.Name, `{"spec":{"externalIPs":null}}`)
			net.Expect(ctx, "the node IP is removed from externalIPs", append(unaffected(), kit.Once(kit.EachWay(kit.ExposedAt(address), check.NotBy(pods...), near...))...)...)
		})
})
