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
// and has an entry for each other requirement that failed (see also listChecksBelowMust). The reasons and comments of an existing file are kept. The notes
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
	failing map[string]bool
	builtIn []*Expectation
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
	m := &baselineRun{retester: r.recomputed(func(*CheckVerdict) []*Expectation { return deviations }).newRetester(), builtIn: deviations}
	m.failing, u.runs = m.failingChecks(u.deviationsOf(m)), append(u.runs, m)
	s, lacking := cmp.Or(r.Selection, &Selection{}), r.lacking()
	if len(r.Skipped) > 0 && len(u.stored.Deviations) == 0 { // the run says nothing new about them
		u.keepSkipped(r.Skipped)
		u.seed, u.without = cmp.Or(u.seed, s.BaselineSeed), s.BaselineWithout
	}
	if !s.Searches() {
		if u.seed == 0 {
			u.without = bug.SetOf(lacking...)
		}
		u.without = bug.SetOf(slices.DeleteFunc(lacking, func(name string) bool { return !u.without.Has(name) })...)
		u.seed, u.catalogue = cmp.Or(u.seed, r.Seed), max(u.catalogue, catalogues.Version(r.Catalogue))
	}
	return err
}

// deviationsOf returns the built-in known deviations of a run, and the entries that apply to it so far.
func (u *baselineUpdate) deviationsOf(m *baselineRun) []*Expectation {
	all := slices.Clone(m.builtIn)
	for _, e := range u.entries {
		if e.AppliesTo(&m.Candidate) && !e.acceptsNothing() {
			all = append(all, &e.Expectation)
		}
	}
	return all
}

// keepSkipped adds the entries of an earlier baseline, whose checks a run skipped.
func (u *baselineUpdate) keepSkipped(skipped []Expectation) {
	for _, x := range withoutLines(skipped) {
		if !slices.ContainsFunc(u.entries, func(e *baselineEntry) bool { return e.Expectation == x }) {
			u.entries = append(u.entries, &baselineEntry{Expectation: x, changed: true})
		}
	}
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
		advice := cmp.Or(u.runs[0].whyNoProofOfFix(&e.Expectation, u.seed, u.without), confirmAdvice(&e.Expectation, u.seed))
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
		case u.anyRun(func(m *baselineRun) bool {
			return passes(m) && m.whyNoProofOfFix(&e.Expectation, u.seed, u.without) == ""
		}),
			e.Checks != "" && checkid.Title(checkid.Resolve(name)) == "": // no such check exists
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
	failures := notAcceptedBy(u.deviationsOf(m), m.failures)
	slices.SortStableFunc(failures, func(a, b failure) int { return indexOfView(views, a) - indexOfView(views, b) })
	for _, f := range failures {
		shown := failureView{Requirement: spec.Requirement{ID: f.Requirement}}
		if i := indexOfView(views, f); i < len(views) && isMust(views[i].Requirement.ID) {
			shown = views[i]
		}
		for _, c := range f.failedCases() {
			switch {
			case lastAccepting(u.deviationsOf(m), &c) != nil:
			case bug.IsSearch(c.Check):
				u.accept(m, &c, bug.SearchGlob, findingPattern(f, &c))
			case !isMust(c.Broken()) && f.Reason != verdict.Crashed:
				u.accept(m, &c, "", u.patternBelowMust(c.Broken()))
			case c.Invariant || f.foundByChance(): // the next run would see it in another check
				u.accept(m, &c, "", c.Trigger())
			default:
				e := u.list(m, f, shown.Requirement.ID, cmp.Or(shown.symptom.Describe(), c.Observed))
				u.name(e, c.Broken())
			}
		}
	}
	u.listChecksBelowMust(m)
	for _, f := range m.outcomesIn(verdict.Inconclusive) {
		if isFaultOfRun(f.Reason) || bug.IsSearch(f.check.Check) {
			u.note("not listed: %s was inconclusive because of the run: %s", checkid.Of(f.check.Check), oneLine(f.Evidence))
		} else {
			u.list(m, f, cmp.Or(cmp.Or(f.check.BlockedBy[f.Requirement]...), f.Requirement), "inconclusive")
		}
	}
}

// listChecksBelowMust lists the traffic checks that failed their own SHOULD or MAY. Another entry accepts those failures, in any check,
// but a job would wait out the time limit of each for a result that it knows.
func (u *baselineUpdate) listChecksBelowMust(m *baselineRun) {
	for _, f := range notAcceptedBy(m.builtIn, m.failures) {
		if !f.isAwaitedBelowMust() {
			continue
		}
		described, before := u.entryOf(m, func(e *baselineEntry) bool { return e.Requirement == f.Requirement }), len(u.entries)
		e := u.list(m, f, f.Requirement, "")
		if u.name(e, f.Requirement); described != nil && len(u.entries) > before {
			e.Reason = described.Reason
		}
	}
}

// findingPattern returns what identifies a case of a search. Unless its history was reduced to a minimum, its settings may be accidents.
func findingPattern(f failure, c *bug.Case) bug.Pattern {
	pattern := c.Trigger()
	if slices.ContainsFunc(f.Observations, func(o verdict.Case) bool { return o.Facts == c.Facts && (o.Unstable || c.From != "" && !o.Shrunk) }) {
		pattern.When = ""
	}
	return pattern
}

// patternBelowMust returns the wrong results of a failed SHOULD or MAY, without the kinds of client that only ever passed beside them.
// It has no conditions if random cases failed, because the next seed can show the same bug in another way.
func (u *baselineUpdate) patternBelowMust(id spec.ID) (p bug.Pattern) {
	var failing, passing bug.Set
	for _, m := range u.runs {
		for _, f := range m.failures {
			cases := slices.DeleteFunc(f.failedCases(), func(c bug.Case) bool { return c.Broken() != id })
			if len(cases) > 0 && f.dependsOnSeed() {
				return bug.Pattern{}
			}
			for _, c := range cases {
				p.Observed, failing = bug.SetOf(p.Observed, bug.Set(c.Observed)), bug.SetOf(failing, bug.Set(cmp.Or(c.From, "none")))
				for _, held := range f.Facts(true) {
					passing = bug.SetOf(passing, bug.Set(held.From))
				}
			}
		}
	}
	clients := slices.DeleteFunc(bug.Clients(), func(client string) bool { return passing.Has(client) && !failing.Has(client) })
	if len(clients) < len(bug.Clients()) && !failing.Has("none") {
		p.From = bug.SetOf(clients...)
	}
	return p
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

// accept adds an entry that accepts case c by a pattern, or widens the one that this update added for the same wrong result.
// The entry applies to the checks that the glob check matches, or to all if that is empty.
func (u *baselineUpdate) accept(m *baselineRun, c *bug.Case, check string, pattern bug.Pattern) {
	id := c.Requirement
	if bug.Level(id) != bug.Level(c.Broken()) {
		id = c.Broken()
	}
	e := u.entryOf(m, func(e *baselineEntry) bool {
		return e.Requirement == id && e.Check == check && e.Checks == "" && !e.acceptsNothing() && e.Observed == pattern.Observed && (e.added || !e.Typed())
	})
	if e == nil {
		e = u.entryFor(m, id, cmp.Or(cmp.Or(m.BugTitles(c.Requirement)...), c.Observed))
		e.Pattern, e.Check, e.added = pattern, check, true
		u.noteAdded("added an entry for %s", id)
	}
	if u.name(e, c.Broken()); e.added {
		e.Widen(pattern)
		e.Intermittent = u.anyRun(func(other *baselineRun) bool { return len(other.passedOnCIDRs[id]) > 0 && !other.shows(&e.Expectation) })
	}
}

// name lets an entry accept failures of requirement id.
func (u *baselineUpdate) name(e *baselineEntry, id spec.ID) {
	if !e.known().Names(id) {
		e.Also, e.changed = bug.SetOf(e.Also, bug.Set(id)), true
		u.noteAdded("added %s to the entry for %s", id, e.Requirement)
	}
}

// list returns the entry that lists the check of a failure. If there is none, it adds the check to the entry of requirement id.
func (u *baselineUpdate) list(m *baselineRun, f failure, id spec.ID, symptom string) *baselineEntry {
	check := checkid.Of(f.check.Check)
	if e := u.entryOf(m, func(e *baselineEntry) bool { return e.Checks.Has(check) }); e != nil {
		return e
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
	return e
}

// noteAdded notes an addition to an existing file.
func (u *baselineUpdate) noteAdded(format string, args ...any) {
	if len(u.Text) > 0 {
		u.note(format, args...)
	}
}
