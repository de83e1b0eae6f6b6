package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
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
	results := map[spec.ID][]result.Verdict{}
	for i := range r.Checks {
		c := &r.Checks[i]
		counts.Checks.add(c.Verdict, c.KnownDeviation != nil)
		for _, id := range c.Requirements {
			on := c.VerdictOn(id)
			if c.For(id).KnownDeviation != nil && (on == result.NonConformant || on == result.Unknown) || c.Excused[id].Requirement != "" {
				on = verdict.Excused
			} else if r.wasStoredAsBlocked(on, c.BlockedBy[id]) {
				on = storedBlocked
			}
			results[id] = append(results[id], on)
		}
	}
	for _, v := range r.Requirements {
		counts.Requirements.add(v.Verdict, v.KnownDeviation)
		stored, of := result.Verdict(v.Words()), results[v.ID]
		if r.wasStoredAsBlocked(stored, v.BlockedBy) {
			stored = storedBlocked
		}
		supported := slices.Contains(of, stored) || v.isUntestedOrInapplicable() || v.Verdict == result.Unknown && slices.Contains(of, result.NotJudged)
		failed, unknown := slices.Contains(of, result.NonConformant), slices.Contains(of, result.Unknown)
		unknown = unknown || r.Revision > 2 && slices.Contains(of, storedBlocked) // up to revision 2, a pass could outweigh it
		require(supported && (!failed || stored == result.NonConformant) && (!unknown || v.Verdict != result.Conformant) && len(of) == v.Checks,
			"the verdict of %s does not follow from its checks", v.ID)
		require(catalogues.Version(r.Catalogue) == 0 || v.Level == catalogue.Get(v.ID).Level, "%s has another level in the catalogue", v.ID)
	}
	require(len(r.Requirements) == len(results), "field requirements does not list those of the checks")
	needed := counts // a quick run need not count the requirements that it leaves out on purpose
	needed.Requirements.NotJudged += len(slices.DeleteFunc(r.missingForFullPass(catalogue), func(id spec.ID) bool { return results[id] != nil }))
	counts.Requirements.NotJudged += len(r.verdictsWithoutResults())
	require(counts == r.Summary || needed == r.Summary, "field summary does not count the stored verdicts")

	agrees := func(stored result.Verdict, includes func(*RequirementVerdict) bool) bool {
		return !slices.ContainsFunc(r.Requirements, func(v RequirementVerdict) bool {
			// In early revisions, a failure with a probable cause left its group inconclusive.
			fails := v.Verdict == result.NonConformant && len(v.BlockedBy) == 0
			open := v.Verdict == result.NonConformant || v.Verdict == result.Unknown
			return v.Level == spec.Must && !v.KnownDeviation && includes(&v) &&
				(fails && stored != result.NonConformant || open && stored.ExitCode() == ExitConformant)
		})
	}
	for _, p := range r.Profiles {
		failed := p.Requirements.Unexcused() + p.Requirements.Blocked
		supported := map[result.Verdict]bool{
			result.Conformant: p.MustsOwed() == 0, result.NonConformant: failed > 0, result.Unknown: p.Requirements.Unknown+failed > 0,
			InPart: true, AsExpected: true, result.NotJudged: true,
		}
		require(supported[p.Verdict] && agrees(p.Verdict, func(v *RequirementVerdict) bool { return r.countsToward(p.Profile, v) }), "the verdict of profile %s does not follow from its requirements", p.Profile)
	}
	for _, row := range r.AsStored().BehaviorVerdicts {
		b := sixbehaviors.Named(row.Name)
		require(row.Verdict.ExitCode() != ExitConformant || agrees(row.Verdict, func(v *RequirementVerdict) bool { return b.Includes(v.ID) }),
			"the verdict of behavior %s does not follow from its requirements", row.Name)
	}
	failed := slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool { return c.Failure != nil && c.KnownDeviation == nil })
	require(agrees(r.Verdict, func(*RequirementVerdict) bool { return true }) && (failed || r.Verdict != result.NonConformant), "field verdict does not follow from the requirements")
	require(r.ExitCode() == r.Verdict.ExitCode(), "field exitCode does not follow from the verdict")
	return problems
}
