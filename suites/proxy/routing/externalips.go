package routing

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("an external IP", func() {
	engine.Declare(engine.Row{ID: "proxy-external-ip-reachable-1", Requirement: spec.ProxyExternalIPReachable,
		Title: "routes traffic for an external IP to the Service's endpoints from every node", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), ExternalIPs(0, 1))).Then(
				From(Outside(), Pods()).To(ExternalIP).And(Pods(0).To(ClusterIP)).Gets(EachOf(A0, A1))),
		}})

	// The first step of these rows shows that the Service works, so that only the path can be at fault in the second.
	created := When("the Service is created", Service("app", Selects(A0, A1), ExternalIPs(0))).Then(
		Pods().To(ClusterIP).Gets(AnyOf(A0, A1)).About(spec.ProxyClusterIPReachable))
	engine.Declare(engine.Row{ID: "proxy-external-ip-from-pod-1", Requirement: spec.ProxyExternalIPFromPod,
		Options: engine.Options{check.MayFail(spec.ProxyClusterIPReachable)},
		Title:   "routes traffic from pods for an external IP to the Service's endpoints", Steps: Steps{
			created, When("the Service is created").Then(Pods().To(ExternalIP).Gets(AnyOf(A0, A1)).About(spec.ProxyExternalIPFromPod).Essential()),
		}})

	engine.Declare(engine.Row{ID: "proxy-external-ip-from-node-1", Requirement: spec.ProxyExternalIPFromNode,
		Options: engine.Options{check.MayFail(spec.ProxyClusterIPReachable)},
		Title:   "routes traffic from nodes for an external IP to the Service's endpoints", Steps: Steps{
			created, When("the Service is created").Then(Hosts().To(ExternalIP).Gets(AnyOf(A0, A1)).About(spec.ProxyExternalIPFromNode).Essential()),
		}})

	check.It(spec.ProxyExternalIPReachable, "serves only the IPs currently in externalIPs, and only on the Service's ports", check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			one, two := net.ExternalAddress(), net.ExternalAddress()
			svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnExternalIPs(one))
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			other, otherPod := kit.Unrelated(ctx, net, "other", kit.OnNodePorts())
			callers := append(kit.Outsiders(net), clients[2])
			served := func(a netip.Addr) []check.Case {
				return kit.EachWay(kit.ExposedAt(a), check.AnsweredBy(pods...), callers...)
			}
			silent := func(a netip.Addr, port uint16) []check.Case {
				return kit.Once(kit.EachWay(netip.AddrPortFrom(a, port), check.NotBy(append(pods, otherPod)...), callers...))
			}
			net.Expect(ctx, "the Service is created", slices.Concat(
				served(one), silent(one, kit.ExposedPort+1), silent(one, check.BackendPort), silent(one, uint16(other.Spec.Ports[0].NodePort)), silent(two, kit.ExposedPort))...)
			net.Change(ctx, svc.Name, `{"spec":{"externalIPs":["`+two.String()+`"]}}`)
			net.Expect(ctx, "the external IP is replaced", append(served(two), silent(one, kit.ExposedPort)...)...)
			net.Change(ctx, svc.Name, `{"spec":{"externalIPs":null}}`)
			net.Expect(ctx, "the external IP is removed",
				append(silent(two, kit.ExposedPort), kit.ToClusterIP(svc, check.AnsweredBy(pods...), clients...)...)...)
		})

	check.It(spec.ProxyHostPortsHidden, "does not expose the ports of host processes on an external IP or load balancer IP", check.Needs(spec.RoutedClient), check.Claiming(spec.FeatureExternalIPs),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			programs, number := startHostNetworkBackends(ctx, net, "program")
			svc, addresses := kit.ExposeOutside(ctx, net, "app")
			served := hostNetworkBackendCases(net, programs, number, clients)
			var cases []check.Case
			for i := range 3 {
				served = append(served, kit.Arrivals(net, i, svc, addresses, check.AnsweredBy(pods...))...)
			}
			for _, a := range addresses {
				cases = append(cases, kit.Once(kit.EachWay(netip.AddrPortFrom(a, uint16(number)), check.NotBy(append(programs, pods...)...), slices.Concat(kit.Outsiders(net), clients, kit.Hosts(net))...))...)
			}
			net.Expect(ctx, "host processes listen on the nodes", served...)
			net.Expect(ctx, "the Service is created", cases...)
		})
})
