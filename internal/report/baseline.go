package report

import (
	"errors"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// BaselineOptions say which expectations file Baseline updates, and how. The zero value writes a new file.
type BaselineOptions struct {
	// Name and Text are the file's name and content.
	Name string
	Text []byte
	// Prune removes the failures that did not occur although their cases ran again.
	Prune bool
	// Narrow also converts the entries that describe a bug by conditions.
	Narrow bool
}

// Baseline returns an expectations file that lists the failures of the reports, with one entry for each bug. A failure that only some of the reports
// have is intermittent. The reasons and comments of an existing file are kept. The notes say what has changed, and what no entry can accept.
func Baseline(o BaselineOptions, reports ...*Report) (text []byte, notes []string, err error) {
	file, err := openBaseline(o.Name, o.Text)
	if err != nil {
		return nil, nil, err
	}
	u := &baselineUpdate{BaselineOptions: o, baselineFile: file}
	for _, r := range reports {
		if err := u.addReport(r); err != nil {
			return nil, nil, err
		}
	}
	if u.storedRun == nil && u.runs[0].Selection != nil && u.runs[0].Selection.Partial() && slices.ContainsFunc(u.entries, func(e *baselineEntry) bool {
		return !e.needsConversion() && !e.Intermittent && !slices.ContainsFunc(e.deviations(), u.seen)
	}) {
		u.run = nil // a job that repeats the recorded run would call that entry fixed
	}
	u.chooseEntriesToConvert()
	for _, m := range u.runs {
		m.baselineRun = u.run
		u.listFailuresOf(m)
	}
	for _, m := range u.runs {
		u.listBlockedChecksOf(m)
	}
	u.markIntermittent()
	u.finishConversion()
	u.reviewEntries()
	text, err = file.encode()
	return text, u.notes, err
}

type baselineUpdate struct {
	BaselineOptions
	*baselineFile
	// runs are the reports, with the verdicts that they have under the built-in known deviations alone.
	runs  []*retester
	notes []string
}

func (u *baselineUpdate) note(format string, args ...any) {
	if note := visible(fmt.Sprintf(format, args...)); !slices.Contains(u.notes, note) {
		u.notes = append(u.notes, note)
	}
}

// seen reports whether the known deviation accepts a failure of some report.
func (u *baselineUpdate) seen(x *Expectation) bool {
	return slices.ContainsFunc(u.runs, func(m *retester) bool { return m.shows(x) })
}

// place names an entry in a note.
func (u *baselineUpdate) place(e *baselineEntry) string {
	if e.Line == 0 {
		return string(e.Requirement)
	}
	return fmt.Sprintf("%s:%d: %s", u.Name, e.Line, e.Requirement)
}

func (u *baselineUpdate) addReport(r *Report) error {
	if r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0 {
		advice := "repeat it first"
		if len(r.Parts) > 0 { // only a run on an existing cluster can be resumed
			advice = "repeat its command with --resume first"
		}
		return errors.New("the run did not finish, so it may lack failures; " + advice)
	}
	if unknown := r.outcomesIn(verdict.Inconclusive); len(unknown) > 0 && len(r.failures())+len(r.passedRequirements()) == 0 {
		return fmt.Errorf("the run decided nothing; fix this and repeat it: %s", visible(oneLine(unknown[0].Evidence)))
	}
	builtIn, err := Expectations{Extends: u.extends}.WithBuiltIn(&r.Candidate)
	deviations := (&Run{Candidate: r.Candidate, Expectations: builtIn}).deviationsInForce()
	m := r.recomputed(func(*CheckVerdict) []*Expectation { return deviations }).newRetester()
	m.failures = notAcceptedBy(deviations, m.failures)
	u.runs, u.run = append(u.runs, m), r.widenedRun(u.run)
	return err
}

// chooseEntriesToConvert finds the entries that are to list the failures which they used to describe.
func (u *baselineUpdate) chooseEntriesToConvert() {
	for _, e := range u.entries {
		e.converting = !e.Listed && (e.needsConversion() || slices.ContainsFunc(u.runs, func(m *retester) bool {
			x := &e.Expectation
			return x.excludes(&m.Candidate) == "" && m.shows(x) && (u.Narrow || x.hasGeneratedReason() || m.standsForSeveralBugs(x, nil))
		}))
		if e.converting {
			e.described = e.Expectation
			e.described.When = e.When.Defined()
			e.Listed, e.Check, e.Pattern, e.textConditions, e.Intermittent, e.changed = true, "", bug.Pattern{}, textConditions{}, false, true
		}
	}
}

// entriesFor returns the entries that apply to the implementation of a run.
func (u *baselineUpdate) entriesFor(m *retester) []*baselineEntry {
	return slices.DeleteFunc(slices.Clone(u.entries), func(e *baselineEntry) bool { return e.excludes(&m.Candidate) != "" })
}

// listFailuresOf lists the failed cases of a run that no entry describes. A new failure joins the entry that has most of the same bug.
func (u *baselineUpdate) listFailuresOf(m *retester) {
	entries := u.entriesFor(m)
	var described []*Expectation
	var lines []*baselineLine
	for _, e := range entries {
		if lines = append(lines, e.lines...); !e.Listed {
			described = append(described, &e.Expectation)
		}
	}
	views := m.failureViews()
	var bugs []reportedBug
	linesByBug := map[reportedBug][]*baselineLine{}
	for _, f := range notAcceptedBy(described, m.failures) {
		for _, c := range f.failedCases() {
			var l *baselineLine
			lines, l = addCase(lines, &c)
			l.seenIn = append(l.seenIn, m)
			if l.entry == nil {
				claimingEntry(entries, &c).adopt(l)
			}
			b := reportedBugOf(views, &c)
			if linesByBug[b] == nil {
				bugs = append(bugs, b)
			}
			if !slices.Contains(linesByBug[b], l) {
				linesByBug[b] = append(linesByBug[b], l)
			}
		}
	}
	slices.SortStableFunc(bugs, func(a, b reportedBug) int { return a.position - b.position })
	for _, b := range bugs {
		home := commonestEntry(linesByBug[b])
		if home == nil {
			home = u.newEntry(b.requirement, b.description)
		}
		for _, l := range linesByBug[b] {
			if l.entry == nil {
				home.adopt(l)
			}
		}
	}
}

// addCase returns the line that accepts a failed case. If there is none, it widens the line with the same wrong result of that check, or adds one.
func addCase(lines []*baselineLine, c *bug.Case) ([]*baselineLine, *baselineLine) {
	k := c.Listed()
	for _, l := range lines {
		if l.Check == k.Check && l.known().Accepts(c) {
			return lines, l
		}
	}
	for _, l := range lines {
		if l.Check == k.Check && l.Requirement == k.Requirement && l.Observed == k.Observed && l.Field == k.Field {
			l.Widen(k.Pattern)
			l.changed = true
			return lines, l
		}
	}
	k.When = k.When.Defined()
	l := &baselineLine{Expectation: Expectation{Requirement: k.Requirement, Pattern: k.Pattern, Check: k.Check, Own: true, Listed: true}, changed: true}
	return append(lines, l), l
}

// listedFailures returns the known deviations that a baseline of this run alone would list.
func (m *retester) listedFailures() (all []*Expectation) {
	var lines []*baselineLine
	for i := range m.failedCases {
		lines, _ = addCase(lines, &m.failedCases[i])
	}
	for _, l := range lines {
		all = append(all, &l.Expectation)
	}
	return all
}

// claimingEntry returns the entry whose reason explains a newly listed case, or nil: the most specific of those being converted that described
// the case, or else one that lists nothing yet.
func claimingEntry(entries []*baselineEntry, c *bug.Case) (best *baselineEntry) {
	specificity := func(e *baselineEntry) int { return len(e.described.Check) + len(e.described.Describe()) }
	for _, e := range entries {
		waiting := !e.converting && e.Failures != nil && len(*e.Failures) == 0 && e.Requirement == c.Requirement
		if (waiting || e.converting && !e.isDisposable() && e.described.known().Accepts(c)) && (best == nil || specificity(e) > specificity(best)) {
			best = e
		}
	}
	return best
}

// reportedBug identifies one of the failures that a report shows.
type reportedBug struct {
	position    int
	requirement spec.ID
	description string
}

// reportedBugOf returns the failure under which the report shows a case.
func reportedBugOf(views []failureView, c *bug.Case) reportedBug {
	covers := func(v failureView) bool { return v.bug.Typed() && v.bug.Covers(c.Requirement, c.Facts) }
	names := func(v failureView) bool {
		return v.Requirement.ID == c.Requirement || slices.Contains(v.Also, c.Requirement)
	}
	for _, belongs := range []func(failureView) bool{func(v failureView) bool { return covers(v) && names(v) }, covers, names} {
		if i := slices.IndexFunc(views, belongs); i >= 0 {
			return reportedBug{i, views[i].Requirement.ID, views[i].bug.Describe()}
		}
	}
	return reportedBug{position: len(views), requirement: c.Requirement}
}

// commonestEntry returns the entry that has most of the lines, or nil if none is in an entry yet.
func commonestEntry(lines []*baselineLine) (best *baselineEntry) {
	counts := map[*baselineEntry]int{}
	for _, l := range lines {
		if l.entry == nil {
			continue
		}
		if counts[l.entry]++; counts[l.entry] > counts[best] {
			best = l.entry
		}
	}
	return best
}

// listBlockedChecksOf adds each check whose set-up failed to the entry of the bug that most likely broke it.
func (u *baselineUpdate) listBlockedChecksOf(m *retester) {
	shown := slices.DeleteFunc(u.entriesFor(m), func(e *baselineEntry) bool { return !slices.ContainsFunc(e.deviations(), m.shows) })
	for _, o := range m.outcomesIn(verdict.Inconclusive) {
		id := checkid.Of(o.check.Check)
		switch {
		case !isMust(o.Requirement), slices.ContainsFunc(shown, func(e *baselineEntry) bool { return e.blocks(o.check, o.Outcome) }):
			continue
		case len(shown) == 0 || o.Reason != verdict.Precondition:
			u.note("not covered: %s was inconclusive, and no bug explains it: %s", id, oneLine(o.Evidence))
			continue
		}
		closeness := func(e *baselineEntry) (n int) {
			for _, x := range e.deviations() {
				for rank, related := range []bool{
					isAboutProxy(x.Requirement) == isAboutProxy(o.Requirement), x.Requirement == o.Requirement,
					slices.Contains(o.check.BlockedBy[o.Requirement], x.Requirement), x.Check == id,
				} {
					if related {
						n = max(n, rank+1)
					}
				}
			}
			return n
		}
		e := slices.MaxFunc(shown, func(a, b *baselineEntry) int { return closeness(a) - closeness(b) })
		e.Blocks, e.changed = bug.SetOf(e.Blocks, bug.Set(id)), true
		u.note("check that %s is the reason why %s was inconclusive: %s", u.place(e), id, oneLine(o.Evidence))
	}
}

func isAboutProxy(id spec.ID) bool {
	q := spec.Default().Get(id)
	return q != nil && q.Area == spec.Proxy
}

// markIntermittent marks the failures that one run had and another did not, although it tried the same cases. It also marks a new failure
// that the recorded run does not try, because no job with the baseline could show its fix.
func (u *baselineUpdate) markIntermittent() {
	for _, e := range u.entries {
		for _, l := range e.lines {
			if len(l.seenIn) == 0 || l.Intermittent || e.Intermittent {
				continue
			}
			differs := slices.ContainsFunc(u.runs, func(m *retester) bool { return !slices.Contains(l.seenIn, m) && m.retestedCasesOf(&l.Expectation) })
			beyond := l.node == nil && u.run != nil && !slices.ContainsFunc(l.seenIn, func(m *retester) bool { return u.run.includes(m.experiment()) })
			if differs || beyond {
				l.Intermittent, l.changed = true, true
			}
			if beyond {
				u.note("the file's run (%s) does not include all of the failures, so it cannot show their fix; they are `intermittent`", u.run)
			}
		}
	}
}

// finishConversion merges the converted entries that differed only in their conditions, and drops those that hold nothing of the user's.
func (u *baselineUpdate) finishConversion() {
	byReason, converted := map[Expectation]*baselineEntry{}, 0
	u.entries = slices.DeleteFunc(u.entries, func(e *baselineEntry) bool {
		if !e.converting {
			return false
		}
		converted++
		key := e.Expectation
		key.Requirement, key.Line, key.Blocks = "", 0, ""
		first := byReason[key]
		if first == nil || e.hasGeneratedReason() {
			byReason[key] = e
			return e.isDisposable()
		}
		first.comments, first.Blocks = append(first.comments, e.comments...), bug.SetOf(first.Blocks, e.Blocks)
		for _, l := range e.lines {
			l.entry, first.lines = first, append(first.lines, l)
		}
		return true
	})
	if converted > 0 {
		u.note("entries converted to lists of failures: %d", converted)
	}
}

// reviewEntries notes what has changed and what no longer fails, and removes the latter if the user asked for that.
func (u *baselineUpdate) reviewEntries() {
	gone := func(x *Expectation) bool {
		return !x.Intermittent && !u.seen(x) && slices.ContainsFunc(u.runs, func(m *retester) bool { return m.isGone(x) })
	}
	u.entries = slices.DeleteFunc(u.entries, func(e *baselineEntry) bool {
		all, added := e.deviations(), 0
		left := slices.DeleteFunc(slices.Clone(all), gone)
		fixed := len(left) < len(all) && !slices.ContainsFunc(left, func(x *Expectation) bool { return !x.Intermittent || u.seen(x) })
		for _, l := range e.lines {
			if l.changed {
				added++
			}
		}
		if added > 0 && len(u.Text) > 0 && !e.converting {
			u.note("%s: listed %s", u.place(e), counted(added, "new or changed failure"))
		}
		if e.expired(u.runs[0].Started) {
			u.note("%s expired on %s; its failures count until you extend or remove it", u.place(e), e.Expires)
		}
		switch verb := map[bool]string{true: "removed", false: "add --prune to remove"}[u.Prune]; {
		case len(all) == 0 && e.converting:
			u.note("%s did not fail in the reports, so it lists no failures yet", u.place(e))
		case fixed || len(all) == 0:
			u.note("%s no longer fails (%s); %s it", u.place(e), oneLine(e.Reason), verb)
			return u.Prune
		case len(left) < len(all):
			u.note("%s: %d of its %d failures did not occur; %s them", u.place(e), len(all)-len(left), len(all), verb)
			if u.Prune {
				e.lines, e.changed = slices.DeleteFunc(e.lines, func(l *baselineLine) bool { return gone(new(e.expectationFor(l.listed()))) }), true
			}
		case e.excludes(&u.runs[0].Candidate) != "":
			u.note("%s does not apply: %s", u.place(e), e.excludes(&u.runs[0].Candidate))
		case !slices.ContainsFunc(all, u.seen):
			u.note("%s did not fail, but the reports do not show that it is fixed", u.place(e))
		}
		return false
	})
}
