package modes

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// expectNodePortAddresses adds a node, and sets its proxy's nodePortAddresses to what chooseAddresses returns. onPrimary and onSecondary
// say whether node ports must be served, or must not be served, on the node's primary and secondary IP.
func expectNodePortAddresses(ctx context.Context, net *check.Network, onPrimary, onSecondary bool, chooseAddresses func(primary, secondary netip.Addr) []string) {
	ginkgo.GinkgoHelper()
	node := net.AddNode(ctx, candidate.ProxyConfiguration{Absent: true})
	primary, secondary := kit.PrimaryOf(net, node), check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily())
	if !secondary.IsValid() {
		check.LeaveUnjudged("nodes with two addresses", "the nodes have only one address")
	}
	check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{NodePortAddresses: chooseAddresses(primary, secondary)}))
	app := net.Name("app")
	pods := net.Backends(ctx, app, net.Node(0), net.Node(1))
	svc := net.Expose(ctx, kit.Exposed(app, kit.OnNodePorts()))
	want := func(served bool) check.Want {
		if served {
			return check.AnsweredByEach(pods...)
		}
		return kit.TurnedAway()
	}
	net.Expect(ctx, "the Service is created", slices.Concat(
		kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), check.Host(node.Name)),
		kit.NodePortsAt(primary, node.Name, svc, want(onPrimary)),
		kit.NodePortsAt(secondary, node.Name, svc, want(onSecondary)))...)
}

var _ = ginkgo.Describe("nodePortAddresses", func() {
	check.It(spec.ProxyHealthCheckNodePortAddresses, "serves healthCheckNodePort only on node IPs within nodePortAddresses",
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Absent: true})
			primary, secondary := kit.PrimaryOf(net, node), check.AddressOf(node.SecondaryAddresses, net.PrimaryFamily())
			if !secondary.IsValid() {
				check.LeaveUnjudged("nodes with two addresses", "the nodes have only one address")
			}
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{NodePortAddresses: []string{kit.SingleAddress(secondary).String()}}))
			net.Backends(ctx, "app", net.Node(0), node.Name)
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			at := func(a netip.Addr, want check.Want) check.Case {
				return check.Case{From: check.Outside(node.Name), To: netip.AddrPortFrom(a, uint16(svc.Spec.HealthCheckNodePort)), Path: candidate.HealthCheckPath, Want: want}
			}
			net.Expect(ctx, "the Service is created", at(secondary, kit.Health(1)), at(primary, kit.NoHealth(svc)))
		})

	check.It(spec.ProxyNodePortAddresses, "serves node ports only on node IPs within nodePortAddresses", check.OwnNodes(2), check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, net *check.Network) {
			expectNodePortAddresses(ctx, net, false, true, func(_, secondary netip.Addr) []string { return []string{kit.SingleAddress(secondary).String()} })
			expectNodePortAddresses(ctx, net, true, true, func(primary, secondary netip.Addr) []string {
				return []string{kit.SingleAddress(primary).String(), kit.SingleAddress(secondary).String()}
			})
		})

	check.It(spec.ProxyNodePortAddresses, "serves node ports on every node IP when nodePortAddresses covers all addresses", check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, net *check.Network) {
			expectNodePortAddresses(ctx, net, true, true, func(_, _ netip.Addr) []string { return kit.Everywhere })
		})

	check.It(spec.ProxyNodePortAddresses, "serves node ports only on the primary node IP when nodePortAddresses is primary", check.Claiming(spec.FeatureNodePort), check.Versions(">=1.31"),
		func(ctx context.Context, net *check.Network) {
			expectNodePortAddresses(ctx, net, true, false, func(_, _ netip.Addr) []string { return []string{"primary"} })
		})
})
