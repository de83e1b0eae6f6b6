package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file connects a report to package verdict, which computes all verdicts.

// records returns the check results as package verdict reads them.
func (r *Report) records() []verdict.Record {
	records := make([]verdict.Record, len(r.Checks))
	for i := range r.Checks {
		records[i] = r.Checks[i].toRecord()
	}
	return records
}

func (r *Report) hasReason(c *CheckVerdict, reason verdict.Reason) bool {
	return slices.ContainsFunc(c.Recorded(), func(o result.Outcome) bool { return o.Reason == reason })
}

func (c *CheckVerdict) toRecord() verdict.Record {
	return verdict.Record{Outcomes: c.Recorded(), Accepted: c.accepted(), OutOfScope: c.OutOfScope != ""}
}

func (r *Report) claim(catalogue *spec.Catalogue) verdict.Claim {
	claim := verdict.Claim{
		Unserved: r.Candidate.Unserved, Missing: r.missingForFullPass(catalogue), CoversDistribution: r.Selection.covers(catalogue, spec.ProfileDistribution),
		Unfinished: r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0, UnexpectedPass: len(r.UnexpectedPasses) > 0, Shard: r.Selection.ofShard(),
	}
	for i := range r.Skipped {
		claim.KnownBroken = append(claim.KnownBroken, r.Skipped[i].Requirement)
	}
	if s := r.Selection; s != nil {
		claim.Profiles, claim.Features, claim.Partial = s.Profiles, s.Features, s.Partial() || len(r.featuresRejectedByAdmission()) > 0
		claim.OnlyFeatures = !r.Migrated() && len(s.Profiles) > 0 && !slices.Contains(spec.ExpandProfiles(s.Profiles), spec.ProfileCore)
	}
	for profile, capability := range essentialCapabilityByProfile {
		if !r.Candidate.Has(capability) {
			claim.Untestable = append(claim.Untestable, profile)
		}
	}
	return claim
}

// effectOf returns the worst effect that the outcomes of one check have on the run.
func effectOf(decisions []verdict.Decision) (effect result.Verdict) {
	for _, d := range decisions {
		effect = verdict.Worse(effect, d.Effect)
	}
	return effect
}

// recomputed returns a copy of the report with everything derived again from the check results. deviationsOf gives the known deviations that may accept each.
func (r *Report) recomputed(deviationsOf func(*CheckVerdict) []*Expectation) *Report {
	fresh := *r
	fresh.Summary, fresh.Profiles, fresh.Requirements, fresh.Roots, fresh.blocked = Summary{}, nil, nil, nil, nil
	fresh.Checks, fresh.TimeToConsistency = slices.Clone(r.Checks), r.summarizeConsistency()
	for i := range fresh.Checks {
		fresh.Checks[i].accept(deviationsOf(&r.Checks[i]))
	}
	fresh.conclude(r.catalogue())
	return &fresh
}

// conclude derives the verdicts, counts and exit code from the check results.
func (r *Report) conclude(catalogue *spec.Catalogue) {
	claim := r.claim(catalogue)
	v := verdict.Decide(r.records(), claim, verdict.Policy{
		RequireComplete: r.RequireComplete, EveryLevel: r.Selection.failsOnEveryLevel(), Selected: r.selectedParts(catalogue),
	}, catalogue)
	r.Verdict, r.Objections, r.StoredExitCode, r.Summary.Requirements = v.Run, v.Objections, &v.ExitCode, countsOf(v.Requirements)
	for i := range r.Checks {
		r.Checks[i].Effect = effectOf(v.Outcomes[i])
		r.Summary.Checks.add(r.Checks[i].Verdict, r.Checks[i].KnownDeviation != nil)
	}
	for _, q := range v.Requirements {
		if q.Checks > 0 {
			r.Requirements = append(r.Requirements, requirementVerdict(q))
		}
	}
	for _, g := range v.Profiles {
		p := ProfileVerdict{Profile: spec.Profile(g.Name), Verdict: g.Verdict, Requirements: countsOf(g.Members)}
		for _, q := range g.Members {
			if q.Level != spec.Must || q.Verdict != verdict.NotTested {
				continue
			}
			p.MustsNotJudged++
			if !q.Incomplete {
				p.MustsOutOfScope++
			}
		}
		r.Profiles = append(r.Profiles, p)
	}
	slices.SortFunc(r.Profiles, func(a, b ProfileVerdict) int { return spec.CompareProfiles(a.Profile, b.Profile) })
	r.annotateCauses(catalogue, v.Outcomes)
	r.storeBehaviors(v.Behaviors, &claim)
}

func requirementVerdict(q *verdict.Requirement) RequirementVerdict {
	v := RequirementVerdict{
		ID: q.ID, Level: q.Level, Basis: q.Basis, Profile: q.Profile, Verdict: q.Verdict, Checks: q.Checks, NotJudged: q.LeftOut,
		OutOfScope: q.Verdict == verdict.NotTested && !q.Incomplete, InPart: q.Incomplete && (q.Verdict == verdict.Passed || q.Verdict == verdict.Excused),
	}
	if q.Verdict == verdict.Excused {
		v.Verdict, v.KnownDeviation = result.NonConformant, true
	}
	return v
}

func countsOf(requirements []*verdict.Requirement) (n Counts) {
	for _, q := range requirements {
		v := requirementVerdict(q)
		n.add(v.Verdict, v.KnownDeviation)
	}
	return n
}

// Live computes the verdict of each check as soon as it ends. Its BlockedBy is provisional, because a later failure may turn out to be its cause.
type Live struct {
	deviations []*Expectation
	policy     verdict.Policy
	// failed has the checks so far with a failure that no earlier one explains.
	failed []CheckVerdict
}

// NewLive returns a Live for a run that has no results yet.
func NewLive(run Run) *Live {
	return &Live{deviations: run.deviationsInForce(), policy: verdict.Policy{EveryLevel: run.Selection.failsOnEveryLevel()}}
}

// Judge returns the verdict of a check, given the failures seen so far.
func (l *Live) Judge(res result.Result) *CheckVerdict {
	c := &CheckVerdict{Result: res}
	if res.Verdict != result.NonConformant && res.Verdict != result.Unknown {
		return c
	}
	c.accept(l.deviations)
	decided := verdict.Decide([]verdict.Record{c.toRecord()}, verdict.Claim{}, l.policy, spec.Default()).Outcomes[0]
	soFar := &Report{Checks: append(l.failed, *c)}
	c.Effect, c.BlockedBy = effectOf(decided), blockedBy(soFar.unexpectedBugs(spec.Default()), len(l.failed), c.Recorded(), decided, spec.Default())
	if c.Verdict == result.NonConformant && c.KnownDeviation == nil && !c.isExplained() {
		l.failed = soFar.Checks
	}
	return c
}
