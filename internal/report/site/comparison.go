package site

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/collection"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// earlierReports is the data of the page that lists reports of earlier catalogues, which cannot be compared with the current reports.
type earlierReports []reportRow

const earlierPageTitleKey = "earlier"

func (earlierReports) title() string { return words.Say(earlierPageTitleKey).String() }

// splitByCatalogue splits the entries into those that use the newest catalogue among them, and the older ones.
func splitByCatalogue(all []collection.Entry) (current []collection.Entry, older earlierReports) {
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
	Key                 []resultSymbol
}

type comparisonRow struct {
	Name    string
	Results []resultSymbol
}

// resultSymbol is a result with the character that stands for it where there is no room for words.
type resultSymbol struct {
	Text, Class string
	Result      words.Phrase
	// Meaning is the translation key of the symbol's explanation.
	Meaning string
}

func legendSymbols() []resultSymbol {
	of := func(text string, v result.Verdict, meaning string) resultSymbol {
		return resultSymbol{text, report.ClassOf(v), report.ProfileVerdict{Verdict: v}.Result(), meaning}
	}
	return []resultSymbol{
		of("✓", result.Conformant, "means-passed"), of("◐", report.InPart, "means-in-part"), of("✗", result.NonConformant, "means-failed"),
		of("≈", report.AsExpected, "means-known"), of("?", result.Unknown, "means-inconclusive"), of("○", result.NotJudged, "means-not-tested"),
		of("–", result.NotApplicable, "means-not-applicable"),
	}
}

// claimsPartOfProfile reports whether the run claims only some of the features that the requirements of profile p belong to.
func claimsPartOfProfile(r *report.Report, p spec.Profile) bool {
	return r.Selection != nil && len(r.Selection.Features) > 0 && slices.ContainsFunc(r.Requirements, func(v report.RequirementVerdict) bool {
		q := spec.Default().Get(v.ID)
		return q != nil && q.Profile == p && !slices.Contains(r.Selection.Features, q.Feature)
	})
}

func newComparison(entries []*collection.Entry) *comparison {
	c := &comparison{Key: legendSymbols()}
	symbolOf := func(result words.Phrase) resultSymbol {
		i := slices.IndexFunc(c.Key, func(s resultSymbol) bool { return s.Result.String() == result.String() })
		if i < 0 {
			return c.Key[len(c.Key)-1]
		}
		return c.Key[i]
	}
	for _, b := range sixbehaviors.All() {
		c.Behaviors = append(c.Behaviors, comparisonRow{Name: b.Name})
	}
	results := map[spec.Profile][]resultSymbol{}
	for column, e := range entries {
		for i, b := range e.Report.Behaviors() {
			c.Behaviors[i].Results = append(c.Behaviors[i].Results, symbolOf(b.Result))
		}
		for _, p := range e.Report.Profiles {
			if results[p.Profile] == nil {
				results[p.Profile] = slices.Repeat([]resultSymbol{symbolOf(words.Result(result.NotApplicable))}, len(entries))
			}
			if p.Verdict == result.Conformant && claimsPartOfProfile(e.Report, p.Profile) {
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
