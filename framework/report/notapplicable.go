package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// NotApplying groups the requirements of a profile that are not applicable for the same reason.
type NotApplying struct {
	Profile spec.Profile
	Why     string
	IDs     []spec.ID
}

// NotApplicableOf counts the requirements of a profile that are not applicable, and that its verdict therefore does not
// cover. It returns 0 for schema version 1, which did not distinguish them from untested requirements.
func (r *Report) NotApplicableOf(profile spec.Profile) (n int) {
	for _, v := range r.notApplicable() {
		if r.countsToward(profile, &v) {
			n++
		}
	}
	return n
}

// WhyNotApplicable returns why requirements of the tested profiles are not applicable, since a profile may pass on few
// requirements. The reasons are sorted by profile, and then most frequent first. It returns nil for schema version 1.
func (r *Report) WhyNotApplicable() (all []NotApplying) {
	notApplicable := r.notApplicable()
	for _, p := range r.Profiles {
		if p.Verdict == check.NotJudged {
			continue
		}
		var groups []NotApplying
		for _, v := range notApplicable {
			if v.Profile != p.Profile {
				continue
			}
			why := r.whyNotApplicable(v.ID)
			at := slices.IndexFunc(groups, func(x NotApplying) bool { return x.Why == why })
			if at < 0 {
				at = len(groups)
				groups = append(groups, NotApplying{Profile: p.Profile, Why: why})
			}
			groups[at].IDs = append(groups[at].IDs, v.ID)
		}
		slices.SortStableFunc(groups, func(a, b NotApplying) int { return len(b.IDs) - len(a.IDs) })
		all = append(all, groups...)
	}
	return all
}

// whyNotApplicable returns the reason of the requirement's first check that is not applicable.
func (r *Report) whyNotApplicable(id spec.ID) string {
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Verdict == check.NotApplicable && slices.Contains(c.Requirements, id) {
			return c.Reason
		}
	}
	return ""
}
