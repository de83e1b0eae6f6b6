package policies

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("the shares of endpoints", func() {
	check.It(spec.ProxyInternalClusterAllEndpoints, "spreads connections evenly over the endpoints of Services with three and with seven endpoints", check.Backends(6),
		func(ctx context.Context, net *check.Network) {
			a, b, c := net.Node(0), net.Node(1), net.Node(2)
			seven := net.Backends(ctx, "seven", a, b, c, a, b, c, a)
			three := net.Backends(ctx, "three", a, b, c)
			client := net.ClientPod(ctx, b)
			few, many := net.Expose(ctx, kit.Exposed("three")), net.Expose(ctx, kit.Exposed("seven"))
			net.Expect(ctx, "the Services are created",
				check.Case{From: client, To: check.ServiceAddress(few, kit.ExposedPort), Want: check.Equally(three...)},
				check.Case{From: client, To: check.ServiceAddress(many, kit.ExposedPort), Want: check.Evenly(seven...)})
		})
})
