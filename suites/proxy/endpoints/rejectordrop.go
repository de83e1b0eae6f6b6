package endpoints

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// expectAsDeclared asserts that the cases get no answer, and then that they are rejected or dropped as declared. An answer fails
// the given requirement instead.
func expectAsDeclared(ctx context.Context, net *check.Network, declared string, requirement spec.ID, cases func(check.Want) []check.Case) {
	ginkgo.GinkgoHelper()
	kit.Settled(ctx, net, check.Host(net.Node(1)))
	unanswered := check.About(requirement, net.WithinClaims(cases(kit.TurnedAway())...)...)
	for _, outcomes := range net.Expect(ctx, "the Service is created", unanswered...) {
		if outcomes == nil {
			return
		}
	}
	check.Deciding(func() { net.Expect(ctx, "the Service is created", kit.Once(cases(net.NoEndpoints(declared)))...) }, spec.ProxyRejectOrDropDeclared)
}

var _ = ginkgo.Describe("traffic that reaches no endpoint", func() {
	for _, c := range []struct {
		what        string
		declaration spec.Declarable
		requirement spec.ID // fails if an endpoint answers
		service     check.ServiceOption
		port        int32
	}{
		{"to a Service without endpoints", spec.NoEndpoints, spec.ProxyEqualPortsSeparate, kit.WithoutSelector(), kit.ExposedPort},
		{"to an unused port of a cluster IP", spec.UnusedPort, spec.ProxyCapturesPort, kit.Selecting("app"), kit.ExposedPort + 1},
		{"on a node without endpoints with internalTrafficPolicy Local", spec.InternalLocalWithoutEndpoints, spec.ProxyInternalLocalDrops, kit.InternalLocal, kit.ExposedPort},
	} {
		check.It(spec.ProxyRejectOrDropDeclared, "rejects or drops traffic "+c.what+", as declared", check.MayFail(c.requirement), check.Claiming(spec.Default().Get(c.requirement).Feature),
			func(ctx context.Context, net *check.Network) {
				declared := kit.NeedDeclared(net, c.declaration)
				net.Backends(ctx, "app", net.Node(0))
				client := net.ClientPod(ctx, net.Node(1))
				svc := net.Expose(ctx, kit.Exposed("app", c.service))
				expectAsDeclared(ctx, net, declared, c.requirement, func(want check.Want) []check.Case {
					return kit.EachWay(check.ServiceAddress(svc, c.port), want, client, check.Host(net.Node(1)))
				})
			})
	}

	check.It(spec.ProxyRejectOrDropDeclared, "rejects or drops traffic on a node without endpoints with externalTrafficPolicy Local, as declared",
		check.MayFail(spec.ProxyExternalLocalDrops), check.Claiming(spec.Default().Get(spec.ProxyExternalLocalDrops).Feature), check.Needs(spec.ExternalClient),
		func(ctx context.Context, net *check.Network) {
			declared := kit.NeedDeclared(net, spec.ExternalLocalWithoutEndpoints)
			net.Backends(ctx, "app", net.Node(0))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.ExternalLocal)
			expectAsDeclared(ctx, net, declared, spec.ProxyExternalLocalDrops, func(want check.Want) []check.Case {
				return kit.Arrivals(net, 1, svc, addresses, want)
			})
		})
})
