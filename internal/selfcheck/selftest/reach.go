package selftest

import (
	"context"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// reached returns those of some checks that a fault can change. The others find what they find without it. Slow checks are not recorded.
func (s *session) reached(f *fault.Fault, checks []durations.Item) []durations.Item {
	names := map[string]bool{}
	for _, key := range s.recorded().Reach[f.Name] {
		names[key] = true
	}
	return filter(checks, func(i durations.Item) bool {
		return names[fault.Outside] || f.Slow && i.Slow || names[i.Name] ||
			slices.ContainsFunc(i.ServiceCIDRs, func(cidr string) bool { return names[check.DisplayName(i.Name, cidr)] })
	})
}

// Unreached returns the faults that can change none of the named checks. It takes one run of those, without a fault.
func Unreached(ctx context.Context, worker, checks []string) (map[*fault.Fault]bool, error) {
	_, s, stop := start(ctx, Options{Worker: worker, Parallel: 1})
	s.checks = filter(s.checks, func(i durations.Item) bool { return slices.Contains(checks, i.Name) })
	unreached := map[*fault.Fault]bool{}
	for _, f := range fault.All() {
		unreached[f] = len(s.recorded().Reach[f.Name]) == 0
	}
	return unreached, stop()
}

// tryEveryCheck notes the checks that a fault fails, and returns those that it was not recorded to reach.
func (s *session) tryEveryCheck(ctx context.Context, f *fault.Fault) (unseen []string) {
	reached := keys(s.reached(f, s.checks))
	for _, r := range s.run(s.jobOf(f)).Results {
		if r.Failure == nil {
			continue
		}
		s.note(ctx, "", func(c *Card) { c.SeenToFail = append(c.SeenToFail, r.Check) })
		if !slices.Contains(reached, keyOf(&r)) {
			unseen = append(unseen, keyOf(&r))
		}
	}
	return unseen
}
