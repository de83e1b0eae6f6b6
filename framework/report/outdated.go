package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Outdated lists the verdicts of an older report that today's rules would lower, given the same results. It accepts the
// report's known deviations as they are, because their symptoms were not recorded.
func (r *Report) Outdated() (lines []string) {
	if r.Revision >= decidedOnce {
		return nil
	}
	today, stored := r.decide(r.catalogue()), r.ByID()
	compare := func(what string, then check.Verdict, now verdict.Verdict) {
		if then == check.Conformant && now != verdict.Passed || then == InPart && now.ExitCode() != ExitConformant {
			word := qualifiedResult(check.Verdict(now)).String()
			if what == "the run" {
				word = label(now)
			}
			lines = append(lines, fmt.Sprintf("%s would be %s", what, word))
		}
	}
	compare("the run", r.Standing(), today.Run)
	for _, p := range r.ProfileStandings() {
		if i := slices.IndexFunc(today.Profiles, func(g verdict.Group) bool { return g.Name == string(p.Profile) }); i >= 0 {
			compare("profile "+string(p.Profile), p.Verdict, today.Profiles[i].Verdict)
		}
	}
	for _, q := range today.Requirements {
		if q.Broken {
			compare(string(q.ID), stored[q.ID].Verdict, verdict.Failed)
		}
	}
	return lines
}

// amendLegacy corrects the record of a result in an older report. Its one known deviation stood for all its failures, and a
// single unclaimed profile dropped the whole check.
func (c *CheckVerdict) amendLegacy(record *verdict.Record) {
	record.Outcomes = slices.Clone(record.Outcomes)
	for i, o := range record.Outcomes {
		if c.KnownDeviation != nil {
			record.Deviations = append(record.Deviations, verdict.Deviation{Requirement: o.Requirement, Own: c.KnownDeviation.Own})
		}
		if o.State == verdict.Inapplicable && strings.HasPrefix(o.Evidence, "profile ") {
			record.Outcomes[i].State = verdict.LeftOut
		}
	}
}
