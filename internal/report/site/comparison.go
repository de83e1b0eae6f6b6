package site

import (
	"cmp"
	"slices"
	"strings"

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
	// Differences has the titles of the bugs behind the row, for each report that has any.
	Differences []namedTitles
}

// Columns counts the cells of the row, with its heading.
func (row comparisonRow) Columns() int { return 1 + len(row.Results) }

type namedTitles struct {
	Name   string
	Titles []linkedTitle
}

type linkedTitle struct {
	Text, Page string
	Level      spec.Level
}

// titlesOf returns the titles of the bugs that fail the matching requirements of a report, MUSTs first.
func titlesOf(e *collection.Entry, matches func(*report.RequirementVerdict) bool) (all []linkedTitle) {
	for i := range e.Report.Requirements {
		v := &e.Report.Requirements[i]
		if v.Class() != "bad" || !matches(v) {
			continue
		}
		for _, text := range e.Report.BugTitles(v.ID) {
			if !slices.ContainsFunc(all, func(t linkedTitle) bool { return t.Text == text }) {
				all = append(all, linkedTitle{text, reportPage(e) + "#" + string(v.ID), v.Level})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b linkedTitle) int { return strings.Compare(string(a.Level), string(b.Level)) })
	return all
}

// add adds the column of a report. A pass with failures below MUST is marked, since the feature then works differently.
func (row *comparisonRow) add(e *collection.Entry, symbol resultSymbol, matches func(*report.RequirementVerdict) bool) {
	titles := titlesOf(e, matches)
	if len(titles) > 0 {
		row.Differences = append(row.Differences, namedTitles{columnName(e), titles})
		if symbol.Class == report.ClassOf(result.Conformant) {
			symbol = differsSymbol()
		}
	}
	row.Results = append(row.Results, symbol)
}

func differsSymbol() resultSymbol {
	return resultSymbol{"△", "known", words.Say("differs"), "means-differs"}
}

// columnName names a report in the comparison. A report of kind is one of stock Kubernetes, which readers know by its proxy.
func columnName(e *collection.Entry) string {
	if e.Implementation == "kind" {
		return cmp.Or(e.Report.Candidate.DataPlane.Name, e.Implementation)
	}
	return e.Implementation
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
		of("✓", result.Conformant, "means-passed"), differsSymbol(), of("◐", report.InPart, "means-in-part"), of("✗", result.NonConformant, "means-failed"),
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
	var profiles []spec.Profile
	for _, b := range sixbehaviors.All() {
		c.Behaviors = append(c.Behaviors, comparisonRow{Name: b.Name})
	}
	for _, e := range entries {
		for i, b := range e.Report.Behaviors() {
			c.Behaviors[i].add(e, symbolOf(b.Result), func(v *report.RequirementVerdict) bool {
				return slices.Contains(b.Failed, v.ID) || sixbehaviors.Named(b.Name).Includes(v.ID)
			})
		}
		for _, p := range e.Report.Profiles {
			profiles = append(profiles, p.Profile)
		}
	}
	slices.SortFunc(profiles, spec.CompareProfiles)
	for _, p := range slices.Compact(profiles) {
		row := comparisonRow{Name: string(p)}
		for _, e := range entries {
			row.add(e, symbolOf(profileResult(e.Report, p)), func(v *report.RequirementVerdict) bool { return v.Profile == p })
		}
		c.Profiles = append(c.Profiles, row)
	}
	return c
}

func profileResult(r *report.Report, profile spec.Profile) words.Phrase {
	i := slices.IndexFunc(r.Profiles, func(p report.ProfileVerdict) bool { return p.Profile == profile })
	if i < 0 {
		return words.Result(result.NotApplicable)
	}
	p := r.Profiles[i]
	if p.Verdict == result.Conformant && claimsPartOfProfile(r, profile) {
		p.Verdict = report.InPart
	}
	return p.Result()
}
