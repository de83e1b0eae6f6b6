package report

import (
	"encoding/json"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// storedBlocked is the verdict with which earlier revisions stored a failed or inconclusive result that has a probable cause.
const storedBlocked result.Verdict = "blocked"

// revisionWithRows is the first revision that stored the rows of the behaviors, and no "blocked".
const revisionWithRows = 9

// wasStoredAsBlocked reports whether a result with these causes was stored as "blocked". In early revisions, a pass could outweigh such a result.
func (r *Report) wasStoredAsBlocked(v result.Verdict, causes []spec.ID) bool {
	return r.Revision < revisionWithRows && len(causes) > 0 && (v == result.NonConformant || v == result.Unknown)
}

// blockedReport has the stored values that resolveBlocked replaces.
type blockedReport struct {
	verdict      result.Verdict
	summary      Summary
	profiles     []ProfileVerdict
	requirements []RequirementVerdict
	checks       []int // the indexes of the blocked checks
}

// resolveBlocked replaces each "blocked" with the result that was shown for it: failed if one of its own cases failed, and otherwise
// inconclusive. The causes stay in BlockedBy. A "blocked" without a cause stays too, and makes the report invalid.
func (r *Report) resolveBlocked() {
	if r.Revision >= revisionWithRows || r.Summary.Checks.Blocked+r.Summary.Requirements.Blocked == 0 {
		return
	}
	r.blocked = &blockedReport{r.Verdict, r.Summary, slices.Clone(r.Profiles), slices.Clone(r.Requirements), nil}
	resolve := func(v *result.Verdict, failed bool, n *Counts) {
		if *v == storedBlocked {
			*v = map[bool]result.Verdict{true: result.NonConformant, false: result.Unknown}[failed]
			n.Blocked--
			n.add(*v, false)
		}
	}
	failed := map[spec.ID]bool{}
	for i := range r.Checks {
		c := &r.Checks[i]
		if c.exceedsListLimits() {
			return // Problems rejects the report
		}
		if c.Verdict == storedBlocked && len(c.BlockedBy) > 0 {
			r.blocked.checks = append(r.blocked.checks, i)
			resolve(&c.Verdict, c.Failure != nil, &r.Summary.Checks)
		}
		for id := range c.BlockedBy {
			failed[id] = failed[id] || c.Violates(id)
		}
	}
	for i := range r.Requirements {
		if v := &r.Requirements[i]; len(v.BlockedBy) > 0 {
			resolve(&v.Verdict, failed[v.ID], &r.Summary.Requirements)
		}
	}
	for i := range r.Profiles {
		resolve(&r.Profiles[i].Verdict, false, &Counts{})
	}
	resolve(&r.Verdict, false, &Counts{})
}

// resolveBlocked counts the given number of blocked results as failed, and the rest as inconclusive.
func (c *Counts) resolveBlocked(failed int) {
	c.NonConformant, c.Unknown, c.Blocked = c.NonConformant+failed, c.Unknown+c.Blocked-failed, 0
}

// AsStored returns the report with the verdicts that its file has.
func (r *Report) AsStored() *Report {
	stored := *r
	if r.Revision < revisionWithRows {
		stored.BehaviorVerdicts = nil
	}
	if b := r.blocked; b != nil {
		stored.Verdict, stored.Summary, stored.Profiles, stored.Requirements = b.verdict, b.summary, b.profiles, b.requirements
		stored.Checks = slices.Clone(r.Checks)
		for _, i := range b.checks {
			stored.Checks[i].Verdict = storedBlocked
		}
	}
	return &stored
}

// MarshalJSON implements json.Marshaler. A report of an earlier revision is written with the verdicts that it stored.
func (r *Report) MarshalJSON() ([]byte, error) {
	type plain Report
	stored := r.AsStored()
	stored.renameRow(affinityRow, earlierAffinityRow)
	return json.Marshal((*plain)(stored))
}
