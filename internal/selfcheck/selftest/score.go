package selftest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Score records whether any check catches a fault that is injected into the reference implementation.
type Score struct {
	*fault.Fault
	// CaughtBy names the first check that failed a requirement that the fault breaks. Red lists all requirements that this check failed.
	CaughtBy []string  `json:"caughtBy"`
	Red      []spec.ID `json:"red"`
	Problem  string    `json:"problem,omitempty"`
}

func breaksMust(f *fault.Fault) bool { return slices.ContainsFunc(f.Breaks, isMust) }

func (s *session) testFaultIsCaught(ctx context.Context, f *fault.Fault) {
	if i := slices.IndexFunc(s.Earlier.Faults, func(e Score) bool { return e.Fault != nil && e.Name == f.Name && e.Problem == "" }); i >= 0 {
		s.recordResult(ctx, "", func(c *Card) { c.Faults = append(c.Faults, s.Earlier.Faults[i]) })
		return
	}
	j, score := s.jobForFault(f), Score{Fault: f, CaughtBy: []string{}}
	j.Until = &stopCondition{Violates: f.Breaks, FailsRun: breaksMust(f)}
	id, found := s.findCatchingCheck(j, f, s.checks, s.catchingCheckID(f), true)
	if id == "" {
		score.Problem = "no check fails one of its requirements at its level; failed: " + cmp.Or(joinFirstFew(describeNotPassed(found.report(), false)), "nothing")
	} else {
		last := &found.Results[len(found.Results)-1]
		score.CaughtBy, score.Red = []string{last.Check}, filter(last.Requirements, func(id spec.ID) bool { return last.Violates(id) })
		score.Problem = s.describeMissedPublicBug(f, last)
	}
	line := fmt.Sprintf("caught      %-44s by %s", f.Name, id)
	if score.Problem != "" {
		line = fmt.Sprintf("NOT CAUGHT  %-44s %s", f.Name, score.Problem)
	}
	s.recordResult(ctx, line, func(c *Card) {
		c.Faults, c.Table[catches.Key{Fault: f.Name, Setup: Reference}] = append(c.Faults, score), catches.Entry{Check: id, Escape: score.Problem}
	})
}

// describeMissedPublicBug returns a problem if f imitates a real bug that realbugs.All lists as caught, but no check fails that bug's requirements.
func (s *session) describeMissedPublicBug(f *fault.Fault, caught *result.Result) string {
	for _, public := range realbugs.All() {
		if public.Fault != f.Name || !public.Class.IsCaught() || caught.Violates(public.Requirements...) {
			continue
		}
		j := s.jobForFault(f)
		j.Until = &stopCondition{Violates: public.Requirements}
		if id, _ := s.findCatchingCheck(j, f, s.checks, "", true); id == "" {
			return "it fails no requirement of " + public.Issue
		}
	}
	return ""
}
