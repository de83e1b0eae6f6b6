package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/explain"
	"github.com/service-conformance/conformance/internal/result/title"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file has package explain group the failures of a report into bugs. Every output format, the baseline and the comparison of reports use it.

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
func (f failure) showsBug(b titledBug) bool {
	return slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return b.Covers(f.Requirement, c) })
}

// mayShowBug is like showsBug, but also takes f for a failure of the requirement of its entry in the user's expectations file. A run does not
// diagnose an expected failure, so it may report that failure under another requirement than a run without the file does.
func (f failure) mayShowBug(b titledBug) bool {
	x := f.knownDeviation()
	return f.showsBug(b) || x != nil && x.Own && slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return b.Covers(x.Requirement, c) })
}

// passes returns where each requirement held in a check that had no failure.
func (r *Report) passes() explain.Passes {
	all := explain.Passes{}
	for _, o := range r.outcomesIn(verdict.Held, verdict.Bounded) {
		if o.check.Failure == nil {
			all[o.Requirement] = append(all[o.Requirement], o.check.ServiceCIDR)
		}
	}
	return all
}

func (r *Report) group(failures []failure, catalogue *spec.Catalogue) []explain.Bug {
	var all []explain.Failure
	for _, f := range failures {
		all = append(all, explain.Failure{
			Outcome: f.Outcome, Check: f.checkIndex, ServiceCIDR: f.check.ServiceCIDR, Title: checkid.Title(f.check.Check),
			Cases: f.cases, Main: f.check.Requirements[0] == f.Requirement,
		})
	}
	return explain.Group(all, r.passes(), catalogue)
}

// titledBug is the pattern by which a bug is recognized in another report, with its title.
type titledBug struct {
	bug.Bug
	title string
}

// bugsOf returns the bugs behind some failures.
func (r *Report) bugsOf(failures []failure) (bugs []titledBug) {
	passes := r.passes()
	described := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return len(f.cases) == 0 || f.check.lacksFacts })
	for _, b := range r.group(described, r.catalogue()) {
		bugs = append(bugs, titledBug{b.Bug, title.Of(&b, passes)[0].String()})
	}
	return bugs
}

// unexpectedBugs returns the bugs behind the claimed failures that are not known deviations.
func (r *Report) unexpectedBugs(catalogue *spec.Catalogue) []explain.Bug {
	verdicts := r.ByID()
	return r.group(slices.DeleteFunc(r.failures(), func(f failure) bool {
		_, accepted := f.check.accepted()[f.Requirement]
		return accepted || verdicts[f.Requirement].Verdict == result.NotApplicable
	}), catalogue)
}

// failureViews returns an entry for each unexpected bug, MUSTs first.
func (r *Report) failureViews() (views []failureView) {
	passes := r.passes()
	for _, b := range r.unexpectedBugs(r.catalogue()) {
		var checks []*CheckVerdict
		titles := title.Of(&b, passes)
		for _, f := range b.Failures {
			if f.Requirement == b.Requirement && slices.Contains(titles[0].Checks, f.Check) { // the entry shows what its title says
				checks = append(checks, r.Checks[f.Check].For(b.Requirement))
			}
		}
		sortByReproductionEffort(checks, b.Requirement)
		v := r.failureView(b.Requirement, checks)
		v.symptom, v.title = b.Symptom, titles[0]
		v.otherTitles = distinctTitles(titles)[1:]
		for _, f := range b.Failures {
			name := checkid.Title(r.Checks[f.Check].Check)
			if f.Requirement == b.Requirement && name != checkid.Title(v.Check.Check) && !slices.Contains(v.OtherChecks, name) {
				v.OtherChecks = append(v.OtherChecks, name)
			}
			if f.Requirement != b.Requirement && !slices.Contains(v.Also, f.Requirement) {
				v.Also = append(v.Also, f.Requirement)
			}
		}
		v.anchor = "failure-" + string(b.Requirement)
		if slices.ContainsFunc(views, func(other failureView) bool { return other.anchor == v.anchor }) {
			v.anchor += fmt.Sprint("-", len(views)+1)
		}
		views = append(views, v)
	}
	for _, q := range r.Requirements {
		i := slices.IndexFunc(views, func(v failureView) bool { return slices.ContainsFunc(q.BlockedBy, v.names) })
		if i >= 0 && q.Verdict == result.Unknown {
			views[i].Blocked = append(views[i].Blocked, q.ID)
		}
	}
	return views
}

func (v *failureView) names(id spec.ID) bool {
	return id == v.Requirement.ID || slices.Contains(v.Also, id)
}
