package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// ProfileVerdict is the result of a run for one profile.
type ProfileVerdict struct {
	Profile spec.Profile `json:"profile"`
	// Verdict is the worst verdict of its MUST requirements, ignoring known deviations. It is InPart if none failed but one is untested.
	Verdict result.Verdict `json:"verdict"`
	// Requirements counts the profile's requirements by verdict.
	Requirements Counts `json:"requirements"`
	// MustsNotJudged is the number of its applicable MUST requirements that were not tested.
	MustsNotJudged int `json:"mustsNotJudged,omitempty"`
	// MustsOutOfScope is how many of MustsNotJudged are out of scope. They do not limit the verdict.
	MustsOutOfScope int `json:"mustsOutOfScope,omitempty"`
}

// MustsOwed returns how many more MUST requirements would have to be tested to complete the profile.
func (p *ProfileVerdict) MustsOwed() int { return p.MustsNotJudged - p.MustsOutOfScope }

// countsToward reports whether a requirement belongs to a profile in the catalogue of the report.
func (r *Report) countsToward(p spec.Profile, v *RequirementVerdict) bool {
	return p.Covers(&spec.Requirement{Profile: v.Profile}) || p.Parts() != nil && p.Covers(r.catalogue().Get(v.ID))
}

// essentialCapabilityByProfile maps a profile to the capability that it is about. Without that capability, only edge cases of the profile
// can be tested, such as what kube-proxy does on a node without IPVS.
var essentialCapabilityByProfile = map[spec.Profile]spec.Capability{spec.ProfileIPVS: spec.IPVS, spec.FeatureDualStack: spec.DualStack}

// featuresRejectedByAdmission returns the explicitly claimed features that admission control rejects.
func (r *Report) featuresRejectedByAdmission() (all []spec.Profile) {
	if r.Candidate.Admission == nil {
		return nil
	}
	for feature := range r.Candidate.Admission.Refused {
		if r.Selection.names(feature) {
			all = append(all, spec.Profile(feature))
		}
	}
	return union(all)
}

// UntestedClaims returns the profiles and optional features that are explicitly claimed but whose essential requirements were not tested.
func (r *Report) UntestedClaims() (all []spec.Profile) {
	if r.Selection == nil {
		return nil
	}
	for _, p := range r.Profiles {
		if p.Verdict == result.NotJudged && r.Selection.names(string(p.Profile)) {
			all = append(all, p.Profile)
		}
	}
	for _, p := range r.featuresRejectedByAdmission() {
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	for _, whole := range r.Selection.Profiles {
		for _, part := range whole.Parts() {
			tested := slices.ContainsFunc(r.Profiles, func(p ProfileVerdict) bool { return p.Profile == part && p.Verdict != result.NotJudged })
			if !tested && !slices.Contains(all, part) {
				all = append(all, part)
			}
		}
	}
	return all
}
