package routing

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// extraServiceCIDRs are the ranges to add as a ServiceCIDR. They are reserved for documentation (RFC 5737, RFC 3849) and unused by other checks.
var extraServiceCIDRs = map[corev1.IPFamily]netip.Prefix{
	corev1.IPv4Protocol: netip.MustParsePrefix("192.0.2.32/28"), corev1.IPv6Protocol: netip.MustParsePrefix("2001:db8:cd::/124"),
}

var _ = ginkgo.Describe("an added ServiceCIDR", func() {
	// This check runs alone. Otherwise the Services of concurrent checks would get cluster IPs from the added CIDR.
	check.It(spec.ProxyAddedServiceCIDR, "serves a Service whose cluster IP is from a newly added ServiceCIDR", check.Alone(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			added := extraServiceCIDRs[net.PrimaryFamily()]
			if !net.ServiceCIDRPool().Allows(added) {
				added = ranges.SpareCIDRs(ctx, net.ControlPlane, 4)[0]
			}
			net.AddServiceCIDR(ctx, added.String())
			// Retry until the API server allocates from the new CIDR. If it never does, net.Change below finds no Service and aborts the check.
			net.Poll(ctx, check.ConvergenceBound, func() bool {
				return net.Create(ctx, kit.Exposed("app", check.WithClusterIP(added.Addr().Next().Next().String()))).Accepted()
			})
			svc := net.Change(ctx, "app", "{}")
			net.Expect(ctx, "a Service gets a cluster IP from the added ServiceCIDR "+added.String(),
				kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), slices.Concat(clients, kit.Hosts(net))...)...)
		})
})
