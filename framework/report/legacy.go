package report

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Frozen: the rules of reports before revision 3. They only verify such reports, and must not change.

// concludeLegacy is conclude for an older report.
func (r *Report) concludeLegacy(catalogue *spec.Catalogue) {
	r.block(catalogue)
	r.decideLegacyRequirements(catalogue)
	r.exemptRequirements()
	r.decideLegacyProfiles(catalogue)
	r.qualifyVerdict()
	r.findRoots()
}

func (r *Report) decideLegacyRequirements(catalogue *spec.Catalogue) {
	byID, passed := map[spec.ID]*RequirementVerdict{}, map[spec.ID]bool{}
	for i := range r.Checks {
		for _, id := range r.Checks[i].Requirements {
			passed[id] = passed[id] || r.Checks[i].VerdictOn(id) == check.Conformant
		}
	}
	unexcused := check.NotApplicable // the worst verdict of a MUST requirement, ignoring known deviations
	for i := range r.Checks {
		c := &r.Checks[i]
		r.Summary.Checks.add(c.Verdict, c.KnownDeviation != nil)
		for _, id := range c.Requirements {
			v := byID[id]
			if v == nil {
				v = &RequirementVerdict{ID: id, KnownDeviation: true}
				if known := catalogue.Get(id); known != nil {
					v.Level, v.Basis, v.Profile = known.Level, known.Basis, known.Profile
				}
				byID[id] = v
			}
			v.Checks++
			on := c.VerdictOn(id)
			if r.Revision >= scoped && passed[id] && c.OnlyPathsLost(catalogue, id) {
				on = check.NotJudged
			}
			if on == check.NotJudged {
				v.NotJudged++
			}
			v.Verdict = check.Worse(v.Verdict, on)
			if on == check.NonConformant && c.KnownDeviation == nil {
				v.KnownDeviation = false
			}
			if v.Level == spec.Must && (c.KnownDeviation == nil || on != check.NonConformant) {
				unexcused = check.Worse(unexcused, on)
			}
		}
	}
	for _, v := range byID {
		v.KnownDeviation = v.KnownDeviation && v.Verdict == check.NonConformant
		r.Summary.Requirements.add(v.Verdict, v.KnownDeviation)
		r.Requirements = append(r.Requirements, *v)
	}
	slices.SortFunc(r.Requirements, func(a, b RequirementVerdict) int { return cmp.Compare(a.ID, b.ID) })
	r.Summary.Requirements.NotJudged += len(r.withoutResults(catalogue))
	r.Verdict = unexcused
	if r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0 {
		r.Verdict = check.Worse(r.Verdict, check.Unknown)
	}
	// If the only decided results are known deviations or below MUST level, no MUST is violated.
	if decided := r.Summary.Checks.Decided(); (r.Verdict == check.NotApplicable || r.Verdict == check.NotJudged) && decided > 0 {
		r.Verdict = check.Conformant
	}
}

// exemptRequirements marks the untested requirements that no check in scope could have tested.
func (r *Report) exemptRequirements() {
	if r.Revision < scoped {
		return
	}
	owed := map[spec.ID]bool{}
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, id := range c.Requirements {
			owed[id] = owed[id] || c.OutOfScope == "" && c.VerdictOn(id) == check.NotJudged
		}
	}
	for i := range r.Requirements {
		v := &r.Requirements[i]
		v.OutOfScope = v.Verdict == check.NotJudged && !owed[v.ID]
	}
}

// decideLegacyProfiles fills in Profiles. The verdicts of requirements must be known.
func (r *Report) decideLegacyProfiles(catalogue *spec.Catalogue) {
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
	for _, id := range r.withoutResults(catalogue) {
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
		case p.Verdict == check.NotJudged || p.Verdict == check.NotApplicable: // none of its MUSTs was decided, but other requirements were
			p.Verdict = check.Conformant
		}
		if p := &r.Profiles[i]; p.Verdict == check.Conformant && p.MustsOwed() > 0 {
			p.Verdict = InPart
		}
	}
	if r.Revision >= scoped {
		r.Profiles = r.ProfileStandings()
		r.addCompositeProfile(spec.ProfileDistribution)
	}
	slices.SortFunc(r.Profiles, func(a, b ProfileVerdict) int { return spec.CompareProfiles(a.Profile, b.Profile) })
}

// addCompositeProfile adds the verdict of a composite profile, if it is claimed by name or all its parts have a verdict.
func (r *Report) addCompositeProfile(whole spec.Profile) {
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

// profile returns the entry of a profile in Profiles, and adds it if it is missing.
func (r *Report) profile(name spec.Profile) *ProfileVerdict {
	i := slices.IndexFunc(r.Profiles, func(p ProfileVerdict) bool { return p.Profile == name })
	if i < 0 {
		i = len(r.Profiles)
		r.Profiles = append(r.Profiles, ProfileVerdict{Profile: name, Verdict: check.NotApplicable})
	}
	return &r.Profiles[i]
}

// qualifyVerdict replaces the verdict "conformant" if the run had an unexpected pass, relied on the user's known deviations, or was partial.
func (r *Report) qualifyVerdict() {
	switch {
	case len(r.UnexpectedPasses) > 0 && r.Verdict != check.NonConformant:
		r.Verdict = Unlisted
	case r.Verdict != check.Conformant:
	case r.ownExcuses() > 0:
		r.Verdict = AsExpected
	case r.Selection != nil && r.Selection.Partial(), r.SchemaVersion >= tellsNotJudged && r.untestedMusts() > 0, len(r.UntestedClaims()) > 0:
		r.Verdict = InPart
	}
}

// onMusts returns the check's worst verdict on MUST requirements, ignoring known deviations, or not applicable if it has none.
func (c *CheckVerdict) onMusts(isMust func(spec.ID) bool) check.Verdict {
	worst := check.NotApplicable
	for _, id := range c.Requirements {
		on := c.VerdictOn(id)
		if isMust(id) && (c.For(id).KnownDeviation == nil || on != check.NonConformant && !c.For(id).KnownDeviation.Inconclusive) {
			worst = check.Worse(worst, on)
		}
	}
	return worst
}
