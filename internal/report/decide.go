package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file connects a report to package verdict, which computes all verdicts.

// computeVerdicts computes all verdicts from the check results and the known deviations stored with them, using the current rules.
func (r *Report) computeVerdicts(catalogue *spec.Catalogue, policy verdict.Policy) *verdict.Verdicts {
	records := make([]verdict.Record, len(r.Checks))
	for i := range r.Checks {
		records[i] = r.Checks[i].toRecord()
	}
	return verdict.Decide(records, r.claim(catalogue), policy, catalogue)
}

func (r *Report) hasReason(c *CheckVerdict, reason verdict.Reason) bool {
	return slices.ContainsFunc(c.found().Recorded(), func(o result.Outcome) bool { return o.Reason == reason })
}

func (c *CheckVerdict) toRecord() verdict.Record {
	return verdict.Record{ServiceCIDR: c.ServiceCIDR, Outcomes: c.found().Recorded(), Accepted: c.accepted(), OutOfScope: c.OutOfScope != ""}
}

func (r *Report) claim(catalogue *spec.Catalogue) verdict.Claim {
	claim := verdict.Claim{
		Unserved: r.Candidate.Unserved, Missing: r.missingForFullPass(catalogue), CoversDistribution: r.Selection.covers(catalogue, spec.ProfileDistribution),
		Unfinished: r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0, UnexpectedPass: len(r.UnexpectedPasses) > 0,
	}
	for i := range r.Skipped {
		claim.KnownBroken = append(claim.KnownBroken, r.Skipped[i].Requirement)
	}
	if s := r.Selection; s != nil {
		claim.Profiles, claim.Features, claim.Partial = s.Profiles, s.Features, s.Partial() || len(r.featuresRejectedByAdmission()) > 0
	}
	for profile, capability := range essentialCapabilityByProfile {
		if !r.Candidate.Has(capability) {
			claim.Untestable = append(claim.Untestable, profile)
		}
	}
	return claim
}

// PassesEveryBehavior reports whether all six headline behaviors (sixbehaviors.All), such as traffic policies, passed in full.
func (r *Report) PassesEveryBehavior() bool {
	return !slices.ContainsFunc(r.behaviorGroups(), func(g verdict.Group) bool { return g.Verdict != verdict.Passed })
}

// storeDecisions records in c which of its outcomes other failures block, and its effect on the run, as computed by package verdict.
func (c *CheckVerdict) storeDecisions(decisions []verdict.Decision) {
	c.Result, c.BlockedBy, c.Effect = *c.found(), nil, ""
	blocked, open := map[spec.ID][]spec.ID{}, false
	for k, o := range c.Recorded() {
		if effect := decisions[k].Effect; effect != "" {
			c.Effect = result.Worse(c.Effect, result.Verdict(effect))
		}
		switch d := decisions[k]; d.Verdict {
		case verdict.Blocked:
			blocked[o.Requirement] = d.Causes
		case verdict.Failed, verdict.Unknown:
			open = true
		}
	}
	if len(blocked) > 0 {
		c.BlockedBy = blocked
		if !open {
			c.Verdict = result.Blocked
		}
	}
}

// recomputed returns a copy of the report with everything derived again from the check results. deviationsOf gives the known deviations that may accept each.
func (r *Report) recomputed(deviationsOf func(*CheckVerdict) []*Expectation) *Report {
	fresh := *r
	fresh.Summary, fresh.Profiles, fresh.Requirements, fresh.Roots = Summary{}, nil, nil, nil
	fresh.Checks, fresh.TimeToConsistency = slices.Clone(r.Checks), r.summarizeConsistency()
	for i := range fresh.Checks {
		fresh.Checks[i].accept(deviationsOf(&r.Checks[i]))
	}
	fresh.conclude(r.catalogue())
	return &fresh
}

// conclude derives the verdicts, counts and exit code from the check results.
func (r *Report) conclude(catalogue *spec.Catalogue) {
	v := r.computeVerdicts(catalogue, verdict.Policy{
		RequireComplete: r.RequireComplete, EveryLevel: r.Selection.failsOnEveryLevel(), Selected: r.selectedParts(catalogue),
	})
	r.Objections, r.StoredExitCode = v.Objections, &v.ExitCode
	for i := range r.Checks {
		r.Checks[i].storeDecisions(v.Outcomes[i])
	}
	r.Verdict, r.Summary.Requirements = result.Verdict(v.Run), countsOf(v.Requirements)
	for i := range r.Checks {
		r.Summary.Checks.add(r.Checks[i].Verdict, r.Checks[i].KnownDeviation != nil)
	}
	for _, q := range v.Requirements {
		if q.Checks > 0 {
			r.Requirements = append(r.Requirements, requirementVerdict(q))
		}
	}
	for _, g := range v.Profiles {
		p := ProfileVerdict{Profile: spec.Profile(g.Name), Verdict: result.Verdict(g.Verdict), Requirements: countsOf(g.Members)}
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
	r.findRootCauses()
}

func requirementVerdict(q *verdict.Requirement) RequirementVerdict {
	v := RequirementVerdict{
		ID: q.ID, Level: q.Level, Basis: q.Basis, Profile: q.Profile, Verdict: result.Verdict(q.Verdict), Checks: q.Checks, NotJudged: q.LeftOut,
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

// Live computes the verdict of each check as soon as it ends. The verdict is provisional, because a later failure may turn out to be its cause.
type Live struct {
	deviations    []*Expectation
	policy        verdict.Policy
	failedRecords []verdict.Record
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
	records := append(slices.Clip(l.failedRecords), c.toRecord())
	c.storeDecisions(verdict.Decide(records, verdict.Claim{}, l.policy, spec.Default()).Outcomes[len(records)-1])
	if c.Verdict == result.NonConformant {
		l.failedRecords = records
	}
	return c
}
