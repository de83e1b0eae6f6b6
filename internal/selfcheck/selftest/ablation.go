package selftest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
)

// Ablation is the result of running the suites on the reference implementation with one feature removed.
type Ablation struct {
	// Without is the feature to remove, in the syntax of the --without flag.
	Without string `json:"without"`
	// Unclaimed lists the checks that failed or were inconclusive in the run that does not claim the feature. It must be empty.
	Unclaimed []string `json:"unclaimed,omitempty"`
	// NotApplicable and NotJudged count the checks that did not apply, or were not tested, in that run.
	NotApplicable int `json:"notApplicable"`
	NotJudged     int `json:"notJudged"`
	// The next fields describe a second run, which claims to support the missing feature if absent.Claimable allows that. Own counts the feature's
	// own checks that failed, were inconclusive or were blocked, and must be positive. Checks of other features that failed or were inconclusive,
	// with no other failure to blame, go in UsedBy if they use the missing feature, and otherwise in Others, which must be empty.
	Own     int      `json:"own"`
	Others  []string `json:"others,omitempty"`
	UsedBy  []string `json:"usedBy,omitempty"`
	Problem string   `json:"problem,omitempty"`
}

// testWithoutFeature tests the reference without one feature: once without claiming it and, if possible, once claiming it anyway.
func (s *session) testWithoutFeature(ctx context.Context, without string) {
	a, feature := Ablation{Without: without}, strings.TrimPrefix(without, "proxy:")
	a.recordUnclaimedRun(s.run(job{Without: []string{without}, Features: spec.Default().FeaturesWithout(feature)}).report())
	if absent.Claimable(feature) {
		a.recordClaimedRun(s.run(job{Without: []string{without}}).report(), feature)
	}
	a.recordProblem(absent.Claimable(feature))
	s.recordResult(ctx, a.summaryLine(), func(c *Card) { c.Ablations = append(c.Ablations, a) })
}

func (a *Ablation) recordUnclaimedRun(r *report.Report) {
	for _, c := range r.Checks {
		switch c.Verdict {
		case result.Conformant:
		case result.NotApplicable:
			a.NotApplicable++
		case result.NotJudged:
			a.NotJudged++
		default:
			a.Unclaimed = append(a.Unclaimed, c.DisplayName())
		}
	}
}

func (a *Ablation) recordClaimedRun(r *report.Report, feature string) {
	for _, c := range r.Checks {
		own := slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return spec.Default().Get(id).Feature == feature })
		switch bad := c.Verdict == result.NonConformant || c.Verdict == result.Unknown; {
		case bad && own:
			a.Own++
		case bad && !own && len(c.BlockedBy) == 0 && slices.Contains(c.Uses, feature):
			a.UsedBy = append(a.UsedBy, c.DisplayName())
		case bad && !own && len(c.BlockedBy) == 0:
			a.Others = append(a.Others, c.DisplayName())
		}
	}
}

// recordProblem sets Problem if the missing feature went unnoticed although it was claimed, or if it affected unrelated checks.
func (a *Ablation) recordProblem(claimed bool) {
	switch {
	case len(a.Unclaimed) > 0:
		a.Problem = "declared unsupported, but these failed or were inconclusive: " + strings.Join(a.Unclaimed, "; ")
	case claimed && a.Own == 0:
		a.Problem = "declared supported, but none of its checks noticed that it is missing"
	case len(a.Others) > 0:
		a.Problem = "declared supported, and other features failed or were inconclusive: " + strings.Join(a.Others, "; ")
	}
}

func (a *Ablation) summaryLine() string {
	if a.Problem != "" {
		return fmt.Sprintf("NOT ISOLATED  %-42s %s", a.Without, a.Problem)
	}
	return fmt.Sprintf("isolated      %-42s %d checks not applicable, %d not tested", a.Without, a.NotApplicable, a.NotJudged)
}
