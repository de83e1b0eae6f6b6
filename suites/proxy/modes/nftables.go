package modes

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
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

var _ = ginkgo.Describe("the nftables mode", func() {
	check.It(spec.ProxyNftablesUnusedPortRejected, "rejects traffic to a cluster IP port that the Service does not define in nftables mode",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app"))
			all := append(clients, check.Host(net.Node(0)), check.Outside(net.Node(1)))
			served := func(port int32) []check.Case {
				return kit.EachWay(check.ServiceAddress(svc, port), check.AnsweredBy(pods...), all...)
			}
			unused := func(port int32) []check.Case {
				return kit.EachWay(check.ServiceAddress(svc, port), check.ConnectionRefused(), all...)
			}
			net.Expect(ctx, "the Service is created", slices.Concat(served(kit.ExposedPort), unused(81), unused(check.BackendPort))...)
			moved := fmt.Sprintf(`[{"name":"tcp","protocol":"TCP","port":81,"targetPort":%[1]d},{"name":"udp","protocol":"UDP","port":81,"targetPort":%[1]d}]`,
				check.BackendPort)
			net.Change(ctx, svc.Name, `{"spec":{"ports":`+moved+`}}`)
			net.Expect(ctx, "its ports change", slices.Concat(served(81), unused(kit.ExposedPort))...)
		})

	check.It(spec.ProxyNftablesFailedUpdateFull, "restores all Services after the next change when its nftables table is deleted",
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.NFTables, SyncPeriod: shortSyncPeriod.String()})
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
			served := func(svc *corev1.Service) []check.Case {
				each := check.AnsweredByEach(pods...)
				return append(kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), each, client, check.Host(node.Name)), kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, each)...)
			}
			before := net.Expose(ctx, kit.Exposed("before", kit.Selecting("app"), kit.OnNodePorts()))
			net.Expect(ctx, "a Service is created", served(before)...)
			check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.FlushRules))
			after := net.Expose(ctx, kit.Exposed("after", kit.Selecting("app"), kit.OnNodePorts()))
			net.ExpectWithin(ctx, "the nftables table is deleted externally, and another Service is created", ruleRepairTimeout, append(served(before), served(after)...)...)
		})

	check.It(spec.ProxyNftablesUnallocatedAddressDropped, "drops traffic to an unallocated IP in the Service CIDR in nftables mode",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0))
			a := net.FreeClusterIPs(ctx, net.PrimaryFamily(), 1)[0]
			free := kit.Once(kit.EachWay(netip.AddrPortFrom(a, kit.ExposedPort), check.Dropped(), clients[0], check.Host(net.Node(1)), check.Outside(net.Node(2))))
			net.Expect(ctx, "no Service has "+a.String(), free...)
			if kit.Allocated(ctx, net)[a.String()] {
				check.Abort("%s was allocated to an unrelated Service in the meantime", a)
			}
			svc := net.Expose(ctx, kit.Exposed("app", check.WithClusterIP(a.String())))
			net.Expect(ctx, "a Service gets "+a.String(),
				kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredBy(pods...), clients[0], check.Host(net.Node(1)))...)
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "the Service is deleted", free...)
		})

	check.It(spec.ProxyNftablesUnallocatedRangeAdded, "drops traffic to an unallocated IP in a newly added ServiceCIDR in nftables mode",
		func(ctx context.Context, net *check.Network) {
			client := net.ClientPod(ctx, net.Node(0))
			kit.Settled(ctx, net, kit.Hosts(net)...) // let the proxies finish starting: their initial full syncs would hide a missed ServiceCIDR event
			added := netip.MustParsePrefix("10.97.0.9/32")
			if net.PrimaryFamily() == corev1.IPv6Protocol {
				added = netip.MustParsePrefix("fd00:10:97::9/128")
			}
			net.AddServiceCIDR(ctx, added.String())
			net.Expect(ctx, "a ServiceCIDR adds "+added.String(), kit.Once(kit.EachWay(netip.AddrPortFrom(added.Addr(), kit.ExposedPort), check.Dropped(),
				client, check.Host(net.Node(1)), check.Outside(net.Node(2))))...)
		})

	check.It(spec.ProxyNftablesNodePortsPrimary, "serves node ports only on the primary node IP by default, and not on loopback, in nftables mode", check.OwnNodes(2), check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			serves := func(what string, p candidate.ProxyConfiguration, onSecondary check.Want) {
				ginkgo.GinkgoHelper()
				node := net.AddNode(ctx, p)
				cases := kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.AnsweredByEach(pods...))
				if secondary := check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily()); secondary.IsValid() {
					cases = append(cases, kit.NodePortsAt(secondary, node.Name, svc, onSecondary)...)
				}
				if net.PrimaryFamily() == corev1.IPv4Protocol {
					cases = append(cases, check.Case{From: check.Host(node.Name), To: kit.OnLoopback(uint16(svc.Spec.Ports[0].NodePort)), Want: kit.TurnedAway()})
				}
				net.Expect(ctx, what, cases...)
			}
			serves("a node is added whose proxy has nodePortAddresses unset", candidate.ProxyConfiguration{Mode: environment.NFTables}, kit.TurnedAway())
			serves("a node is added whose proxy has nodePortAddresses covering all addresses", candidate.ProxyConfiguration{Mode: environment.NFTables, NodePortAddresses: kit.Everywhere},
				check.AnsweredByEach(pods...))
		})
})
