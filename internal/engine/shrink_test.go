package engine

import (
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result/bug"
)

func TestOnARealClockShrinkingCannotChangeTheExitCode(t *testing.T) {
	const must, otherMust, should = spec.ProxyClusterIPReachable, spec.ProxyAffinityClientIP, spec.ProxyTopologyHintsUsed
	for name, c := range map[string]struct {
		inRun, inCheck []spec.ID
		want           bool
	}{
		"nothing has failed":           {},
		"only SHOULDs have failed":     {inRun: []spec.ID{should}, inCheck: []spec.ID{should}},
		"another check failed a MUST":  {inRun: []spec.ID{otherMust}, want: true},
		"this check has failed a MUST": {inCheck: []spec.ID{should, otherMust}, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			defer func(old harness.Setup) { harness.Active = old }(harness.Active)
			harness.Active = harness.Setup{Failed: func() []spec.ID { return c.inRun }}
			stage := &Stage{scope: scope{testbed: &testbed{net: &check.Network{ControlPlane: &check.ControlPlane{}}}}, failedRequirements: c.inCheck}
			if got := stage.mayRaiseTo(bug.Level(must)); got != c.want {
				t.Errorf("shrinking may report a MUST: %t, want %t", got, c.want)
			}
		})
	}
}
