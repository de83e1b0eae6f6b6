package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// This file applies the known deviations to the results of a whole run, and reports those that are out of date.

// applyExpectations accepts the failures that the run's known deviations cover. A shard stores the entries and does not review them, because that
// needs the results of all shards.
func (r *Report) applyExpectations(run *Run) {
	m, inForce, list := r.newRetester(), run.deviationsInForce(), &run.Expectations
	var entries []Expectation
	for _, x := range inForce {
		entries = append(entries, *x)
	}
	for i := range r.Checks {
		r.Checks[i].accept(inForce)
	}
	r.noteSkipped(entries)
	if run.Selection.ofShard() {
		r.Expectations, r.FailOnUnexpectedPass = list.Deviations, list.FailOnUnexpectedPass
		return
	}
	r.noteOtherSymptoms(inForce)
	r.noteFailuresOfSkippedRequirements()
	failing := m.failingChecks(inForce)
	for i := range list.Deviations {
		m.review(&list.Deviations[i], run, failing)
	}
}

// shows reports whether the known deviation accepts a case that failed in the run.
func (m *retester) shows(x *Expectation) bool {
	k := x.known()
	return slices.ContainsFunc(m.failedCases, func(c bug.Case) bool { return k.Accepts(&c) })
}

// isGone reports whether the run tried the cases of a known deviation again, and they did not fail in that way.
func (m *retester) isGone(x *Expectation) bool {
	if x.excludes(&m.Candidate) != "" || m.shows(x) || !m.retestedCasesOf(x) {
		return false
	}
	k := x.known()
	return len(m.passedOnCIDRs[x.Requirement]) > 0 && m.passedInCheckOf(x) && !slices.ContainsFunc(m.failedCases, func(c bug.Case) bool {
		return k.AppliesTo(c.Check) && (k.Names(c.Requirement) || k.Names(c.Breaks)) && x.Observed.Has(c.Observed) // the bug may have met other cases
	})
}

// review adds a note, or an unexpected pass, if an entry is out of date.
func (m *retester) review(x *Expectation, run *Run, failing map[string]bool) {
	strict, place := run.Expectations.FailOnUnexpectedPass, fmt.Sprintf("%s:%d: %s", m.list(), x.Line, x.Requirement)
	gone := !x.Intermittent && !x.Universal && x.Checks == "" && m.isGone(x)
	s := cmp.Or(m.Selection, &Selection{})
	noProof := m.whyNoProofOfFix(x, s.BaselineSeed, s.BaselineWithout)
	switch excluded := x.excludes(&m.Candidate); {
	case x.Own && x.expired(run.Started):
		m.noteExpectation("%s expired on %s and no longer covers failures; extend or remove it", place, x.Expires)
	case x.acceptsNothing():
		m.noteExpectation("%s is in an earlier format and accepts nothing; `report baseline REPORT --update FILE` lists its checks", place)
	case x.Checks != "" && excluded == "":
		m.reviewListed(x, place, noProof, strict, failing)
	case gone && x.Own && noProof != "":
	case gone && strict:
		m.UnexpectedPasses = append(m.UnexpectedPasses, *x)
	case gone && !x.Own:
		m.noteExpectation("built-in known deviation %s did not occur; this build may include a fix", x.Requirement)
	case gone:
		m.UnusedExpectations = append(m.UnusedExpectations, *x)
		m.noteExpectation("%s did not occur; if the bug is fixed, %s removes it", place, pruneCommand)
	case !x.Own:
		if strict && !x.Universal && excluded == "" && x.expired(run.Started) && len(m.checksOf(x.Requirement)) > 0 {
			m.noteExpectation("built-in known deviation %s has been due for review since %s", x.Requirement, x.Expires)
		}
	case !m.shows(x) && x.Check != bug.SearchGlob || excluded != "":
		if cause := m.whyUnmatched(x); cause != "" {
			m.noteExpectation("%s matches nothing: %s", place, cause)
		}
	}
}

// reviewListed names the checks of an entry that ran and passed.
func (m *retester) reviewListed(x *Expectation, place, noProof string, strict bool, failing map[string]bool) {
	passed := *x
	passed.Checks = bug.SetOf(slices.DeleteFunc(x.Checks.List(), func(id string) bool { return failing[id] || !m.decided(id) })...)
	if x.Intermittent || passed.Checks == "" {
		return
	}
	names := strings.Join(passed.Checks.List(), ", ")
	if noProof != "" {
		m.noteExpectation("%s: %s passed, but with other samples; %s", place, names, noProof)
		return
	}
	m.noteExpectation("%s: now passing: %s; %s removes that", place, names, pruneCommand)
	if strict {
		m.UnexpectedPasses = append(m.UnexpectedPasses, passed)
	} else {
		m.UnusedExpectations = append(m.UnusedExpectations, passed)
	}
}

const pruneCommand = "`report baseline REPORT --update FILE --prune`"

// whyUnmatched explains why entry x cannot match a result. It returns "" if it can, or if a partial run left out its checks.
func (m *retester) whyUnmatched(x *Expectation) string {
	checks := m.checksOf(x.Requirement)
	switch excluded := x.excludes(&m.Candidate); {
	case len(checks) == 0 && (m.NotRun > 0 || m.Selection != nil && m.Selection.Partial()):
		return ""
	case len(checks) == 0:
		return "this run has no check for that requirement"
	case excluded != "":
		return excluded
	case slices.ContainsFunc(checks, func(c *CheckVerdict) bool { return x.known().AppliesTo(c.Check) }):
		return ""
	}
	return fmt.Sprintf("check pattern %q matches no check of that requirement in this run; it must be the ID of a check or match a whole name, such as %q", x.Check, checks[0].Check)
}

// noteOtherSymptoms adds a note for each requirement that has a known deviation, but failed in a way that the deviation does not accept.
func (r *Report) noteOtherSymptoms(deviations []*Expectation) {
	reported := map[spec.ID]bool{}
	for _, f := range notAcceptedBy(deviations, r.failures()) {
		i := slices.IndexFunc(deviations, func(x *Expectation) bool { return x.known().Names(f.Requirement) && x.known().AppliesTo(f.check.Check) })
		if i >= 0 && deviations[i].Checks == "" && !reported[f.Requirement] {
			x, place := deviations[i], "the built-in known deviation"
			if x.Own {
				place = fmt.Sprintf("%s:%d: the known deviation", r.list(), x.Line)
			}
			reported[f.Requirement] = true
			if c := cmp.Or(f.cases...); x.Own && c.Breaks != "" && !x.known().Names(c.Breaks) {
				r.noteExpectation("%s of %s must also name what its cases break: %s", place, f.Requirement, c.Breaks)
			} else {
				r.noteExpectation("%s of %s has another symptom than this: %s", place, f.Requirement, x.Unlike(c).Describe())
			}
		}
	}
}

// noteFailuresOfSkippedRequirements explains a failure of a requirement that the user asked to skip.
func (r *Report) noteFailuresOfSkippedRequirements() {
	for _, f := range r.failures() {
		if r.Selection != nil && f.knownDeviation() == nil && slices.ContainsFunc(r.Selection.Skip, func(pattern string) bool { return glob.Compile(pattern)(string(f.Requirement)) }) {
			r.noteExpectation("--skip leaves out checks, and another check found a skipped requirement broken; " +
				"to accept a known bug, pass the output of `conformance report baseline` to --expectations")
		}
	}
}

func (r *Report) noteExpectation(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(r.ExpectationNotes, note) {
		r.ExpectationNotes = append(r.ExpectationNotes, note)
	}
}
