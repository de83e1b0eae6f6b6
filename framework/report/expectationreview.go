package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// reviewExpectations records the known deviations that are out of date. covered[i] lists the verdicts of the checks that expectations entry i
// matched. A shard only stores the entries, because the review needs the results of all shards.
func (r *Report) reviewExpectations(run *Run, covered [][]check.Verdict) {
	list := &run.Expectations
	if run.Selection.ofShard() {
		r.Expectations, r.BuiltInExpectations, r.FailOnUnexpectedPass = list.Deviations, list.BuiltIn, list.FailOnUnexpectedPass
		r.ExpectationsFormat = list.Format
		return
	}
	r.noteSymptomMismatches(run)
	r.noteFailuresOfSkippedRequirements()
	m := r.newMatcher()
	for i, verdicts := range covered {
		x := &list.Deviations[i]
		if b := m.breadthOf(x); b.isFarTooWide() && list.inForce(x, run.Started) {
			r.noteExpectation("known deviation %d (%s) may hide new bugs: it matches %s of case that failed, and %d that passed; "+
				"to narrow it, run once without --expectations and use `conformance report baseline REPORT --update FILE --narrow`", i+1, x.Requirement, counted(b.failedCount, "kind"), b.passedCount)
		}
		passed := !x.Intermittent && slices.Contains(verdicts, check.Conformant) &&
			!slices.Contains(verdicts, check.NonConformant) && !slices.Contains(verdicts, check.Unknown) && m.passIsUnexpected(x)
		switch builtIn := list.builtIn(x); {
		case x.Universal: // x is a bug of Kubernetes itself; other implementations may pass without making x stale
		case x.Own && x.Typed() && !x.Intermittent && list.inForce(x, run.Started) && m.bugIsFixed(x) && !list.FailOnUnexpectedPass:
			r.UnusedExpectations = append(r.UnusedExpectations, *x)
			r.noteExpectation("known deviation %d (%s) did not occur; remove it if the bug is fixed", i+1, x.Requirement)
		case x.Own && x.Typed() && passed && (!list.FailOnUnexpectedPass || !m.bugIsFixed(x)):
		case passed && builtIn && !list.FailOnUnexpectedPass:
			r.noteExpectation("built-in known deviation %s did not occur; this build may include a fix", x.Requirement)
		case passed:
			r.UnexpectedPasses = append(r.UnexpectedPasses, *x)
		case builtIn:
			if list.FailOnUnexpectedPass && len(verdicts) > 0 && x.expired(run.Started) {
				r.noteExpectation("built-in known deviation %s has been due for review since %s", x.Requirement, x.Expires)
			}
		case x.expired(run.Started):
			r.noteExpectation("known deviation %d (%s) expired on %s and no longer covers failures; extend or remove it", i+1, x.Requirement, x.Expires)
		case len(verdicts) == 0 && len(m.outcomesCoveredBy(x)) == 0:
			if cause := m.whyUnmatched(x); cause != "" {
				r.noteExpectation("known deviation %d (%s) matches nothing: %s", i+1, x.Requirement, cause)
			}
		}
	}
}

// passIsUnexpected reports whether the passing checks of expectations entry x should count as an unexpected pass. Normally the run must have retested x's
// cases. An old text-based entry needs no full retest, except with --quick, because CI jobs written for earlier releases rely on that.
func (m *expectationMatcher) passIsUnexpected(x *Expectation) bool {
	if x.isTextBased() && (m.Selection == nil || !m.Selection.Quick) {
		return true
	}
	return m.retestedCasesOf(x) && len(m.passedOnCIDRs()[x.Requirement]) > 0
}

// noteSymptomMismatches adds a note for each requirement that has a known deviation but failed in a way that the deviation does not cover.
func (r *Report) noteSymptomMismatches(run *Run) {
	reported := map[spec.ID]bool{}
	for _, f := range r.failures() {
		entries := run.deviationsOf(f.check.found())
		if f.knownDeviation() != nil || reported[f.Requirement] {
			continue
		}
		if slices.ContainsFunc(run.Expectations.Deviations, func(x Expectation) bool { return x.isTextBased() }) {
			r.noteExpectation("the expectations file describes failures in words; `conformance report baseline REPORT --update FILE` converts it")
		}
		k := slices.IndexFunc(entries, func(x *Expectation) bool { return x.bug().Names(f.Requirement) })
		if left := f.withoutCasesCoveredBy(entries).cases; len(left) > 0 && k >= 0 {
			reported[f.Requirement] = true
			r.noteExpectation("the known deviation of %s has another symptom than this: %s", f.Requirement, entries[k].Unlike(left[0]).Describe())
		}
	}
}

// noteFailuresOfSkippedRequirements explains a failure of a requirement that the user asked to skip.
func (r *Report) noteFailuresOfSkippedRequirements() {
	for _, f := range r.failures() {
		if r.Selection != nil && f.knownDeviation() == nil && slices.ContainsFunc(r.Selection.Skip, func(glob string) bool { return spec.Glob(glob)(string(f.Requirement)) }) {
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

// whyUnmatched explains why expectations entry x matched no result. It returns "" if a partial run left out the entry's cases.
func (m *expectationMatcher) whyUnmatched(x *Expectation) string {
	var names []string
	named := false
	for _, c := range m.checksOf(x.Requirement) {
		names, named = append(names, c.Check), named || x.names(c.Requirements, c.Check, &m.Candidate)
	}
	switch excluded := x.excludes(&m.Candidate); {
	case len(names) == 0 && (m.NotRun > 0 || m.Selection != nil && m.Selection.Partial()):
		return ""
	case len(names) == 0:
		return "this run has no check for that requirement"
	case excluded != "":
		return excluded
	case named && !m.retestedCasesOf(x):
		return ""
	case named:
		return "its checks failed on a different requirement"
	}
	return fmt.Sprintf("check pattern %q matches no check of that requirement in this run; it must be the ID of a check or match a whole name, such as %q", x.Check, slices.Min(names))
}
