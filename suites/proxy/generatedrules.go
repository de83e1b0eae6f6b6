package proxy

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
)

var _ = ginkgo.Describe("the traffic rules", func() {
	const everywhere = ", whatever else a Service has and however it got there"
	for _, c := range []struct {
		requirement spec.ID
		title       string
		rule        *coverage.Rule
	}{
		{spec.ProxyAffinityClientIP, "keeps each client on one pod with sessionAffinity ClientIP", coverage.AffinityRule},
		{spec.ProxyInternalLocalNodeEndpoints, "applies internalTrafficPolicy Local", coverage.InternalLocalRule},
		{spec.ProxyExternalLocalNodeEndpoints, "applies externalTrafficPolicy Local, with its source IP and health check", coverage.ExternalLocalRule},
	} {
		check.It(c.requirement, "generated: "+c.title+everywhere, diagnosing, check.Long(), func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			st.runPlan(ctx, c.requirement, st.planner(c.rule).Scenarios())
		})
		check.It(c.requirement, "generated: "+c.title+", with three and four endpoints on a node", diagnosing, func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			st.env.Nodes[2] = st.env.Nodes[1]
			st.runPlan(ctx, c.requirement, st.planner(c.rule).Crowded())
		})
	}

	check.It(spec.ProxyAffinityTimeout, "generated: keeps session affinity for timeoutSeconds and no longer"+everywhere, diagnosing, check.Long(),
		func(ctx context.Context, net *check.Network) {
			st := newTimingStage(net)
			st.runPlan(ctx, spec.ProxyAffinityTimeout, st.planner(coverage.TimeoutRule).Scenarios())
		})

	check.It(spec.ProxyAffinityTimeout, "generated: keeps session affinity for each timeout from 10 to 180 seconds and no longer, on every kind of path",
		check.MayFail(spec.ProxyAffinityTimeoutDefault), diagnosing, check.Long(),
		func(ctx context.Context, net *check.Network) {
			st := newTimingStage(net)
			st.runPlan(ctx, spec.ProxyAffinityTimeout, st.lifecycle().Ladder(st.supportsAll))
		})
})

func (st *stage) planner(rule *coverage.Rule) *coverage.Planner {
	return &coverage.Planner{Lifecycle: st.lifecycle(), Rule: rule, Supported: st.supportsAll}
}

// runPlan creates the Services of a rule together, so that they share each wait.
func (st *stage) runPlan(ctx context.Context, rule spec.ID, plan []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	st.together = true
	st.runScenarios(ctx, plan, len(plan), 0, rule)
}
