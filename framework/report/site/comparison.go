package site

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/collection"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/report/catalogues"
)

// earlier is the data of the page that lists reports of earlier catalogues, which cannot be compared with the current ones.
type earlier []reportRow

const earlierTitle = "earlier"

func (earlier) title() string { return words.Say(earlierTitle).String() }

// splitByCatalogue splits the entries into those that use the newest catalogue among them, and the older ones.
func splitByCatalogue(all []collection.Entry) (current []collection.Entry, older earlier) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b collection.Entry) int {
		return catalogues.Version(b.Report.Catalogue) - catalogues.Version(a.Report.Catalogue)
	})
	for i := range all {
		if all[i].Report.Catalogue == all[0].Report.Catalogue {
			current = append(current, all[i])
		} else {
			older = append(older, reportRowOf(&all[i]))
		}
	}
	return current, older
}

// comparison has a row for each behavior and profile, and a column for each report.
type comparison struct {
	Behaviors, Profiles []comparisonRow
	Key                 []symbol
}

type comparisonRow struct {
	Name    string
	Results []symbol
}

// symbol is a result with the character that stands for it where there is no room for words.
type symbol struct {
	Text, Class string
	Result      words.Phrase
	// Meaning is the translation key of the symbol's explanation.
	Meaning string
}

func legendSymbols() []symbol {
	of := func(text string, v check.Verdict, meaning string) symbol {
		return symbol{text, report.ClassOf(v), report.ProfileVerdict{Verdict: v}.Result(), meaning}
	}
	return []symbol{
		of("✓", check.Conformant, "means-passed"), of("◐", report.InPart, "means-in-part"), of("✗", check.NonConformant, "means-failed"),
		of("≈", report.AsExpected, "means-known"), of("?", check.Unknown, "means-inconclusive"), of("○", check.NotJudged, "means-not-tested"),
		of("–", check.NotApplicable, "means-not-applicable"),
	}
}

// claimsPart reports whether the claimed features omit a requirement of the profile that the claimed suites test.
func claimsPart(r *report.Report, p spec.Profile) bool {
	return r.Selection != nil && len(r.Selection.Features) > 0 && slices.ContainsFunc(r.Requirements, func(v report.RequirementVerdict) bool {
		q := spec.Default().Get(v.ID)
		return q != nil && q.Profile == p && !slices.Contains(r.Selection.Features, q.Feature)
	})
}

func newComparison(entries []*collection.Entry) *comparison {
	c := &comparison{Key: legendSymbols()}
	symbolOf := func(result words.Phrase) symbol {
		i := slices.IndexFunc(c.Key, func(s symbol) bool { return s.Result.String() == result.String() })
		if i < 0 {
			return c.Key[len(c.Key)-1]
		}
		return c.Key[i]
	}
	for _, b := range spec.Behaviors() {
		c.Behaviors = append(c.Behaviors, comparisonRow{Name: b.Name})
	}
	results := map[spec.Profile][]symbol{}
	for column, e := range entries {
		for i, b := range e.Report.Behaviors() {
			c.Behaviors[i].Results = append(c.Behaviors[i].Results, symbolOf(b.Result))
		}
		for _, p := range e.Report.ProfileStandings() {
			if results[p.Profile] == nil {
				results[p.Profile] = slices.Repeat([]symbol{symbolOf(words.Result(check.NotApplicable))}, len(entries))
			}
			if p.Verdict == check.Conformant && claimsPart(e.Report, p.Profile) {
				p.Verdict = report.InPart
			}
			results[p.Profile][column] = symbolOf(p.Result())
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(results), spec.CompareProfiles) {
		c.Profiles = append(c.Profiles, comparisonRow{string(p), results[p]})
	}
	return c
}
