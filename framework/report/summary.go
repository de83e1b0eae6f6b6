package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// summaryRow is one answer of the summary that ends a run and opens its reports. Label is the key of a word.
type summaryRow struct {
	Label, Class string
	Items        []summaryItem
}

// summaryItem is a statement, with the requirements that it is about if they are worth naming.
type summaryItem struct {
	Text words.Phrase
	IDs  []spec.ID
}

// Bounds of the summary. The reports have the rest.
const (
	summaryItems = 4 // of a row
	summaryIDs   = 5 // that an item names as text
)

// String is the item in English.
func (i summaryItem) String() string {
	if len(i.IDs) == 0 {
		return visible(i.Text.String())
	}
	names := make([]string, len(i.IDs))
	for k, id := range i.IDs {
		names[k] = string(id)
	}
	return visible(i.Text.String() + ": " + shortList(names, summaryIDs))
}

// summary says what passed, what failed, what was excused, what was not tested and what would test it. It has no empty
// rows.
func (r *Report) summary() []summaryRow {
	n := r.Summary.Requirements
	passed := words.Count("n-requirements", n.Conformant)
	if n.NotApplicable > 0 && r.SchemaVersion >= tellsNotJudged {
		passed = words.Say("and-not-applicable", passed, n.NotApplicable)
	}
	return slices.DeleteFunc([]summaryRow{
		{"passed", "good", []summaryItem{{Text: passed}}},
		{"only-in-part", "unjudged", r.inPartItems()},
		{"failed", "bad", r.failedItems()},
		{"inconclusive", "unknown", r.inconclusiveItems()},
		{"deviations-row", "known", r.excusedItems()},
		{"not-judged", "unjudged", r.untestedItems()},
		{"left-out", "unjudged", r.omittedItems()},
		{"out-of-scope", "na", r.outOfScopeItems()},
		r.repeatsRow(),
	}, func(row summaryRow) bool { return len(row.Items) == 0 })
}

// inPartItems groups the MUSTs that passed on incomplete evidence by what they lack, bounds first. It leaves out checks that were not selected.
func (r *Report) inPartItems() (items []summaryItem) {
	left, index, exact := r.ByID(), map[string]int{}, map[spec.ID]bool{}
	for i := range r.Checks {
		for _, o := range r.Checks[i].Recorded() {
			exact[o.Requirement] = exact[o.Requirement] || o.State == verdict.Held
		}
	}
	for _, state := range []verdict.State{verdict.Bounded, verdict.LeftOut} {
		for i := range r.Checks {
			for _, o := range r.Checks[i].Recorded() {
				if v := left[o.Requirement]; o.State != state || !v.InPart || v.Level != spec.Must || r.Checks[i].OutOfScope != "" {
					continue
				}
				if state == verdict.Bounded && exact[o.Requirement] {
					continue // another check has shown more than the sample
				}
				delete(left, o.Requirement)
				key := cmp.Or(o.TestedBy, o.Evidence)
				if _, ok := index[key]; !ok {
					index[key], items = len(items), append(items, summaryItem{})
				}
				item := &items[index[key]]
				item.IDs = append(item.IDs, o.Requirement)
				item.Text = untestedPhrase(words.Count("n-musts", len(item.IDs)), o.Evidence, o.TestedBy)
			}
		}
	}
	for i := range items {
		if len(items[i].IDs) > namedUntested {
			items[i].IDs = nil
		}
	}
	return items[:min(len(items), summaryItems)]
}

// failedItems names the requirements that failed, those that block most first.
func (r *Report) failedItems() (items []summaryItem) {
	var musts, others []spec.ID
	byID := r.ByID()
	for _, root := range r.Roots {
		if id := root.Requirement; byID[id].Level == spec.Must {
			musts = append(musts, id)
		} else {
			others = append(others, id)
		}
	}
	if len(musts) > 0 {
		items = append(items, summaryItem{words.Count("n-musts", len(musts)), musts})
	}
	if len(others) > 0 {
		items = append(items, summaryItem{words.Count("n-optional", len(others)), others})
	}
	return items
}

func (r *Report) inconclusiveItems() (items []summaryItem) {
	var unknown []spec.ID
	for _, v := range r.Requirements {
		if v.Verdict == check.Unknown {
			unknown = append(unknown, v.ID)
		}
	}
	if len(unknown) > 0 {
		items = append(items, summaryItem{words.Count("n-requirements", len(unknown)), unknown})
	}
	if n := r.Summary.Requirements.Blocked; n > 0 {
		items = append(items, summaryItem{Text: words.Count("n-blocked", n)})
	}
	return items
}

// excuseWords are the kinds of known deviations. A requirement that has several counts as the first.
var excuseWords = []string{"n-own-excuses", "n-known-bugs", "n-intended", "n-undocumented", "n-known-deviations"}

func excuseKind(x *Expectation) int {
	if x.Own {
		return 0
	}
	if i := slices.Index([]spec.DeviationClass{spec.DeviationBug, spec.DeviationIntended, spec.DeviationUndocumented}, x.Class); i >= 0 {
		return 1 + i
	}
	return len(excuseWords) - 1
}

// excusedItems counts the known deviations by kind, and names those that a certificate would not excuse.
func (r *Report) excusedItems() (items []summaryItem) {
	kinds, runOnly, byID := map[spec.ID]int{}, map[spec.ID]bool{}, r.ByID()
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, id := range c.Requirements {
			x := c.For(id).KnownDeviation
			if x == nil || !byID[id].KnownDeviation || c.VerdictOn(id) != check.NonConformant {
				continue
			}
			if kind, seen := kinds[id]; !seen || excuseKind(x) < kind {
				kinds[id] = excuseKind(x)
			}
			if r.Revision >= scoped && !x.Universal && !x.Own {
				runOnly[id] = true
			}
		}
	}
	counts := make([]int, len(excuseWords))
	for _, kind := range kinds {
		counts[kind]++
	}
	var all []words.Phrase
	for kind, n := range counts {
		if n > 0 {
			all = append(all, words.Count(excuseWords[kind], n))
		}
	}
	if len(all) > 0 {
		items = append(items, summaryItem{Text: listOf(all)})
	}
	if len(runOnly) > 0 {
		items = append(items, summaryItem{words.Say("not-in-certificates", r.Candidate.ProxyMode), slices.Sorted(maps.Keys(runOnly))})
	}
	return items
}

// namedUntested is the size up to which a group of untested requirements is named.
const namedUntested = 2

// untestedItems groups the untested requirements that are in scope by what would test them, or else by the reason.
func (r *Report) untestedItems() (items []summaryItem) {
	if n := len(r.unasked(r.catalogue())); n > 0 {
		why := words.Say("not-selected")
		if r.Interrupted || r.NotRun > 0 {
			why = words.Say("not-started")
		}
		items = append(items, summaryItem{Text: words.Say("because", words.Count("n-requirements", n), why)})
	}
	type cause struct{ by, why string }
	var causes []cause
	groups := map[cause][]spec.ID{}
	for _, u := range r.NotJudged() {
		if u.OutOfScope {
			continue
		}
		c := cause{by: u.By}
		if u.By == "" {
			c.why = u.Why
		}
		if groups[c] == nil {
			causes = append(causes, c)
		}
		groups[c] = append(groups[c], u.ID)
	}
	slices.SortStableFunc(causes, func(a, b cause) int { return len(groups[b]) - len(groups[a]) })
	rest := 0
	for _, c := range causes {
		ids := groups[c]
		if len(items) == summaryItems {
			rest += len(ids)
			continue
		}
		item := summaryItem{Text: untestedPhrase(words.Count("n-requirements", len(ids)), cmp.Or(c.why, "none of its checks ran"), c.by)}
		if len(ids) <= namedUntested {
			item.IDs = ids
		}
		items = append(items, item)
	}
	if rest > 0 {
		items = append(items, summaryItem{Text: words.Say("for-other-reasons", rest)})
	}
	return items
}

// omittedItems lists the paths that checks left out although they ran, the most frequent first.
func (r *Report) omittedItems() (items []summaryItem) {
	counts := map[check.Omission]int{}
	for i := range r.Checks {
		if c := &r.Checks[i]; c.tested() {
			for _, o := range c.Omitted {
				counts[o]++
			}
		}
	}
	all := slices.SortedFunc(maps.Keys(counts), func(a, b check.Omission) int {
		return cmp.Or(counts[b]-counts[a], cmp.Compare(a.Path, b.Path), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.TestedBy, b.TestedBy))
	})
	for _, o := range all[:min(len(all), summaryItems)] {
		subject := words.Count("in-checks", counts[o])
		subject.Args = append(subject.Args, oneLine(o.Path))
		items = append(items, summaryItem{Text: untestedPhrase(subject, o.Reason, o.TestedBy)})
	}
	if n := len(all) - summaryItems; n > 0 {
		items = append(items, summaryItem{Text: words.Say("other-paths", n)})
	}
	return items
}

// untestedPhrase says what would test the subject, or else why it was not tested.
func untestedPhrase(subject words.Phrase, why, by string) words.Phrase {
	if by != "" {
		return words.Say("would-be-tested-by", subject, oneLine(remedy(by)))
	}
	return words.Say("because", subject, oneLine(why))
}

type exemptionWord struct {
	exemption Exemption
	key       string
}

// exemptionWords are in the order in which the summary lists them.
var exemptionWords = []exemptionWord{
	{OtherServiceCIDR, "for-service-cidr"}, {OtherNodePortRange, "for-node-port-range"}, {OtherIPFamilies, "for-ip-families"},
	{ThirdNode, "for-three-nodes"}, {RoutedClient, "for-routed-client"}, {ComponentControl, "for-control"}, {AfterKnownDeviation, "for-known-deviation"},
	{SCTPTraffic, "for-sctp"}, {MoreDepth, "for-depth"},
}

// outOfScopeItems counts each requirement that is out of scope under the exemption of its first such check.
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
	for _, x := range exemptionWords {
		if n := counts[x.exemption]; n > 0 {
			all = append(all, words.Say(x.key, n))
		}
	}
	if len(all) == 0 {
		return nil
	}
	return []summaryItem{{Text: listOf(all)}}
}

// listOf joins at least one phrase into a list.
func listOf(all []words.Phrase) words.Phrase {
	if len(all) == 1 {
		return all[0]
	}
	return words.Say("list", all[0], listOf(all[1:]))
}

// profilesRow gives the verdicts of the profiles that are claimed by name or fail, for the terminal.
func (r *Report) profilesRow() summaryRow {
	var g grouping
	for _, p := range r.ProfileStandings() {
		if r.Selection.names(string(p.Profile)) || p.Verdict == check.NonConformant {
			g.add(label(p.Verdict), string(p.Profile))
		}
	}
	return summaryRow{Label: "of-profiles", Items: g.items()}
}

// grouping collects names under headings, which keep the order of their first use.
type grouping struct {
	headings []string
	names    map[string][]string
}

func (g *grouping) add(heading, name string) {
	if g.names == nil {
		g.names = map[string][]string{}
	}
	if g.names[heading] == nil {
		g.headings = append(g.headings, heading)
	}
	g.names[heading] = append(g.names[heading], name)
}

func (g *grouping) items() (items []summaryItem) {
	for _, heading := range g.headings {
		items = append(items, summaryItem{Text: words.Phrase{Args: []any{heading + ": " + strings.Join(g.names[heading], ", ")}}})
	}
	return items
}
