package modes

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

func addIPVSNodeWithClient(ctx context.Context, net *check.Network, p candidate.ProxyConfiguration) (candidate.Node, candidate.Client) {
	ginkgo.GinkgoHelper()
	p.Mode = environment.IPVS
	node := net.AddNode(ctx, p)
	return node, net.ClientPod(ctx, node.Name)
}

var _ = ginkgo.Describe("the ipvs mode", func() {
	check.It(spec.ProxyIPVSWatches, "applies the creation and deletion of a Service and changes to its endpoints in ipvs mode",
		func(ctx context.Context, net *check.Network) {
			node, client := addIPVSNodeWithClient(ctx, net, candidate.ProxyConfiguration{})
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnNodePorts())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[:2]...))
			paths := func(want check.Want) []check.Case {
				return slices.Concat(
					kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), want, client), kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, want))
			}
			net.Expect(ctx, "the Service is created", paths(kit.ExactlyBy(3, pods[:2]...))...)
			for _, now := range [][]candidate.Pod{pods, pods[1:], pods[2:]} {
				slice.Endpoints = net.Slice(svc, now...).Endpoints
				slice = net.UpdateSlice(ctx, slice)
				net.Expect(ctx, "its endpoints change", paths(kit.ExactlyBy(3, now...))...)
			}
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "the Service is deleted", append(kit.Once(paths(kit.NotBy(pods...))), kit.CaughtUp(ctx, net, client)...)...)
		})

	check.It(spec.ProxyIPVSBalances, "spreads traffic over all of a Service's endpoints, and no others, in ipvs mode",
		func(ctx context.Context, net *check.Network) {
			node, client := addIPVSNodeWithClient(ctx, net, candidate.ProxyConfiguration{})
			pods, others := net.Backends(ctx, "app", net.Node(0), net.Node(1), node.Name), net.Backends(ctx, "other", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			other := net.Expose(ctx, kit.Exposed("other"))
			net.Expect(ctx, "Services are created", slices.Concat(
				kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), client, check.Host(node.Name)),
				kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.AnsweredByEach(pods...)),
				kit.EachWay(check.ServiceAddress(other, kit.ExposedPort), check.AnsweredBy(others...), client))...)
		})

	// expectRepaired modifies the node's IPVS real servers directly, and asserts that a periodic sync restores exactly the three backends.
	expectRepaired := func(ctx context.Context, net *check.Network, what candidate.Interference) {
		ginkgo.GinkgoHelper()
		node, client := addIPVSNodeWithClient(ctx, net, candidate.ProxyConfiguration{SyncPeriod: "2s"})
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
		svc := net.Expose(ctx, kit.Exposed("app"))
		paths := kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), kit.ExactlyBy(len(pods)+1, pods...), client)
		net.Expect(ctx, "the Service is created", paths...)
		for range 2 {
			check.Must(net.OwnNodes().Interfere(ctx, node.Name, what))
			net.Expect(ctx, "the node's rules are modified externally: "+string(what), paths...)
		}
	}

	check.It(spec.ProxyIPVSPeriodicSync, "restores manually removed IPVS real servers in the periodic sync",
		func(ctx context.Context, net *check.Network) { expectRepaired(ctx, net, candidate.DropRealServers) })

	check.It(spec.ProxyIPVSDesiredState, "stops sending traffic to a manually added IPVS real server after a sync",
		func(ctx context.Context, net *check.Network) { expectRepaired(ctx, net, candidate.AddRealServer) })

	check.It(spec.ProxyIPVSDesiredState, "removes a manually added IPVS virtual server after a sync",
		func(ctx context.Context, net *check.Network) {
			if net.PrimaryFamily() != corev1.IPv4Protocol {
				check.NeedOtherServiceCIDR("(IPv4)", "the check adds IPVS virtual servers for IPv4 only")
			}
			if net.Declared(spec.HostAccess) != "served" {
				check.LeaveUnjudged(check.ByImplementation, "a manually added virtual server is reachable only from host processes, and the host network is not served")
			}
			const tries = 5
			node, client := addIPVSNodeWithClient(ctx, net, candidate.ProxyConfiguration{SyncPeriod: shortSyncPeriod.String()})
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", check.WithFamilies(corev1.IPv4Protocol)))
			served := kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredBy(pods...), client, check.Host(node.Name))
			net.Expect(ctx, "the Service is created", served...)
			at := check.ServiceAddress(svc, kit.ExposedPort)
			twin := netip.AddrPortFrom(candidate.TwinAddress(at.Addr()), at.Port())
			by := check.Host(node.Name)
			for try := 0; ; try++ {
				check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.AddVirtualServer))
				if net.Send(ctx, candidate.Probe{From: by, To: twin, Protocol: corev1.ProtocolTCP})[0][0].Result == candidate.Answered {
					break
				}
				if try == tries {
					check.Abort("a virtual server was added %d times at %s but never responded", tries+1, twin)
				}
			}
			net.Expect(ctx, "a virtual server is added manually", append(served, check.Case{From: by, To: twin, Want: kit.TurnedAway()})...)
		})
})
