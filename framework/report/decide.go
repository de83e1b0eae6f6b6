package report

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file connects a report to package verdict, which computes all verdicts.

// computeVerdicts computes all verdicts from the check results and the known deviations stored with them, using the current rules.
func (r *Report) computeVerdicts(catalogue *spec.Catalogue) *verdict.Verdicts {
	records := make([]verdict.Record, len(r.Checks))
	for i := range r.Checks {
		records[i] = r.Checks[i].toRecord(r.Checks[i].Deviations())
	}
	claim, policy := r.claim(catalogue), verdict.Policy{RequireComplete: r.RequireComplete}
	r.applyLegacyRules(records, &claim, &policy, catalogue)
	return verdict.Decide(records, claim, policy, catalogue)
}

func (r *Report) hasReason(c *CheckVerdict, reason verdict.Reason) bool {
	return slices.ContainsFunc(r.outcomes(c), func(o check.Outcome) bool { return o.Reason == reason })
}

func (c *CheckVerdict) toRecord(deviations []*Expectation) verdict.Record {
	record := verdict.Record{ServiceCIDR: c.ServiceCIDR, Outcomes: c.found().Recorded(), OutOfScope: c.OutOfScope != ""}
	for _, x := range deviations {
		record.Deviations = append(record.Deviations, x.deviation())
	}
	return record
}

func (x *Expectation) deviation() verdict.Deviation {
	return verdict.Deviation{Requirement: x.Requirement, Pattern: x.Pattern, Own: x.Own, Legacy: x.toLegacy().Rule(true)}
}

func (r *Report) claim(catalogue *spec.Catalogue) verdict.Claim {
	claim := verdict.Claim{
		Unserved: r.Candidate.Unserved, Missing: r.missingForFullPass(catalogue), CoversDistribution: r.Selection.covers(catalogue, spec.ProfileDistribution),
		Unfinished: r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0, UnexpectedPass: len(r.UnexpectedPasses) > 0,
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

// PassesEveryBehavior reports whether all six headline behaviors (spec.Behaviors), such as traffic policies, passed in full.
func (r *Report) PassesEveryBehavior() bool {
	return !slices.ContainsFunc(r.behaviorGroups(), func(g verdict.Group) bool { return g.Verdict != verdict.Passed })
}

// Deviations returns the known deviations that cover failures of the check.
func (c *CheckVerdict) Deviations() []*Expectation {
	if len(c.Covering) > 0 {
		all := make([]*Expectation, len(c.Covering))
		for i := range all {
			all[i] = &c.Covering[i]
		}
		return all
	}
	if len(c.Excused) == 0 && c.KnownDeviation != nil {
		return []*Expectation{c.KnownDeviation}
	}
	var all []*Expectation
	for _, id := range slices.Sorted(maps.Keys(c.Excused)) {
		all = append(all, new(c.Excused[id]))
	}
	return all
}

// storeDecisions records in c which of its outcomes known deviations cover and which other failures block, as computed by package verdict.
func (c *CheckVerdict) storeDecisions(decisions []verdict.Decision, deviations []*Expectation) {
	c.Result, c.KnownDeviation, c.Excused, c.BlockedBy, c.Effect = *c.found(), nil, nil, nil, ""
	excused, blocked, failures, open := map[spec.ID]Expectation{}, map[spec.ID][]spec.ID{}, 0, false
	for k, o := range c.Recorded() {
		if o.State == verdict.Violated || decisions[k].Verdict == verdict.Excused {
			failures++
		}
		if effect := decisions[k].Effect; effect != "" {
			c.Effect = check.Worse(c.Effect, check.Verdict(effect))
		}
		switch d := decisions[k]; d.Verdict {
		case verdict.Excused:
			c.KnownDeviation, excused[o.Requirement] = deviations[d.Deviation], *deviations[d.Deviation]
		case verdict.Blocked:
			blocked[o.Requirement] = d.Causes
		case verdict.Failed, verdict.Unknown:
			open = true
		}
	}
	c.Covering = nil
	for i, x := range deviations {
		if slices.ContainsFunc(decisions, func(d verdict.Decision) bool { return slices.Contains(d.Deviations, i) }) {
			c.Covering = append(c.Covering, *x)
		}
	}
	if len(c.Covering) < 2 || !slices.ContainsFunc(c.Covering, Expectation.Typed) {
		c.Covering = nil
	}
	if len(excused) < failures {
		c.KnownDeviation = nil
	}
	if len(excused) > 0 && failures > 1 {
		c.Excused = excused
	}
	if len(blocked) > 0 {
		c.BlockedBy = blocked
		if !open {
			c.Verdict = check.Blocked
		}
	}
}

// conclude derives the verdicts, counts and exit code from the check results.
func (r *Report) conclude(catalogue *spec.Catalogue) {
	v := r.computeVerdicts(catalogue)
	r.Objections, r.StoredExitCode = v.Objections, &v.ExitCode
	for i := range r.Checks {
		r.Checks[i].storeDecisions(v.Outcomes[i], r.Checks[i].Deviations())
	}
	r.storeVerdicts(v)
}

// storeVerdicts records the verdicts of the run, the requirements and the profiles. The checks' verdicts must be stored first.
func (r *Report) storeVerdicts(v *verdict.Verdicts) {
	r.Verdict, r.Summary.Requirements = check.Verdict(v.Run), countsOf(v.Requirements)
	for i := range r.Checks {
		r.Summary.Checks.add(r.Checks[i].Verdict, r.Checks[i].KnownDeviation != nil)
	}
	for _, q := range v.Requirements {
		if q.Checks > 0 {
			r.Requirements = append(r.Requirements, requirementVerdict(q))
		}
	}
	for _, g := range v.Profiles {
		p := ProfileVerdict{Profile: spec.Profile(g.Name), Verdict: check.Verdict(g.Verdict), Requirements: countsOf(g.Members)}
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
		ID: q.ID, Level: q.Level, Basis: q.Basis, Profile: q.Profile, Verdict: check.Verdict(q.Verdict), Checks: q.Checks, NotJudged: q.LeftOut,
		OutOfScope: q.Verdict == verdict.NotTested && !q.Incomplete, InPart: q.Incomplete && (q.Verdict == verdict.Passed || q.Verdict == verdict.Excused),
	}
	if q.Verdict == verdict.Excused {
		v.Verdict, v.KnownDeviation = check.NonConformant, true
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
	run           *Run
	failedRecords *[]verdict.Record // a pointer, because a slice field would make Live incomparable with ==
}

// NewLive returns a Live for a run that has no results yet.
func NewLive(run Run) *Live { return &Live{&run, new([]verdict.Record)} }

// Judge returns the verdict of a check, given the failures seen so far.
func (l *Live) Judge(result check.Result) *CheckVerdict {
	c := &CheckVerdict{Result: result}
	if result.Verdict != check.NonConformant && result.Verdict != check.Unknown {
		return c
	}
	deviations := l.run.deviationsOf(&result)
	records := append(slices.Clip(*l.failedRecords), c.toRecord(deviations))
	c.storeDecisions(verdict.Decide(records, verdict.Claim{}, verdict.Policy{}, spec.Default()).Outcomes[len(records)-1], deviations)
	if c.Verdict == check.NonConformant {
		*l.failedRecords = records
	}
	return c
}

// deviationsOf returns the known deviations that are in force and may cover a failure of the check.
func (run *Run) deviationsOf(result *check.Result) (all []*Expectation) {
	all = run.renamedEntries(result)
	for i := range run.Expectations.Deviations {
		x := &run.Expectations.Deviations[i]
		if x.mayApplyTo(result, &run.Candidate) && run.Expectations.inForce(x, run.Started) {
			all = append(all, x)
		}
	}
	return all
}

// mayApplyTo reports whether the expectations entry may cover a failure in result. A user's entry with a bug pattern can cover any requirement.
func (x *Expectation) mayApplyTo(result *check.Result, c *candidate.Description) bool {
	return (x.Own && x.Typed() || slices.ContainsFunc(result.Requirements, x.bug().Names)) && x.appliesTo(result.Check, c)
}
