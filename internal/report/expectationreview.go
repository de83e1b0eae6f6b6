package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// This file applies the known deviations to the results of a whole run, and reports those that are out of date.

// applyExpectations accepts the failures that the run's known deviations cover. A shard stores the entries and does not review them, because that
// needs the results of all shards.
func (r *Report) applyExpectations(run *Run) {
	m, inForce := r.newRetester(), run.deviationsInForce()
	var usable []*Expectation
	for _, entry := range entriesOf(inForce) {
		x := entry[0]
		switch {
		case m.standsForSeveralBugs(x, inForce):
			r.EntriesToConvert = append(r.EntriesToConvert, x.Line)
			continue
		case x.Blocks != "" && !slices.ContainsFunc(entry, m.shows) && m.ranChecksOf(entry): // a bug that is gone blocks nothing
			entry[0] = new(*x)
			entry[0].Blocks = ""
		}
		usable = append(usable, entry...)
	}
	for i := range r.Checks {
		r.Checks[i].accept(usable)
	}
	list := &run.Expectations
	if run.Selection.ofShard() {
		r.Expectations, r.FailOnUnexpectedPass = list.Deviations, list.FailOnUnexpectedPass
	} else {
		r.noteOtherSymptoms(usable)
		r.noteFailuresOfSkippedRequirements()
	}
	all := make([]*Expectation, len(list.Deviations))
	for i := range all {
		all[i] = &list.Deviations[i]
	}
	for _, entry := range entriesOf(all) {
		if x := entry[0]; x.needsConversion() {
			r.EntriesToConvert = append(r.EntriesToConvert, x.Line)
		} else if !run.Selection.ofShard() {
			m.review(entry, run)
		}
	}
	if r.EntriesToConvert = union(r.EntriesToConvert); len(r.EntriesToConvert) > 0 {
		r.noteExpectation("%s:%d: this entry accepts nothing until `conformance report baseline REPORT --update FILE` has converted it (%d in all)",
			r.list(), r.EntriesToConvert[0], len(r.EntriesToConvert))
	}
}

// entriesOf groups known deviations by their entry in the file. The first of each group is the entry, and the others are its listed failures.
func entriesOf(deviations []*Expectation) (entries [][]*Expectation) {
	for _, x := range deviations {
		if last := len(entries) - 1; x.Listed && x.Check != "" && last >= 0 {
			entries[last] = append(entries[last], x)
		} else {
			entries = append(entries, []*Expectation{x})
		}
	}
	return entries
}

// shows reports whether the known deviation accepts a case that failed in the run.
func (m *retester) shows(x *Expectation) bool {
	k := x.known()
	return slices.ContainsFunc(m.failedCases, func(c bug.Case) bool { return k.Accepts(&c) })
}

// standsForSeveralBugs reports whether x is an entry without conditions that would accept different wrong results which no other entry describes.
func (m *retester) standsForSeveralBugs(x *Expectation, others []*Expectation) bool {
	if !x.Own || x.Listed || x.Typed() {
		return false
	}
	others = slices.DeleteFunc(slices.Clone(others), func(other *Expectation) bool { return !other.Listed && !other.Typed() })
	results := map[bug.Facts]bool{}
	for i := range m.failedCases {
		if c := &m.failedCases[i]; x.known().Accepts(c) && lastAccepting(others, c) == nil {
			results[bug.Facts{Request: c.Request, Field: c.Field, Observed: c.Observed}] = true
		}
	}
	return len(results) > 1
}

// ranChecksOf reports whether the run decided every check in which the bug of an entry can show.
func (m *retester) ranChecksOf(entry []*Expectation) bool {
	if !entry[0].Listed {
		return m.retestedCasesOf(entry[0])
	}
	return !slices.ContainsFunc(entry[1:], func(x *Expectation) bool { return x.Check != bug.Invariants && !m.decidedCheckOf(x) })
}

// isGone reports whether the run tried the cases of a known deviation again, and they did not fail in that way.
func (m *retester) isGone(x *Expectation) bool {
	if x.excludes(&m.Candidate) != "" || m.shows(x) || !m.retestedCasesOf(x) {
		return false
	}
	k := x.known()
	return x.Listed || len(m.passedOnCIDRs[x.Requirement]) > 0 && m.passedInCheckOf(x) && !slices.ContainsFunc(m.failedCases, func(c bug.Case) bool {
		return k.AppliesTo(c.Check) && (k.Names(c.Requirement) || k.Names(c.Breaks)) && x.Observed.Has(c.Observed) // the bug may have met other cases
	})
}

// review adds a note, or an unexpected pass, if an entry is out of date.
func (m *retester) review(entry []*Expectation, run *Run) {
	x, strict := entry[0], run.Expectations.FailOnUnexpectedPass
	expected := slices.DeleteFunc(slices.Clone(entry), func(y *Expectation) bool { return y.Intermittent || y.Listed && y.Check == "" })
	gone := slices.DeleteFunc(slices.Clone(expected), func(y *Expectation) bool { return y.Universal || !m.isGone(y) })
	whole := len(gone) > 0 && len(gone) == len(expected) && !slices.ContainsFunc(entry, m.shows)
	place := fmt.Sprintf("%s:%d: %s", m.list(), x.Line, x.Requirement)
	switch excluded := x.excludes(&m.Candidate); {
	case x.Own && x.expired(run.Started):
		m.noteExpectation("%s expired on %s and no longer covers failures; extend or remove it", place, x.Expires)
	case whole && (strict || x.Own && !x.Listed && !x.Typed()):
		m.UnexpectedPasses = append(m.UnexpectedPasses, *x)
	case whole && !x.Own:
		m.noteExpectation("built-in known deviation %s did not occur; this build may include a fix", x.Requirement)
	case whole:
		m.UnusedExpectations = append(m.UnusedExpectations, *x)
		m.noteExpectation("%s did not occur; if the bug is fixed, %s removes it", place, pruneCommand)
	case len(gone) > 0:
		m.noteExpectation("%s: %d of its %d failures did not occur; %s removes them", place, len(gone), len(entry)-1, pruneCommand)
	case !x.Own:
		if strict && !x.Universal && excluded == "" && x.expired(run.Started) && len(m.checksOf(x.Requirement)) > 0 {
			m.noteExpectation("built-in known deviation %s has been due for review since %s", x.Requirement, x.Expires)
		}
	case !x.Listed && !m.shows(x) || excluded != "":
		if cause := m.whyUnmatched(x); cause != "" {
			m.noteExpectation("%s matches nothing: %s", place, cause)
		}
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
		if i >= 0 && !reported[f.Requirement] {
			x, place := deviations[i], "the built-in known deviation"
			if x.Own {
				place = fmt.Sprintf("%s:%d: the known deviation", r.list(), x.Line)
			}
			reported[f.Requirement] = true
			r.noteExpectation("%s of %s has another symptom than this: %s", place, f.Requirement, x.Unlike(cmp.Or(f.cases...)).Describe())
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
