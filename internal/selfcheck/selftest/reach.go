package selftest

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// reachedChecks are the checks that a fault can affect, as recorded in runs without the fault.
type reachedChecks map[string]bool

func reachOf(f *fault.Fault, recorded ...*outcome) reachedChecks {
	names := reachedChecks{}
	for _, o := range recorded {
		for _, key := range o.Reach[f.Name] {
			names[key] = true
		}
	}
	return names
}

func (r reachedChecks) has(i durations.Item) bool {
	return r[fault.Outside] || r[i.Name] || r[i.Key()] ||
		slices.ContainsFunc(i.ServiceCIDRs, func(cidr string) bool { return r[check.DisplayName(i.Name, cidr)] })
}

// breadth returns the number of reached checks, or MaxInt if the fault can affect all.
func (r reachedChecks) breadth() int {
	if r[fault.Outside] {
		return math.MaxInt
	}
	return len(r)
}

// reached returns the checks that a fault can affect. The others give the same result with and without it. Slow checks are not
// recorded, so a slow fault is assumed to affect them all.
func (s *session) reached(f *fault.Fault, checks []durations.Item) []durations.Item {
	reach := reachOf(f, s.recorded())
	return filter(checks, func(i durations.Item) bool { return f.Slow && i.Slow || reach.has(i) })
}

// Unreached returns the faults that cannot affect any of the named checks. It runs those checks once, without a fault.
func Unreached(ctx context.Context, worker, checks []string) (map[*fault.Fault]bool, error) {
	_, s, stop := start(ctx, Options{Worker: worker, Parallel: 1})
	s.checks = filter(s.checks, func(i durations.Item) bool { return slices.Contains(checks, i.Name) })
	unreached := map[*fault.Fault]bool{}
	for _, f := range fault.All() {
		unreached[f] = len(s.recorded().Reach[f.Name]) == 0
	}
	return unreached, stop()
}

// auditReach runs a fault against the checks that it was not recorded to reach, none of which may fail.
func (s *session) auditReach(ctx context.Context, f *fault.Fault) {
	j, reached := s.jobOf(f), keys(s.reached(f, s.checks))
	j.Only = filter(keys(s.checks), func(key string) bool { return !slices.Contains(reached, key) })
	if j.Only == nil {
		return
	}
	if failed := failedChecks(s.run(j).Results); len(failed) > 0 {
		line := fmt.Sprintf("%s fails checks that it was not recorded to reach: %s", f.Name, firstFew(failed))
		s.note(ctx, line, func(c *Card) { c.WrongReach = append(c.WrongReach, line) })
	}
}
