package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// BehaviorResult is the result of a run for one of the six headline behaviors of sixbehaviors.All, such as traffic policies.
type BehaviorResult struct {
	// Name is the translation key of the behavior, and Class is the CSS class of the result.
	Name, Class string
	Result      words.Phrase
	// Details explain what is missing for a pass. Failed lists the MUST requirements that make the behavior fail.
	Details []words.Phrase
	Failed  []spec.ID
	// Excused lists the behavior's requirements that failed as known deviations.
	Excused []spec.ID
}

// String is the result with its details, in English.
func (b BehaviorResult) String() string {
	item := summaryItem{Text: b.Result, IDs: b.Failed}
	if len(b.Details) > 0 {
		item.Text = words.Say("aside", b.Result, joinPhrases(b.Details))
	}
	return item.String()
}

// BehaviorVerdict is the stored row of one of the six behaviors. It has all that the row shows, so that any later release shows the same.
type BehaviorVerdict struct {
	Name    string         `json:"name"`
	Verdict result.Verdict `json:"verdict"`
	// Failed lists the MUST requirements that make the behavior fail, and KnownDeviations its requirements that failed as expected.
	Failed          []spec.ID `json:"failed,omitempty"`
	KnownDeviations []spec.ID `json:"knownDeviations,omitempty"`
	// BlockedBy lists the failed requirements that probably made the behavior fail or left it inconclusive.
	BlockedBy []spec.ID `json:"blockedBy,omitempty"`
	// MustsIncomplete counts the MUST requirements that were not fully tested, if the behavior passed in part.
	MustsIncomplete int `json:"mustsIncomplete,omitempty"`
	// LeftOut lists the profiles and features that a pass does not cover, because they are not claimed or the cluster forbids them.
	LeftOut []string `json:"leftOut,omitempty"`
}

// storeBehaviors sets r.BehaviorVerdicts from the decided groups. r.Requirements must be set.
func (r *Report) storeBehaviors(groups []verdict.Group, claim *verdict.Claim) {
	stored := r.ByID()
	r.BehaviorVerdicts = nil
	for _, g := range groups {
		b := BehaviorVerdict{Name: g.Name, Verdict: g.Verdict}
		isOutside := func(cause spec.ID) bool { return !slices.Contains(b.Failed, cause) }
		for _, q := range g.Members {
			switch {
			case stored[q.ID].KnownDeviation:
				b.KnownDeviations = append(b.KnownDeviations, q.ID)
			case q.Level != spec.Must:
			case g.Verdict == verdict.Failed && q.Verdict == verdict.Failed:
				b.Failed = append(b.Failed, q.ID)
			case g.Verdict == verdict.Unknown:
				b.BlockedBy = union(slices.Concat(b.BlockedBy, stored[q.ID].BlockedBy))
			}
		}
		if !slices.ContainsFunc(b.Failed, func(id spec.ID) bool { return !slices.ContainsFunc(stored[id].BlockedBy, isOutside) }) {
			for _, id := range b.Failed {
				b.BlockedBy = union(slices.Concat(b.BlockedBy, stored[id].BlockedBy))
			}
		}
		if g.Verdict == verdict.InPart {
			b.MustsIncomplete = incompleteMusts(&g)
		}
		if g.Verdict == verdict.InPart || g.Verdict == verdict.Passed {
			b.LeftOut = r.unclaimedProfilesAndFeatures(&g, claim)
		}
		r.BehaviorVerdicts = append(r.BehaviorVerdicts, b)
	}
}

// incompleteMusts counts the MUST requirements of a behavior that lack evidence, and those that define it and were not tested.
func incompleteMusts(g *verdict.Group) int {
	open := slices.Clone(sixbehaviors.Named(g.Name).DefinedBy)
	for _, q := range g.Members {
		switch {
		case q.Level != spec.Must || q.Verdict == verdict.NotApplicable:
		case q.Incomplete:
			open = append(open, q.ID)
		case q.Verdict != verdict.NotTested:
			open = slices.DeleteFunc(open, func(id spec.ID) bool { return id == q.ID })
		}
	}
	return len(union(open))
}

// Behaviors returns the stored rows of the six behaviors, prepared for display.
func (r *Report) Behaviors() (all []BehaviorResult) {
	for _, v := range r.BehaviorVerdicts {
		b := BehaviorResult{Name: v.Name, Class: ClassOf(v.Verdict), Result: qualifiedResult(v.Verdict), Failed: v.Failed, Excused: v.KnownDeviations}
		switch {
		case len(v.BlockedBy) > 0:
			b.Details = append(b.Details, words.Say("because-of", formatIDList(v.BlockedBy)))
		case v.MustsIncomplete > 0:
			b.Details = append(b.Details, words.Count("musts-incomplete", v.MustsIncomplete))
		case v.Verdict == InPart:
			b.Details = append(b.Details, words.Say("grounds-incomplete"))
		}
		if n := len(v.KnownDeviations); n > 0 && (v.Verdict == InPart || v.Verdict == result.Conformant) {
			b.Details = append(b.Details, words.Count("n-known", n))
		}
		if len(v.LeftOut) > 0 {
			b.Details = append(b.Details, words.Say("left-out-of-behavior", strings.Join(v.LeftOut, ", ")))
		}
		all = append(all, b)
	}
	return all
}

// PassesEveryBehavior reports whether all six behaviors passed in full.
func (r *Report) PassesEveryBehavior() bool {
	return !slices.ContainsFunc(r.BehaviorVerdicts, func(b BehaviorVerdict) bool { return b.Verdict != verdict.Passed })
}

// BehaviorRows returns the results of Behaviors that a summary shows. A run of the proxy suite alone has none for the API server.
func (r *Report) BehaviorRows() []BehaviorResult {
	s, onlyProxy := cmp.Or(r.Selection, &Selection{}), []string{string(spec.Proxy)}
	if !slices.Equal(s.Suites, onlyProxy) && !slices.Equal(s.ClaimedSuites, onlyProxy) {
		return r.Behaviors()
	}
	return slices.DeleteFunc(r.Behaviors(), func(b BehaviorResult) bool {
		return spec.Default().Get(sixbehaviors.Named(b.Name).DefinedBy[0]).Area != spec.Proxy && len(b.Failed) == 0
	})
}

// unclaimedProfilesAndFeatures returns the profiles and features of a behavior's MUSTs that are not claimed, or that the cluster forbids or ignores.
func (r *Report) unclaimedProfilesAndFeatures(g *verdict.Group, claim *verdict.Claim) (names []string) {
	for _, q := range g.Members {
		forbidden := r.Candidate.Admission != nil && r.Candidate.Admission.Refused[q.Feature] != ""
		switch {
		case q.Level != spec.Must, claim.Includes(q.Requirement) && !forbidden:
		case claim.ListsFeature(q.Feature):
			names = append(names, string(q.Profile))
		default:
			names = append(names, q.Feature)
		}
	}
	return union(names)
}
