package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// maxUntestedListedByID is the largest group of untested requirements that is listed by ID. Larger groups are only counted.
const maxUntestedListedByID = 2

// untestedGroup groups the untested requirements and traffic paths that have the same remedy (such as --slow) or, without one, the same reason.
type untestedGroup struct {
	remedy, reason string
	// untested lists the requirements that were not tested at all. partlyTested lists the MUST requirements that passed but were tested only in part.
	untested, partlyTested []spec.ID
	// checkCountByPath counts, for each traffic path, the checks that omitted it.
	checkCountByPath map[string]int
}

// untestedItems returns the summary items for untested requirements that are in scope, grouped by what the user must do to test them.
func (r *Report) untestedItems() (items []summaryItem) {
	if n := len(r.verdictsWithoutResults()); n > 0 {
		why := words.Say("not-selected")
		if r.Interrupted || r.NotRun > 0 {
			why = words.Say("not-started")
		}
		items = itemsOf(words.Say("labelled", why, words.Count("n-requirements", n)))
	}
	isMust := func(id spec.ID) bool { q := r.catalogue().Get(id); return q == nil || q.Level == spec.Must }
	for _, u := range r.untestedGroups() {
		if u.remedy == result.ByRunListed {
			continue // see skippedItems
		}
		if r.Selection.names(string(spec.ProfileDistribution)) && !r.Selection.Partial() && len(u.partlyTested) == 0 && !slices.ContainsFunc(u.untested, isMust) {
			continue // the group has no MUST, and listing it would suggest that a certificate needs it
		}
		heading := verbatim(u.reason)
		if u.remedy != "" {
			heading = words.Say("needs", verbatim(visible(u.remedy)))
		}
		var parts []words.Phrase
		if len(u.untested) > maxUntestedListedByID {
			parts = append(parts, words.Count("n-requirements", len(u.untested)))
		} else if len(u.untested) > 0 {
			parts = append(parts, verbatim(formatIDList(u.untested)))
		}
		if len(u.partlyTested) > maxUntestedListedByID {
			parts = append(parts, words.Say("part-of", words.Count("n-musts", len(u.partlyTested))))
		} else if len(u.partlyTested) > 0 {
			parts = append(parts, words.Say("part-of", formatIDList(u.partlyTested)))
		}
		for _, path := range slices.Sorted(maps.Keys(u.checkCountByPath)) {
			part := words.Count("in-checks", u.checkCountByPath[path])
			part.Args = append(part.Args, verbatim(path))
			parts = append(parts, part)
		}
		items = append(items, summaryItem{Text: words.Say("labelled", heading, joinPhrases(parts))})
	}
	return truncateItems(maxSummaryItems, items)
}

// admissionRestrictionItems returns a summary item that lists what the cluster's admission control forbids, or nil.
func (r *Report) admissionRestrictionItems() []summaryItem {
	a := cmp.Or(r.Candidate.Admission, &environment.Admission{})
	all := slices.Sorted(maps.Keys(a.Refused))
	for _, x := range slices.Sorted(maps.Keys(a.Restrictions)) {
		all = append(all, cmp.Or(x.Cases(), string(x)))
	}
	if len(all) == 0 {
		return nil
	}
	return itemsOf(words.Say("labelled", words.Say("not-allowed"), verbatim(strings.Join(all, "; "))))
}

// untestedGroups groups everything that was not tested. Groups with a remedy come first, and larger groups before smaller ones.
func (r *Report) untestedGroups() (all []*untestedGroup) {
	group := func(remedy, reason string) *untestedGroup {
		if remedy != "" {
			reason = ""
		}
		i := slices.IndexFunc(all, func(u *untestedGroup) bool { return u.remedy == remedy && u.reason == reason })
		if i < 0 {
			i, all = len(all), append(all, &untestedGroup{remedy: remedy, reason: reason, checkCountByPath: map[string]int{}})
		}
		return all[i]
	}
	for _, x := range r.NotJudged() {
		if !x.OutOfScope {
			u := group(x.By, cmp.Or(x.Why, "no check ran"))
			u.untested = append(u.untested, x.ID)
		}
	}
	for _, o := range r.partlyTestedOutcomes() {
		u := group(o.TestedBy, o.Evidence)
		u.partlyTested = append(u.partlyTested, o.Requirement)
	}
	for i := range r.Checks {
		for _, o := range r.Checks[i].Omitted {
			if r.Checks[i].passedOrFailed() && o.TestedBy != result.ByUnrestricted { // leave out the paths that the cluster forbids; see admissionRestrictionItems
				group(o.TestedBy, o.Reason).checkCountByPath[o.Path]++
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *untestedGroup) int {
		return cmp.Or(min(1, len(b.remedy))-min(1, len(a.remedy)), len(b.untested)+len(b.partlyTested)-len(a.untested)-len(a.partlyTested))
	})
	return all
}

// partlyTestedOutcomes returns, for each MUST requirement that passed but was tested only in part, an outcome that says what was not tested.
func (r *Report) partlyTestedOutcomes() (all []result.Outcome) {
	left, exact := r.ByID(), map[spec.ID]bool{}
	for _, o := range r.outcomesIn(verdict.Held) {
		exact[o.Requirement] = true
	}
	for _, o := range slices.Concat(r.outcomesIn(verdict.Bounded), r.outcomesIn(verdict.LeftOut)) {
		superseded := o.State == verdict.Bounded && exact[o.Requirement] // another check has fully tested what this check only sampled
		if v := left[o.Requirement]; v.InPart && v.Level == spec.Must && o.check.OutOfScope == "" && !superseded {
			delete(left, o.Requirement)
			all = append(all, *o.Outcome)
		}
	}
	return all
}

type exemptionLabel struct {
	exemption      Exemption
	translationKey string
}

// exemptionLabels are in the order in which the summary lists them.
var exemptionLabels = []exemptionLabel{
	{OtherServiceCIDR, "for-service-cidr"}, {OtherNodePortRange, "for-node-port-range"}, {OtherIPFamilies, "for-ip-families"},
	{ThirdNode, "for-three-nodes"}, {RoutedClient, "for-routed-client"}, {ComponentControl, "for-control"}, {AfterKnownDeviation, "for-known-deviation"},
	{SCTPTraffic, "for-sctp"}, {MoreDepth, "for-depth"}, {OptionalFeature, "for-optional-feature"}, {Restricted, "for-restricted"},
}

// outOfScopeItems returns a summary item that counts the out-of-scope requirements by Exemption. Each requirement is counted once.
func (r *Report) outOfScopeItems() []summaryItem {
	counts, left := map[Exemption]int{}, r.ByID()
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, id := range c.Requirements {
			if left[id].OutOfScope && c.OutOfScope != "" {
				counts[c.OutOfScope]++
				delete(left, id)
			}
		}
	}
	var all []words.Phrase
	for _, x := range exemptionLabels {
		if n := counts[x.exemption]; n > 0 {
			all = append(all, words.Say(x.translationKey, n))
		}
	}
	if len(all) == 0 {
		return nil
	}
	return []summaryItem{{Text: words.Say("labelled", words.Say("not-owed"), joinPhrases(all))}}
}
