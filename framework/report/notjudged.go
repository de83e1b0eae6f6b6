package report

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
)

// Partial reports whether something applicable was left out or could not be tested, so that "conformant" would overstate the
// result. A report of schema version 1 does not record this, and counts as partial.
func (r *Report) Partial() bool {
	return r.Selection != nil && r.Selection.Partial() || r.format().NoUntested || r.untestedMusts() > 0 || len(r.UntestedClaims()) > 0 ||
		r.Verdict == InPart
}

// untestedMusts counts the MUST requirements that are applicable and in scope, and were not tested.
func (r *Report) untestedMusts() (n int) {
	for _, v := range r.Requirements {
		if v.Level == spec.Must && v.Verdict == check.NotJudged && !v.OutOfScope {
			n++
		}
	}
	return n
}

// noteMissing fills in Missing by comparing the results with the checks of the claimed suites.
func (r *Report) noteMissing(catalogue *spec.Catalogue, definitions func() map[string][]catalogues.Check) {
	s := r.Selection
	if s == nil || !s.Partial() && !r.Interrupted && r.NotRun == 0 {
		return
	}
	left, claim := maps.Clone(definitions()), r.claim(catalogue)
	for i := range r.Checks {
		delete(left, r.Checks[i].Check)
	}
	for _, d := range left {
		dispensable := s.Quick && r.decidedWithout(&d[0])
		if !dispensable && (len(s.ClaimedSuites) == 0 || slices.Contains(s.ClaimedSuites, d[0].Suite)) {
			r.Missing = append(r.Missing, d[0].Requirements...)
		}
	}
	slices.Sort(r.Missing)
	r.Missing = slices.DeleteFunc(slices.Compact(r.Missing), func(id spec.ID) bool {
		q := catalogue.Get(id)
		return q == nil || !claim.Includes(q) || !s.Quick && slices.Contains(s.Unasked, id)
	})
}

// missing returns the requirements of the candidate's version that have a check without a result.
func (r *Report) missing(catalogue *spec.Catalogue) []spec.ID {
	if r.Selection == nil {
		return nil
	}
	ids := slices.Concat(r.Selection.Unasked, r.Missing)
	if r.Selection.Quick { // in a quick run, the two lists overlap
		ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	}
	return slices.DeleteFunc(ids, func(id spec.ID) bool {
		q := catalogue.Get(id)
		if q == nil {
			return true
		}
		admits, err := spec.ParseVersions(q.Versions)
		return err != nil || !admits(r.Candidate.Version)
	})
}

// missingEvidence returns the missing requirements that limit a verdict. In a quick run, it omits those whose missing checks
// only add depth, such as another worked example.
func (r *Report) missingEvidence(catalogue *spec.Catalogue) []spec.ID {
	return slices.DeleteFunc(r.missing(catalogue), func(id spec.ID) bool { return r.Selection.Quick && !slices.Contains(r.Missing, id) })
}

// withoutResults returns the missing requirements that have no result at all.
func (r *Report) withoutResults(catalogue *spec.Catalogue) []spec.ID {
	listed := r.ByID()
	return slices.DeleteFunc(r.missing(catalogue), func(id spec.ID) bool { return listed[id].ID != "" })
}

// Unjudged is an applicable requirement that was not tested. Why is the reason, and By is what a run needs to test it.
type Unjudged struct {
	ID  spec.ID
	Why string
	By  string
	// OutOfScope means that leaving it untested does not limit the verdict.
	OutOfScope bool
}

// NotJudged returns the applicable requirements that were not tested, sorted by ID. It omits those that were not selected.
func (r *Report) NotJudged() (all []Unjudged) {
	for _, v := range r.Requirements {
		if v.Verdict != check.NotJudged {
			continue
		}
		u := Unjudged{ID: v.ID, OutOfScope: v.OutOfScope}
		for i := range r.Checks {
			c := &r.Checks[i]
			if !slices.Contains(c.Requirements, v.ID) {
				continue
			}
			if c.endedAtKnownDeviation() {
				u.Why, u.By = "its check stopped earlier at a known deviation: "+c.Check, ""
			}
			if c.OutOfScope != "" && !v.OutOfScope { // another check is the required one, but it may not have been selected
				if u.Why == "" && c.Verdict == check.NotJudged {
					u.Why, u.By = c.Reason, c.JudgedBy
				}
				continue
			}
			if c.Verdict == check.NotJudged {
				u.Why, u.By = c.Reason, c.JudgedBy
				break
			}
			if gap := c.Gap(v.ID); gap != nil {
				u.Why, u.By = gap.Reason, gap.TestedBy
				break
			}
		}
		all = append(all, u)
	}
	return all
}

// Unjudging groups the requirements that were not tested for the same reason.
type Unjudging struct {
	Why string
	By  string
	IDs []spec.ID
}

// WhyNotJudged returns the reasons why requirements were not tested, the most frequent first.
func (r *Report) WhyNotJudged() (all []Unjudging) {
	for _, u := range r.NotJudged() {
		at := slices.IndexFunc(all, func(x Unjudging) bool { return x.Why == u.Why && x.By == u.By })
		if at < 0 {
			at = len(all)
			all = append(all, Unjudging{Why: u.Why, By: u.By})
		}
		all[at].IDs = append(all[at].IDs, u.ID)
	}
	slices.SortStableFunc(all, func(a, b Unjudging) int { return len(b.IDs) - len(a.IDs) })
	return all
}

// judgedBy returns " (needs ...)" with what a run needs to test the check, or "" if that is not known.
func (c *CheckVerdict) judgedBy() string { return needsSuffix(c.JudgedBy) }

func needsSuffix(by string) string {
	if by == "" {
		return ""
	}
	return " (needs " + remedy(by) + ")"
}

// remedy returns the display text for what a run needs to test a check. The values of these constants are part of the
// released API, so they are reworded only for display.
func remedy(by string) string {
	switch by {
	case check.ByImplementation:
		return "a declaration in the --implementation file"
	case check.ByFreeRange:
		return "more free cluster IPs or node ports"
	}
	return visible(by)
}
