package state

import (
	"testing"
	"time"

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
	current, r.ctx, r.declared = r, t.Context(), &harness.Declaration{Requirements: []spec.ID{id}}
	NoteCases() // as Run does when the body ends
	Judge(types.SpecReport{State: state, Failure: types.Failure{FailureNodeType: types.NodeTypeIt, Message: "not met within 1m0s"}})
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

func TestProxiesKeepUpOnlyIfEveryChangeWasPrompt(t *testing.T) {
	before := harness.Active.MaxWait
	defer func() { harness.Active.MaxWait = before }()
	harness.Active.MaxWait = time.Minute
	for name, c := range map[string]struct {
		latencies []time.Duration
		want      bool
	}{
		"no change was seen":      {nil, false},
		"all were prompt":         {[]time.Duration{time.Second, 7 * time.Second}, true},
		"one was slow":            {[]time.Duration{time.Second, 20 * time.Second}, false},
		"a plain Service is lost": {[]time.Duration{time.Second, time.Minute}, false},
	} {
		if got := (&running{ledger: ledger{proxyLatencies: c.latencies}}).proxiesKeptUp(); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
