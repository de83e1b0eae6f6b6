package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file decides whether a run tried the cases that failed in another. Only then can it show that a bug is fixed, or that one is new.
// Reruns, merges, diffs and the notes about known deviations all ask here.

// seeded reports whether the cases of a failure depend on the seed and the size of samples. Only generated checks draw cases of traffic.
func (f failure) seeded() bool {
	return f.Incidental || f.Varies && f.check.Suite != string(spec.Proxy)
}

// ofServerChoice reports whether what is wrong is a value that the API server chose. No seed repeats that choice.
func (f failure) ofServerChoice() bool {
	return f.Requirement == spec.AllocUpperBandFirst || f.Requirement == spec.AllocNodePortUpperBandFirst ||
		slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.Observed == bug.Duplicate })
}

// byChance reports whether a check of something else came across such a value. Its few allocations are no sample of any size.
func (f failure) byChance() bool { return f.Incidental && f.ofServerChoice() }

// SampledFailures returns the requirements with a failure that a pass of the same check may not clear, because it is only a sample.
func (r *Report) SampledFailures() (ids []spec.ID) {
	for _, f := range r.failures() {
		if f.known() == nil && (f.byChance() || f.Varies && f.check.Suite == string(spec.Allocation)) {
			ids = append(ids, f.Requirement)
		}
	}
	return union(ids, nil)
}

// rerunFocus returns the --focus patterns that show the failures of a check again.
func (c *CheckVerdict) rerunFocus() []string {
	patterns := []string{c.focus()}
	for _, o := range c.found().Recorded() {
		if f := (failure{Outcome: &o, cases: o.Facts(false)}); o.State == verdict.Violated && f.ofServerChoice() && c.Requirements[0] != o.Requirement {
			patterns = append(patterns, string(o.Requirement)+":?*") // the requirement's own checks
		}
	}
	return patterns
}

const notRepeated = "the check did not run, or ended before that case"

// whyNotTried says why a result of this run is no test of the cases of a failure, which another experiment found. It is "" if it is one.
func (m *matcher) whyNotTried(c *CheckVerdict, f failure, found Experiment) string {
	if c == nil || !c.tested() {
		return notRepeated
	}
	outcomes, state := c.found().Recorded(), verdict.Held // a generated check has no outcome for what it did not come across
	if i := slices.IndexFunc(outcomes, func(o check.Outcome) bool { return o.Requirement == f.Requirement }); i >= 0 {
		state = outcomes[i].State
	} else if c.Failure != nil && !c.Failure.Diagnosed {
		state = verdict.NotReached
	}
	own := m.experiment()
	own.Seed, found.Seed = cmp.Or(c.Seed, own.Seed), cmp.Or(f.check.Seed, found.Seed)
	switch {
	case state != verdict.Held && state != verdict.Bounded && state != verdict.Violated:
		return notRepeated
	case f.seeded() && own.Seed != found.Seed:
		return fmt.Sprintf("the cases that failed need --seed %d", found.Seed)
	case f.seeded() && !own.draws(found):
		return "the check ran with smaller samples or on other Service CIDRs"
	case state != verdict.Violated && (f.byChance() || f.Varies && state == verdict.Bounded) && !m.heldInFull(f.Requirement, c.ServiceCIDR):
		return fmt.Sprintf("a sample can miss the bug; all of --focus %s must pass, which may take --slow", f.Requirement)
	}
	return ""
}

// heldInFull reports whether a requirement passed on more evidence than a small sample, and has no failure but known deviations.
func (m *matcher) heldInFull(id spec.ID, cidr string) bool {
	return !slices.ContainsFunc(m.outcomes, func(f failure) bool { return f.Requirement == id && f.State == verdict.Violated && f.known() == nil }) &&
		slices.ContainsFunc(m.heldOn()[id], func(other string) bool { return cidr == "" || other == "" || other == cidr })
}

// counterpart returns the result in this run of the check that failed in another, or nil.
func (m *matcher) counterpart(f failure, other *matcher) *CheckVerdict {
	name := catalogues.StableName(other.Catalogue, f.check.Check)
	results := m.byName()[name]
	if i := slices.IndexFunc(results, func(c *CheckVerdict) bool { return c.ServiceCIDR == f.check.ServiceCIDR }); i >= 0 {
		return results[i]
	}
	// On kind, a check that runs once has the CIDR of whichever cluster it got, or none if there was only one.
	if len(results) == 1 && len(other.byName()[name]) == 1 && m.experiment().ServiceCIDRs == other.experiment().ServiceCIDRs {
		return results[0]
	}
	return nil
}

// whyNotCleared says why this run does not show that a failure of another is gone. It is "" if its cases ran again and passed.
func (m *matcher) whyNotCleared(f failure, other *matcher) string {
	c := m.counterpart(f, other)
	switch {
	case c == nil && m.ownChecksClear(f, other):
		return ""
	case c != nil && c.found().Violates(f.Requirement):
		return "the check still fails"
	}
	return m.whyNotTried(c, f, other.experiment())
}

// ownChecksClear reports whether the checks of a requirement answer for a failure that another check came across. Any check may do so,
// which no --focus foresees. They do only if they showed the bug in the other run too, and now pass in full.
func (m *matcher) ownChecksClear(f failure, other *matcher) bool {
	if !f.byChance() || f.check.Requirements[0] == f.Requirement || !m.heldInFull(f.Requirement, f.check.ServiceCIDR) {
		return false
	}
	own := slices.DeleteFunc(slices.Clone(other.outcomes), func(g failure) bool {
		return g.Requirement != f.Requirement || g.State != verdict.Violated || g.Incidental
	})
	return len(own) > 0 && !slices.ContainsFunc(own, func(g failure) bool { return m.whyNotCleared(g, other) != "" })
}

// untried divides the requirements of some failures. A bug is a regression if an earlier run tried the cases of one of its failures.
func (r *Report) untried(failures []failure, tried func(failure) bool) (regressed, untried []spec.ID) {
	earlier := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return !tried(f) })
	bugs := slices.DeleteFunc(r.bugsOf(failures), func(b bug.Bug) bool {
		return !slices.ContainsFunc(earlier, func(f failure) bool { return f.shows(b) })
	})
	for _, f := range failures {
		if failsIn(earlier, f.Requirement) || slices.ContainsFunc(bugs, f.shows) {
			regressed = append(regressed, f.Requirement)
		} else {
			untried = append(untried, f.Requirement)
		}
	}
	return union(regressed, nil), slices.DeleteFunc(union(untried, nil), func(id spec.ID) bool { return slices.Contains(regressed, id) })
}

// repeats reports whether the run tried the cases that an entry stands for: those of the baseline's run if the file records one, and
// otherwise those of every check that can fail the requirement.
func (m *matcher) repeats(x *Expectation) bool {
	concerned := func(name string) bool { return x.appliesTo(name, &m.Candidate) }
	if slices.ContainsFunc(m.cutShort()[x.Requirement], concerned) {
		return false
	}
	if x.Own && m.baseline != nil {
		if own := m.experiment(); !own.draws(*m.baseline) {
			return false
		} else if m.oneExperiment() && own.includes(*m.baseline) {
			return true
		}
	}
	s := cmp.Or(m.Selection, &Selection{})
	if !s.Partial() && m.NotRun == 0 {
		return true
	}
	return (x.Check != "" || !slices.Contains(s.Unasked, x.Requirement)) && !slices.ContainsFunc(m.leftOut(), func(d check.Declaration) bool {
		return slices.ContainsFunc(d.CanFail(), x.bug().Names) && concerned(d.Name)
	})
}

// unused reports whether the run shows that the bug of an entry is gone. One bug can have several entries, and which of them a generated
// check needs depends on those that it knows. So no entry is unused while a failure that may be the same bug remains.
func (m *matcher) unused(x *Expectation) bool {
	if !m.held[x.Requirement] || len(m.heldOn()[x.Requirement]) == 0 || x.excludes(&m.Candidate) != "" ||
		len(m.coveredBy(x)) > 0 || m.showsUnderFormerName(x) || !m.repeats(x) {
		return false
	}
	for i, f := range m.outcomes {
		if f.State != verdict.Violated || !x.appliesTo(f.check.Check, &m.Candidate) {
			continue
		}
		named := slices.ContainsFunc(m.names[i], x.bug().Names)
		sameResult := slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.From != "" && x.Observed.Has(c.Observed) })
		if named && sameResult || (named || sameResult && f.Incidental) && m.evidence().Passing(x.Pattern) == 0 {
			return false
		}
	}
	return true
}
