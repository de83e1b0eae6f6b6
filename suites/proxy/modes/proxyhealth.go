package modes

import (
	"context"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/insist"
)

var _ = ginkgo.Describe("the health of the proxy", func() {
	check.It(spec.ProxyHealthz, "fails /healthz only while the node is marked for deletion, and keeps /livez healthy",
		check.Versions(">=1.30"), // the KubeProxyDrainingTerminatingNodes feature gate is off by default in earlier releases
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			s := createSwitchableServiceAndWait(ctx, net, "app", node.Name)
			healthy := kit.HealthOf(net, node, http.StatusOK, http.StatusOK)
			for range 3 {
				s.switchEndpoint(ctx)
				net.Expect(ctx, "an endpoint is replaced", append(healthy, s.currentEndpointCase(node.Name))...)
			}
			patch := func(content string) {
				ginkgo.GinkgoHelper()
				check.Must(insist.Patch(ctx, net.Client().CoreV1().Nodes(), node.Name, types.MergePatchType, content))
			}
			patch(kit.DrainTaint)
			serves := check.About(spec.ProxyNodeDrainHealth, s.currentEndpointCase(node.Name))
			net.Expect(ctx, "the node is marked for removal", append(kit.HealthOf(net, node, http.StatusServiceUnavailable, http.StatusOK), serves...)...)
			patch(`{"spec":{"taints":null}}`)
			net.Expect(ctx, "the node is no longer marked for removal", append(healthy, s.currentEndpointCase(node.Name))...)
		})

	check.It(spec.ProxyHealthz, "returns 503 from /healthz while the proxy cannot apply a change, and 200 once it can", check.Needs(spec.NFTablesMode),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.NFTables, SyncPeriod: shortSyncPeriod.String()})
			s := createSwitchableServiceAndWait(ctx, net, "app", node.Name)
			healthz := func(code int) check.Case { return kit.HealthOf(net, node, code, code)[0] }
			net.Expect(ctx, "the Service is created", healthz(http.StatusOK))
			check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.BlockRules))
			s.switchEndpoint(ctx)
			net.Expect(ctx, "an endpoint is replaced while the proxy cannot write rules", healthz(http.StatusServiceUnavailable))
			check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.FlushRules))
			net.Expect(ctx, "the proxy can write rules again", healthz(http.StatusOK), s.currentEndpointCase(node.Name))
		})
})
