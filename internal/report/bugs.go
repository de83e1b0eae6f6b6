package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file finds the bugs of a report. The summary, the baseline and the comparison of reports all use it.

// failure is one check's outcome for one requirement (usually failed or inconclusive). cases describes each failed test case as structured data.
type failure struct {
	*result.Outcome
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
				f := failure{new(o), &r.Checks[i], i, o.Facts(false)}
				if f.check.lacksFacts {
					f.cases = []bug.Facts{{}}
				}
				all = append(all, f)
			}
		}
	}
	return all
}

// knownDeviation returns the known deviation under which the report lists the failure, or nil.
func (f failure) knownDeviation() *Expectation { return f.check.For(f.Requirement).KnownDeviation }

// failedCases returns those of f.cases that known deviations must accept.
func (f failure) failedCases() []bug.Case {
	if f.check.lacksFacts {
		return []bug.Case{{Check: f.check.Check, Requirement: f.Requirement}}
	}
	return slices.DeleteFunc(f.FailedCases(f.check.Check, f.check.Requirements), func(c bug.Case) bool { return !slices.Contains(f.cases, c.Facts) })
}

// notAcceptedBy returns the failures with a case that none of the known deviations accepts, reduced to those cases.
func notAcceptedBy(deviations []*Expectation, failures []failure) (left []failure) {
	for _, f := range failures {
		cases := f.failedCases()
		f.cases = nil
		for i := range cases {
			if lastAccepting(deviations, &cases[i]) == nil {
				f.cases = append(f.cases, cases[i].Facts)
			}
		}
		if len(f.cases) > 0 {
			left = append(left, f)
		}
	}
	return left
}

// showsBug reports whether a failed case of f matches b.
func (f failure) showsBug(b bug.Bug) bool {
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
		if len(f.cases) > 0 && !f.check.lacksFacts {
			held := slices.DeleteFunc(f.Facts(true), func(c bug.Facts) bool { return c == bug.Facts{} })
			all = append(all, bug.Failure{Requirement: f.Requirement, Failed: f.cases, Held: held, Check: f.checkIndex, Incidental: f.Incidental})
		}
	}
	return all
}

func (r *Report) unexpectedBugs() []bug.Bug {
	return r.bugsOf(slices.DeleteFunc(r.failures(), func(f failure) bool { return f.knownDeviation() != nil }))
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
