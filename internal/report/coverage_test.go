package report

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/result"
)

func TestCoverageTellsWhatEachReportJudgedAndWhyNot(t *testing.T) {
	row := func(name string, v result.Verdict, why, by string) CheckVerdict {
		return CheckVerdict{Result: result.Result{Check: name, Verdict: v, Reason: why, JudgedBy: by}}
	}
	lab := &Report{Checks: []CheckVerdict{
		row("a: fills", result.Conformant, "", ""), row("b: asks", result.NonConformant, "", ""), row("c: waits", result.NotApplicable, "no feature", ""),
	}}
	kind := &Report{Checks: []CheckVerdict{
		row("a: fills", result.NotJudged, "too large", "--slow"), row("a: fills", result.Conformant, "", ""), row("b: asks", result.NotJudged, "no data plane", "--agent-image"),
	}}
	text := CoverageMarkdown([]Covered{{"lab", lab}, {"kind", kind}})
	for _, want := range []string{
		"| checks tested | 2 | 1 |", "| checks not tested | 0 | 1 |", "| checks not applicable | 1 | 0 |", "| checks not selected | 0 | 1 |",
		"| a: fills | tested | tested |", "| b: asks | tested | 1 |", "| c: waits | (2) | – |", "1. no data plane (needs --agent-image)\n2. no feature\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "too large") {
		t.Errorf("a check that was decided on one range is not counted as judged:\n%s", text)
	}
}
