package disturbance

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

func TestWhichVerdictsAPlanMayChange(t *testing.T) {
	for _, c := range []struct {
		level                   spec.Level
		verdict                 result.Verdict
		variants, faulty, wrong bool
	}{
		{spec.Must, result.Conformant, true, false, false},
		{spec.Must, result.NotApplicable, true, false, false},
		{spec.Must, result.NotJudged, true, false, true},
		{spec.Must, result.Unknown, true, false, true},
		{spec.Should, result.NonConformant, true, false, false},
		{spec.Should, result.NonConformant, false, false, true},
		{spec.Must, result.Conformant, true, true, true}, // the fault was not detected
	} {
		passedWith := func(v result.Verdict) *report.Report {
			return &report.Report{Verdict: result.Conformant, Requirements: []report.RequirementVerdict{{ID: spec.AllocUnique, Level: c.level, Verdict: v}}}
		}
		if got := wrongVerdicts(passedWith(result.Conformant), passedWith(c.verdict), c.variants, c.faulty); len(got) > 0 != c.wrong {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
