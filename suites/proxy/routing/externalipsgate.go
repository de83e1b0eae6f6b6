package routing

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("the feature gate AllowServiceExternalIPs", func() {
	check.It(spec.ProxyExternalIPsGate, "serves every address except external IPs when the AllowServiceExternalIPs feature gate is off", check.Claiming(spec.FeatureExternalIPs),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{FeatureGates: map[string]bool{"AllowServiceExternalIPs": false}})
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
			svc, addresses := kit.ExposeOutside(ctx, net, "app")
			external := addresses[0]
			each := check.AnsweredByEach(pods...)
			net.Expect(ctx, "the Service is created", slices.Concat(
				kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), each, client, check.Host(node.Name)),
				kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, each),
				kit.ToOutside(addresses[1:], each, check.Outside(node.Name), client),
				kit.EachWay(kit.ExposedAt(external), each, check.Outside(net.Node(0))), // through a node that has the gate enabled
				kit.Once(kit.EachWay(kit.ExposedAt(external), check.Unanswered(), check.Outside(node.Name), client)))...)
		})
})
