package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/definition"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file says what became of the checks that an expectations file lists, and which failures of a run with such a file are new.

func (c *CheckVerdict) wasSkipped() bool {
	return slices.ContainsFunc(c.Outcomes, func(o result.Outcome) bool { return o.Reason == verdict.Listed })
}

// noteSkipped sets r.Skipped to the entries that list a check which the run skipped.
func (r *Report) noteSkipped(entries []Expectation) {
	skipped := map[string]bool{}
	for i := range r.Checks {
		if c := &r.Checks[i]; c.wasSkipped() {
			skipped[checkid.Of(c.Check)] = true
		}
	}
	r.Skipped = nil
	for _, x := range entries {
		x.Checks = bug.SetOf(slices.DeleteFunc(x.Checks.List(), func(id string) bool { return !skipped[id] })...)
		if x.Checks != "" && !slices.Contains(r.Skipped, x) {
			r.Skipped = append(r.Skipped, x)
		}
	}
}

// skippedItems counts the skipped checks for the summary, and names the requirements that only they would have tested.
func (r *Report) skippedItems() []summaryItem {
	var checks bug.Set
	for i := range r.Skipped {
		checks = bug.SetOf(checks, r.Skipped[i].Checks)
	}
	if checks == "" {
		return nil
	}
	items := itemsOf(words.Say("skipped-as-listed", words.Count("n-checks", len(checks.List())), verbatim(r.list())))
	if ids := r.unguarded(); len(ids) > 0 {
		items = append(items, summaryItem{Text: words.Say("labelled", words.Say("unguarded"), verbatim(shortList(ids, maxSummaryFailures)))})
	}
	return items
}

// unguarded returns the requirements of skipped checks that no other check of the run could have failed.
func (r *Report) unguarded() (ids []spec.ID) {
	decided, ran := map[spec.ID]bool{}, map[string]bool{}
	for _, o := range r.outcomesIn(verdict.Held, verdict.Bounded, verdict.Violated) {
		decided[o.Requirement], ran[o.check.Check] = true, true
	}
	for _, d := range definition.Declared() {
		for _, id := range d.CanFail {
			decided[id] = decided[id] || ran[d.Name]
		}
	}
	for _, o := range r.outcomesIn(verdict.LeftOut) {
		if o.Reason == verdict.Listed && !decided[o.Requirement] {
			ids = append(ids, o.Requirement)
		}
	}
	return union(ids)
}

// knownFailures returns the requirements of the user's entries that skipped a check or accepted a failure.
func (r *Report) knownFailures() (ids []spec.ID) {
	for i := range r.Skipped {
		ids = append(ids, r.Skipped[i].Requirement)
	}
	for i := range r.Checks {
		for _, x := range r.Checks[i].Deviations() {
			if x.Own {
				ids = append(ids, x.Requirement)
			}
		}
	}
	return union(ids)
}

func (r *Report) hasOnlyKnownFailures() bool {
	return r.Conclusion() == AsExpected || r.ExitCode() == ExitConformant && r.Selection.failsOnEveryLevel() && len(r.knownFailures()) > 0
}

// newFailures returns the requirement of each failure that fails a run with an expectations file, in the order in which the report shows them.
func (r *Report) newFailures() (ids []spec.ID) {
	if !r.Selection.failsOnEveryLevel() || r.Verdict != result.NonConformant && r.Verdict != NewFailure {
		return nil
	}
	for _, v := range r.failureViews() {
		ids = append(ids, v.Requirement.ID)
	}
	return ids
}

// isAwaitedBelowMust reports whether a traffic check failed its own SHOULD or MAY, as it would with any seed.
func (f failure) isAwaitedBelowMust() bool {
	c := f.check
	return c.Suite == string(spec.Proxy) && c.Requirements[0] == f.Requirement && !isMust(f.Requirement) && !bug.IsSearch(c.Check) && !f.dependsOnSeed()
}

// failingChecks returns the IDs of the checks that are inconclusive, or have a failure that a baseline lists them for.
func (m *retester) failingChecks(deviations []*Expectation) map[string]bool {
	described := slices.DeleteFunc(slices.Clone(deviations), func(x *Expectation) bool { return x.Checks != "" })
	failing := map[string]bool{}
	for _, f := range slices.Concat(notAcceptedBy(described, m.failures), m.outcomesIn(verdict.Inconclusive)) {
		failing[checkid.Of(f.check.Check)] = true
	}
	for _, f := range m.failures {
		if f.isAwaitedBelowMust() {
			failing[checkid.Of(f.check.Check)] = true
		}
	}
	return failing
}

// decided reports whether the check with this ID passed or failed.
func (m *retester) decided(id string) bool {
	return slices.ContainsFunc(m.resultsByCheck[id], (*CheckVerdict).passedOrFailed)
}

// whyNoProofOfFix says which run could show that the bug of entry x is fixed. It returns "" if this one has the cases in which the bug was met.
// The seed and what the runs lacked are those of the baseline. The seed is 0 in other files.
func (m *retester) whyNoProofOfFix(x *Expectation, seed int64, without bug.Set) string {
	s := cmp.Or(m.Selection, &Selection{})
	lacking := slices.DeleteFunc(slices.Clone(m.lacks()), without.Has)
	switch {
	case m.samples().size == 0, seed != 0 && seed != m.Seed:
	case seed != 0 && x.Typed() && isMust(x.Requirement) && len(s.Focus)+len(s.Skip)+len(s.Suites) > 0: // any check may have met it
	case seed != 0 && len(lacking) > 0:
		return "to confirm a fix, run with " + strings.Join(lacking, ", ") + "; if the baseline's runs lacked that too, add it to the file's field without"
	default:
		return ""
	}
	return confirmAdvice(x, seed)
}

// lacking returns the features and capabilities that the run did not have. A check has other cases without them.
func (r *Report) lacking() (names []string) {
	claim := r.claim(r.catalogue())
	for _, f := range r.catalogue().FeaturesWithout() {
		if !claim.Allows(f, r.catalogue()) || slices.Contains(claim.Unserved, f) || r.Candidate.Admission != nil && r.Candidate.Admission.Refused[f] != "" {
			names = append(names, f)
		}
	}
	for _, c := range []spec.Capability{spec.DualStack, spec.TwoNodes, spec.ThreeNodes, spec.ExternalClient, spec.RoutedClient} {
		if !r.Candidate.Has(c) {
			names = append(names, string(c))
		}
	}
	return names
}

// confirmAdvice says which run can show that the bug of an entry is fixed.
func confirmAdvice(x *Expectation, seed int64) string {
	flags, selection := "--run-listed", "--quick or wider"
	if seed != 0 {
		flags += fmt.Sprint(" --seed ", seed)
	}
	switch {
	case x.Check == bug.SearchGlob:
		return "remove it yourself once --replay of its finding passes"
	case x.Typed() && isMust(x.Requirement):
		selection = "all checks"
	case x.Checks == "":
		selection = "--focus " + string(x.Requirement)
	}
	return "to confirm a fix, run with " + flags + ", and " + selection
}
