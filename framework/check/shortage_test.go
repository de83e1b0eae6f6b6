package check

import (
	"testing"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

// judgeCheck returns the result of a check of the given requirement that was in the state r when it ended.
func judgeCheck(t *testing.T, id spec.ID, r *running, state types.SpecState) (got *result.Result) {
	t.Helper()
	sink := harness.Active.Sink
	defer func() { harness.Active.Sink, current = sink, nil }()
	harness.Active.Sink = func(e result.Event) { got = e.Result }
	current, r.ctx, r.declared = r, t.Context(), &Declaration{Requirements: []spec.ID{id}}
	judge(types.SpecReport{State: state, Failure: types.Failure{FailureNodeType: types.NodeTypeIt, Message: "not met within 1m0s"}})
	return got
}

func TestUnderShortageOnlyAWrongResponseOfTheAPIServerFails(t *testing.T) {
	const id, short = spec.ProxyClusterIPReachable, "this machine was short of CPU"
	finding := func(id spec.ID) []Finding { return []Finding{{Requirement: id}} }
	for name, c := range map[string]struct {
		check *running
		want  result.Verdict
	}{
		"no shortage":              {&running{}, result.NonConformant},
		"a timeout":                {&running{shortage: short}, result.Unknown},
		"a timeout, then an error": {&running{shortage: short, unknown: "no pod", ledger: ledger{failures: finding(id)}}, result.Unknown},
		"a wrong response":         {&running{shortage: short, ledger: ledger{failures: finding(spec.APISpecPreserved)}}, result.NonConformant},
	} {
		if got := judgeCheck(t, id, c.check, types.SpecStateFailed); got.Verdict != c.want || c.check.shortage != "" && got.VerdictOn(id) != result.Unknown {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}
