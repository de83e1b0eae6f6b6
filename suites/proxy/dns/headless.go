package dns

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("a headless Service", func() {
	check.It(spec.ProxyHeadlessNotProxied, "does not proxy a headless Service and leaves its pods directly reachable",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			net.Expose(ctx, kit.Exposed("app", check.Headless(), kit.OnExternalIPs(external)))
			callers := append(kit.Outsiders(net), clients...)
			// A second, ordinary Service uses the same external IP on another port, to show that the IP itself is reachable.
			other := net.Expose(ctx, check.Service("other", kit.Selecting("app"), kit.OnExternalIPs(external),
				check.WithPorts(check.Port("", corev1.ProtocolTCP, 81, check.BackendPort))))
			cases := slices.Concat(
				kit.Once(kit.EachWay(kit.ExposedAt(external), check.NotBy(pods...), callers...)),
				kit.CaughtUp(ctx, net, pods[0], clients...))
			for _, c := range callers {
				cases = append(cases, check.Case{From: c, To: netip.AddrPortFrom(external, 81), Want: check.AnsweredBy(pods...)})
			}
			for _, c := range clients { // also probe the ordinary Service's cluster IP, which works even without support for external IPs
				cases = append(cases, check.Case{From: c, To: check.ServiceAddress(other, 81), Want: check.AnsweredBy(pods...)})
			}
			for _, pod := range pods {
				a := check.AddressOf(pod.Addresses, net.PrimaryFamily())
				cases = append(cases, slices.Concat(
					kit.EachWay(netip.AddrPortFrom(a, check.BackendPort), check.AnsweredBy(pod), clients...),
					kit.Once(kit.EachWay(kit.ExposedAt(a), check.NotBy(pods...), clients...)))...)
			}
			net.Expect(ctx, "a headless Service is created, and then others", cases...)
		})
})
