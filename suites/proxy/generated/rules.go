package generated

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
)

var _ = ginkgo.Describe("the traffic rules", func() {
	const everywhere = ", whatever else a Service has and however it got there"
	const slice = ", beside most values of the other fields"
	for _, c := range []struct {
		requirement spec.ID
		title       string
		rule        *coverage.Rule
	}{
		{spec.ProxyAffinityClientIP, "keeps each client on one pod with sessionAffinity ClientIP", coverage.AffinityRule},
		{spec.ProxyInternalLocalNodeEndpoints, "applies internalTrafficPolicy Local", coverage.InternalLocalRule},
		{spec.ProxyExternalLocalNodeEndpoints, "applies externalTrafficPolicy Local, with its source IP and health check", coverage.ExternalLocalRule},
	} {
		check.It(c.requirement, "generated: "+c.title+everywhere, engine.Diagnosing, check.Long(), check.Backends(5), func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.RunPlan(ctx, c.requirement, st.Planner(c.rule).Scenarios())
		})
		check.It(c.requirement, "generated: "+c.title+slice, engine.Diagnosing, check.Backends(5), func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.RunPlan(ctx, c.requirement, st.Planner(c.rule).FirstSlice())
		})
		check.It(c.requirement, "generated: "+c.title+", with three and four endpoints on a node", engine.Diagnosing, check.Backends(4), func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.UseTwoNodes()
			st.RunPlan(ctx, c.requirement, st.Planner(c.rule).Crowded())
		})
	}

	check.It(spec.ProxyAffinityTimeout, "generated: keeps session affinity for timeoutSeconds and no longer"+everywhere, engine.Diagnosing, check.Long(), check.Backends(5),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewTimingStage(net)
			st.RunPlan(ctx, spec.ProxyAffinityTimeout, st.Planner(coverage.TimeoutRule).Scenarios())
		})

	check.It(spec.ProxyAffinityTimeout, "generated: keeps session affinity for timeoutSeconds and no longer"+slice, engine.Diagnosing, check.Backends(5),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewTimingStage(net)
			st.RunPlan(ctx, spec.ProxyAffinityTimeout, st.Planner(coverage.TimeoutRule).FirstSlice())
		})

	check.It(spec.ProxyAffinityTimeout, "generated: keeps session affinity for each timeout from 10 to 180 seconds and no longer, on every kind of path", check.Backends(4),
		check.MayFail(spec.ProxyAffinityTimeoutDefault), engine.Diagnosing, check.Long(),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewTimingStage(net)
			st.RunPlan(ctx, spec.ProxyAffinityTimeout, st.Lifecycle().Ladder(st.SupportsAll))
		})
})

var _ = ginkgo.Describe("generated scenarios", func() {
	check.It(spec.ProxyAffinityTimeout, "generated: expires session affinity for pairs of field values", check.Long(), engine.Diagnosing, check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			st := engine.NewStage(net)
			scenarios, err := st.Lifecycle().Expiring(st.SupportsAll)
			check.Must(err)
			st.RunScenarios(ctx, scenarios, len(scenarios), 0, "")
		})
})
