package report

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file groups the failures of a report into bugs. Every output format, the baseline and the comparison of reports use it.

// failure is one check's outcome for one requirement (usually failed or inconclusive). cases describes each failed test case as structured data.
type failure struct {
	*result.Outcome
	check      *CheckVerdict
	checkIndex int // position of check in Report.Checks
	cases      []bug.Facts
}

func isMust(id spec.ID) bool { q := spec.Default().Get(id); return q != nil && q.Level == spec.Must }

func (r *Report) failures() []failure { return r.outcomesIn(verdict.Violated) }

func (c *CheckVerdict) failures() []failure { return (&Report{Checks: []CheckVerdict{*c}}).failures() }

func (r *Report) outcomesIn(states ...verdict.State) (all []failure) {
	for i := range r.Checks {
		for _, o := range r.Checks[i].Recorded() {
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
func notAcceptedBy(deviations []*Expectation, failures []failure) []failure {
	return withoutCases(failures, func(c *bug.Case) bool { return lastAccepting(deviations, c) != nil })
}

// withoutCases removes the cases that drop accepts from the failures, and the failures that have no case left.
func withoutCases(failures []failure, drop func(*bug.Case) bool) (left []failure) {
	for _, f := range failures {
		cases := f.failedCases()
		f.cases = nil
		for i := range cases {
			if !drop(&cases[i]) {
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
	for _, o := range c.Recorded() {
		if o.Requirement == id {
			return slices.IndexFunc(bugs, func(b bug.Bug) bool { return b.Covers(id, o.Facts(false)[0]) })
		}
	}
	return -1
}

// failureViews returns the failures that are not known deviations, MUSTs first. Requirements that fail together, or because of one another,
// share a view.
func (r *Report) failureViews() (views []failureView) {
	failed := slices.DeleteFunc(slices.Clone(r.Requirements), func(v RequirementVerdict) bool { return v.Verdict != result.NonConformant || len(v.BlockedBy) > 0 })
	blocks := map[spec.ID]int{}
	for _, root := range r.Roots {
		blocks[root.Requirement] = root.Blocks
	}
	for _, b := range sixbehaviors.All() {
		for i, id := range b.DefinedBy { // sort the requirements that define a headline behavior first, in their listed order
			blocks[id] = math.MaxInt - i
		}
	}
	slices.SortStableFunc(failed, func(a, b RequirementVerdict) int {
		return cmp.Or(cmp.Compare(bug.Level(b.ID), bug.Level(a.ID)), cmp.Compare(blocks[b.ID], blocks[a.ID]))
	})
	bugs := r.unexpectedBugs()
	for _, q := range r.Requirements { // also show a requirement that is blamed on another failure but has its own bug
		own := slices.IndexFunc(bugs, func(b bug.Bug) bool { return b.Requirement == q.ID })
		if own >= 0 && slices.ContainsFunc(bugs, func(b bug.Bug) bool { return slices.ContainsFunc(q.BlockedBy, b.Names) && b.Apart(bugs[own].Pattern) }) {
			failed = append(failed, q)
		}
	}
	for _, q := range failed {
		checks, _ := r.FailedChecks(q.ID) // on error, checks is empty
		byBug := map[int][]*CheckVerdict{}
		for _, c := range checks {
			if k := indexOfCoveringBug(bugs, c, q.ID); c.KnownDeviation == nil {
				byBug[k] = append(byBug[k], c)
			}
		}
		shown, isOwn := slices.Sorted(maps.Keys(byBug)), func(k int) bool { return k < 0 || bugs[k].Names(q.ID) }
		for _, k := range shown {
			if !isOwn(k) && slices.ContainsFunc(shown, isOwn) && slices.ContainsFunc(failed, func(f RequirementVerdict) bool { return bugs[k].Names(f.ID) }) {
				continue // skip this bug: it is shown under the failed requirement that it belongs to
			}
			own := r.failureView(q.ID, byBug[k])
			if k >= 0 {
				own.bug = bugs[k]
			}
			if i := slices.IndexFunc(views, func(v failureView) bool { return v.isSameBugAs(&own) }); i < 0 {
				views = append(views, own)
			} else if v := &views[i]; v.Requirement.ID != q.ID && !slices.Contains(v.Also, q.ID) {
				v.Also = append(v.Also, q.ID)
			}
		}
	}
	for _, q := range r.Requirements {
		i := slices.IndexFunc(views, func(v failureView) bool {
			return slices.ContainsFunc(q.BlockedBy, func(id spec.ID) bool { return id == v.Requirement.ID || slices.Contains(v.Also, id) })
		})
		switch {
		case i < 0, slices.ContainsFunc(failed, func(f RequirementVerdict) bool { return f.ID == q.ID }):
		case slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool { return c.KnownDeviation == nil && c.Violates(q.ID) }):
			views[i].Also = append(views[i].Also, q.ID)
		default:
			views[i].Blocked = append(views[i].Blocked, q.ID)
		}
	}
	return views
}

// isSameBugAs reports whether two failures have the same bug or come from one assertion. One API server bug can have many symptoms, so failures also match if
// they concern the same Service field, or allocation counts in the same sixbehaviors.Behavior, unless their failed cases show distinct bugs.
func (v *failureView) isSameBugAs(other *failureView) bool {
	a, b := v.Requirement, other.Requirement
	switch {
	case v.bug.Typed() && v.bug == other.bug, a.ID != b.ID && v.Check.Violates(b.ID) && v.Check.For(b.ID).Failure.Message == v.message:
		return true
	case !v.bug.Typed() || v.Check.Suite == "proxy" || other.Check.Suite == "proxy" || v.bug.Apart(other.bug.Pattern):
		return false
	case v.Check.Suite == "allocation" && v.bug.Request+other.bug.Request == "" && sixbehaviors.Of(a.ID) != "":
		return sixbehaviors.Of(a.ID) == sixbehaviors.Of(b.ID)
	}
	return a.ID == b.ID || (v.bug.Observed == other.bug.Observed || v.bug.Request+other.bug.Request == "") &&
		slices.ContainsFunc(a.Sources, func(source string) bool {
			return strings.Contains(source, "#spec.") && slices.Contains(b.Sources, source)
		})
}
