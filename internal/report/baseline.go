package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// BaselineOptions say which expectations file Baseline updates, and how. The zero value writes a new file.
type BaselineOptions struct {
	// Name and Text are the file's name and content.
	Name string
	Text []byte
	// Prune removes what ran again and passed.
	Prune bool
}

// Baseline returns an expectations file that accepts the failures of the reports. It lists the checks that failed a MUST or were inconclusive,
// and has an entry without conditions for each other requirement that failed. The reasons and comments of an existing file are kept. The notes
// say what has changed, and what no entry can accept.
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
	u.entries = slices.DeleteFunc(u.entries, u.review)
	for _, m := range u.runs {
		u.addFailuresOf(m)
	}
	text, err = file.encode()
	return text, u.notes, err
}

type baselineUpdate struct {
	BaselineOptions
	*baselineFile
	runs  []*baselineRun
	notes []string
}

// baselineRun is a report, with the verdicts that it has under the built-in known deviations alone.
type baselineRun struct {
	*retester
	// deviations are the built-in ones, and the entries of the file that applied to the run before the update.
	deviations []*Expectation
	failing    map[string]bool
}

func (u *baselineUpdate) note(format string, args ...any) {
	if note := visible(fmt.Sprintf(format, args...)); !slices.Contains(u.notes, note) {
		u.notes = append(u.notes, note)
	}
}

func (u *baselineUpdate) addReport(r *Report) error {
	if r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0 {
		advice := "repeat it first"
		if len(r.Parts) > 0 { // only a run on an existing cluster can be resumed
			advice = "repeat its command with --resume first"
		}
		return errors.New("the run did not finish, so it may lack failures; " + advice)
	}
	if unknown := r.outcomesIn(verdict.Inconclusive); len(unknown) > 0 && len(r.failures())+len(r.passes()) == 0 {
		return fmt.Errorf("the run decided nothing; fix this and repeat it: %s", visible(oneLine(unknown[0].Evidence)))
	}
	builtIn, err := Expectations{Extends: u.extends}.WithBuiltIn(&r.Candidate)
	deviations := (&Run{Candidate: r.Candidate, Expectations: builtIn}).deviationsInForce()
	m := &baselineRun{retester: r.recomputed(func(*CheckVerdict) []*Expectation { return deviations }).newRetester(), deviations: deviations}
	for _, e := range u.entries {
		if e.AppliesTo(&r.Candidate) && !e.acceptsNothing() {
			m.deviations = append(m.deviations, new(e.Expectation))
		}
	}
	m.failing, u.runs = m.failingChecks(m.deviations), append(u.runs, m)
	if r.Selection == nil || !r.Selection.Searches() {
		u.seed, u.catalogue = cmp.Or(u.seed, r.Seed), max(u.catalogue, catalogues.Version(r.Catalogue))
	}
	return err
}

func (u *baselineUpdate) anyRun(holds func(*baselineRun) bool) bool {
	return slices.ContainsFunc(u.runs, holds)
}

// review notes what the reports show of an entry of the file. With Prune, it removes what passed, and reports whether nothing is left.
func (u *baselineUpdate) review(e *baselineEntry) (remove bool) {
	place, verb := fmt.Sprintf("%s:%d: %s", u.Name, e.Line, e.Requirement), map[bool]string{true: "removed", false: "add --prune to remove"}[u.Prune]
	if e.expired(u.runs[0].Started) {
		u.note("%s expired on %s; its failures count until you extend or remove it", place, e.Expires)
	}
	passed, untried := u.fateOf(e)
	switch excluded := e.excludes(&u.runs[0].Candidate); {
	case excluded != "":
		u.note("%s does not apply: %s", place, excluded)
	case e.acceptsNothing():
	case e.Intermittent:
		if u.Prune && len(passed) > 0 {
			u.note("%s is intermittent, so a pass shows no fix; remove it yourself once the bug is fixed", place)
		}
	case len(passed) > 0 && len(passed) >= len(e.Checks.List()):
		u.note("%s no longer fails (%s); %s it", place, oneLine(e.Reason), verb)
		return u.Prune
	case len(passed) > 0:
		u.note("%s: now passing: %s; %s that", place, strings.Join(passed, ", "), verb)
		if u.Prune {
			e.Checks, e.changed = bug.SetOf(slices.DeleteFunc(e.Checks.List(), bug.SetOf(passed...).Has)...), true
		}
	}
	if u.Prune && len(untried) > 0 && !e.Intermittent && !e.acceptsNothing() {
		advice := confirmAdvice(&e.Expectation, u.seed)
		u.note("%s stays, because the reports do not show whether %s still fails; %s", place, shortList(untried, maxSummaryIDs), advice)
	}
	return false
}

// fateOf returns the checks of an entry that passed in every report, and those that no report decided with the samples of the baseline.
// An entry that lists no checks stands for its requirement.
func (u *baselineUpdate) fateOf(e *baselineEntry) (passed, untried []string) {
	sortOut := func(name string, fails, passes func(*baselineRun) bool) {
		switch {
		case u.anyRun(fails):
		case u.anyRun(func(m *baselineRun) bool { return m.canShowFix(&e.Expectation, u.seed) && passes(m) }):
			passed = append(passed, name)
		default:
			untried = append(untried, name)
		}
	}
	if x := &e.Expectation; e.Checks == "" {
		sortOut(string(e.Requirement), func(m *baselineRun) bool { return m.shows(x) }, func(m *baselineRun) bool { return m.isGone(x) })
	}
	for _, id := range e.Checks.List() {
		sortOut(id, func(m *baselineRun) bool { return m.failing[id] }, func(m *baselineRun) bool { return m.decided(id) })
	}
	return passed, untried
}

// addFailuresOf adds what the file did not accept of a run.
func (u *baselineUpdate) addFailuresOf(m *baselineRun) {
	views := m.failureViews()
	failures := notAcceptedBy(m.deviations, m.failures)
	slices.SortStableFunc(failures, func(a, b failure) int { return indexOfView(views, a) - indexOfView(views, b) })
	for _, f := range failures {
		for _, c := range f.failedCases() {
			shown := failureView{Requirement: spec.Requirement{ID: f.Requirement}}
			if i := indexOfView(views, f); i < len(views) && isMust(views[i].Requirement.ID) {
				shown = views[i]
			}
			switch {
			case !isMust(f.Requirement) && !isMust(c.Breaks) && f.Reason != verdict.Crashed:
				u.accept(m, f.Requirement, "", bug.Pattern{}, c.Observed)
				u.accept(m, cmp.Or(c.Breaks, f.Requirement), "", bug.Pattern{}, c.Observed)
			case bug.IsSearch(c.Check):
				u.acceptFinding(m, f, &c)
			case c.Invariant || f.foundByChance(): // the next run would see it in another check
				u.accept(m, f.Requirement, "", c.Trigger(), c.Observed)
			default:
				u.list(m, f, shown.Requirement.ID, cmp.Or(shown.symptom.Describe(), c.Observed))
			}
		}
	}
	for _, f := range m.outcomesIn(verdict.Inconclusive) {
		if isFaultOfRun(f.Reason) || bug.IsSearch(f.check.Check) {
			u.note("not listed: %s was inconclusive because of the run: %s", checkid.Of(f.check.Check), oneLine(f.Evidence))
		} else {
			u.list(m, f, cmp.Or(cmp.Or(f.check.BlockedBy[f.Requirement]...), f.Requirement), "inconclusive")
		}
	}
}

// acceptFinding accepts a case of a search. The next search may meet the bug on another kind of address and report it under another
// requirement, so the one that the probe broke gets an entry too. If the history passed when it was repeated, its settings are not the cause.
// The entries then have only the wrong result, and so apply only to searches.
func (u *baselineUpdate) acceptFinding(m *baselineRun, f failure, c *bug.Case) {
	pattern, check := c.Trigger(), ""
	if slices.ContainsFunc(f.Observations, func(o verdict.Case) bool { return o.Unstable && o.Facts == c.Facts }) {
		pattern.When, check = "", bug.SearchGlob
	}
	u.accept(m, f.Requirement, check, pattern, c.Observed)
	u.accept(m, cmp.Or(c.Breaks, f.Requirement), check, pattern, c.Observed)
}

// indexOfView returns the position of the entry under which a report shows the failure, or len(views).
func indexOfView(views []failureView, f failure) int {
	i := slices.IndexFunc(views, func(v failureView) bool { return v.names(f.Requirement) })
	if i < 0 {
		return len(views)
	}
	return i
}

// entryOf returns the first entry that applies to the run and matches, or nil.
func (u *baselineUpdate) entryOf(m *baselineRun, matches func(*baselineEntry) bool) *baselineEntry {
	if i := slices.IndexFunc(u.entries, func(e *baselineEntry) bool { return e.AppliesTo(&m.Candidate) && matches(e) }); i >= 0 {
		return u.entries[i]
	}
	return nil
}

// entryFor returns an entry for a failure that none accepts: one of an earlier format that has the reason for it, or a new one.
func (u *baselineUpdate) entryFor(m *baselineRun, id spec.ID, symptom string) *baselineEntry {
	e := u.entryOf(m, func(e *baselineEntry) bool { return e.Requirement == id && e.acceptsNothing() })
	if e == nil {
		reason := strings.TrimSpace(cmp.Or(cmp.Or(m.BugTitles(id)...), symptom) + " (Not triaged)")
		e = &baselineEntry{Expectation: Expectation{Requirement: id, Reason: reason, Own: true}}
		u.entries = append(u.entries, e)
	}
	e.Listed, e.changed = false, true
	return e
}

// accept adds an entry that accepts the cases of a pattern, or widens the one that this update added for the same wrong result.
// The entry applies to the checks that the glob check matches, or to all if that is empty.
func (u *baselineUpdate) accept(m *baselineRun, id spec.ID, check string, pattern bug.Pattern, symptom string) {
	e := u.entryOf(m, func(e *baselineEntry) bool {
		return e.Requirement == id && e.Check == check && e.Checks == "" && !e.acceptsNothing() &&
			(!e.Typed() || e.added && e.Observed == pattern.Observed)
	})
	isNew := e == nil
	if isNew {
		e = u.entryFor(m, id, symptom)
		e.Pattern, e.Check, e.added = pattern, check, true
		u.noteAdded("added an entry for %s", id)
	}
	if !e.added {
		return
	}
	before := e.Pattern
	e.Widen(pattern)
	if isNew || e.Pattern != before { // shows searches all failed cases, so do not call it for each of them
		e.Intermittent = u.anyRun(func(other *baselineRun) bool { return len(other.passedOnCIDRs[id]) > 0 && !other.shows(&e.Expectation) })
	}
}

// list adds the check of a failure to the entry of requirement id, unless some entry lists it.
func (u *baselineUpdate) list(m *baselineRun, f failure, id spec.ID, symptom string) {
	check := checkid.Of(f.check.Check)
	if u.entryOf(m, func(e *baselineEntry) bool { return e.Checks.Has(check) }) != nil {
		return
	}
	// The seed of the file must show the failure every time, or its absence would pass for a fix.
	intermittent := u.anyRun(func(other *baselineRun) bool { return other.decided(check) && !other.failing[check] }) ||
		f.dependsOnSeed() && !u.anyRun(func(other *baselineRun) bool { return other.Seed == u.seed && other.failing[check] })
	e := u.entryOf(m, func(e *baselineEntry) bool {
		return e.Requirement == id && e.Checks != "" && e.Intermittent == intermittent
	})
	if e == nil {
		e = u.entryFor(m, id, symptom)
	}
	e.Checks, e.Intermittent, e.changed = bug.SetOf(e.Checks, bug.Set(check)), intermittent, true
	u.noteAdded("listed %s under %s", check, id)
}

// noteAdded notes an addition to an existing file.
func (u *baselineUpdate) noteAdded(format string, args ...any) {
	if len(u.Text) > 0 {
		u.note(format, args...)
	}
}
