package disturbance

import (
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
)

func TestWhichVerdictsAPlanMayChange(t *testing.T) {
	for _, c := range []struct {
		level                   spec.Level
		verdict                 check.Verdict
		variants, faulty, wrong bool
	}{
		{spec.Must, check.Conformant, true, false, false},
		{spec.Must, check.NotApplicable, true, false, false},
		{spec.Must, check.NotJudged, true, false, true},
		{spec.Must, check.Unknown, true, false, true},
		{spec.Should, check.NonConformant, true, false, false},
		{spec.Should, check.NonConformant, false, false, true},
		{spec.Must, check.Conformant, true, true, true}, // the fault was not detected
	} {
		passedWith := func(v check.Verdict) *report.Report {
			return &report.Report{Verdict: check.Conformant, Requirements: []report.RequirementVerdict{{ID: spec.AllocUnique, Level: c.level, Verdict: v}}}
		}
		if got := wrongVerdicts(passedWith(check.Conformant), passedWith(c.verdict), c.variants, c.faulty); len(got) > 0 != c.wrong {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
