package selftest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/catches"
)

// FindEscapes applies law 1 only to o.Setups, to find the faults that escape: those that break a claimed MUST and still pass.
func FindEscapes(ctx context.Context, o Options) (*Card, error) {
	ctx, s, stop := start(ctx, o)
	each(o.Setups, func(setup Setup) { s.trySetup(ctx, &setup) })
	return &s.card, stop()
}

// trySetup runs the faults that break a MUST that the setup claims. A known escape is retried only on request, and only
// with the checks of its requirements unless Complete is set.
func (s *session) trySetup(ctx context.Context, setup *Setup) {
	checks := byCost(setup.selection())
	if setup.Quick {
		checks = onlyQuick(checks)
	}
	faultless := s.runInParts(job{Setup: setup}, checks)
	if r := faultless.report(); !setup.passedBy(r) {
		s.fail(fmt.Errorf("%w in the setup %s: %s; %s", ErrUnsound, setup.Name, r.Verdict, firstFew(notPassed(r, true))))
	}
	each(filter(s.Faults, setup.concerns), func(f *fault.Fault) {
		key := catches.Key{Fault: f.Name, Setup: setup.Name}
		known := catches.Stored()[key]
		e, likely, line := known, cmp.Or(known.Check, s.catcher(f)), ""
		if s.Search {
			likely = s.catcher(f)
		}
		if known.Escape == "" || s.Search || s.Recheck {
			id, found := s.search(job{Faults: []string{f.Name}, Setup: setup, Until: &goal{FailsRun: true}}, f, checks, likely, known.Escape == "" || s.Complete)
			e = catches.Entry{Check: id}
			if id == "" {
				e.Escape = whyEscaped(found.report(), s.catcher(f))
			}
		}
		if e.Escape != "" && known.Escape == "" {
			line = fmt.Sprintf("NEW ESCAPE  %-44s in %s: %s", f.Name, setup.Name, e.Escape)
		}
		s.note(ctx, line, func(c *Card) {
			c.Table[key] = e
			if line != "" {
				c.NewEscapes = append(c.NewEscapes, f.Name+" ("+setup.Name+")")
			}
		})
	})
}

// passedBy reports whether a report has the verdict that a correct cluster gets in the setup.
func (s *Setup) passedBy(r *report.Report) bool {
	switch {
	case s.Quick:
		return r.ExitCode() == report.ExitConformant && r.PassesEveryBehavior()
	case s.Existing && !s.Certificate:
		return r.ExitCode() == report.ExitConformant
	}
	return r.Verdict == check.Conformant
}

// whyEscaped explains why the check that catches a fault on the reference misses it in a setup.
func whyEscaped(here *report.Report, catcher string) string {
	if slices.ContainsFunc(here.Checks, func(c report.CheckVerdict) bool { return c.Effect == check.Unknown }) {
		return "the run is inconclusive, and exits 2"
	}
	id, _, _ := strings.Cut(catcher, " ")
	for _, c := range here.Checks {
		switch {
		case spec.DefaultCheckNames().ID(c.Check) != id:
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
