package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file finds the bugs of a report. The summary, the baseline and the comparison of reports all use it.

// failure is one check's outcome for one requirement (usually failed or inconclusive). cases describes each failed test case as structured data.
type failure struct {
	*check.Outcome
	check      *CheckVerdict
	checkIndex int // position of check in Report.Checks
	cases      []bug.Facts
}

func (r *Report) failures() []failure { return r.outcomesIn(verdict.Violated) }

func (c *CheckVerdict) failures() []failure { return (&Report{Checks: []CheckVerdict{*c}}).failures() }

func (r *Report) outcomesIn(states ...verdict.State) (all []failure) {
	for i := range r.Checks {
		for _, o := range r.Checks[i].found().Recorded() {
			if slices.Contains(states, o.State) {
				all = append(all, failure{new(o), &r.Checks[i], i, o.Facts(false)})
			}
		}
	}
	return all
}

// knownDeviation returns the known deviation under which the report lists the failure, or nil.
func (f failure) knownDeviation() *Expectation { return f.check.For(f.Requirement).KnownDeviation }

func (f failure) withoutCasesCoveredBy(entries []*Expectation) failure {
	f.cases = slices.Clone(f.cases)
	for _, x := range entries {
		d := x.deviation()
		f.cases = slices.DeleteFunc(f.cases, func(c bug.Facts) bool { return d.Covers(f.Outcome, c) })
	}
	return f
}

// showsBug reports whether a failed case of f matches b. If f is inconclusive rather than failed, it reports whether b blocks f's requirement.
func (f failure) showsBug(b bug.Bug) bool {
	if f.State != verdict.Violated {
		return f.Reason == verdict.Precondition && b.Blocks.Has(string(f.Requirement))
	}
	return slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return b.Covers(f.Requirement, c) })
}

// mayShowBug is like showsBug, but also takes f for a failure of the requirement of its entry in the user's expectations file. A run does not
// diagnose an expected failure, so it may report that failure under another requirement than a run without the file does.
func (f failure) mayShowBug(b bug.Bug) bool {
	x := f.knownDeviation()
	return f.showsBug(b) || x != nil && x.Own && slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return b.Covers(x.Requirement, c) })
}

// passedRequirements returns the requirements that held in at least one check that had no failure.
func (r *Report) passedRequirements() map[spec.ID]bool {
	all := map[spec.ID]bool{}
	for _, o := range r.outcomesIn(verdict.Held, verdict.Bounded) {
		all[o.Requirement] = all[o.Requirement] || o.check.Failure == nil
	}
	return all
}

func (r *Report) bugsOf(failures []failure) []bug.Bug {
	return bug.Group(toBugFailures(failures), r.passedRequirements())
}

func toBugFailures(failures []failure) (all []bug.Failure) {
	for _, f := range failures {
		if len(f.cases) > 0 && f.State == verdict.Violated {
			held := slices.DeleteFunc(f.Facts(true), func(c bug.Facts) bool { return c == bug.Facts{} })
			failure := bug.Failure{Requirement: f.Requirement, Failed: f.cases, Held: held, Check: f.checkIndex, Incidental: f.Incidental, Chance: map[string]bug.Chance{}}
			for i := range f.Observations {
				if c := &f.Observations[i]; !c.Met {
					failure.Chance[c.Facts.Observed] = max(failure.Chance[c.Facts.Observed], chanceOf(c))
				}
			}
			all = append(all, failure)
		}
	}
	return all
}

// chanceOf returns what a failed case shows about the role of chance in its wrong result.
func chanceOf(c *verdict.Case) bug.Chance {
	differs := slices.ContainsFunc(c.Observed.Results, func(t verdict.Tally) bool {
		first := c.Observed.Results[0]
		return map[string]bool{bug.NoAnswer: t.Backend != "", bug.WrongPort: t.Port != first.Port, bug.WrongSource: t.Source != first.Source}[c.Facts.Observed]
	})
	switch {
	case c.Unstable:
		return bug.AtTimes
	case differs:
		return bug.ForSomeProbes
	}
	return bug.Always
}

func (r *Report) unexpectedBugs() []bug.Bug {
	return r.bugsOf(slices.DeleteFunc(r.failuresIfFactsRecorded(r.failures()), func(f failure) bool { return f.knownDeviation() != nil }))
}

// indexOfCoveringBug returns the index of the bug that covers the first case in which check c failed requirement id, or -1.
func indexOfCoveringBug(bugs []bug.Bug, c *CheckVerdict, id spec.ID) int {
	for _, o := range c.found().Recorded() {
		if o.Requirement == id {
			return slices.IndexFunc(bugs, func(b bug.Bug) bool { return b.Covers(id, o.Facts(false)[0]) })
		}
	}
	return -1
}

// forResults returns a copy of the run with its expectations entries (accepted bugs) adjusted to the final results. If an entry's bug is fixed, the entry no
// longer excuses the requirements that the bug left inconclusive. An old-format entry is widened to other checks that hit its bug.
func (run Run) forResults(results []check.Result) Run {
	r := &Report{Candidate: run.Candidate, Selection: run.Selection, Seed: run.Seed, NotRun: max(0, run.Planned-len(results))}
	for _, result := range results {
		r.Checks = append(r.Checks, CheckVerdict{Result: result})
	}
	entries, m := slices.Clone(run.Expectations.Deviations), r.newMatcher()
	for i := range entries {
		alone := entries[i]
		alone.Blocks = ""
		if entries[i].Blocks != "" && !run.Selection.ofShard() && m.bugIsFixed(&alone) {
			entries[i] = alone
		}
	}
	run.Expectations.Deviations = append(m.widenedLegacyEntries(&run), entries...)
	return run
}
