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
	faultsPerSet = 5
	// maxSixthFaults is how many candidates are tried as the sixth fault of a set, to find one that breaks a case that passed with the first five.
	maxSixthFaults = 16
)

// InTraffic returns the faults of the proxy suite.
func InTraffic(faults []*fault.Fault) []*fault.Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault.Fault) bool { return suiteOf(f) != "proxy" })
}

func (t *Trial) faultsThatAffectChecks(faults []*fault.Fault) []*fault.Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault.Fault) bool { return t.Unreached[f] })
}

// Sets records a baseline for each of n random sets of five traffic faults. It reports whether enough pass on another seed and fail with a sixth fault.
func (t *Trial) Sets(ctx context.Context, n int) (ok bool, err error) {
	var caught successRate
	for draw := uint64(0); len(t.baselineSizes) < n; draw++ {
		faults := t.faultsThatAffectChecks(InTraffic(Shuffled(t.Seed<<16 + draw)))
		var names []string
		for _, f := range faults[:faultsPerSet] {
			names = append(names, f.Name)
		}
		s := faultyReference{fmt.Sprint("set-", draw), "proxy", strings.Join(names, ",")}
		failed, err := t.recordBaseline(ctx, s, 0)
		if err == nil && failed {
			if err = t.rerunWithOtherSeeds(ctx, s, 1); err == nil {
				err = t.testBaselineWithSixthFault(ctx, s, faults[faultsPerSet:][:maxSixthFaults], &caught)
			}
			fmt.Fprintln(t.Out)
		}
		if err != nil {
			return false, fmt.Errorf("%s: %w", s.faults, err)
		}
		if int(draw) > 10*(len(t.baselineSizes)+2) {
			return false, errNoFailure
		}
	}
	t.printBaselineSizes()
	fmt.Fprintf(t.Out, "green on another seed: %s\nred with a sixth fault: %s\n", t.rerunPassRate, caught)
	return t.rerunPassRate.reachesPercent(94) && caught.reachesPercent(96), nil
}

func (t *Trial) testBaselineWithSixthFault(ctx context.Context, s faultyReference, others []*fault.Fault, caught *successRate) error {
	before, err := t.openReport(s, "0")
	if err != nil {
		return err
	}
	without, err := t.openReport(s, "1")
	if err != nil {
		return err
	}
	for _, f := range others {
		if fails, err := t.faultIsCaughtAlone(ctx, f); err != nil {
			return err
		} else if !fails { // skip a fault that is not even caught alone, because a run with all six faults takes much longer
			continue
		}
		code, err := t.runUntilFailure(ctx, s.withFault(f), "sixth", f, t.baselinePath(s))
		if err != nil {
			return err
		} else if code == report.ExitUsage {
			continue
		}
		with, err := t.openReport(s, "sixth")
		if err != nil {
			return err
		}
		if _, reported := detectNewFailures(before, without, with); !reported && code == report.ExitNonConformant { // --fail-fast stopped at another failure, so rerun in full
			if code, err = t.run(ctx, s.withFault(f), "sixth", 1, "--expectations", t.baselinePath(s)); err == nil {
				with, err = t.openReport(s, "sixth")
			}
			if err != nil {
				return err
			}
		}
		if broke, reported := detectNewFailures(before, without, with); broke {
			caught.add(reported)
			fmt.Fprintf(t.Out, "; with %s exit %d, reported: %t", f.Name, code, reported)
			return nil
		}
	}
	fmt.Fprint(t.Out, "; no sixth fault failed a case that had passed")
	return nil
}

// detectNewFailures compares the run that produced the baseline (before) with two runs on one seed, without and with an added fault. broke is
// true if a check or kind of case that used to pass now fails a MUST. reported is true if the baseline does not excuse every such failure.
func detectNewFailures(before, without, with *report.Report) (broke, reported bool) {
	kinds, checks := map[bug.Facts]bool{}, map[string]bool{}
	kindOf := func(f bug.Facts) bug.Facts { return bug.Facts{When: f.When, From: f.From, To: f.To} }
	for _, c := range before.Checks {
		checks[c.Check] = c.Verdict == check.Conformant
		for _, p := range c.Passed.List() {
			kinds[bug.Facts{When: p.When, From: p.From, To: p.To}] = true
		}
	}
	forEachFailure(slices.Concat(before.Checks, without.Checks), func(c *report.CheckVerdict, o *check.Outcome) {
		checks[c.Check] = false
		for _, f := range o.Facts(false) {
			kinds[kindOf(f)] = false
		}
	})
	forEachFailure(with.Checks, func(c *report.CheckVerdict, o *check.Outcome) {
		if isMust(o.Requirement) && (checks[c.Check] || slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool { return kinds[kindOf(f)] })) {
			broke, reported = true, reported || c.For(o.Requirement).KnownDeviation == nil
		}
	})
	return broke, reported
}

func isMust(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }

func forEachFailure(checks []report.CheckVerdict, f func(*report.CheckVerdict, *check.Outcome)) {
	for i := range checks {
		for _, o := range checks[i].Outcomes {
			if o.State == verdict.Violated {
				f(&checks[i], &o)
			}
		}
	}
}

func (t *Trial) openReport(s faultyReference, name string) (*report.Report, error) {
	return report.Open(filepath.Join(t.Dir, s.dir, name))
}
