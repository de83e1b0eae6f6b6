package dns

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

// externalIPControls creates an ordinary Service with an external IP. The cases pass once the clients' nodes serve it, and so have seen all
// earlier Services, and show that external clients reach such an address.
func externalIPControls(ctx context.Context, net *check.Network, clients []candidate.Client) []check.Case {
	ginkgo.GinkgoHelper()
	external := net.ExternalAddress()
	other, pod := kit.Unrelated(ctx, net, "other", kit.OnExternalIPs(external))
	served := check.AnsweredBy(pod)
	return kit.Once(kit.Connections(append(kit.ToClusterIP(other, served, clients...), kit.EachWay(kit.ExposedAt(external), served, kit.Outsiders(net)...)...)))
}

var _ = ginkgo.Describe("a headless Service", func() {
	check.It(spec.ProxyHeadlessNotProxied, "does not proxy a headless Service and leaves its pods directly reachable",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			net.Expose(ctx, kit.Exposed("app", check.Headless(), kit.OnExternalIPs(external)))
			callers := append(kit.Outsiders(net), clients...)
			cases := append(kit.Once(kit.EachWay(kit.ExposedAt(external), check.NotBy(pods...), callers...)), externalIPControls(ctx, net, clients)...)
			for _, pod := range pods {
				a := check.AddressOf(pod.Addresses, net.PrimaryFamily())
				cases = append(cases, slices.Concat(
					kit.EachWay(netip.AddrPortFrom(a, check.BackendPort), check.AnsweredBy(pod), clients...),
					kit.Once(kit.EachWay(kit.ExposedAt(a), check.NotBy(pods...), clients...)))...)
			}
			net.Expect(ctx, "a headless Service is created, and then others", cases...)
			twin := net.Expose(ctx, kit.Exposed("twin", kit.Selecting("app")))
			net.Expect(ctx, "an ordinary Service selects the same pods", kit.Once(kit.Connections(kit.ToClusterIP(twin, check.AnsweredBy(pods...), clients...)))...)
		})
})
