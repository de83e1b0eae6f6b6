package e2e

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// teller is what an assessment tells its outcome to: a *testing.T.
type teller interface {
	Helper()
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Skipf(format string, args ...any)
}

// tell tells what a check says of a requirement, on each Service range that it ran on.
func tell(t teller, r *report.Report, id spec.ID, name string) {
	t.Helper()
	results, judged := 0, false
	var skipped []string
	for i := range r.Checks {
		c := &r.Checks[i]
		if c.Check != name {
			continue
		}
		results++
		switch on := c.VerdictOn(id); on {
		case check.NotJudged, check.NotApplicable:
			if why := fmt.Sprintf("%s: %s", words.Result(on), c.Line()); !slices.Contains(skipped, why) {
				skipped = append(skipped, why)
			}
		case check.Conformant:
			judged = true
		default:
			judged = true
			tellUnmet(t, c, id, on)
		}
	}
	for _, x := range r.UnexpectedPasses {
		if judged && x.Requirement == id && (x.Check == "" || spec.MatchesCheck(spec.Glob(x.Check), name)) {
			t.Errorf("a known deviation did not occur; update the list: %s", x.Reason)
		}
	}
	switch {
	case results == 0 && r.Interrupted:
		t.Errorf("inconclusive: the run was interrupted before this check")
	case results == 0:
		t.Errorf("inconclusive: the run has no result for this check")
	case len(skipped) > 0 && judged:
		t.Logf("on another Service CIDR %s", strings.Join(skipped, "\n"))
	case len(skipped) > 0:
		t.Skipf("%s", strings.Join(skipped, "\n"))
	}
}

// tellUnmet tells of a requirement that a check did not find met: its verdict on it is non-conformant, blocked or unknown.
func tellUnmet(t teller, c *report.CheckVerdict, id spec.ID, on check.Verdict) {
	t.Helper()
	level := spec.Default().Get(id).Level
	fail := t.Errorf
	if level != spec.Must {
		fail = t.Logf
	}
	switch {
	case on == check.NonConformant && c.KnownDeviation != nil:
		t.Logf("known deviation: %s: %s", c.Titled(), c.KnownDeviation.Reason)
	case on == check.NonConformant:
		var text strings.Builder
		(&report.Log{ShowKnownDeviations: true}).Write(&text, c)
		fail("failed (%s)\n%s", level, strings.TrimRight(text.String(), "\n"))
	case on == check.Blocked:
		fail("%s (%s): %s: it depends on a failed requirement: %s", words.Result(c.ResultOn(id)), level, c.Titled(), plaintext.List(c.BlockedBy[id]))
	case c.Failure != nil:
		fail("inconclusive (%s): %s: the check stopped at an earlier failed assertion: %s", level, c.Titled(), c.Line())
	case c.Interrupted():
		t.Errorf("inconclusive: %s: the run was interrupted", c.Titled())
	default:
		t.Errorf("inconclusive: %s: there is a problem in the test environment: %s", c.Titled(), c.Reason)
	}
}
