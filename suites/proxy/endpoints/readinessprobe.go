package endpoints

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("a pod whose readiness probe fails", func() {
	check.It(spec.ProxyUnreadyEndpointAvoided, "stops sending traffic to a pod while its readiness probe fails", check.Needs(spec.Kubelet, spec.EndpointControllers),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app"))
			client := net.ClientPod(ctx, net.Node(0))
			among := func(ready ...candidate.Pod) []check.Case {
				return kit.ClusterIPCalls(svc, kit.ExactlyBy(len(pods), ready...), client, check.Host(net.Node(1)))
			}
			net.Expect(ctx, "the Service is created", among(pods...)...)
			net.AnswerReadiness(ctx, pods[0], false)
			net.Expect(ctx, "the readiness probe of a pod fails", among(pods[1])...)
			net.AnswerReadiness(ctx, pods[0], true)
			net.Expect(ctx, "the readiness probe succeeds again", among(pods...)...)
		})
})
