package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Overstatements describes each stored pass, of the run or a profile, that the check results do not support. It is for a report whose
// verdicts cannot be recomputed, and so applies only rules that every revision followed. The report must have no Problems.
func (r *Report) Overstatements() (lines []string) {
	records := r.records()
	for i := range records {
		for k, o := range records[i].Outcomes {
			if r.Revision == 3 && len(r.Checks[i].Outcomes) == 0 && r.Checks[i].Gap(o.Requirement) != nil { // that revision stored "no case" as a gap
				records[i].Outcomes[k].State = verdict.NoCase
			}
		}
	}
	requirements := verdict.Decide(records, r.claim(r.catalogue()), verdict.Policy{}, r.catalogue()).Requirements
	// Until checks recorded outcomes, a requirement passed in full even if one of its checks was left out.
	hasOutcomes := slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool { return len(c.Outcomes) > 0 })
	objection := func(stored result.Verdict, includes func(*verdict.Requirement) bool) string {
		full, decided := stored == result.Conformant, false
		if !full && stored != InPart {
			return ""
		}
		for _, q := range requirements {
			if !includes(q) {
				continue
			}
			decided = decided || q.Verdict == verdict.Failed || q.Verdict == verdict.Passed || q.Verdict == verdict.Excused
			switch {
			case q.Level != spec.Must:
			case q.Verdict == verdict.Failed:
				return fmt.Sprintf("%s failed", q.ID)
			case q.Verdict == verdict.Unknown:
				return fmt.Sprintf("%s is inconclusive", q.ID)
			case q.Verdict == verdict.Excused && hasOutcomes && r.isExcusedByUser(q.ID):
				return fmt.Sprintf("only the user's known deviations excuse %s", q.ID)
			case full && hasOutcomes && q.Incomplete:
				return fmt.Sprintf("%s was not tested in full", q.ID)
			}
		}
		if full && !decided {
			return "nothing was tested"
		}
		return ""
	}
	why := objection(r.Verdict, func(q *verdict.Requirement) bool { return q.Checks > 0 })
	for _, p := range r.Profiles {
		reason := objection(p.Verdict, func(q *verdict.Requirement) bool { return p.Profile.Covers(q.Requirement) })
		if reason == "" && hasOutcomes && p.Profile == spec.ProfileDistribution && p.Verdict == result.Conformant {
			reason = untestedBehavior(requirements)
		}
		if reason != "" {
			lines = append(lines, fmt.Sprintf("profile %s is stored as %s, but %s", p.Profile, label(p.Verdict), reason))
		}
		if why == "" && hasOutcomes && r.Verdict == result.Conformant && p.Verdict != result.Conformant && r.Selection.names(string(p.Profile)) {
			why = fmt.Sprintf("the claimed profile %s did not pass in full", p.Profile)
		}
	}
	if why != "" {
		lines = slices.Insert(lines, 0, fmt.Sprintf("the run is stored as %s, but %s", label(r.Verdict), why))
	}
	return lines
}

func (r *Report) isExcusedByUser(id spec.ID) bool {
	return slices.ContainsFunc(r.checksOf(id), func(c *CheckVerdict) bool { return c.accepted()[id] })
}

// untestedBehavior names an untested requirement that defines one of the six behaviors, or returns "".
func untestedBehavior(requirements []*verdict.Requirement) string {
	for _, b := range sixbehaviors.All() {
		for _, q := range requirements {
			if q.Verdict == verdict.NotTested && slices.Contains(b.DefinedBy, q.ID) {
				return fmt.Sprintf("%s was not tested", q.ID)
			}
		}
	}
	return ""
}
