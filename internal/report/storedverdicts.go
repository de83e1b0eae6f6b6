package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// contradictions compares the stored verdicts of a report that cannot be recomputed with each other: checks, requirements, profiles and the run.
func (r *Report) contradictions(catalogue *spec.Catalogue) (problems []error) {
	require := func(holds bool, format string, args ...any) {
		if !holds && len(problems) < maxProblems {
			problems = append(problems, fmt.Errorf(format, args...))
		}
	}
	var counts Summary
	results := map[spec.ID][]check.Verdict{}
	for i := range r.Checks {
		c := &r.Checks[i]
		counts.Checks.add(c.Verdict, c.KnownDeviation != nil)
		for _, id := range c.Requirements {
			on := c.VerdictOn(id)
			if c.For(id).KnownDeviation != nil && (on == check.NonConformant || on == check.Unknown) || c.Excused[id].Requirement != "" {
				on = check.Verdict(verdict.Excused)
			}
			results[id] = append(results[id], on)
		}
	}
	for _, v := range r.Requirements {
		counts.Requirements.add(v.Verdict, v.KnownDeviation)
		stored, of := check.Verdict(v.Words()), results[v.ID]
		supported := slices.Contains(of, stored) || v.isUntestedOrInapplicable() || v.Verdict == check.Unknown && slices.Contains(of, check.NotJudged)
		failed, unknown := slices.Contains(of, check.NonConformant), slices.Contains(of, check.Unknown)
		require(supported && (!failed || stored == check.NonConformant) && (!unknown || v.Verdict != check.Conformant) && len(of) == v.Checks,
			"the verdict of %s does not follow from its checks", v.ID)
		require(catalogues.Version(r.Catalogue) == 0 || v.Level == catalogue.Get(v.ID).Level, "%s has another level in the catalogue", v.ID)
	}
	require(len(r.Requirements) == len(results), "field requirements does not list those of the checks")
	counts.Requirements.NotJudged += len(r.verdictsWithoutResults())
	require(counts == r.Summary, "field summary does not count the stored verdicts")

	agrees := func(stored check.Verdict, includes func(*RequirementVerdict) bool) bool {
		has := func(verdicts ...check.Verdict) bool {
			return slices.ContainsFunc(r.Requirements, func(v RequirementVerdict) bool {
				return v.Level == spec.Must && !v.KnownDeviation && slices.Contains(verdicts, v.Verdict) && includes(&v)
			})
		}
		return (!has(check.NonConformant) || stored == check.NonConformant) && (!has(check.Unknown, check.Blocked) || verdict.Verdict(stored).ExitCode() != ExitConformant)
	}
	for _, p := range r.Profiles {
		supported := map[check.Verdict]bool{
			check.Conformant: p.MustsOwed() == 0, check.NonConformant: p.Requirements.Unexcused()+p.Requirements.Blocked > 0,
			check.Unknown: p.Requirements.Unknown > 0, check.Blocked: p.Requirements.Blocked > 0, InPart: true, AsExpected: true, check.NotJudged: true,
		}
		require(supported[p.Verdict] && agrees(p.Verdict, func(v *RequirementVerdict) bool { return r.countsToward(p.Profile, v) }), "the verdict of profile %s does not follow from its requirements", p.Profile)
	}
	failed := slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool { return c.Failure != nil && c.KnownDeviation == nil })
	require(agrees(r.Verdict, func(*RequirementVerdict) bool { return true }) && (failed || r.Verdict != check.NonConformant), "field verdict does not follow from the requirements")
	require(r.ExitCode() == verdict.Verdict(r.Verdict).ExitCode(), "field exitCode does not follow from the verdict")
	return problems
}
