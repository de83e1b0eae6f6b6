package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// ProfileVerdict is what the run found of one profile.
type ProfileVerdict struct {
	Profile spec.Profile `json:"profile"`
	// Verdict is the worst verdict over its MUST requirements, known deviations left aside. It is InPart where all that was judged is met, and a MUST was not judged.
	Verdict check.Verdict `json:"verdict"`
	// Requirements counts its requirements by verdict. NotApplicable is 0 before Revision 1; NotApplicableOf works for every report.
	Requirements Counts `json:"requirements"`
	// MustsNotJudged is how many of its MUST requirements bind the candidate and were not judged.
	MustsNotJudged int `json:"mustsNotJudged,omitempty"`
	// MustsOutOfScope is how many of MustsNotJudged are out of scope. They do not limit the verdict.
	MustsOutOfScope int `json:"mustsOutOfScope,omitempty"`
}

// MustsOwed is how many MUST requirements would have to be tested to complete the profile.
func (p *ProfileVerdict) MustsOwed() int { return p.MustsNotJudged - p.MustsOutOfScope }

// profiled fills in Profiles. The verdicts of requirements must be known.
func (r *Report) profiled(catalogue *spec.Catalogue) {
	for _, v := range r.Requirements {
		if v.Profile == "" || v.Verdict == check.NotApplicable {
			continue
		}
		p := r.profile(v.Profile)
		p.Requirements.add(v.Verdict, v.KnownDeviation)
		if v.Level == spec.Must && v.Verdict == check.NotJudged {
			p.MustsNotJudged++
			if v.OutOfScope {
				p.MustsOutOfScope++
			}
		}
		if v.Level == spec.Must && !v.KnownDeviation {
			p.Verdict = check.Worse(p.Verdict, v.Verdict)
		}
	}
	for _, id := range r.unasked(catalogue) {
		q := catalogue.Get(id)
		p := r.profile(q.Profile)
		p.Requirements.add(check.NotJudged, false)
		if q.Level == spec.Must {
			p.MustsNotJudged++
		}
	}
	for i := range r.Profiles {
		if p := &r.Profiles[i]; r.Revision >= countsNotApplicable {
			p.Requirements.NotApplicable = r.NotApplicableOf(p.Profile)
		}
		switch p := &r.Profiles[i]; {
		case p.Requirements.Decided()+p.Requirements.Undecided() == 0:
			p.Verdict = check.NotJudged
		case p.Verdict == check.NotJudged || p.Verdict == check.NotApplicable: // all of its MUSTs are, and others were judged
			p.Verdict = check.Conformant
		}
		if p := &r.Profiles[i]; p.Verdict == check.Conformant && p.MustsOwed() > 0 {
			p.Verdict = InPart
		}
	}
	if r.Revision >= scoped {
		r.Profiles = r.ProfileStandings()
		r.combine(spec.ProfileDistribution)
	}
	slices.SortFunc(r.Profiles, func(a, b ProfileVerdict) int { return spec.CompareProfiles(a.Profile, b.Profile) })
}

// essential is the capability without which only the margins of a profile can be tested, such as what kube-proxy does on
// a node without IPVS.
var essential = map[spec.Profile]spec.Capability{spec.ProfileIPVS: spec.IPVS, spec.FeatureDualStack: spec.DualStack}

// ProfileStandings is Profiles as people read them: a profile is not tested, rather than conformant, if what it is about
// never ran. Reports store these verdicts from Revision 2 on.
func (r *Report) ProfileStandings() []ProfileVerdict {
	all := slices.Clone(r.Profiles)
	for i := range all {
		p := &all[i]
		if c, ok := essential[p.Profile]; ok && !r.Candidate.Has(c) && (p.Verdict == check.Conformant || p.Verdict == InPart) {
			p.Verdict = check.NotJudged
		}
	}
	return all
}

// combine adds the verdict of a profile that consists of others, if it is claimed by name or all its parts have one.
func (r *Report) combine(whole spec.Profile) {
	sum, parts := ProfileVerdict{Profile: whole, Verdict: check.NotJudged}, whole.Parts()
	found, complete := 0, r.Selection.covers(r.catalogue(), whole)
	for _, p := range r.Profiles {
		if !slices.Contains(parts, p.Profile) {
			continue
		}
		found++
		sum.Requirements = sum.Requirements.plus(p.Requirements)
		sum.MustsNotJudged += p.MustsNotJudged
		sum.MustsOutOfScope += p.MustsOutOfScope
		if p.Verdict == InPart {
			p.Verdict, complete = check.Conformant, false
		}
		sum.Verdict, complete = check.Worse(sum.Verdict, p.Verdict), complete && p.Verdict != check.NotJudged
	}
	if !r.Selection.names(string(whole)) && (found < len(parts) || !r.Selection.covers(r.catalogue(), whole)) {
		return
	}
	if sum.Verdict == check.Conformant && (!complete || found < len(parts)) {
		sum.Verdict = InPart
	}
	sum.Requirements.NotApplicable = r.NotApplicableOf(whole)
	r.Profiles = append(r.Profiles, sum)
}

func (c Counts) plus(o Counts) Counts {
	return Counts{
		Conformant: c.Conformant + o.Conformant, NonConformant: c.NonConformant + o.NonConformant, KnownDeviations: c.KnownDeviations + o.KnownDeviations,
		Blocked: c.Blocked + o.Blocked, Unknown: c.Unknown + o.Unknown, NotJudged: c.NotJudged + o.NotJudged, NotApplicable: c.NotApplicable + o.NotApplicable,
	}
}

// UntestedClaims returns the profiles and optional features that are claimed by name, and of which nothing essential was
// tested. Before Revision 2 there are none.
func (r *Report) UntestedClaims() (all []spec.Profile) {
	if r.Revision < scoped || r.Selection == nil {
		return nil
	}
	for _, p := range r.Profiles {
		if p.Verdict == check.NotJudged && r.Selection.names(string(p.Profile)) {
			all = append(all, p.Profile)
		}
	}
	for _, whole := range r.Selection.Profiles {
		for _, part := range whole.Parts() {
			tested := slices.ContainsFunc(r.Profiles, func(p ProfileVerdict) bool { return p.Profile == part && p.Verdict != check.NotJudged })
			if !tested && !slices.Contains(all, part) {
				all = append(all, part)
			}
		}
	}
	return all
}

// profile is the entry of a profile, which it makes.
func (r *Report) profile(name spec.Profile) *ProfileVerdict {
	i := slices.IndexFunc(r.Profiles, func(p ProfileVerdict) bool { return p.Profile == name })
	if i < 0 {
		i = len(r.Profiles)
		r.Profiles = append(r.Profiles, ProfileVerdict{Profile: name, Verdict: check.NotApplicable})
	}
	return &r.Profiles[i]
}
