package report

import (
	"bytes"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestWhatAFailureCutsOffIsSkippedInJUnit(t *testing.T) {
	undecided := func(id spec.ID, reason verdict.Reason) check.Result {
		r := result(id, "b", check.Unknown)
		r.Outcomes = []check.Outcome{{Requirement: id, State: verdict.Inconclusive, Reason: reason}}
		return r
	}
	failed, cutOff := result(spec.APIPortNamesUnique, "a", check.NonConformant), undecided(spec.AllocUnique, verdict.Interrupted)
	for name, c := range map[string]struct {
		results          []check.Result
		ended            []EndedProgram
		failures, errors bool
	}{
		"after a failure":          {[]check.Result{failed, cutOff}, nil, true, false},
		"without a failure":        {[]check.Result{cutOff}, nil, false, true},
		"beside an undecided MUST": {[]check.Result{failed, undecided(spec.AllocUnique, verdict.SetupFailed)}, nil, true, true},
		"after a crash":            {[]check.Result{failed, cutOff}, []EndedProgram{{Program: "proxy"}}, true, true},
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
