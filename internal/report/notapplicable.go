package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// NotApplying groups the requirements of a profile that are not applicable for the same reason.
type NotApplying struct {
	Profile spec.Profile
	Why     string
	IDs     []spec.ID
}

// NotApplicableOf returns how many requirements of a profile are not applicable, and so are not covered by its verdict.
func (r *Report) NotApplicableOf(profile spec.Profile) (n int) {
	for _, v := range r.notApplicableRequirements() {
		if r.countsToward(profile, &v) {
			n++
		}
	}
	return n
}

// WhyNotApplicable returns why requirements of the tested profiles do not apply, which shows readers how much a profile's pass leaves out.
// The reasons are sorted by profile, and then most frequent first.
func (r *Report) WhyNotApplicable() (all []NotApplying) {
	notApplicable := r.notApplicableRequirements()
	for _, p := range r.Profiles {
		var ids []spec.ID
		for _, v := range notApplicable {
			if v.Profile == p.Profile && p.Verdict != result.NotJudged {
				ids = append(ids, v.ID)
			}
		}
		for _, ids := range sortLargestFirst(groupBy(ids, r.whyNotApplicable)) {
			all = append(all, NotApplying{p.Profile, r.whyNotApplicable(ids[0]), ids})
		}
	}
	return all
}

func (r *Report) whyNotApplicable(id spec.ID) string {
	for _, c := range r.checksOf(id) {
		if c.Verdict == result.NotApplicable {
			return c.Reason
		}
	}
	return ""
}

func (r *Report) notApplicableRequirements() []RequirementVerdict {
	return slices.DeleteFunc(slices.Clone(r.Requirements), func(v RequirementVerdict) bool { return v.Verdict != result.NotApplicable })
}
