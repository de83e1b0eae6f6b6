package report

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// Partial reports whether something applicable was left out or could not be tested, so that "conformant" would overstate the
// result.
func (r *Report) Partial() bool {
	return r.Selection != nil && r.Selection.Partial() || r.caveat != "" || r.Verdict == InPart || len(r.UntestedClaims()) > 0 ||
		slices.ContainsFunc(r.Requirements, func(v RequirementVerdict) bool {
			return v.Level == spec.Must && v.Verdict == result.NotJudged && !v.OutOfScope
		})
}

// noteMissing sets r.Missing to the requirements that the implementation claims to meet and that have a check without a result.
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
		dispensable := s.Quick && r.coveredByOtherChecks(&d[0])
		if !dispensable && !d[0].Exploring && (len(s.ClaimedSuites) == 0 || slices.Contains(s.ClaimedSuites, d[0].Suite)) {
			r.Missing = append(r.Missing, d[0].Requirements...)
		}
	}
	r.Missing = slices.DeleteFunc(union(r.Missing), func(id spec.ID) bool {
		q := catalogue.Get(id)
		return q == nil || !claim.Includes(q) || !s.Quick && slices.Contains(s.Unasked, id)
	})
}

// missingRequirements returns the requirements that apply to the tested Kubernetes version and have at least one check without a result.
func (r *Report) missingRequirements(catalogue *spec.Catalogue) []spec.ID {
	if r.Selection == nil {
		return nil
	}
	ids := slices.Concat(r.Selection.Unasked, r.Missing)
	if r.Selection.Quick { // in a quick run the two lists overlap, so remove duplicates
		ids = union(ids)
	}
	return slices.DeleteFunc(ids, func(id spec.ID) bool {
		q := catalogue.Get(id)
		if q == nil {
			return true
		}
		admits, err := kubeversion.ParseConstraint(q.Versions)
		return err != nil || !admits(r.Candidate.Version)
	})
}

// missingForFullPass returns the requirements whose missing check results prevent a full pass. A --quick run deliberately skips checks that only
// add more examples, so those do not count.
func (r *Report) missingForFullPass(catalogue *spec.Catalogue) []spec.ID {
	return slices.DeleteFunc(r.missingRequirements(catalogue), func(id spec.ID) bool { return r.Selection.Quick && !slices.Contains(r.Missing, id) })
}

// verdictsWithoutResults returns a verdict of "not tested" for each missing requirement that has no result at all.
func (r *Report) verdictsWithoutResults() (all []RequirementVerdict) {
	listed := r.ByID()
	for _, id := range r.missingRequirements(r.catalogue()) {
		if q := r.catalogue().Get(id); listed[id].ID == "" {
			all = append(all, RequirementVerdict{ID: id, Level: q.Level, Profile: q.Profile, Verdict: result.NotJudged})
		}
	}
	return all
}

// Unjudged is an applicable requirement that was not tested. The field Why holds the reason, and By holds the remedy, such as "--slow".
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
		if v.Verdict != result.NotJudged {
			continue
		}
		u := Unjudged{ID: v.ID, OutOfScope: v.OutOfScope}
		for _, c := range r.checksOf(v.ID) {
			if c.endedAtKnownDeviation() {
				u.Why, u.By = "its check stopped earlier at a known deviation: "+c.Check, ""
			}
			if c.OutOfScope != "" && !v.OutOfScope { // prefer the reason of a check that is in scope, if one was selected
				if u.Why == "" && c.Verdict == result.NotJudged {
					u.Why, u.By = c.Reason, c.JudgedBy
				}
				continue
			}
			if c.Verdict == result.NotJudged {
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
	for _, g := range sortLargestFirst(groupBy(r.NotJudged(), func(u Unjudged) [2]string { return [2]string{u.Why, u.By} })) {
		x := Unjudging{Why: g[0].Why, By: g[0].By}
		for _, u := range g {
			x.IDs = append(x.IDs, u.ID)
		}
		all = append(all, x)
	}
	return all
}

// judgedBy returns a message suffix that says how to get the check tested, such as " (needs --slow)". It returns "" if that is not known.
func (c *CheckVerdict) judgedBy() string { return remedySuffix(c.JudgedBy) }

func remedySuffix(by string) string {
	if by == "" {
		return ""
	}
	return " (needs " + visible(by) + ")"
}
