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

const faultsPerJobSet = 3

// Jobs tests the workflow of the CI guide on n random sets of three faults. It generates a baseline from a full run, then uses it with --smoke,
// --quick and a full run. It reports whether all runs passed and reported nothing as fixed, and whether a fourth fault failed the run whenever it
// changed a result. A non-empty suite limits both the faults and the runs.
func (t *Trial) Jobs(ctx context.Context, n int, suite string) (ok bool, err error) {
	var unfixed, caught successRate
	for draw := uint64(0); len(t.baselineSizes) < n; draw++ {
		if int(draw) > 10*(len(t.baselineSizes)+2) {
			return false, errNoFailure
		}
		faults := slices.DeleteFunc(Shuffled(t.Seed<<16+draw), func(f *fault.Fault) bool { return suite != "" && suiteOf(f) != suite })
		if len(faults) <= faultsPerJobSet+1 {
			return false, errNoFailure
		}
		faults = faults[draw%2:] // the list alternates traffic and other faults, so successive sets get two traffic faults, then one
		var names []string
		for _, f := range faults[:faultsPerJobSet] {
			names = append(names, f.Name)
		}
		s := faultyReference{fmt.Sprint("set-", draw), suite, strings.Join(names, ",")}
		failed, err := t.recordBaseline(ctx, s, draw)
		if err == nil && failed {
			if err = t.runJobs(ctx, s, &unfixed); err == nil {
				err = t.tryFourthFault(ctx, s, faults[faultsPerJobSet:], &caught)
			}
			fmt.Fprintln(t.Out)
		}
		if err != nil {
			return false, fmt.Errorf("%s: %w", s.faults, err)
		}
	}
	t.printBaselineSizes()
	fmt.Fprintf(t.Out, "green in all three jobs: %s\nnothing called fixed: %s\nred with a fourth fault that changes a result: %s\n", t.rerunPassRate, unfixed, caught)
	return t.rerunPassRate.reachesPercent(100) && unfixed.reachesPercent(100) && caught.reachesPercent(100), nil
}

// runJobs does a --smoke, a --quick and a full run with the baseline, as CI would. It passes no seed, so each run uses the seed that the baseline records.
func (t *Trial) runJobs(ctx context.Context, s faultyReference, unfixed *successRate) error {
	first, err := t.openReport(s, "0")
	if err != nil {
		return err
	}
	green, fixes := true, 0
	for _, job := range [][]string{{"smoke", "--smoke"}, {"quick", "--quick"}, {"full"}} {
		code, err := t.runWithFlags(ctx, s, job[0], append([]string{"--expectations", t.baselinePath(s)}, job[1:]...))
		if err != nil {
			return err
		}
		r, err := t.openReport(s, job[0])
		if err != nil {
			return err
		}
		green = green && code == report.ExitConformant
		fmt.Fprintf(t.Out, ", %s exits %d", job[0], code)
		if fixed := requirementsReportedAsFixed(first, r); len(fixed) > 0 {
			fixes++
			fmt.Fprintf(t.Out, " and calls fixed: %s", strings.Join(fixed, " "))
		}
	}
	t.rerunPassRate.add(green)
	unfixed.add(fixes == 0)
	return nil
}

// requirementsReportedAsFixed returns the requirements that the report job, alone or compared with the report first, shows as no longer failing.
func requirementsReportedAsFixed(first, job *report.Report) (ids []string) {
	for _, x := range slices.Concat(job.UnusedExpectations, job.UnexpectedPasses) {
		ids = append(ids, string(x.Requirement))
	}
	for _, c := range report.Changes(first, job) {
		if c.Kind == report.Fix && check.Verdict(c.Old) != check.Unknown { // an inconclusive result was no bug, so a later pass is no fix
			ids = append(ids, string(c.Requirement))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// tryFourthFault adds the first fault in others that can be combined with s. If that changes a result, caught records whether the run failed.
func (t *Trial) tryFourthFault(ctx context.Context, s faultyReference, others []*fault.Fault, caught *successRate) error {
	for _, f := range others {
		code, err := t.runWithFlags(ctx, s.withFault(f), "fourth", []string{"--expectations", t.baselinePath(s), "--fail-fast"})
		if err != nil {
			return err
		} else if code == report.ExitUsage { // f cannot be combined with one of the faults in s
			continue
		}
		changed := code != report.ExitConformant
		if !changed {
			if changed, err = t.fourthFaultChangedResult(s); err != nil {
				return err
			}
		}
		fmt.Fprintf(t.Out, "; with %s exit %d", f.Name, code)
		if changed {
			caught.add(code == report.ExitNonConformant)
		} else {
			fmt.Fprint(t.Out, ", and no result changes")
		}
		break
	}
	return nil
}

// fourthFaultChangedResult reports whether the fourth fault fails a MUST requirement, check or kind of case that passed without it.
func (t *Trial) fourthFaultChangedResult(s faultyReference) (bool, error) {
	var reports [3]*report.Report
	for i, name := range []string{"0", "full", "fourth"} {
		var err error
		if reports[i], err = t.openReport(s, name); err != nil {
			return false, err
		}
	}
	first, without, with := reports[0].ByID(), reports[1].ByID(), reports[2]
	broke, _ := detectNewFailures(reports[0], reports[1], with)
	return broke || slices.ContainsFunc(with.Requirements, func(v report.RequirementVerdict) bool {
		return isMust(v.ID) && v.Verdict == check.NonConformant && first[v.ID].Verdict == check.Conformant && without[v.ID].Verdict == check.Conformant
	}), nil
}
