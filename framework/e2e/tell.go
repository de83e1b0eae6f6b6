package e2e

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/glob"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// assessmentT is the part of *testing.T that an assessment reports to.
type assessmentT interface {
	Helper()
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Skipf(format string, args ...any)
}

// reportAssessment reports a check's verdict on a requirement, for each Service CIDR that the check ran on.
func reportAssessment(t assessmentT, r *report.Report, id spec.ID, name string) {
	t.Helper()
	results, tested := 0, false
	var skipped []string
	for i := range r.Checks {
		c := &r.Checks[i]
		if c.Check != name {
			continue
		}
		results++
		switch verdict := c.VerdictOn(id); verdict {
		case result.NotJudged, result.NotApplicable:
			if why := fmt.Sprintf("%s: %s", words.Result(verdict), c.Line()); !slices.Contains(skipped, why) {
				skipped = append(skipped, why)
			}
		case result.Conformant:
			tested = true
		default:
			tested = true
			reportUnmetVerdict(t, c, id, verdict)
		}
	}
	for _, x := range r.UnexpectedPasses {
		if tested && x.Requirement == id && (x.Check == "" || glob.Compile(x.Check)(name)) {
			t.Errorf("a known deviation did not occur; update the list: %s", x.Reason)
		}
	}
	switch {
	case results == 0 && r.Interrupted:
		t.Errorf("inconclusive: the run was interrupted before this check")
	case results == 0:
		t.Errorf("inconclusive: the run has no result for this check")
	case len(skipped) > 0 && tested:
		t.Logf("on another Service CIDR %s", strings.Join(skipped, "\n"))
	case len(skipped) > 0:
		t.Skipf("%s", strings.Join(skipped, "\n"))
	}
}

// reportUnmetVerdict reports a requirement that failed or was inconclusive, with its probable cause if it has one.
func reportUnmetVerdict(t assessmentT, c *report.CheckVerdict, id spec.ID, verdict result.Verdict) {
	t.Helper()
	level := spec.Default().Get(id).Level
	fail := t.Errorf
	if level != spec.Must && c.Effect != result.NonConformant { // with an expectations file, any level fails
		fail = t.Logf
	}
	switch {
	case verdict == result.NonConformant && c.KnownDeviation != nil:
		t.Logf("known deviation: %s: %s", c.DisplayName(), c.KnownDeviation.Reason)
	case len(c.BlockedBy[id]) > 0:
		fail("%s (%s): %s: probably because of %s", words.Result(verdict), level, c.DisplayName(), plaintext.List(c.BlockedBy[id]))
	case verdict == result.NonConformant:
		var text strings.Builder
		(&report.Log{ShowKnownDeviations: true}).Write(&text, c)
		fail("failed (%s)\n%s", level, strings.TrimRight(text.String(), "\n"))
	case c.Failure != nil:
		fail("inconclusive (%s): %s: the check stopped at an earlier failed assertion: %s", level, c.DisplayName(), c.Line())
	case c.Interrupted():
		t.Errorf("inconclusive: %s: the run was interrupted", c.DisplayName())
	default:
		t.Errorf("inconclusive: %s: there is a problem in the test environment: %s", c.DisplayName(), c.Reason)
	}
}
