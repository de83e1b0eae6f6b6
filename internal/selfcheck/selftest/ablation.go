package selftest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
)

// Ablation is what became of the suites on a reference that is without a feature.
type Ablation struct {
	// Without is what --without takes.
	Without string `json:"without"`
	// Unclaimed are the checks that were red or unknown although the feature was not claimed; there must be none.
	Unclaimed []string `json:"unclaimed,omitempty"`
	// NotApplicable is how many checks did not apply then, and NotJudged how many could not be decided.
	NotApplicable int `json:"notApplicable"`
	NotJudged     int `json:"notJudged"`
	// Own is how many checks of the feature were red, unknown or blocked where it was claimed all the same; there must
	// be some. Others are the checks of other features that were red or unknown then. The report does not lead them
	// back to another requirement, and they did not use the feature. There must be none. UsedBy are those that used it:
	// a requirement that the feature itself builds on is named as the root of what is missing then. Features of the
	// environment cannot be claimed without being there.
	Own     int      `json:"own"`
	Others  []string `json:"others,omitempty"`
	UsedBy  []string `json:"usedBy,omitempty"`
	Problem string   `json:"problem,omitempty"`
}

// tryWithout tests the reference without one feature, which is not claimed and, where it can be, is claimed all the same.
func (s *session) tryWithout(ctx context.Context, without string) {
	a, feature := Ablation{Without: without}, strings.TrimPrefix(without, "proxy:")
	a.unclaimed(s.run(job{Without: []string{without}, Features: spec.Default().FeaturesWithout(feature)}).report())
	if absent.Claimable(feature) {
		a.claimed(s.run(job{Without: []string{without}}).report(), feature)
	}
	a.judge(absent.Claimable(feature))
	s.note(ctx, a.line(), func(c *Card) { c.Ablations = append(c.Ablations, a) })
}

// unclaimed enters what was found where the feature was not claimed.
func (a *Ablation) unclaimed(r *report.Report) {
	for _, c := range r.Checks {
		switch c.Verdict {
		case check.Conformant:
		case check.NotApplicable:
			a.NotApplicable++
		case check.NotJudged:
			a.NotJudged++
		default:
			a.Unclaimed = append(a.Unclaimed, c.DisplayName())
		}
	}
}

// claimed enters what was found where the feature was claimed.
func (a *Ablation) claimed(r *report.Report, feature string) {
	for _, c := range r.Checks {
		own := slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return spec.Default().Get(id).Feature == feature })
		switch bad := c.Verdict == check.NonConformant || c.Verdict == check.Unknown; {
		case (bad || c.Verdict == check.Blocked) && own:
			a.Own++
		case bad && !own && len(c.BlockedBy) == 0 && slices.Contains(c.Uses, feature):
			a.UsedBy = append(a.UsedBy, c.DisplayName())
		case bad && !own && len(c.BlockedBy) == 0:
			a.Others = append(a.Others, c.DisplayName())
		}
	}
}

// judge says what is wrong with the checks, if anything.
func (a *Ablation) judge(claimed bool) {
	switch {
	case len(a.Unclaimed) > 0:
		a.Problem = "declared unsupported, but these failed or were inconclusive: " + strings.Join(a.Unclaimed, "; ")
	case claimed && a.Own == 0:
		a.Problem = "declared supported, but none of its checks noticed that it is missing"
	case len(a.Others) > 0:
		a.Problem = "declared supported, and other features failed or were inconclusive: " + strings.Join(a.Others, "; ")
	}
}

// line says what became of the feature.
func (a *Ablation) line() string {
	if a.Problem != "" {
		return fmt.Sprintf("NOT ISOLATED  %-42s %s", a.Without, a.Problem)
	}
	return fmt.Sprintf("isolated      %-42s %d checks not applicable, %d not tested", a.Without, a.NotApplicable, a.NotJudged)
}
