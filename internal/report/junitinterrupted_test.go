package report

import (
	"bytes"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestWhatAFailureCutsOffIsSkippedInJUnit(t *testing.T) {
	undecided := func(id spec.ID, reason verdict.Reason) result.Result {
		r := resultOf(id, "b", result.Unknown)
		r.Outcomes = []result.Outcome{{Requirement: id, State: verdict.Inconclusive, Reason: reason}}
		return r
	}
	failed, cutOff := resultOf(spec.APIPortNamesUnique, "a", result.NonConformant), undecided(spec.AllocUnique, verdict.Interrupted)
	for name, c := range map[string]struct {
		results          []result.Result
		ended            []EndedProgram
		failures, errors bool
	}{
		"after a failure":          {[]result.Result{failed, cutOff}, nil, true, false},
		"without a failure":        {[]result.Result{cutOff}, nil, false, true},
		"beside an undecided MUST": {[]result.Result{failed, undecided(spec.AllocUnique, verdict.SetupFailed)}, nil, true, true},
		"after a crash":            {[]result.Result{failed, cutOff}, []EndedProgram{{Program: "proxy"}}, true, true},
	} {
		r := Build(Run{Planned: 9, Interrupted: true, Ended: c.ended}, c.results)
		for _, render := range []func() ([]byte, error){r.JUnit, r.RequirementsJUnit} {
			data, err := render()
			if err != nil || bytes.Contains(data, []byte("<failure ")) != c.failures || bytes.Contains(data, []byte("<error ")) != c.errors {
				t.Errorf("%s: error %v\n%.3000s", name, err, data)
			}
		}
	}
}
