package selftest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// FindEscapes tests only o.Setups, to find the faults that escape there: they break a claimed MUST, but the run does not fail.
func FindEscapes(ctx context.Context, o Options) (*Card, error) {
	ctx, s, stop := startSession(ctx, o)
	forEachConcurrently(o.Setups, func(setup Setup) { s.testSetup(ctx, &setup) })
	return &s.card, stop()
}

// testSetup imitates one way of running the suite (a Setup), and injects each fault that such a run should catch. A fault that catches.tsv
// lists as missed is retried only with Search or Recheck, and then only with the checks of its requirements unless Complete is set.
func (s *session) testSetup(ctx context.Context, setup *Setup) {
	checks := checksByCost(setup.selection())
	if setup.Quick {
		checks = filterQuickChecks(checks)
	}
	faultless := s.runInParallel(job{Setup: setup}, checks)
	if r := faultless.report(); !setup.hasPassingVerdict(r) {
		s.fail(fmt.Errorf("%w in the setup %s: %s; %s", ErrUnsound, setup.Name, r.Verdict, joinFirstFew(describeNotPassed(r, true))))
	}
	forEachConcurrently(filter(s.Faults, setup.shouldCatch), func(f *fault.Fault) {
		key := catches.Key{Fault: f.Name, Setup: setup.Name}
		known := catches.Stored()[key]
		e, likelyID, line := known, cmp.Or(known.Check, s.catchingCheckID(f)), ""
		if s.Search {
			likelyID = s.catchingCheckID(f)
		}
		if known.Escape == "" || s.Search || s.Recheck {
			id, found := s.findCatchingCheck(job{Faults: []string{f.Name}, Setup: setup, Until: &stopCondition{FailsRun: true}}, f, checks, likelyID, known.Escape == "" || s.Complete)
			e = catches.Entry{Check: id}
			if id == "" {
				e.Escape = whyEscaped(found.report(), s.catchingCheckID(f))
			}
		}
		if e.Escape != "" && known.Escape == "" {
			line = fmt.Sprintf("NEW ESCAPE  %-44s in %s: %s", f.Name, setup.Name, e.Escape)
		}
		s.recordResult(ctx, line, func(c *Card) {
			c.Table[key] = e
			if line != "" {
				c.NewEscapes = append(c.NewEscapes, f.Name+" ("+setup.Name+")")
			}
		})
	})
}

// hasPassingVerdict reports whether r has the verdict that a correct cluster gets in this setup.
func (s *Setup) hasPassingVerdict(r *report.Report) bool {
	switch {
	case s.Quick:
		return r.ExitCode() == report.ExitConformant && r.PassesEveryBehavior()
	case s.Existing && !s.Certificate:
		return r.ExitCode() == report.ExitConformant
	}
	return r.Verdict == result.Conformant
}

// whyEscaped explains why a setup's run missed a fault. checkID names the check that catches the fault on the unrestricted reference implementation.
func whyEscaped(setupReport *report.Report, checkID string) string {
	if slices.ContainsFunc(setupReport.Checks, func(c report.CheckVerdict) bool { return c.Effect == result.Unknown }) {
		return "the run is inconclusive, and exits 2"
	}
	id, _, _ := strings.Cut(checkID, " ")
	for _, c := range setupReport.Checks {
		switch {
		case checkid.Of(c.Check) != id:
		case c.KnownDeviation != nil:
			return "Kubernetes shows the same symptom"
		case c.Failure != nil:
			return "only a SHOULD fails"
		case c.Reason != "":
			return strings.Join(strings.Fields(c.Reason), " ")
		case len(c.Omitted) > 0:
			return "its check passes with this Service CIDR, clock and claim, and without " + c.Omitted[len(c.Omitted)-1].Path
		default:
			return "its check passes with this Service CIDR, clock and claim"
		}
	}
	return "its check is not selected"
}

// EscapesYAML lists the faults that escape in each setup, with the reasons.
func (c *Card) EscapesYAML() (text []byte) {
	for _, s := range Setups() {
		text = fmt.Appendf(text, "%s:\n", s.Name)
		for _, f := range fault.All() {
			if why := c.Table[catches.Key{Fault: f.Name, Setup: s.Name}].Escape; why != "" {
				text = fmt.Appendf(text, "  %s: %q\n", f.Name, why)
			}
		}
	}
	return text
}
