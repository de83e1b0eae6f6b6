package report

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/definition"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file determines whether one run tested the cases that failed in another run. Only then can a comparison show that a bug is fixed or new.
// Reruns, merges, diffs and the notes about known deviations all use these rules.

// retester indexes the results of a run, to tell which cases it tried.
type retester struct {
	*Report
	failures    []failure
	failedCases []bug.Case
	// passedOnCIDRs maps a requirement to the Service CIDRs where it fully passed, and unfinishedChecks to the checks that left it undecided.
	passedOnCIDRs, unfinishedChecks map[spec.ID][]string
	// resultsByCheck has the results of each check, keyed by the check's ID.
	resultsByCheck map[string][]*CheckVerdict
	// missingChecks returns the checks that have no result although the implementation claims their requirements.
	missingChecks func() []definition.Check
	lacks         func() []string // caches Report.lacking
}

func (r *Report) newRetester() *retester {
	m := &retester{
		Report: r, failures: r.failures(), missingChecks: sync.OnceValue(r.checksWithoutResult), lacks: sync.OnceValue(r.lacking),
		passedOnCIDRs: map[spec.ID][]string{}, unfinishedChecks: map[spec.ID][]string{}, resultsByCheck: map[string][]*CheckVerdict{},
	}
	for _, f := range m.failures {
		m.failedCases = append(m.failedCases, f.failedCases()...)
	}
	for _, o := range r.outcomesIn(verdict.Held) {
		m.passedOnCIDRs[o.Requirement] = append(m.passedOnCIDRs[o.Requirement], o.check.ServiceCIDR)
	}
	for _, o := range r.outcomesIn(verdict.NotReached, verdict.Inconclusive, verdict.LeftOut) {
		if o.State != verdict.LeftOut || o.Reason == verdict.Listed {
			m.unfinishedChecks[o.Requirement] = append(m.unfinishedChecks[o.Requirement], o.check.Check)
		}
	}
	for i := range r.Checks {
		id := checkid.Of(r.Checks[i].Check)
		m.resultsByCheck[id] = append(m.resultsByCheck[id], &r.Checks[i])
	}
	return m
}

func (r *Report) checksWithoutResult() []definition.Check {
	s, ran := cmp.Or(r.Selection, &Selection{}), map[string]bool{}
	for i := range r.Checks {
		ran[r.Checks[i].Check] = true
	}
	return slices.DeleteFunc(definition.Declared(), func(d definition.Check) bool {
		return ran[d.Name] || d.Exploring || d.Slow && !s.Slow || len(s.ClaimedSuites) > 0 && !slices.Contains(s.ClaimedSuites, d.Suite)
	})
}

// dependsOnSeed reports whether reproducing the failure needs the same random seed and sample size. In the proxy suite, that is true only of the failures of
// randomly generated scenarios, which are marked Incidental.
func (f failure) dependsOnSeed() bool {
	return f.Incidental || f.Varies && f.check.Suite != string(spec.Proxy)
}

// isAboutAllocatedValue reports whether the failure is about a value that the API server allocated, which no seed can reproduce.
func (f failure) isAboutAllocatedValue() bool {
	return f.Requirement == spec.AllocUpperBandFirst || f.Requirement == spec.AllocNodePortUpperBandFirst ||
		slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.Observed == bug.Duplicate })
}

// foundByChance reports whether a check of another requirement happened to see a wrongly allocated IP or port. Such a check allocates
// few values, so passing it later does not prove a fix.
func (f failure) foundByChance() bool { return f.Incidental && f.isAboutAllocatedValue() }

// SampledFailures returns the requirements whose failure was found by random sampling. A later pass may be luck, so it may not prove a fix.
func (r *Report) SampledFailures() (ids []spec.ID) {
	for _, f := range r.failures() {
		if f.knownDeviation() == nil && (f.foundByChance() || f.Varies && f.check.Suite == string(spec.Allocation)) {
			ids = append(ids, f.Requirement)
		}
	}
	return union(ids)
}

// rerunFocus returns the --focus patterns that reproduce the failures of a check.
func (c *CheckVerdict) rerunFocus() []string {
	patterns := []string{c.focusPattern()}
	for _, f := range c.failures() {
		if f.isAboutAllocatedValue() && c.Requirements[0] != f.Requirement {
			patterns = append(patterns, string(f.Requirement)+":?*") // this pattern selects the checks dedicated to the requirement
		}
	}
	return patterns
}

const notRepeatedReason = "the check did not run, or ended before that case"

// stateOf returns whether the check passed or failed requirement id, or "" if it did not get that far. c may be nil.
func (c *CheckVerdict) stateOf(id spec.ID) verdict.State {
	if c == nil || !c.passedOrFailed() {
		return ""
	}
	for _, o := range c.Recorded() {
		switch {
		case o.Requirement != id:
		case o.State == verdict.Held, o.State == verdict.Bounded, o.State == verdict.Violated:
			return o.State
		default:
			return ""
		}
	}
	if c.Failure != nil && !c.Failure.Diagnosed {
		return ""
	}
	return verdict.Held // a generated check lists only the requirements that it saw broken
}

// whyNotTried explains why check result c did not retest the cases of failure f, or returns "" if it did. failedRun is the run that found f.
func (m *retester) whyNotTried(c *CheckVerdict, f failure, failedRun samples) string {
	if c != nil && c.wasSkipped() {
		return "the expectations file lists the check; --run-listed runs it"
	}
	state := c.stateOf(f.Requirement)
	if state == "" {
		return notRepeatedReason
	}
	own := m.samples()
	own.Seed, failedRun.Seed = cmp.Or(c.Seed, own.Seed), cmp.Or(f.check.Seed, failedRun.Seed)
	switch {
	case f.check.Search != nil:
		return whyNotSearched(c, f, own.Seed == failedRun.Seed)
	case f.dependsOnSeed() && own.Seed != failedRun.Seed:
		return fmt.Sprintf("the cases that failed need --seed %d", failedRun.Seed)
	case f.dependsOnSeed() && !own.generatesCasesOf(failedRun):
		return "the check ran with smaller samples or on other Service CIDRs"
	case state != verdict.Violated && (f.foundByChance() || f.Varies && state == verdict.Bounded) && !m.passedInFull(f.Requirement, c.ServiceCIDR):
		return fmt.Sprintf("a sample can miss the bug; all of --focus %s must pass, which may take --slow", f.Requirement)
	}
	return ""
}

// passedInFull reports whether requirement id passed on more than a small sample, and has no failures other than known deviations.
func (m *retester) passedInFull(id spec.ID, cidr string) bool {
	return !slices.ContainsFunc(m.failures, func(f failure) bool { return f.Requirement == id && f.knownDeviation() == nil }) &&
		slices.ContainsFunc(m.passedOnCIDRs[id], func(other string) bool { return cidr == "" || other == "" || other == cidr })
}

// resultOfSameCheck returns this run's result for the check that produced f in the other run, or nil.
func (m *retester) resultOfSameCheck(f failure, other *retester) *CheckVerdict {
	name := checkid.Of(f.check.Check)
	results := m.resultsByCheck[name]
	if i := slices.IndexFunc(results, func(c *CheckVerdict) bool { return c.ServiceCIDR == f.check.ServiceCIDR }); i >= 0 {
		return results[i]
	}
	// If each run has just one result for the check, pair them whatever their Service CIDR, which on kind depends on the cluster that ran it.
	if len(results) == 1 && len(other.resultsByCheck[name]) == 1 && m.samples().ServiceCIDRs == other.samples().ServiceCIDRs {
		return results[0]
	}
	return nil
}

// whyNotProvenFixed explains why this run does not prove that failure f of the other run is fixed. It returns "" if f's cases ran again and passed.
func (m *retester) whyNotProvenFixed(f failure, other *retester) string {
	c := m.resultOfSameCheck(f, other)
	switch {
	case c == nil && m.provenFixedByDedicatedChecks(f, other):
		return ""
	case c != nil && (c.Violates(f.Requirement) || slices.ContainsFunc(c.failures(), other.withoutCasesOfOtherFailures(f).sharesTrafficCaseWith)):
		return "the check still fails"
	}
	return m.whyNotTried(c, f, other.samples())
}

// withoutCasesOfOtherFailures returns f with only the cases of its own bug. A scenario that meets two bugs can list the probes of both
// under one requirement. A case belongs to the other bug if it breaks another requirement, and this run reports a failure of that one.
func (m *retester) withoutCasesOfOtherFailures(f failure) failure {
	f.cases = slices.DeleteFunc(slices.Clone(f.cases), func(c bug.Facts) bool {
		return c.Breaks != f.Requirement && hasFailureOf(m.failures, c.Breaks)
	})
	return f
}

// sharesTrafficCaseWith reports whether both failures have the same failed probe. Its requirement can differ, because a run does not diagnose a known failure.
func (f failure) sharesTrafficCaseWith(other failure) bool {
	return slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.From != "" && slices.Contains(other.cases, c) })
}

// provenFixedByDedicatedChecks reports whether failure f, which an unrelated check found by chance, is shown to be fixed. A run with --focus may
// not repeat that check. So it is enough that the checks dedicated to f's requirement failed in the other run, and now pass in full.
func (m *retester) provenFixedByDedicatedChecks(f failure, other *retester) bool {
	if !f.foundByChance() || f.check.Requirements[0] == f.Requirement || !m.passedInFull(f.Requirement, f.check.ServiceCIDR) {
		return false
	}
	own := slices.DeleteFunc(slices.Clone(other.failures), func(g failure) bool {
		return g.Requirement != f.Requirement || g.Incidental
	})
	return len(own) > 0 && !slices.ContainsFunc(own, func(g failure) bool { return m.whyNotProvenFixed(g, other) != "" })
}

// splitRegressions splits the failed requirements into regressions, whose bug an earlier run would have found, and those that it did not test for.
func (r *Report) splitRegressions(failures []failure, tried func(failure) bool) (regressed, untried []spec.ID) {
	earlier := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return !tried(f) })
	bugs := slices.DeleteFunc(r.bugsOf(failures), func(b titledBug) bool {
		return !slices.ContainsFunc(earlier, func(f failure) bool { return f.showsBug(b) })
	})
	for _, f := range failures {
		if hasFailureOf(earlier, f.Requirement) || slices.ContainsFunc(bugs, f.showsBug) {
			regressed = append(regressed, f.Requirement)
		} else {
			untried = append(untried, f.Requirement)
		}
	}
	return union(regressed), slices.DeleteFunc(union(untried), func(id spec.ID) bool { return slices.Contains(regressed, id) })
}

// passedInCheckOf reports whether a check that known deviation x applies to has passed its requirement.
func (m *retester) passedInCheckOf(x *Expectation) bool {
	return slices.ContainsFunc(m.checksOf(x.Requirement), func(c *CheckVerdict) bool {
		return c.Result.VerdictOn(x.Requirement) == result.Conformant && x.known().AppliesTo(c.Check)
	})
}

// retestedCasesOf reports whether this run had every check that can show the bug that known deviation x describes.
func (m *retester) retestedCasesOf(x *Expectation) bool {
	k := x.known()
	switch s := cmp.Or(m.Selection, &Selection{}); {
	case s.Searches(), slices.ContainsFunc(m.unfinishedChecks[x.Requirement], k.AppliesTo):
		return false
	case !s.Partial() && m.NotRun == 0:
		return true
	case x.Check == "" && slices.Contains(s.Unasked, x.Requirement):
		return false
	}
	return !slices.ContainsFunc(m.missingChecks(), func(d definition.Check) bool {
		return slices.ContainsFunc(d.CanFail, k.Names) && k.AppliesTo(d.Name)
	})
}

// samples holds what determines the random cases of a run.
type samples struct {
	Seed int64
	// size is 0 for --smoke, 1 by default, and 2 for --slow.
	size         int
	ServiceCIDRs bug.Set
}

func (r *Report) samples() samples {
	s := cmp.Or(r.Selection, &Selection{})
	all := samples{Seed: r.Seed, size: 1, ServiceCIDRs: bug.SetOf(s.ServiceCIDRs...)}
	if s.Smoke {
		all.size = 0
	} else if s.Slow && !s.Quick {
		all.size = 2
	}
	return all
}

// generatesCasesOf reports whether s has all the random cases of the other run, in the checks that both runs select.
func (s samples) generatesCasesOf(other samples) bool {
	return s.Seed == other.Seed && s.size >= other.size && s.ServiceCIDRs == other.ServiceCIDRs
}
