package legacy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// LastUnreachedUnknown is the last catalogue version whose reports may give the verdict "unknown" to a requirement that a check did not reach
// because of a known deviation. Later reports say "not tested".
const LastUnreachedUnknown = 9

type verdictBuilder struct {
	Format
	verdict.Verdicts
	checks           []Check
	claim            verdict.Claim
	catalogue        *spec.Catalogue
	unreachedUnknown bool
}

// Decide replaces verdict.Decide for reports below revision 3. It returns the verdicts of the requirements, the profiles and the run, and
// marks the checks that are blocked. The parameter unreachedUnknown selects the rule that LastUnreachedUnknown describes.
func (f Format) Decide(checks []Check, claim verdict.Claim, catalogue *spec.Catalogue, unreachedUnknown bool) *verdict.Verdicts {
	r := &verdictBuilder{Format: f, checks: checks, claim: claim, catalogue: catalogue, unreachedUnknown: unreachedUnknown}
	r.markBlocked()
	musts := r.decideRequirements()
	r.decideProfiles()
	r.Run = r.decideRun(musts)
	return &r.Verdicts
}

func (r *verdictBuilder) verdictOn(c *Check, id spec.ID) check.Verdict {
	switch on := c.VerdictOn(id); {
	case len(c.BlockedBy[id]) > 0:
		return check.Blocked
	case on == check.Unknown && c.Known && c.Verdict == check.NonConformant && !r.unreachedUnknown &&
		!slices.ContainsFunc(c.Outcomes, func(o check.Outcome) bool { return o.State == verdict.Inconclusive }):
		return check.NotJudged // the check stopped at a known deviation
	default:
		return on
	}
}

func worseVerdict[A, B ~string](a A, b B) verdict.Verdict {
	return verdict.Verdict(check.Worse(check.Verdict(a), check.Verdict(b)))
}

// decideRequirements fills in r.Requirements. It returns the worst verdict of a MUST requirement, ignoring known deviations.
func (r *verdictBuilder) decideRequirements() (musts verdict.Verdict) {
	byID, passed, musts := map[spec.ID]*verdict.Requirement{}, map[spec.ID]bool{}, verdict.NotApplicable
	for _, c := range r.checks {
		for _, id := range c.Requirements {
			passed[id] = passed[id] || r.verdictOn(&c, id) == check.Conformant
			byID[id] = &verdict.Requirement{Requirement: cmp.Or(r.catalogue.Get(id), &spec.Requirement{ID: id})}
		}
	}
	for _, c := range r.checks {
		for _, id := range c.Requirements {
			q, on := byID[id], r.verdictOn(&c, id)
			q.Incomplete = q.Incomplete || r.NoScope || !c.OutOfScope && on == check.NotJudged
			if !r.NoScope && passed[id] && OnlyPathsLost(r.catalogue, id, c.BlockedBy[id]) {
				on = check.NotJudged
			}
			q.Checks++
			if on == check.NotJudged {
				q.LeftOut++
			}
			q.Verdict, q.Broken = worseVerdict(q.Verdict, on), q.Broken || on == check.NonConformant && !c.Known
			if q.Level == spec.Must && (!c.Known || on != check.NonConformant) {
				musts = worseVerdict(musts, on)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		q := byID[id]
		q.Incomplete = q.Incomplete && q.Verdict == verdict.NotTested
		if q.Verdict == verdict.Failed && !q.Broken {
			q.Verdict = verdict.Excused
		}
		r.Requirements = append(r.Requirements, q)
	}
	for _, id := range r.claim.Missing {
		if byID[id] == nil {
			r.Requirements = append(r.Requirements, &verdict.Requirement{Requirement: r.catalogue.Get(id), Verdict: verdict.NotTested, Incomplete: true})
		}
	}
	return musts
}

func (r *verdictBuilder) decideProfiles() {
	members := map[spec.Profile][]*verdict.Requirement{}
	for _, q := range r.Requirements {
		if q.Profile != "" && q.Verdict != verdict.NotApplicable {
			members[q.Profile] = append(members[q.Profile], q)
		}
	}
	for p, all := range members {
		v := verdict.NotTested
		for _, q := range all {
			if q.Level == spec.Must && q.Verdict != verdict.Excused {
				v = worseVerdict(v, q.Verdict)
			} else if q.Verdict != verdict.NotTested {
				v = worseVerdict(v, verdict.Passed)
			}
		}
		switch {
		case v != verdict.Passed:
		case !r.NoScope && slices.Contains(r.claim.Untestable, p):
			v = verdict.NotTested
		case slices.ContainsFunc(all, isUntestedMust):
			v = verdict.InPart
		}
		r.Profiles = append(r.Profiles, verdict.Group{Name: string(p), Verdict: v, Members: all})
	}
	if !r.NoScope {
		r.addCompositeProfile(spec.ProfileDistribution)
	}
	if r.NoUntested || r.revision < 1 { // in these formats, profiles do not count the requirements that are not applicable
		return
	}
	for i, g := range r.Profiles {
		for _, q := range r.Requirements {
			if p := spec.Profile(g.Name); q.Verdict == verdict.NotApplicable && (q.Profile == p || p.Parts() != nil && p.Covers(q.Requirement)) {
				r.Profiles[i].Members = append(r.Profiles[i].Members, q)
			}
		}
	}
}

func isUntestedMust(q *verdict.Requirement) bool { return q.Level == spec.Must && q.Incomplete }

// addCompositeProfile adds the verdict of a composite profile, if it is claimed by name or all its parts have a verdict.
func (r *verdictBuilder) addCompositeProfile(whole spec.Profile) {
	sum, found, complete := verdict.Group{Name: string(whole), Verdict: verdict.NotTested}, 0, true
	for _, g := range r.Profiles {
		if !slices.Contains(whole.Parts(), spec.Profile(g.Name)) {
			continue
		}
		found++
		if g.Verdict == verdict.InPart {
			g.Verdict, complete = verdict.Passed, false
		}
		sum.Members, sum.Verdict = append(sum.Members, g.Members...), worseVerdict(sum.Verdict, g.Verdict)
		complete = complete && g.Verdict != verdict.NotTested
	}
	covered := r.claim.CoversDistribution && found == len(whole.Parts())
	if sum.Verdict == verdict.Passed && (!complete || !covered) {
		sum.Verdict = verdict.InPart
	}
	if covered || r.claim.Names(whole) {
		r.Profiles = append(r.Profiles, sum)
	}
}

func (r *verdictBuilder) decideRun(musts verdict.Verdict) verdict.Verdict {
	v, ownDeviation := musts, false
	if r.claim.Unfinished {
		v = worseVerdict(v, verdict.Unknown)
	}
	for _, c := range r.checks {
		if !c.Blocked && (c.Verdict == check.Conformant || c.Verdict == check.NonConformant) {
			v = worseVerdict(v, verdict.Passed) // the run passes even if all its tested checks are known deviations or below MUST level
		}
		ownDeviation = ownDeviation || c.Own && slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return r.verdictOn(&c, id) == check.NonConformant })
	}
	untested := slices.ContainsFunc(r.Requirements, func(q *verdict.Requirement) bool { return q.Checks > 0 && isUntestedMust(q) })
	switch {
	case r.claim.UnexpectedPass && v != verdict.Failed:
		return verdict.UnexpectedPass
	case v == verdict.Passed && ownDeviation:
		return verdict.AsExpected
	case v == verdict.Passed && (r.claim.Partial || !r.NoUntested && untested || !r.NoScope && r.hasUntestedClaim()):
		return verdict.InPart
	}
	return v
}

// hasUntestedClaim reports whether a profile that is claimed by name, or a part of such a profile, was not tested.
func (r *verdictBuilder) hasUntestedClaim() bool {
	untested := func(part spec.Profile) bool {
		return !slices.ContainsFunc(r.Profiles, func(g verdict.Group) bool { return g.Name == string(part) && g.Verdict != verdict.NotTested })
	}
	return slices.ContainsFunc(r.Profiles, func(g verdict.Group) bool {
		return g.Verdict == verdict.NotTested && r.claim.Names(spec.Profile(g.Name))
	}) ||
		slices.ContainsFunc(r.claim.Profiles, func(p spec.Profile) bool { return slices.ContainsFunc(p.Parts(), untested) })
}
