package baselines

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
)

const jobFaults = 3

// Jobs follows the CI guide for n random sets of three faults: it makes a baseline from a full run, and uses it with
// --smoke, --quick and a full run. It reports whether all runs passed and reported nothing as fixed, and whether a
// fourth fault failed the run whenever it changed a result. A suite, if named, limits both the faults and the runs.
func (t *Trial) Jobs(ctx context.Context, n int, suite string) (ok bool, err error) {
	var unfixed, red tally
	for draw := uint64(0); len(t.entries) < n; draw++ {
		if int(draw) > 10*(len(t.entries)+2) {
			return false, errNoFailure
		}
		faults := slices.DeleteFunc(Shuffled(t.Seed<<16+draw), func(f *fault.Fault) bool { return suite != "" && suiteOf(f) != suite })
		if len(faults) <= jobFaults+1 {
			return false, errNoFailure
		}
		faults = faults[draw%2:] // traffic faults alternate with the others, so sets have two and one of them in turn
		var names []string
		for _, f := range faults[:jobFaults] {
			names = append(names, f.Name)
		}
		s := subject{fmt.Sprint("set-", draw), suite, strings.Join(names, ",")}
		failed, err := t.record(ctx, s, draw)
		if err == nil && failed {
			if err = t.runJobs(ctx, s, &unfixed); err == nil {
				err = t.addFourth(ctx, s, faults[jobFaults:], &red)
			}
			fmt.Fprintln(t.Out)
		}
		if err != nil {
			return false, fmt.Errorf("%s: %w", s.faults, err)
		}
	}
	t.printEntries()
	fmt.Fprintf(t.Out, "green in all three jobs: %s\nnothing called fixed: %s\nred with a fourth fault that changes a result: %s\n", t.stable, unfixed, red)
	return t.stable.atLeast(100) && unfixed.atLeast(100) && red.atLeast(100), nil
}

// runJobs runs the three CI jobs with the baseline. It passes no seed, so each job uses the baseline's.
func (t *Trial) runJobs(ctx context.Context, s subject, unfixed *tally) error {
	first, err := t.open(s, "0")
	if err != nil {
		return err
	}
	green, fixes := true, 0
	for _, job := range [][]string{{"smoke", "--smoke"}, {"quick", "--quick"}, {"full"}} {
		code, err := t.runWith(ctx, s, job[0], append([]string{"--expectations", t.baseline(s)}, job[1:]...))
		if err != nil {
			return err
		}
		r, err := t.open(s, job[0])
		if err != nil {
			return err
		}
		green = green && code == report.ExitConformant
		fmt.Fprintf(t.Out, ", %s exits %d", job[0], code)
		if fixed := reportedAsFixed(first, r); len(fixed) > 0 {
			fixes++
			fmt.Fprintf(t.Out, " and calls fixed: %s", strings.Join(fixed, " "))
		}
	}
	t.stable.add(green)
	unfixed.add(fixes == 0)
	return nil
}

// reportedAsFixed returns the requirements that a job, or its comparison with the first run, says are fixed.
func reportedAsFixed(first, job *report.Report) (ids []string) {
	for _, x := range slices.Concat(job.UnusedExpectations, job.UnexpectedPasses) {
		ids = append(ids, string(x.Requirement))
	}
	for _, c := range report.Changes(first, job) {
		if c.Kind == report.Fix {
			ids = append(ids, string(c.Requirement))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// addFourth runs with a fourth fault: the first of others that can be combined with the set.
func (t *Trial) addFourth(ctx context.Context, s subject, others []*fault.Fault, red *tally) error {
	for _, f := range others {
		code, err := t.runWith(ctx, s.with(f), "fourth", []string{"--expectations", t.baseline(s), "--fail-fast"})
		if err != nil {
			return err
		} else if code == report.ExitUsage { // it changes the same rule as another
			continue
		}
		changed := code != report.ExitConformant
		if !changed {
			if changed, err = t.fourthChangedAResult(s); err != nil {
				return err
			}
		}
		fmt.Fprintf(t.Out, "; with %s exit %d", f.Name, code)
		if changed {
			red.add(code == report.ExitNonConformant)
		} else {
			fmt.Fprint(t.Out, ", and no result changes")
		}
		break
	}
	return nil
}

// fourthChangedAResult reports whether the fourth fault fails a MUST that passed without it, overall, in a check or in a kind of case.
func (t *Trial) fourthChangedAResult(s subject) (bool, error) {
	var reports [3]*report.Report
	for i, name := range []string{"0", "full", "fourth"} {
		var err error
		if reports[i], err = t.open(s, name); err != nil {
			return false, err
		}
	}
	first, without, with := reports[0].ByID(), reports[1].ByID(), reports[2]
	broke, _ := newlyBroken(reports[0], reports[1], with)
	return broke || slices.ContainsFunc(with.Requirements, func(v report.RequirementVerdict) bool {
		return isMust(v.ID) && v.Verdict == check.NonConformant && first[v.ID].Verdict == check.Conformant && without[v.ID].Verdict == check.Conformant
	}), nil
}
