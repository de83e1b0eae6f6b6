package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// summaryRow is one row of the summary that ends a run's output and starts its reports. Label is a translation key.
type summaryRow struct {
	Label, Class string
	Items        []summaryItem
}

// summaryItem is one statement in the summary of a run. IDs lists the requirements to print after the text, if any.
type summaryItem struct {
	Text words.Phrase
	IDs  []spec.ID
	// Anchor links to the details in report.html, and Class is the item's CSS class.
	Anchor, Class string
}

// Limits on the summary. The report files have the rest.
const (
	maxSummaryItems      = 5
	maxSummaryFailures   = 10
	maxSummaryIDs        = 3
	maxSummaryTextLength = 600
)

// String is the item in English.
func (i summaryItem) String() string {
	if len(i.IDs) == 0 {
		return visible(i.Text.String())
	}
	return visible(i.Text.String() + ": " + formatIDList(i.IDs))
}

func formatIDList(ids []spec.ID) string { return shortList(ids, maxSummaryIDs) }

// verbatim wraps text from a report in a phrase that is not translated.
func verbatim(text string) words.Phrase {
	return words.Phrase{Args: []any{visible(truncateText(strings.Join(strings.Fields(text), " "), maxSummaryTextLength))}}
}

func itemsOf(texts ...words.Phrase) (items []summaryItem) {
	for _, text := range texts {
		items = append(items, summaryItem{Text: text})
	}
	return items
}

// truncateItems replaces the items after the first n with their count, unless only one would be replaced.
func truncateItems(n int, items []summaryItem) []summaryItem {
	if len(items) <= n+1 {
		return items
	}
	return append(items[:n:n], summaryItem{Text: words.Say("n-more", len(items)-n)})
}

// summary returns the non-empty rows that every format shows after the verdict and the behaviors.
func (r *Report) summary() []summaryRow { return r.summaryOf(maxSummaryFailures) }

func (r *Report) summaryOf(maxBugs int) []summaryRow {
	var leaks, notes []summaryItem
	for _, note := range r.ExpectationNotes {
		notes = append(notes, summaryItem{Text: verbatim(note)})
	}
	if r.Residue != nil && len(r.Residue.Left) > 0 {
		leaks = itemsOf(verbatim(r.ResidueLine()))
	}
	return slices.DeleteFunc([]summaryRow{
		{"failed", "bad", r.failureItems(maxBugs)},
		{"inconclusive", "unknown", r.inconclusiveItems()},
		{"retried", "unknown", truncateItems(maxSummaryItems, r.retryItems())},
		{"expected-failure", "known", slices.Concat(r.skippedItems(), r.acceptedItems())},
		{"known-deviation", "known", r.knownDeviationItems()},
		{"not-tested", "unjudged", slices.Concat(r.untestedItems(), r.admissionRestrictionItems(), r.outOfScopeItems())},
		{"not-applicable", "na", r.notApplicableItems()},
		{"of-requirements", "", r.countItems()},
		{"of-profiles", "", r.profileItems()},
		{"searches", "", r.searchItems()},
		{"residue", "", leaks},
		{"note", "", notes},
		{"run", "", r.runItems()},
	}, func(row summaryRow) bool { return len(row.Items) == 0 })
}

func (r *Report) failureItems(maxBugs int) (items []summaryItem) {
	reported := map[spec.ID]bool{}
	for _, v := range r.distinctBugs() {
		id := v.Requirement.ID
		item := summaryItem{Text: words.Say("titled", verbatim(v.title.String()), r.idWithLevel(id)), Anchor: v.anchor}
		if len(v.Also) > 0 {
			item.Text = words.Say("aside", item.Text, words.Say("fail-with-it", len(v.Also)))
		}
		for _, id := range slices.Concat(v.Also, []spec.ID{id}) {
			reported[id] = true
		}
		items = append(items, item)
	}
	for _, v := range r.Requirements {
		if v.Verdict == result.NonConformant && !v.KnownDeviation && !reported[v.ID] {
			items = append(items, summaryItem{Text: r.idWithLevel(v.ID), Anchor: string(v.ID)})
		}
	}
	if n := len(items) - maxBugs; n > 1 {
		items = append(items[:maxBugs], summaryItem{Text: words.Say("n-more-bugs", n, HTMLFile), Anchor: "h-failures"})
	}
	for _, x := range r.UnexpectedPasses {
		items = append(items, summaryItem{Text: words.Say("did-not-occur", x.Requirement, verbatim(x.Reason))})
	}
	return items
}

// idWithLevel returns the ID and level of a failed requirement. If the run did not fail, it also says why not.
func (r *Report) idWithLevel(id spec.ID) words.Phrase {
	q := spec.Default().Get(id)
	switch {
	case q == nil:
		return verbatim(string(id))
	case q.Level == spec.Must, r.Selection.failsOnEveryLevel(), r.ExitCode() == ExitNonConformant:
		return words.Say("aside", id, q.Level)
	}
	return words.Say("aside", id, words.Say("optional-level", q.Level))
}

// blockedItems returns one summary item for each failure that left other requirements inconclusive, with the number of those requirements.
func (r *Report) blockedItems() (items []summaryItem) {
	blocked := slices.DeleteFunc(slices.Clone(r.Requirements), func(v RequirementVerdict) bool { return v.Verdict != result.Unknown || len(v.BlockedBy) == 0 })
	cause := func(v RequirementVerdict) string { return formatIDList(v.BlockedBy) }
	for _, g := range sortLargestFirst(groupBy(blocked, cause)) {
		items = append(items, summaryItem{Text: words.Say("list", words.Count("n-requirements", len(g)), words.Say("because-of", cause(g[0])))})
	}
	return truncateItems(maxSummaryItems, items)
}

// inconclusiveItems describes what went wrong with the run, and then groups the inconclusive requirements by reason.
func (r *Report) inconclusiveItems() []summaryItem {
	var ended, undecided []summaryItem
	for _, e := range r.Ended {
		text := words.Say("exited", e.Program, verbatim(e.How), e.Log)
		if e.Log == "" { // the run did not start this program, so it has no log
			text = words.Say("labelled", e.Program, verbatim(e.How))
		}
		ended = append(ended, summaryItem{Text: text})
	}
	ended = truncateItems(maxSummaryItems, ended)
	for _, line := range r.ObjectionLines() {
		ended = append(ended, summaryItem{Text: verbatim(line)})
	}
	if n := r.CutOff(); n > 0 {
		ended = append(ended, summaryItem{Text: words.Say("did-not-run", words.Count("n-checks", n))})
	}
	verdicts := r.ByID()
	unexplained := slices.DeleteFunc(r.idsWithVerdict(result.Unknown), func(id spec.ID) bool { return len(verdicts[id].BlockedBy) > 0 })
	for _, ids := range sortLargestFirst(groupBy(unexplained, func(id spec.ID) string { return normalizeReason(r.whyInconclusive(id)) })) {
		undecided = append(undecided, summaryItem{Text: words.Say("labelled", formatIDList(ids), verbatim(r.whyInconclusive(ids[0]))), Anchor: string(ids[0])})
	}
	return slices.Concat(ended, truncateItems(maxSummaryItems, undecided), r.blockedItems())
}

func (r *Report) whyInconclusive(id spec.ID) string {
	for _, c := range r.checksOf(id) {
		if c.VerdictOn(id) == result.Unknown {
			if c.Failure != nil {
				return cmp.Or(c.alsoUnknown(id), "the check stopped at an earlier failure")
			}
			return c.Reason
		}
	}
	return r.Why(id, result.Unknown)
}

// notApplicableItems gives the reasons why requirements do not apply, if that left the run with no MUST to test.
func (r *Report) notApplicableItems() (items []summaryItem) {
	if r.mustCounts().Decided() > 0 {
		return nil
	}
	why := func(id spec.ID) string { return cmp.Or(r.whyNotApplicable(id), "not claimed") }
	for _, ids := range sortLargestFirst(groupBy(r.idsWithVerdict(result.NotApplicable), why)) {
		items = append(items, summaryItem{Text: words.Say("labelled", formatIDList(ids), verbatim(why(ids[0])))})
	}
	return truncateItems(maxSummaryItems, items)
}

func (r *Report) countItems() []summaryItem {
	n, own := r.ResultCounts(), len(r.acceptedByUser())
	var all []words.Phrase
	for _, x := range []struct {
		n      int
		result string
	}{
		{n.Conformant, "passed"}, {n.Unexcused(), "failed"}, {n.Unknown, "inconclusive"}, {own, "n-expected"}, {n.KnownDeviations - own, "n-known"},
		{n.NotJudged, "not-tested"}, {n.NotApplicable, "not-applicable"},
	} {
		switch {
		case x.n == 0 && all != nil:
		case strings.HasPrefix(x.result, "n-"):
			all = append(all, words.Count(x.result, x.n))
		default:
			all = append(all, words.Say("n-with-result", x.n, words.Say(x.result)))
		}
	}
	return itemsOf(joinPhrases(all))
}

// profileItems gives the results of the profiles that fail or are claimed by name.
func (r *Report) profileItems() (items []summaryItem) {
	for _, v := range []result.Verdict{result.NonConformant, result.Unknown, AsExpected, result.NotJudged, InPart, result.Conformant} {
		if v == result.NotJudged && r.Selection != nil && r.Selection.Partial() {
			continue // the user did not select the untested profiles
		}
		var names []words.Phrase
		var profiles []spec.Profile
		for _, p := range r.Profiles {
			if p.Verdict == v && (v == result.NonConformant || r.Selection.names(string(p.Profile))) {
				names, profiles = append(names, r.profileNameWithCaveat(&p)), append(profiles, p.Profile)
			}
		}
		if names != nil {
			items = append(items, summaryItem{Text: words.Say("labelled", r.ScopedResult(v, profiles...), joinPhrases(names))})
		}
	}
	return items
}

// profileNameWithCaveat returns a profile's name. For an optional profile that passed, it appends a remark on what was not tested.
func (r *Report) profileNameWithCaveat(p *ProfileVerdict) words.Phrase {
	name, tested := verbatim(string(p.Profile)), p.Requirements.Conformant+p.Requirements.NonConformant
	switch {
	case p.Verdict == result.Conformant && p.Requirements.Unexcused() > 0:
		return words.Say("aside", name, words.Count("n-shoulds-failed", p.Requirements.Unexcused()))
	case p.Verdict != result.Conformant || !spec.IsOptional(string(p.Profile)):
	case p.Profile == spec.FeatureLoadBalancer && r.Candidate.Declarations[spec.LoadBalancers] == "none":
		return words.Say("aside", name, words.Say("no-provider"))
	case p.Requirements.NotJudged > 0:
		return words.Say("aside", name, words.Say("n-of-tested", tested, tested+p.Requirements.NotJudged))
	}
	return name
}

// runItems describes the run itself: its duration, seed and selection, and any outages, retries, resumptions and extra clusters.
func (r *Report) runItems() []summaryItem {
	all := []words.Phrase{words.Say("took", fmt.Sprintf("%.1f", r.TotalSeconds()), r.Seed)}
	if seconds := int(r.TotalSeconds()); seconds >= 120 {
		all[0] = words.Say("took-minutes", seconds/60, seconds%60, r.Seed)
	}
	if r.Selection.ofShard() {
		all = append(all, words.Say("of-shard", r.Selection.Shard))
	}
	if r.Selection != nil && r.Selection.Quick {
		all = append(all, r.Selection.shortRun())
	}
	if r.Selection != nil && r.Selection.MergedRuns > 0 {
		all = append(all, words.Say("merged-runs", r.Selection.MergedRuns))
	}
	d := r.Disturbances()
	for _, x := range []struct {
		n    int
		text words.Phrase
	}{
		{d.Outages, words.Count("n-outages", d.Outages)}, {d.Repeated, words.Say("after-disturbance", words.Count("n-checks", d.Repeated))},
		{d.Resumed, words.Say("resumed", words.Count("n-checks", d.Resumed))}, {d.Clusters, words.Say("on-clusters", d.Clusters)},
	} {
		if x.n > 0 {
			all = append(all, x.text)
		}
	}
	return itemsOf(joinPhrases(all))
}

// deviationKindKeys are the translation keys of the kinds of known deviation. If a requirement has several kinds, the first listed counts.
var deviationKindKeys = []string{"n-known-bugs", "n-intended", "n-undocumented", "n-known-deviations"}

func deviationKind(x *Expectation) int {
	if i := slices.Index([]deviation.Class{deviation.Bug, deviation.Intended, deviation.Undocumented}, x.Class); i >= 0 {
		return i
	}
	return len(deviationKindKeys) - 1
}

// acceptedByUser returns the requirements that only fail as expected, at least once because of the user's own file.
func (r *Report) acceptedByUser() (ids []spec.ID) {
	verdicts := r.ByID()
	for _, f := range r.failures() {
		if x := f.knownDeviation(); x != nil && x.Own && verdicts[f.Requirement].KnownDeviation {
			ids = append(ids, f.Requirement)
		}
	}
	return union(ids)
}

func (r *Report) acceptedItems() []summaryItem {
	if n := len(r.acceptedByUser()); n > 0 {
		return itemsOf(words.Count("n-accepted", n))
	}
	return nil
}

// knownDeviationItems counts the known deviations of Kubernetes by kind, and names those that a certificate would not accept.
func (r *Report) knownDeviationItems() (items []summaryItem) {
	kinds, runOnly, byID := map[spec.ID]int{}, map[spec.ID]bool{}, r.ByID()
	own := r.acceptedByUser()
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, id := range c.Requirements {
			x := c.For(id).KnownDeviation
			if x == nil || slices.Contains(own, id) || !byID[id].KnownDeviation || c.VerdictOn(id) != result.NonConformant {
				continue
			}
			if kind, seen := kinds[id]; !seen || deviationKind(x) < kind {
				kinds[id] = deviationKind(x)
			}
			if x.ProxyMode != "" && !x.Universal {
				runOnly[id] = true
			}
		}
	}
	counts := make([]int, len(deviationKindKeys))
	musts := 0
	for id, kind := range kinds {
		counts[kind]++
		if byID[id].Level == spec.Must {
			musts++
		}
	}
	var all []words.Phrase
	for kind, n := range counts {
		if n > 0 {
			all = append(all, words.Count(deviationKindKeys[kind], n))
		}
	}
	if len(all) > 1 {
		all = []words.Phrase{words.Say("labelled", words.Say("n-with-musts", len(kinds), musts), joinPhrases(all))}
	}
	items = itemsOf(all...)
	if len(runOnly) > 0 {
		items = append(items, summaryItem{Text: words.Say("not-in-certificates", r.Candidate.ProxyMode), IDs: slices.Sorted(maps.Keys(runOnly))})
	}
	return items
}

func joinPhrases(all []words.Phrase) words.Phrase {
	if len(all) == 1 {
		return all[0]
	}
	return words.Say("list", all[0], joinPhrases(all[1:]))
}

// groupBy groups the items by key, in the order in which the keys first appear.
func groupBy[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, ok := index[k]; !ok {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

func sortLargestFirst[T any](groups [][]T) [][]T {
	slices.SortStableFunc(groups, func(a, b []T) int { return len(b) - len(a) })
	return groups
}
