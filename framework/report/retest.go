package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file determines whether one run tested the cases that failed in another run. Only then can a comparison show that a bug is fixed or new.
// Reruns, merges, diffs and the notes about known deviations all use these rules.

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

// mayGoUnseen reports whether a job with the same seed can miss every failed case of bug b although the bug remains. That is so for cases
// that only shrinking tried, which a job skips for a known bug, and for a single failure that needed luck.
func (m *expectationMatcher) mayGoUnseen(b bug.Bug) bool {
	failures := slices.DeleteFunc(slices.Clone(m.outcomes), func(f failure) bool { return f.State != verdict.Violated || !f.showsBug(b) })
	for _, f := range failures {
		covered := func(c bug.Facts) bool { return b.Covers(f.Requirement, c) }
		for i := range f.Observations {
			c := &f.Observations[i]
			shrunk := f.Incidental && c.Facts.From != "" && c.Waited == 0 && len(c.Similar) > 0
			lucky := len(failures) == 1 && (f.foundByChance() || c.Unstable || isSmallMixedSample(c))
			if !c.Met && !lucky && (covered(c.Facts) && !shrunk || slices.ContainsFunc(c.Similar, covered)) {
				return false
			}
		}
		if len(f.Observations) == 0 {
			return false
		}
	}
	return len(failures) > 0
}

// isSmallMixedSample reports whether the requests of a case had different results, and are so few that all could have had the right one.
func isSmallMixedSample(c *verdict.Case) bool {
	requests := 0
	for _, t := range c.Observed.Results {
		requests += t.Count
	}
	return len(c.Observed.Results) > 1 && requests < check.TrialsUntil(0.5)
}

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

// whyNotTried explains why check result c did not retest the cases of failure f, or returns "" if it did. failedRun is the run that found f.
func (m *expectationMatcher) whyNotTried(c *CheckVerdict, f failure, failedRun Experiment) string {
	if c == nil || !c.passedOrFailed() {
		return notRepeatedReason
	}
	outcomes, state := c.found().Recorded(), verdict.Held // default to a pass: a randomized check lists only the requirements it saw broken
	if i := slices.IndexFunc(outcomes, func(o check.Outcome) bool { return o.Requirement == f.Requirement }); i >= 0 {
		state = outcomes[i].State
	} else if c.Failure != nil && !c.Failure.Diagnosed {
		state = verdict.NotReached
	}
	own := m.experiment()
	own.Seed, failedRun.Seed = cmp.Or(c.Seed, own.Seed), cmp.Or(f.check.Seed, failedRun.Seed)
	switch {
	case state != verdict.Held && state != verdict.Bounded && state != verdict.Violated:
		return notRepeatedReason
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
func (m *expectationMatcher) passedInFull(id spec.ID, cidr string) bool {
	return !slices.ContainsFunc(m.outcomes, func(f failure) bool {
		return f.Requirement == id && f.State == verdict.Violated && f.knownDeviation() == nil
	}) &&
		slices.ContainsFunc(m.passedOnCIDRs()[id], func(other string) bool { return cidr == "" || other == "" || other == cidr })
}

// resultOfSameCheck returns this run's result for the check that produced f in the other run, or nil.
func (m *expectationMatcher) resultOfSameCheck(f failure, other *expectationMatcher) *CheckVerdict {
	name := catalogues.StableName(other.Catalogue, f.check.Check)
	results := m.resultsByCheck()[name]
	if i := slices.IndexFunc(results, func(c *CheckVerdict) bool { return c.ServiceCIDR == f.check.ServiceCIDR }); i >= 0 {
		return results[i]
	}
	// If each run has just one result for the check, pair them whatever their Service CIDR, which on kind depends on the cluster that ran it.
	if len(results) == 1 && len(other.resultsByCheck()[name]) == 1 && m.experiment().ServiceCIDRs == other.experiment().ServiceCIDRs {
		return results[0]
	}
	return nil
}

// whyNotProvenFixed explains why this run does not prove that failure f of the other run is fixed. It returns "" if f's cases ran again and passed.
func (m *expectationMatcher) whyNotProvenFixed(f failure, other *expectationMatcher) string {
	c := m.resultOfSameCheck(f, other)
	switch {
	case c == nil && m.provenFixedByDedicatedChecks(f, other):
		return ""
	case c != nil && (c.found().Violates(f.Requirement) || slices.ContainsFunc(c.failures(), f.sharesTrafficCaseWith)):
		return "the check still fails"
	}
	return m.whyNotTried(c, f, other.experiment())
}

// sharesTrafficCaseWith reports whether both failures have the same failed probe. Its requirement can differ, because a run does not diagnose a known failure.
func (f failure) sharesTrafficCaseWith(other failure) bool {
	return slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.From != "" && slices.Contains(other.cases, c) })
}

// provenFixedByDedicatedChecks reports whether failure f, which an unrelated check found by chance, is shown to be fixed. A run with --focus may
// not repeat that check. So it is enough that the checks dedicated to f's requirement failed in the other run, and now pass in full.
func (m *expectationMatcher) provenFixedByDedicatedChecks(f failure, other *expectationMatcher) bool {
	if !f.foundByChance() || f.check.Requirements[0] == f.Requirement || !m.passedInFull(f.Requirement, f.check.ServiceCIDR) {
		return false
	}
	own := slices.DeleteFunc(slices.Clone(other.outcomes), func(g failure) bool {
		return g.Requirement != f.Requirement || g.State != verdict.Violated || g.Incidental
	})
	return len(own) > 0 && !slices.ContainsFunc(own, func(g failure) bool { return m.whyNotProvenFixed(g, other) != "" })
}

// splitRegressions splits the failed requirements into regressions, whose bug an earlier run would have found, and those that it did not test for.
func (r *Report) splitRegressions(failures []failure, tried func(failure) bool) (regressed, untried []spec.ID) {
	earlier := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return !tried(f) })
	bugs := slices.DeleteFunc(r.bugsOf(failures), func(b bug.Bug) bool {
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

// retestedCasesOf reports whether this run tried the cases that expectations entry x covers. If the expectations file records the run that it
// was made from, this run must repeat that run's cases. Otherwise it must run every check that can fail the entry's requirement.
func (m *expectationMatcher) retestedCasesOf(x *Expectation) bool {
	concerned := func(name string) bool { return x.appliesTo(name, &m.Candidate) }
	if slices.ContainsFunc(m.unfinishedChecks()[x.Requirement], concerned) {
		return false
	}
	fromBaseline := x.Own && m.baselineRun != nil
	if fromBaseline {
		if !m.experiment().generatesCasesOf(*m.baselineRun) {
			return false
		}
		if m.ranWholeSelection() && m.experiment().includes(*m.baselineRun) {
			return true
		}
	}
	s := cmp.Or(m.Selection, &Selection{})
	if !s.Partial() && m.NotRun == 0 {
		return true
	}
	return (x.Check != "" || !slices.Contains(s.Unasked, x.Requirement)) && !slices.ContainsFunc(m.missingChecks(), func(d check.Declaration) bool {
		// A generated file also lists bugs found by chance, so any check that writes a Service or sends its traffic may have found this bug.
		inPassing := fromBaseline && (d.Suite == string(spec.Proxy) || !strings.HasPrefix(string(x.Requirement), "proxy-"))
		return (inPassing || slices.ContainsFunc(d.CanFail(), x.bug().Names)) && concerned(d.Name)
	})
}

// bugIsFixed reports whether the run shows that the bug of expectations entry x is fixed. It returns false while a similar failure remains, because one bug can
// have several entries, and a randomized check may have hit the bug through the cases of another entry.
func (m *expectationMatcher) bugIsFixed(x *Expectation) bool {
	if !m.passedIDs[x.Requirement] || len(m.passedOnCIDRs()[x.Requirement]) == 0 || x.excludes(&m.Candidate) != "" ||
		len(m.outcomesCoveredBy(x)) > 0 || m.failsUnderFormerID(x) || !m.retestedCasesOf(x) {
		return false
	}
	for i, f := range m.outcomes {
		if f.State != verdict.Violated || !x.appliesTo(f.check.Check, &m.Candidate) {
			continue
		}
		named := slices.ContainsFunc(m.brokenRequirements[i], x.bug().Names)
		sameResult := slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.From != "" && x.Observed.Has(c.Observed) })
		if named && sameResult || (named || sameResult && f.Incidental) && m.passedCases().Passing(x.Pattern) == 0 {
			return false
		}
	}
	return true
}
