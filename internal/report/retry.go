package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// MergeRuns adds the results of a later run to an earlier report of the same implementation and claimed features. A replaced failure is kept in the check's
// Attempts. The merged report counts as partial, so it cannot be used for certification.
func MergeRuns(earlier, later *Report) (*Report, error) {
	if err := checkMergeable(earlier, later); err != nil {
		return nil, err
	}
	r := *later
	r.Selection, r.Parts, r.Missing = mergeSelections(earlier, later), nil, nil
	r.Candidate = Described([]Part{{Report: earlier}, {Report: later}})
	r.Candidate.Faults = union(earlier.Candidate.Faults, later.Candidate.Faults)
	r.Seconds, r.Outages = earlier.Seconds+later.Seconds, earlier.Outages+later.Outages
	r.RequireComplete = earlier.RequireComplete || later.RequireComplete
	r.Programs, r.Residue = mergePrograms(slices.Clone(earlier.Programs), later.Programs), mergeResidue(earlier.Residue, later.Residue)
	r.ExpectationNotes, r.UnexpectedPasses = slices.Clone(later.ExpectationNotes), slices.Clone(later.UnexpectedPasses)
	for _, x := range earlier.UnexpectedPasses {
		if !slices.ContainsFunc(later.UnexpectedPasses, func(y Expectation) bool { return x.Requirement == y.Requirement }) {
			r.UnexpectedPasses = append(r.UnexpectedPasses, x)
		}
	}
	r.mergeChecks(earlier, later)
	r.noteSkipped(slices.Concat(earlier.Skipped, later.Skipped))
	r.noteMissing(spec.Default(), catalogues.CurrentChecks)
	return r.recomputed((*CheckVerdict).Deviations), nil
}

func (r *Report) isRerunOf(earlier *Report) bool { return r.Selection.RerunOf.Equal(earlier.Started) }

func checkMergeable(earlier, later *Report) error {
	for _, r := range []*Report{earlier, later} {
		switch {
		case r.Catalogue != publications.Digest() || r.Selection == nil || r.Migrated():
			return fmt.Errorf("one was written by another release, conformance %s", visible(r.SuiteVersion))
		case r.Selection.ofShard():
			return errors.New("one is a shard; merge all shards of its run first")
		case len(r.Ended) > 0:
			return fmt.Errorf("%s failed during one of them; repeat that run", visible(r.Ended[0].Program))
		}
	}
	switch {
	case !later.Started.After(earlier.Started) || later.Selection.MergedRuns > 0:
		return errors.New("the second may already contain the first; merge the original reports")
	case (earlier.Interrupted || earlier.NotRun > 0) && !later.isRerunOf(earlier):
		return errors.New("the first is incomplete; finish it with --rerun")
	}
	same := []string{
		"submitter", "candidate.implementation", "candidate.version", "candidate.tier",
		"selection.profiles", "selection.features", "selection.claimedSuites", "selection.serviceCIDRs",
	}
	if earlier.Candidate.Has(spec.DataPlane) == later.Candidate.Has(spec.DataPlane) { // compare the proxies only if both runs or neither had one
		same = append(same, "candidate.dataPlane", "candidate.proxyMode", "candidate.declarations")
	}
	settings := func(r *Report) map[string]json.RawMessage {
		all := ShardReport{Report: r}.sharedFields()
		maps.DeleteFunc(all, func(name string, _ json.RawMessage) bool { return !slices.Contains(same, name) })
		return all
	}
	if name, x, y := firstDifference(settings(earlier), settings(later)); name != "" {
		return fmt.Errorf("%s is %s in the first and %s in the second", name, x, y)
	}
	return earlier.Selection.checkSameExpectations(later.Selection)
}

func mergeSelections(earlier, later *Report) *Selection {
	s, next := *earlier.Selection, later.Selection
	s.MergedRuns, s.RerunFlags, s.MaxWaitSeconds = max(1, s.MergedRuns)+1, next.RerunFlags, max(s.MaxWaitSeconds, next.MaxWaitSeconds)
	if len(next.JUnitProperties) > 0 {
		s.JUnitProperties = next.JUnitProperties
	}
	s.Findings = append(slices.DeleteFunc(earlier.notReplayed(), later.wasAskedToReplay), later.notReplayed()...)
	if later.isRerunOf(earlier) {
		return &s
	}
	widen := func(a, b []string) []string {
		if len(a) == 0 || len(b) == 0 { // an empty list selects everything
			return nil
		}
		return union(a, b)
	}
	s.Suites, s.Focus, s.Skip = widen(s.Suites, next.Suites), widen(s.Focus, next.Focus), intersection(s.Skip, next.Skip)
	s.Unasked, s.LeftOut = intersection(s.Unasked, next.Unasked), union(s.LeftOut, next.LeftOut)
	s.WithoutPods = s.WithoutPods && next.WithoutPods
	s.Quick, s.Smoke, s.Slow = s.Quick && next.Quick, s.Smoke && next.Smoke, s.Slow || next.Slow
	return &s
}

func union[T cmp.Ordered](lists ...[]T) []T {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func intersection[T comparable](a, b []T) []T {
	return slices.DeleteFunc(slices.Clone(a), func(x T) bool { return !slices.Contains(b, x) })
}

// mergeChecks keeps one result for each check and Service CIDR.
func (r *Report) mergeChecks(earlier, later *Report) {
	results := map[string]int{}
	for _, c := range slices.Concat(earlier.Checks, later.Checks) {
		results[c.Check]++
	}
	r.Checks = slices.Clone(later.Checks)
	m, first := later.newRetester(), earlier.newRetester()
	for _, old := range earlier.Checks {
		old.Seed = cmp.Or(old.Seed, earlier.Seed)
		// If each run has just one result for the check, pair them whatever their Service CIDR, which on kind depends on the cluster that ran it.
		once := results[old.Check] == 2 && later.NotRun == 0
		i := slices.IndexFunc(later.Checks, func(c CheckVerdict) bool { return c.Check == old.Check && (once || c.ServiceCIDR == old.ServiceCIDR) })
		why := "the later run did not decide it on the same Service CIDR"
		if i < 0 {
			r.Checks = append(r.Checks, m.withoutFixedFailures(old, first))
		} else {
			why = m.whyNotReplaced(&old, &later.Checks[i], earlier.samples(), later.isRerunOf(earlier))
			if why == "" {
				r.Checks[i].inheritAttempts(&old)
				continue
			}
			r.Checks[i] = old
		}
		if old.Red() && slices.ContainsFunc(later.Checks, func(c CheckVerdict) bool { return c.Check == old.Check }) {
			r.noteExpectation("%s keeps its earlier result: %s", checkid.Of(old.Check), why)
		}
	}
	sortChecks(r.Checks)
}

// whyNotReplaced explains why the later result c does not replace the earlier result, or returns "" if it does. Only a run with the same seed
// can clear a failure, even one that seems independent of the seed. The rule is strict because the merged report determines an exit code.
func (m *retester) whyNotReplaced(old, c *CheckVerdict, found samples, rerun bool) string {
	switch {
	case c.Effect == result.NonConformant:
	case old.Failure != nil && old.Seed != m.Seed && old.Search == nil:
		return fmt.Sprintf("it failed with --seed %d", old.Seed)
	case old.Failure != nil:
		for _, f := range old.failures() {
			if why := m.whyNotTried(c, f, found); why != "" {
				return why
			}
		}
	case (c.Verdict == result.NotJudged || c.Verdict == result.NotApplicable) && (!rerun || old.passedOrFailed()):
		return "the later run did not test it"
	}
	return ""
}

// withoutFixedFailures returns the earlier result of a check that this run did not repeat, without its failures if they are now fixed. They
// count as fixed if the check ran to its end and found them all by chance, and the checks dedicated to those requirements have since passed.
func (m *retester) withoutFixedFailures(old CheckVerdict, first *retester) CheckVerdict {
	if old.Failure == nil || old.KnownDeviation != nil || old.Seed != m.Seed {
		return old
	}
	c, rest := CheckVerdict{Result: old.Result, Seed: old.Seed, OutOfScope: old.OutOfScope}, []result.Outcome(nil)
	c.Requirements, c.Attempts = slices.Clone(c.Requirements), nil
	for _, o := range old.Recorded() {
		switch f := (failure{Outcome: &o, check: &old, cases: o.Facts(false)}); {
		case o.State == verdict.Violated && m.provenFixedByDedicatedChecks(f, first):
			c.Requirements = slices.DeleteFunc(c.Requirements, func(id spec.ID) bool { return id == o.Requirement })
		case o.State == verdict.Violated, o.State == verdict.NotReached:
			return old
		default:
			rest = append(rest, o)
		}
	}
	c.Result = c.WithOutcomes(rest)
	c.inheritAttempts(&old)
	return c
}

// inheritAttempts adds the result that c replaces, and that result's earlier attempts, to c.Attempts.
func (c *CheckVerdict) inheritAttempts(old *CheckVerdict) {
	attempts := old.Attempts
	switch {
	case old.Failure != nil && old.KnownDeviation == nil:
		attempts = append(slices.Clip(attempts), verdict.Attempt{State: verdict.Violated, Evidence: old.failureViews()[0].sentence()})
	case old.Verdict == result.Unknown:
		attempts = old.AllAttempts()
	}
	c.Attempts, c.ServiceCIDR = slices.Concat(attempts, c.Attempts), cmp.Or(c.ServiceCIDR, old.ServiceCIDR)
}

// retryText describes the earlier failure of a check, if a retry has cleared it. Otherwise it is empty.
func (c *CheckVerdict) retryText() string {
	i := slices.IndexFunc(c.Attempts, func(a verdict.Attempt) bool { return a.State == verdict.Violated })
	if i < 0 || c.Red() || len(c.BlockedBy) > 0 {
		return ""
	}
	name := result.DisplayName(checkid.Of(c.Check), c.ServiceCIDR)
	if c.Search != nil {
		name = "fixed: the search of " + c.Search.Name + " passes the histories that"
	}
	return printable(name + " failed before a retry: " + oneLine(c.Attempts[i].Evidence) + "\n")
}

func (r *Report) retryItems() (items []summaryItem) {
	for i := range r.Checks {
		if text := r.Checks[i].retryText(); text != "" {
			items = append(items, summaryItem{Text: verbatim(text)})
		}
	}
	return items
}
