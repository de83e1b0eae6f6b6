package selftest

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// affectedCheckSet holds the names of the checks that a fault can affect, as recorded in runs without the fault.
type affectedCheckSet map[string]bool

func affectedCheckSetOf(f *fault.Fault, recorded ...*jobOutcome) affectedCheckSet {
	names := affectedCheckSet{}
	for _, o := range recorded {
		for _, key := range o.Reach[f.Name] {
			names[key] = true
		}
	}
	return names
}

func (r affectedCheckSet) has(i durations.Item) bool {
	return r[fault.Outside] || r[i.Name] || r[i.Key()] ||
		slices.ContainsFunc(i.ServiceCIDRs, func(cidr string) bool { return r[result.DisplayName(i.Name, cidr)] })
}

// count returns the number of checks in the set, or MaxInt if the fault can affect every check.
func (r affectedCheckSet) count() int {
	if r[fault.Outside] {
		return math.MaxInt
	}
	return len(r)
}

// affectedChecks filters the given checks to those that f can affect. The others give the same result with and without f. Nothing is recorded for slow
// checks, so a slow fault is assumed to affect them all.
func (s *session) affectedChecks(f *fault.Fault, checks []durations.Item) []durations.Item {
	reach := affectedCheckSetOf(f, s.coverageRun())
	return filter(checks, func(i durations.Item) bool { return f.Slow && i.Slow || reach.has(i) })
}

// verifyUnaffectedChecksPass verifies the record of which checks f can affect. It runs all other checks with f, and records any failure.
func (s *session) verifyUnaffectedChecksPass(ctx context.Context, f *fault.Fault) {
	j, reached := s.jobForFault(f), itemKeys(s.affectedChecks(f, s.checks))
	j.Only = filter(itemKeys(s.checks), func(key string) bool { return !slices.Contains(reached, key) })
	if j.Only == nil {
		return
	}
	if failed := failedChecks(s.run(j).Results); len(failed) > 0 {
		line := fmt.Sprintf("%s fails checks that it was not recorded to reach: %s", f.Name, joinFirstFew(failed))
		s.recordResult(ctx, line, func(c *Card) { c.WrongReach = append(c.WrongReach, line) })
	}
}
