package baselines

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const (
	setSize = 5
	// sixthTries is how many further faults are tried with a set, until one fails a case that passed.
	sixthTries = 16
)

// InTraffic returns the faults of the proxy suite.
func InTraffic(faults []*fault.Fault) []*fault.Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault.Fault) bool { return suiteOf(f) != "proxy" })
}

func (t *Trial) reached(faults []*fault.Fault) []*fault.Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault.Fault) bool { return t.Unreached[f] })
}

// Sets tries the baselines of n random sets of traffic faults, and reports whether they met the thresholds.
func (t *Trial) Sets(ctx context.Context, n int) (ok bool, err error) {
	var red tally
	for draw := uint64(0); len(t.entries) < n; draw++ {
		faults := t.reached(InTraffic(Shuffled(t.Seed<<16 + draw)))
		var names []string
		for _, f := range faults[:setSize] {
			names = append(names, f.Name)
		}
		s := subject{fmt.Sprint("set-", draw), "proxy", strings.Join(names, ",")}
		failed, err := t.record(ctx, s, 0)
		if err == nil && failed {
			if err = t.repeat(ctx, s, 1); err == nil {
				err = t.addSixth(ctx, s, faults[setSize:][:sixthTries], &red)
			}
			fmt.Fprintln(t.Out)
		}
		if err != nil {
			return false, fmt.Errorf("%s: %w", s.faults, err)
		}
		if int(draw) > 10*(len(t.entries)+2) {
			return false, errNoFailure
		}
	}
	t.printEntries()
	fmt.Fprintf(t.Out, "green on another seed: %s\nred with a sixth fault: %s\n", t.stable, red)
	return t.stable.atLeast(94) && red.atLeast(96), nil
}

func (t *Trial) addSixth(ctx context.Context, s subject, others []*fault.Fault, red *tally) error {
	before, err := t.open(s, "0")
	if err != nil {
		return err
	}
	without, err := t.open(s, "1")
	if err != nil {
		return err
	}
	for _, f := range others {
		if fails, err := t.failsAlone(ctx, f); err != nil {
			return err
		} else if !fails { // a run with the five others takes much longer
			continue
		}
		code, err := t.runUntilRed(ctx, s.with(f), "sixth", f, t.baseline(s))
		if err != nil {
			return err
		} else if code == report.ExitUsage {
			continue
		}
		with, err := t.open(s, "sixth")
		if err != nil {
			return err
		}
		if _, reported := newlyBroken(before, without, with); !reported && code == report.ExitNonConformant { // it stopped at another failure
			if code, err = t.run(ctx, s.with(f), "sixth", 1, "--expectations", t.baseline(s)); err == nil {
				with, err = t.open(s, "sixth")
			}
			if err != nil {
				return err
			}
		}
		if broke, reported := newlyBroken(before, without, with); broke {
			red.add(reported)
			fmt.Fprintf(t.Out, "; with %s exit %d, reported: %t", f.Name, code, reported)
			return nil
		}
	}
	fmt.Fprint(t.Out, "; no sixth fault failed a case that had passed")
	return nil
}

// newlyBroken reports whether an added fault fails a MUST in a check or kind of case that passed before, and that did
// not fail without the fault on the same seed. reported is true if the baseline does not cover such a failure.
func newlyBroken(before, without, with *report.Report) (broke, reported bool) {
	kinds, checks := map[bug.Facts]bool{}, map[string]bool{}
	kindOf := func(f bug.Facts) bug.Facts { return bug.Facts{When: f.When, From: f.From, To: f.To} }
	for _, c := range before.Checks {
		checks[c.Check] = c.Verdict == check.Conformant
		for _, p := range c.Passed.List() {
			kinds[bug.Facts{When: p.When, From: p.From, To: p.To}] = true
		}
	}
	eachFailure(slices.Concat(before.Checks, without.Checks), func(c *report.CheckVerdict, o *check.Outcome) {
		checks[c.Check] = false
		for _, f := range o.Facts(false) {
			kinds[kindOf(f)] = false
		}
	})
	eachFailure(with.Checks, func(c *report.CheckVerdict, o *check.Outcome) {
		if isMust(o.Requirement) && (checks[c.Check] || slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool { return kinds[kindOf(f)] })) {
			broke, reported = true, reported || c.For(o.Requirement).KnownDeviation == nil
		}
	})
	return broke, reported
}

func isMust(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }

func eachFailure(checks []report.CheckVerdict, f func(*report.CheckVerdict, *check.Outcome)) {
	for i := range checks {
		for _, o := range checks[i].Outcomes {
			if o.State == verdict.Violated {
				f(&checks[i], &o)
			}
		}
	}
}

func (t *Trial) open(s subject, name string) (*report.Report, error) {
	return report.Open(filepath.Join(t.Dir, s.dir, name))
}
