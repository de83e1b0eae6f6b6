package report

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file records in a check's result which known deviations accept its failures.

// accept stores the known deviations that accept outcomes of the check.
func (c *CheckVerdict) accept(deviations []*Expectation) {
	c.KnownDeviation, c.Excused, c.Covering = nil, nil, nil
	excused, open, failed := map[spec.ID]Expectation{}, 0, false
	for _, o := range c.Recorded() {
		if o.State != verdict.Violated && o.State != verdict.Inconclusive {
			continue
		}
		used := c.deviationsAccepting(&o, deviations)
		for i, x := range used {
			if i == 0 || x.Own { // an outcome that needs an entry of the user's is not conformant
				excused[o.Requirement], c.KnownDeviation = *x, x
			}
			if !slices.Contains(c.Covering, *x) {
				c.Covering = append(c.Covering, *x)
			}
		}
		open, failed = open+1, failed || used == nil && o.State == verdict.Violated
	}
	if failed {
		c.KnownDeviation = nil
	}
	if len(excused) > 0 && open > 1 {
		c.Excused = excused
	}
	if len(c.Covering) < 2 {
		c.Covering = nil
	}
}

// deviationsAccepting returns the known deviations that together accept an outcome, or nil. Of several that accept a case, the last counts.
func (c *CheckVerdict) deviationsAccepting(o *result.Outcome, deviations []*Expectation) (used []*Expectation) {
	if o.State == verdict.Inconclusive {
		if i := slices.IndexFunc(deviations, func(x *Expectation) bool { return x.known().Lists(c.Check) }); i >= 0 && !isFaultOfRun(o.Reason) {
			return deviations[i : i+1]
		}
		return nil
	}
	for _, failed := range o.FailedCases(c.Check, c.Requirements) {
		x := lastAccepting(deviations, &failed)
		if x == nil {
			return nil
		}
		used = append(used, x)
	}
	return used
}

func lastAccepting(deviations []*Expectation, c *bug.Case) *Expectation {
	for _, x := range slices.Backward(deviations) {
		if x.known().Accepts(c) {
			return x
		}
	}
	return nil
}

// isFaultOfRun reports whether an outcome is inconclusive for a reason that no bug of the implementation explains.
func isFaultOfRun(reason verdict.Reason) bool {
	return slices.Contains([]verdict.Reason{verdict.Interrupted, verdict.SetupFailed, verdict.Disturbed, verdict.Panicked}, reason)
}

// accepted returns the requirements whose outcome is a known deviation, in the form of verdict.Record.Accepted.
func (c *CheckVerdict) accepted() map[spec.ID]bool {
	if c.KnownDeviation == nil && c.Excused == nil {
		return nil
	}
	all := map[spec.ID]bool{}
	for _, o := range c.Recorded() {
		if x, ok := c.Excused[o.Requirement]; ok {
			all[o.Requirement] = x.Own
		} else if c.Excused == nil && (o.State == verdict.Violated || o.State == verdict.Inconclusive && c.Failure == nil) {
			all[o.Requirement] = c.KnownDeviation.Own
		}
	}
	return all
}

// Deviations returns the known deviations that cover failures of the check.
func (c *CheckVerdict) Deviations() (all []*Expectation) {
	switch {
	case len(c.Covering) > 0:
		for i := range c.Covering {
			all = append(all, &c.Covering[i])
		}
	case len(c.Excused) > 0:
		for _, id := range slices.Sorted(maps.Keys(c.Excused)) {
			all = append(all, new(c.Excused[id]))
		}
	case c.KnownDeviation != nil:
		all = append(all, c.KnownDeviation)
	}
	return all
}
