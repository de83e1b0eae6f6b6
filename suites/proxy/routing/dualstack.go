package routing

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var bothFamilies = []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}

// nodePortInFamily returns the i-th node's IP in the given family, combined with the k-th node port of svc.
func nodePortInFamily(net *check.Network, i int, svc *corev1.Service, k int, family corev1.IPFamily) netip.AddrPort {
	return netip.AddrPortFrom(check.AddressOf(net.Nodes()[i].Addresses, family), uint16(svc.Spec.Ports[k].NodePort))
}

var _ = ginkgo.Describe("a dual-stack Service", func() {
	traffic := From(kit.InCluster, Backends(A0)).To(ClusterIP)
	engine.Declare(engine.Row{ID: "proxy-dual-stack-addresses-1", Requirement: spec.ProxyDualStackAddresses, Options: engine.Options{check.DualStack()},
		Title: "routes each cluster IP of a dual-stack Service to endpoints of the same IP family", Steps: Steps{
			When("dual-stack Services are created",
				Service("app", DualStack, Selects(A0, A1)), Service("by-hand", DualStack, Endpoints(A0)), Slice("by-hand", 1, Families(Secondary), Endpoints(A1))).Then(
				traffic.Gets(AnyOf(A0, A1)), Pods(0).To(ClusterIP).Gets(EachOf(A0, A1)),
				traffic.Of("by-hand").In(Primary).Gets(EachOf(A0)), traffic.Of("by-hand").In(Secondary).Gets(EachOf(A1))),
		}})

	traffic = From(Pods(), Hosts(2)).To(ClusterIP)
	earlier, later := traffic.Of("one").In(Primary).And(traffic.Of("two").In(Secondary)), traffic.Of("one").In(Secondary).And(traffic.Of("two").In(Primary))
	engine.Declare(engine.Row{ID: "proxy-dual-stack-addresses-3", Requirement: spec.ProxyDualStackAddresses, Options: engine.Options{check.DualStack()},
		Title: "serves each IP family of a dual-stack Service once it has endpoints, in either order", Steps: Steps{
			When("endpoints of one family are added", Service("one", DualStack, Endpoints(A0)), Service("two", DualStack), Slice("two", 1, Families(Secondary), Endpoints(A0))).Then(
				earlier.Gets(EachOf(A0)), later.Gets(NoneOf(A0, A1))),
			When("endpoints of the other family are also added", Slice("one", 1, Families(Secondary), Endpoints(A1)), Slice("two", 2, Endpoints(A1))).Then(
				earlier.Gets(EachOf(A0)), later.Gets(EachOf(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-dual-stack-addresses-2", Requirement: spec.ProxyDualStackAddresses, Options: engine.Options{check.DualStack()},
		Title: "serves Services whose ipFamilies begin with the cluster's secondary IP family", Steps: Steps{
			When("Services are created with ipFamilies in reverse order",
				Service("app", Families(Secondary, Primary), Selects(A0, A1)), Service("single", Families(Secondary), Selects(A0, A1))).Then(
				traffic.Of("single", "app").Gets(AnyOf(A0, A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-dual-stack-node-ports-1", Requirement: spec.ProxyDualStackNodePorts, Options: engine.Options{check.DualStack()},
		Title: "serves the node ports of a dual-stack Service on node IPs of both families", Steps: Steps{
			When("the Service is created", Service("app", DualStack, Selects(A0, A1), TypeNodePort)).Then(
				From(Outside(), Pods()).To(NodePort).And(Pods(1).To(NodePortOn(0)), Pods(2).To(NodePortOn(1)), Pods(0).To(NodePortOn(2))).Gets(AnyOf(A0, A1))),
		}})

	localTo := func(node int, own, other Backend) Traffic {
		inside, outside := Pods(1-node, 2).To(ClusterIP), Outside(1-node, 2).To(NodePort).Port(0)
		return From(Pods(node), Hosts(node)).To(ClusterIP).And(Outside(node).To(NodePort)).Gets(AnyOf(own)).And(
			inside.Gets(NoAnswer).About(spec.ProxyInternalLocalDrops), outside.Gets(NoAnswer).About(spec.ProxyExternalLocalDrops), inside.And(outside).Gets(NoneOf(other)))
	}
	engine.Declare(engine.Row{ID: "proxy-dual-stack-policies-1", Requirement: spec.ProxyDualStackPolicies, Options: engine.Options{check.Needs(spec.ThreeNodes), check.DualStack()},
		Title: "applies Local traffic policies to each IP family of a dual-stack Service separately", Steps: Steps{
			When("the Service is created", Service("app", DualStack, TypeNodePort, InternalLocal, ExternalLocal, Endpoints(A0)), Slice("app", 1, Families(Secondary), Endpoints(A1))).Then(
				localTo(0, A0, A1).In(Primary), localTo(1, A1, A0).In(Secondary)),
		}})

	engine.Declare(engine.Row{ID: "proxy-dual-stack-policies-2", Requirement: spec.ProxyDualStackAffinity, Options: engine.Options{check.KeepsTimeline(), check.DualStack()},
		Title: "applies session affinity in each IP family of a dual-stack Service", Steps: Steps{
			When("the Service is created", Service("app", DualStack, AffinityClientIP, Endpoints(A0, A1, A2)), Slice("app", 1, Families(Secondary), Endpoints(A0, A1, A2))).Then(
				traffic.Port(0).Gets(PinnedTo(A0, A1, A2))),
		}})

	check.It(spec.ProxyDualStackTransition, "converts a Service to dual-stack and back without losing a connection to its primary cluster IP", check.KeepsTimeline(), check.DualStack(),
		check.MayFail(spec.ProxyDualStackAddresses, spec.ProxyDualStackNodePorts, spec.ProxyAddressWithdrawn),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app", check.WithPolicy(corev1.IPFamilyPolicySingleStack), kit.OnNodePorts())
			for _, f := range bothFamilies {
				net.CreateSlice(ctx, kit.SliceOf(net, svc, f, pods...))
			}
			callers := append(clients, check.Host(net.Node(0)))
			primary := kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), callers...)
			net.Expect(ctx, "a single-stack Service is created", primary...)
			kit.Settled(ctx, net, clients[0], clients[2])
			kit.Unbroken(ctx, net, check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredBy(pods...), func() {
				both := net.Change(ctx, svc.Name, `{"spec":{"ipFamilyPolicy":"RequireDualStack"}}`)
				secondary := kit.AtFamily(both, net.OtherFamily())
				net.Expect(ctx, "the other family is added", slices.Concat(
					check.About(spec.ProxyDualStackAddresses, slices.Concat(primary, kit.EachWay(secondary, check.AnsweredBy(pods...), callers...))...),
					check.About(spec.ProxyDualStackNodePorts, check.Case{From: check.Outside(net.Node(0)), To: nodePortInFamily(net, 0, svc, 0, net.OtherFamily()), Want: check.AnsweredBy(pods...)}))...)
				net.Change(ctx, svc.Name, `{"spec":{"ipFamilyPolicy":"SingleStack"}}`)
				net.Expect(ctx, "the other family is removed", slices.Concat(
					primary, check.About(spec.ProxyAddressWithdrawn, kit.Once(kit.EachWay(secondary, check.NotBy(pods...), callers...))...))...)
			}, clients[0], clients[2])
		})
})
