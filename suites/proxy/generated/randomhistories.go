package generated

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
)

var _ = ginkgo.Describe("generated histories", func() {
	check.It(spec.ProxyServicesIndependent, "generated: serves every Service while others with similar names and addresses change", engine.Diagnosing, engine.DiagnosingHistories, check.Long(),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.RunHistories(ctx, st.World().Colliding(net.Rand()))
		})

	check.It(spec.ProxyServicesIndependent, "explored: serves every Service in random histories", engine.Searching("traffic"), check.MayFail(spec.ProxyHealthCheckPortCloses),
		func(ctx context.Context, net *check.Network) { engine.NewStage(net).Search(ctx) })

	check.It(spec.ProxyAffinityTimeout, "explored: keeps session affinity for timeoutSeconds and no longer in random histories", engine.Searching("affinity timeouts"),
		check.MayFail(spec.ProxyAffinityTimeoutDefault), func(ctx context.Context, net *check.Network) { engine.NewTimingStage(net).Search(ctx) })

	check.It(spec.ProxyServiceRemoved, "generated: serves a cluster IP each time that it passes from a deleted Service to a new one", engine.Diagnosing, engine.DiagnosingHistories,
		check.Disruptive("it keeps requesting cluster IPs that it has just released"),
		func(ctx context.Context, net *check.Network) {
			engine.NewStage(net).RunRaces(ctx)
		})

	check.It(spec.ProxyClusterIPOnEveryNode, "generated: serves every Service on a node that changes, and whose proxy restarts", engine.Diagnosing, engine.DiagnosingHistories,
		check.Also(spec.ProxyNodePortEveryNode), check.Needs(spec.OwnNodes), check.Long(),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.AddNode(ctx)
			st.RunHistories(ctx, st.World().NodeEvents(net.Rand()))
		})
})
