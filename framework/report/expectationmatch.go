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

// expectationMatcher matches the entries of an expectations file (a list of accepted bugs) against the results of a run, for notes, baseline updates and report diffs. It
// matches cases with verdict.Deviation.Covers, so it always agrees with the verdict.
type expectationMatcher struct {
	*Report
	// outcomes holds the failed and inconclusive outcomes.
	outcomes []failure
	// brokenRequirements[i] lists the requirements that the cases of outcomes[i] violate.
	brokenRequirements [][]spec.ID
	passedIDs          map[spec.ID]bool
	// passedCases returns the requirements and cases that passed in the run. Reports below revision 6 record only the requirements.
	passedCases func() *bug.Evidence
	// baselineRun is the run from which the user's expectations file was generated, or nil.
	baselineRun *Experiment
	// passedOnCIDRs maps a requirement to the Service CIDRs where it fully passed, and unfinishedChecks to the checks that left it undecided.
	passedOnCIDRs, unfinishedChecks func() map[spec.ID][]string
	// resultsByCheck returns the results of each check, keyed by the check's stable name.
	resultsByCheck func() map[string][]*CheckVerdict
	// missingChecks returns the checks that have no result although the implementation claims their requirements.
	missingChecks func() []check.Declaration
}

func (r *Report) newMatcher() *expectationMatcher {
	m := &expectationMatcher{Report: r, outcomes: r.outcomesIn(verdict.Violated, verdict.Inconclusive), passedIDs: r.passedRequirements()}
	for _, f := range m.outcomes {
		ids := []spec.ID{f.Requirement}
		for _, c := range f.cases {
			ids = append(ids, c.Breaks, c.Evident())
		}
		m.brokenRequirements = append(m.brokenRequirements, union(ids))
	}
	m.passedCases = sync.OnceValue(func() *bug.Evidence {
		var passes []bug.Pass
		var failed []bug.Facts
		for i := range r.Checks {
			passes = append(passes, r.Checks[i].Passed.List()...)
		}
		for _, f := range m.outcomes {
			failed = append(failed, f.cases...)
		}
		return bug.NewEvidence(m.passedIDs, passes, failed)
	})
	if r.Selection != nil && r.Selection.Baseline != nil {
		m.baselineRun = &r.Selection.Baseline.Experiment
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
	m.passedOnCIDRs = index(func(c *CheckVerdict) string { return c.ServiceCIDR }, verdict.Held)
	m.unfinishedChecks = index(func(c *CheckVerdict) string { return c.Check }, verdict.NotReached, verdict.Inconclusive)
	m.resultsByCheck, m.missingChecks = sync.OnceValue(r.resultsByName), sync.OnceValue(r.checksWithoutResult)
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

// mayCover returns false if expectations entry x certainly covers no case of m.outcomes[i]. This cheap test speeds up long expectations files.
func (m *expectationMatcher) mayCover(x *Expectation, i int) bool {
	f := &m.outcomes[i]
	anyName := x.isTextBased() || f.SetUp || f.State != verdict.Violated || x.Observed.Has(bug.PreviousService) || x.NamesFeatureOf(f.Requirement)
	return (anyName || slices.ContainsFunc(m.brokenRequirements[i], x.bug().Names)) && x.mayApplyTo(f.check.found(), &m.Candidate)
}

func (m *expectationMatcher) outcomesCoveredBy(x *Expectation) (all []failure) {
	d := x.deviation()
	for i, f := range m.outcomes {
		if m.mayCover(x, i) && slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return d.Covers(f.Outcome, c) }) {
			all = append(all, f)
		}
	}
	return all
}

// uncoveredFailures returns the failures, reduced to the cases that no given expectations entry covers. If builtIn is set, the cases that a
// built-in known deviation covers are removed too.
func (m *expectationMatcher) uncoveredFailures(entries []Expectation, builtIn bool) (all []failure) {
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
		f = f.withoutCasesCoveredBy(applied)
		if len(f.cases) > 0 {
			all = append(all, f)
		}
	}
	return all
}

// bugsCovering groups the failures into bugs, one for each entry that an expectations file needs in order to cover them.
func (m *expectationMatcher) bugsCovering(failures []failure) []bug.Bug {
	if len(failures) == 0 {
		return nil
	}
	return bug.Entries(toBugFailures(failures), m.passedCases())
}

// acceptedDeviations returns the known deviations that the run used, plus those that a baseline update would add.
func (m *expectationMatcher) acceptedDeviations() (entries []Expectation) {
	for i := range m.Checks {
		for _, x := range m.Checks[i].Deviations() {
			if !slices.Contains(entries, *x) {
				entries = append(entries, *x)
			}
		}
	}
	for _, b := range m.bugsCovering(m.uncoveredFailures(entries, true)) {
		entries = append(entries, Expectation{Requirement: b.Requirement, Pattern: b.Pattern, Own: true})
	}
	return entries
}

// ranChecksOf reports whether at least one of the checks that expectations entry x refers to passed or failed.
func (m *expectationMatcher) ranChecksOf(x *Expectation) bool {
	named := spec.Glob(cmp.Or(x.Check, "*"))
	return x.excludes(&m.Candidate) == "" && slices.ContainsFunc(m.Checks, func(c CheckVerdict) bool {
		return (x.Check != "" || slices.ContainsFunc(c.Requirements, x.bug().Names)) && c.passedOrFailed() && c.Verdict != check.Unknown && spec.MatchesCheck(named, c.Check)
	})
}

// entryBreadth compares the failed and the passed cases that an expectations entry matches, to detect an entry that is too broad.
type entryBreadth struct {
	// failures lists the failures that the entry covers, reduced to the covered cases.
	failures []failure
	// failedCount and passedCount count the distinct failed and passed cases that match the entry's conditions.
	failedCount, passedCount int
}

// isFarTooWide reports whether the entry matches far more passes than failures. The margin allows for intermittent bugs.
func (b entryBreadth) isFarTooWide() bool {
	return b.passedCount >= 10 && b.passedCount > 2*b.failedCount
}

func (m *expectationMatcher) breadthOf(x *Expectation) (b entryBreadth) {
	if !x.Own || x.hasLegacyFormat() || x.Intermittent || x.Check != "" {
		return b
	}
	d, p, kinds := x.deviation(), x.Pattern, map[bug.Facts]bool{}
	for _, f := range m.outcomesCoveredBy(x) {
		f.cases = slices.DeleteFunc(slices.Clone(f.cases), func(c bug.Facts) bool { return !d.Covers(f.Outcome, c) })
		b.failures = append(b.failures, f)
		for _, c := range f.cases {
			if c.From != "" {
				kinds[c], p.Observed = true, bug.SetOf(p.Observed, bug.Set(c.Observed))
			}
		}
	}
	b.failedCount = len(kinds)
	if b.failedCount > 0 {
		b.passedCount = m.passedCases().Passing(p)
	}
	return b
}

// narrowerBugs splits the bug of an overly wide expectations entry into bugs that cover the same failures, but no case that passed.
func (m *expectationMatcher) narrowerBugs(wide bug.Bug, failures []failure) []bug.Bug {
	all := m.bugsCovering(failures)
	for i := range all {
		b := &all[i]
		b.When.Add(wide.When)
		b.From, b.To, b.Blocks = cmp.Or(b.From, wide.From), cmp.Or(b.To, wide.To), wide.Blocks
	}
	return all
}
