package selftest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// candidateFaults holds a check and the faults that could make it fail, the most likely first.
type candidateFaults struct {
	check  *harness.Declaration
	faults []*fault.Fault
}

// verifyChecksCanFail searches, for each check in s.CanFail, for a fault that makes the check fail one of its own requirements. It tries only the faults that
// can affect the check, and stops at the first that works. If none does, it accepts a fault that the check correctly reports under another requirement, as
// generated checks do, and lists the check in Card.FailsOnlyOthers.
func (s *session) verifyChecksCanFail(ctx context.Context) {
	if len(s.CanFail) == 0 {
		return
	}
	items := filter(s.checks, func(i durations.Item) bool { return slices.Contains(s.CanFail, i.Name) })
	slow := s.runInParallel(job{Lacks: s.Lacks, Record: true, Slow: true}, filter(items, func(i durations.Item) bool { return i.Slow }))
	reach := map[*fault.Fault]affectedCheckSet{}
	for _, f := range fault.All() {
		reach[f] = affectedCheckSetOf(f, s.coverageRun(), slow)
	}
	var open []candidateFaults
	for _, d := range harness.All() {
		own := filter(items, func(i durations.Item) bool { return i.Name == d.Name })
		if len(own) > 0 {
			faults := filter(fault.All(), func(f *fault.Fault) bool { return slices.ContainsFunc(own, reach[f].has) })
			slices.SortStableFunc(faults, func(a, b *fault.Fault) int { return cmp.Compare(reach[a].count(), reach[b].count()) })
			open = append(open, candidateFaults{&d, sortFaultsByLikelihood(faults, &d, s.Hints[d.Name])})
		}
	}
	var mu sync.Mutex
	failsOtherRequirement := map[string]*fault.Fault{}
	failedBy := func(f *fault.Fault, names []string) (failed []string) {
		some := filter(items, func(i durations.Item) bool { return slices.Contains(names, i.Name) && reach[f].has(i) })
		j := s.jobForFault(f)
		j.Only, j.Slow = itemKeys(some), f.Slow || slices.ContainsFunc(some, func(i durations.Item) bool { return i.Slow })
		for _, r := range s.run(j).Results {
			own := some[slices.Index(j.Only, resultKey(&r))].Requirements
			if r.Violates(own...) {
				failed = append(failed, r.Check)
			} else if r.Violates(f.Breaks...) {
				mu.Lock()
				failsOtherRequirement[r.Check] = f
				mu.Unlock()
			}
		}
		return failed
	}
	tryFaultsInRounds(ctx, open, failedBy, func(c candidateFaults, f *fault.Fault) {
		id := checkid.Of(c.check.Name)
		if f != nil {
			s.recordResult(ctx, fmt.Sprintf("can fail    %-44s with %s", id, f.Name), func(card *Card) { card.FailsWith[c.check.Name] = f.Name })
			return
		}
		if f := failsOtherRequirement[c.check.Name]; f != nil { // mu is not needed: a nil fault is reported only between rounds, when nothing runs
			s.recordResult(ctx, fmt.Sprintf("can fail    %-44s with %s, but only under another requirement", id, f.Name), func(card *Card) {
				card.FailsWith[c.check.Name], card.FailsOnlyOthers = f.Name, append(card.FailsOnlyOthers, c.check.Name)
			})
			return
		}
		why := fmt.Sprintf("with any of the %d faults that reach it", len(c.faults))
		for _, r := range slices.Concat(slow.Results, s.coverageRun().Results) {
			if r.Check == c.check.Name && r.Verdict == result.NotApplicable {
				s.recordResult(ctx, fmt.Sprintf("not tried   %-44s %s", id, r.Reason), func(card *Card) { card.NotApplicable = append(card.NotApplicable, r.Check) })
				return
			} else if r.Check == c.check.Name {
				why += fmt.Sprintf("; without one: %s", strings.TrimSpace(string(r.Verdict)+" "+r.Reason))
				break
			}
		}
		s.recordResult(ctx, fmt.Sprintf("NEVER FAILS %-44s %s", id, why), func(card *Card) { card.NeverFailed = append(card.NeverFailed, c.check.Name) })
	})
}

// faultsCaughtByCheck returns the names of the faults that catches.tsv lists for each check, keyed by check ID.
var faultsCaughtByCheck = sync.OnceValue(func() map[string][]string {
	byCheck := map[string][]string{}
	for key, e := range catches.Stored() {
		id, _, _ := strings.Cut(e.Check, " ")
		byCheck[id] = append(byCheck[id], key.Fault)
	}
	return byCheck
})

// sortFaultsByLikelihood puts the hinted fault first, then the faults that check d has caught, then the faults that break d's requirements.
func sortFaultsByLikelihood(faults []*fault.Fault, d *harness.Declaration, hint string) []*fault.Fault {
	caught, rank := faultsCaughtByCheck()[checkid.Of(d.Name)], map[*fault.Fault]int{}
	for _, f := range faults {
		signs := []bool{f.Name == hint, slices.Contains(caught, f.Name), breaksAny(f, d.Requirements[:1]), breaksAny(f, d.Requirements), true}
		rank[f] = slices.Index(signs, true)
	}
	return slices.SortedStableFunc(slices.Values(faults), func(a, b *fault.Fault) int { return cmp.Compare(rank[a], rank[b]) })
}

// tryFaultsInRounds tries each check's candidate faults in rounds of doubling size. Within a round, checks with the same candidate share one call of
// failedBy, which returns those of the named checks that fail with the fault. settled is called once for each check, with the fault that made it
// fail, or with nil if none did.
func tryFaultsInRounds(ctx context.Context, open []candidateFaults, failedBy func(*fault.Fault, []string) []string, settled func(candidateFaults, *fault.Fault)) {
	for from, to := 0, 1; len(open) > 0 && ctx.Err() == nil; from, to = to, 2*to {
		checksOf := map[*fault.Fault][]string{}
		for _, c := range open {
			for _, f := range c.faults[from:min(to, len(c.faults))] {
				checksOf[f] = append(checksOf[f], c.check.Name)
			}
		}
		var mu sync.Mutex
		forEachConcurrently(slices.Collect(maps.Keys(checksOf)), func(f *fault.Fault) {
			failed := failedBy(f, checksOf[f])
			mu.Lock()
			defer mu.Unlock()
			for _, name := range failed {
				if i := slices.IndexFunc(open, func(c candidateFaults) bool { return c.check.Name == name }); i >= 0 {
					settled(open[i], f)
					open = slices.Delete(open, i, i+1)
				}
			}
		})
		for _, c := range filter(open, func(c candidateFaults) bool { return len(c.faults) <= to }) {
			settled(c, nil)
		}
		open = filter(open, func(c candidateFaults) bool { return len(c.faults) > to })
	}
}
