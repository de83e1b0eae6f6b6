package selftest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// suspects are the faults that could make a check fail, the most likely first.
type suspects struct {
	check  *check.Declaration
	faults []*fault.Fault
}

// findFailures looks, for each check, for a fault that makes it fail one of its own requirements. It tries only the
// faults that can affect the check, and stops at the first that works.
func (s *session) findFailures(ctx context.Context) {
	if len(s.CanFail) == 0 {
		return
	}
	items := filter(s.checks, func(i durations.Item) bool { return slices.Contains(s.CanFail, i.Name) })
	slow := s.runInParts(job{Lacks: s.Lacks, Record: true, Slow: true}, filter(items, func(i durations.Item) bool { return i.Slow }))
	reach := map[*fault.Fault]reachedChecks{}
	for _, f := range fault.All() {
		reach[f] = reachOf(f, s.recorded(), slow)
	}
	var open []suspects
	for _, d := range check.All() {
		own := filter(items, func(i durations.Item) bool { return i.Name == d.Name })
		if len(own) > 0 {
			faults := filter(fault.All(), func(f *fault.Fault) bool { return slices.ContainsFunc(own, reach[f].has) })
			slices.SortStableFunc(faults, func(a, b *fault.Fault) int { return cmp.Compare(reach[a].breadth(), reach[b].breadth()) })
			open = append(open, suspects{&d, likeliestFirst(faults, &d, s.Hints[d.Name])})
		}
	}
	failedBy := func(f *fault.Fault, names []string) (failed []string) {
		some := filter(items, func(i durations.Item) bool { return slices.Contains(names, i.Name) && reach[f].has(i) })
		j := s.jobOf(f)
		j.Only, j.Slow = keys(some), f.Slow || slices.ContainsFunc(some, func(i durations.Item) bool { return i.Slow })
		for _, r := range s.run(j).Results {
			own := some[slices.Index(j.Only, keyOf(&r))].Requirements
			if r.Violates(own...) {
				failed = append(failed, r.Check)
			}
		}
		return failed
	}
	inRounds(ctx, open, failedBy, func(c suspects, f *fault.Fault) {
		id := spec.DefaultCheckNames().ID(c.check.Name)
		if f != nil {
			s.note(ctx, fmt.Sprintf("can fail    %-44s with %s", id, f.Name), func(card *Card) { card.FailsWith[c.check.Name] = f.Name })
			return
		}
		why := fmt.Sprintf("with any of the %d faults that reach it", len(c.faults))
		for _, r := range slices.Concat(slow.Results, s.recorded().Results) {
			if r.Check == c.check.Name {
				why += fmt.Sprintf("; without one: %s", strings.TrimSpace(string(r.Verdict)+" "+r.Reason))
				break
			}
		}
		s.note(ctx, fmt.Sprintf("NEVER FAILS %-44s %s", id, why), func(card *Card) { card.NeverFailed = append(card.NeverFailed, c.check.Name) })
	})
}

// storedCatches has the faults that each check catches in some setup, by the ID of the check.
var storedCatches = sync.OnceValue(func() map[string][]string {
	byCheck := map[string][]string{}
	for key, e := range catches.Stored() {
		id, _, _ := strings.Cut(e.Check, " ")
		byCheck[id] = append(byCheck[id], key.Fault)
	}
	return byCheck
})

// likeliestFirst starts with the faults that have failed a check before, and goes on to those that break its requirements.
func likeliestFirst(faults []*fault.Fault, d *check.Declaration, hint string) []*fault.Fault {
	caught, rank := storedCatches()[spec.DefaultCheckNames().ID(d.Name)], map[*fault.Fault]int{}
	for _, f := range faults {
		signs := []bool{f.Name == hint, slices.Contains(caught, f.Name), targets(f, d.Requirements[:1]), targets(f, d.Requirements), true}
		rank[f] = slices.Index(signs, true)
	}
	return slices.SortedStableFunc(slices.Values(faults), func(a, b *fault.Fault) int { return cmp.Compare(rank[a], rank[b]) })
}

// inRounds tries the suspects of all checks, twice as many in each round, so that one job serves all checks that suspect the same
// fault. It calls settled once for each check, with nil if no fault made it fail. failedBy returns which of the named checks fail with
// a fault.
func inRounds(ctx context.Context, open []suspects, failedBy func(*fault.Fault, []string) []string, settled func(suspects, *fault.Fault)) {
	for from, to := 0, 1; len(open) > 0 && ctx.Err() == nil; from, to = to, 2*to {
		checksOf := map[*fault.Fault][]string{}
		for _, c := range open {
			for _, f := range c.faults[from:min(to, len(c.faults))] {
				checksOf[f] = append(checksOf[f], c.check.Name)
			}
		}
		var mu sync.Mutex
		each(slices.Collect(maps.Keys(checksOf)), func(f *fault.Fault) {
			failed := failedBy(f, checksOf[f])
			mu.Lock()
			defer mu.Unlock()
			for _, name := range failed {
				if i := slices.IndexFunc(open, func(c suspects) bool { return c.check.Name == name }); i >= 0 {
					settled(open[i], f)
					open = slices.Delete(open, i, i+1)
				}
			}
		})
		for _, c := range filter(open, func(c suspects) bool { return len(c.faults) <= to }) {
			settled(c, nil)
		}
		open = filter(open, func(c suspects) bool { return len(c.faults) > to })
	}
}
