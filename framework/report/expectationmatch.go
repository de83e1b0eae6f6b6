package report

import (
	"cmp"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// matcher compares entries with the results of a run. The notes of a run, the update of a baseline and the comparison of reports all
// use it, and it matches a case as the verdict does, by verdict.Deviation.Covers.
type matcher struct {
	*Report
	// outcomes holds the failed and inconclusive outcomes.
	outcomes []failure
	// names has the requirements that the cases of each outcome break.
	names [][]spec.ID
	held  map[spec.ID]bool
	// evidence returns what passed in the run. Below revision 6, it knows only requirements, not cases.
	evidence func() *bug.Evidence
	// baseline is the run that the user's entries come from, or nil.
	baseline *Experiment
	// heldOn returns the Service CIDRs on which each requirement held in full, and cutShort the checks that ended without deciding it.
	heldOn, cutShort func() map[spec.ID][]string
	// byName has the results of each check, by its stable name.
	byName func() map[string][]*CheckVerdict
	// leftOut returns the claimed checks that have no result.
	leftOut func() []check.Declaration
}

func (r *Report) matcher() *matcher {
	m := &matcher{Report: r, outcomes: r.outcomesIn(verdict.Violated, verdict.Inconclusive), held: r.passed()}
	for _, f := range m.outcomes {
		ids := []spec.ID{f.Requirement}
		for _, c := range f.cases {
			ids = append(ids, c.Breaks, c.Evident())
		}
		m.names = append(m.names, union(ids))
	}
	m.evidence = sync.OnceValue(func() *bug.Evidence {
		var passes []bug.Pass
		var failed []bug.Facts
		for i := range r.Checks {
			passes = append(passes, r.Checks[i].Passed.List()...)
		}
		for _, f := range m.outcomes {
			failed = append(failed, f.cases...)
		}
		return bug.NewEvidence(m.held, passes, failed)
	})
	if r.Selection != nil && r.Selection.Baseline != nil {
		m.baseline = &r.Selection.Baseline.Experiment
	}
	index := func(keyOf func(*CheckVerdict) string, states ...verdict.State) func() map[spec.ID][]string {
		return sync.OnceValue(func() map[spec.ID][]string {
			all := map[spec.ID][]string{}
			for _, o := range r.outcomesIn(states...) {
				all[o.Requirement] = append(all[o.Requirement], keyOf(o.check))
			}
			return all
		})
	}
	m.heldOn = index(func(c *CheckVerdict) string { return c.ServiceCIDR }, verdict.Held)
	m.cutShort = index(func(c *CheckVerdict) string { return c.Check }, verdict.NotReached, verdict.Inconclusive)
	m.byName, m.leftOut = sync.OnceValue(r.resultsByName), sync.OnceValue(r.checksWithoutResult)
	return m
}

func (r *Report) resultsByName() map[string][]*CheckVerdict {
	all := map[string][]*CheckVerdict{}
	for i := range r.Checks {
		name := catalogues.StableName(r.Catalogue, r.Checks[i].Check)
		all[name] = append(all[name], &r.Checks[i])
	}
	return all
}

func (r *Report) checksWithoutResult() []check.Declaration {
	s, ran := cmp.Or(r.Selection, &Selection{}), map[string]bool{}
	for i := range r.Checks {
		ran[r.Checks[i].Check] = true
	}
	return slices.DeleteFunc(slices.Clone(check.All()), func(d check.Declaration) bool {
		return ran[d.Name] || d.Slow && !s.Slow || len(s.ClaimedSuites) > 0 && !slices.Contains(s.ClaimedSuites, d.Suite)
	})
}

// mayCover is a fast filter: if it returns false, the entry covers no case of outcome i. It matters for long expectations files.
func (m *matcher) mayCover(x *Expectation, i int) bool {
	f := &m.outcomes[i]
	anyName := x.textBased() || f.SetUp || f.State != verdict.Violated || x.Observed.Has(bug.PreviousService) || x.NamesFeatureOf(f.Requirement)
	return (anyName || slices.ContainsFunc(m.names[i], x.bug().Names)) && x.concerns(f.check.found(), &m.Candidate)
}

// coveredBy returns the outcomes of which an entry covers a case.
func (m *matcher) coveredBy(x *Expectation) (all []failure) {
	d := x.deviation()
	for i, f := range m.outcomes {
		if m.mayCover(x, i) && slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return d.Covers(f.Outcome, c) }) {
			all = append(all, f)
		}
	}
	return all
}

// uncovered returns the failures, with only the cases that the entries do not cover. If builtIn is set, the built-in entries count too.
func (m *matcher) uncovered(entries []Expectation, builtIn bool) (all []failure) {
	for k, f := range m.outcomes {
		if f.State != verdict.Violated {
			continue
		}
		applied := slices.DeleteFunc(f.check.Deviations(), func(x *Expectation) bool { return x.Own || !builtIn })
		for i := range entries {
			if m.mayCover(&entries[i], k) {
				applied = append(applied, &entries[i])
			}
		}
		f = f.without(applied)
		if len(f.cases) > 0 {
			all = append(all, f)
		}
	}
	return all
}

// entriesFor returns the bugs that a baseline must list to cover the failures.
func (m *matcher) entriesFor(failures []failure) []bug.Bug {
	if len(failures) == 0 {
		return nil
	}
	return bug.Entries(casesOf(failures), m.evidence())
}

// accepted returns the entries that the run used, and those that an update would add to them.
func (m *matcher) accepted() (entries []Expectation) {
	for i := range m.Checks {
		for _, x := range m.Checks[i].Deviations() {
			if !slices.Contains(entries, *x) {
				entries = append(entries, *x)
			}
		}
	}
	for _, b := range m.entriesFor(m.uncovered(entries, true)) {
		entries = append(entries, Expectation{Requirement: b.Requirement, Pattern: b.Pattern, Own: true})
	}
	return entries
}

// ranChecksOf reports whether a check that an entry names reached a verdict.
func (m *matcher) ranChecksOf(x *Expectation) bool {
	named := spec.Glob(cmp.Or(x.Check, "*"))
	return x.excludes(&m.Candidate) == "" && slices.ContainsFunc(m.Checks, func(c CheckVerdict) bool {
		return (x.Check != "" || slices.ContainsFunc(c.Requirements, x.bug().Names)) && c.tested() && c.Verdict != check.Unknown && spec.MatchesCheck(named, c.Check)
	})
}

// breadth measures how much more an entry matches than the failures that it covers.
type breadth struct {
	// failures holds only the cases that the entry covers.
	failures []failure
	// failed and passed count the kinds of case that match the entry's conditions.
	failed, passed int
}

// farTooWide reports whether the entry matches far more passes than failures. The margin allows for intermittent bugs.
func (b breadth) farTooWide() bool { return b.passed >= 10 && b.passed > 2*b.failed }

func (m *matcher) breadthOf(x *Expectation) (b breadth) {
	if !x.Own || x.legacy() || x.Intermittent || x.Check != "" {
		return b
	}
	d, p, kinds := x.deviation(), x.Pattern, map[bug.Facts]bool{}
	for _, f := range m.coveredBy(x) {
		f.cases = slices.DeleteFunc(slices.Clone(f.cases), func(c bug.Facts) bool { return !d.Covers(f.Outcome, c) })
		b.failures = append(b.failures, f)
		for _, c := range f.cases {
			if c.From != "" {
				kinds[c], p.Observed = true, bug.SetOf(p.Observed, bug.Set(c.Observed))
			}
		}
	}
	b.failed = len(kinds)
	if b.failed > 0 {
		b.passed = m.evidence().Passing(p)
	}
	return b
}

// narrowed returns bugs that cover the same failures as a wide entry, but no case that passed. They keep the entry's conditions.
func (m *matcher) narrowed(wide bug.Bug, failures []failure) []bug.Bug {
	all := m.entriesFor(failures)
	for i := range all {
		b := &all[i]
		b.When.Add(wide.When)
		b.From, b.To, b.Blocks = cmp.Or(b.From, wide.From), cmp.Or(b.To, wide.To), wide.Blocks
	}
	return all
}
