package site

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/collection"
	"github.com/service-conformance/conformance/internal/result"
)

// entryWithVerdicts returns a collection entry whose report gives these verdicts to the first requirements of the catalogue.
func entryWithVerdicts(name, version string, verdicts ...result.Verdict) collection.Entry {
	e := collection.Entry{Implementation: name, Version: version, Mode: "m", Report: &report.Report{}}
	for i, v := range verdicts {
		e.Report.Requirements = append(e.Report.Requirements, report.RequirementVerdict{ID: spec.Default().Requirements[i].ID, Verdict: v})
	}
	return e
}

const (
	passed, failed, notApplicable = result.Conformant, result.NonConformant, result.NotApplicable
)

func TestOverviewBeginsWithWhatDiffersTheWorstFirst(t *testing.T) {
	all := []collection.Entry{
		entryWithVerdicts("a", "v1", passed, result.Unknown, passed, failed, failed),
		entryWithVerdicts("b", "v1", passed, passed, notApplicable, passed, failed),
		entryWithVerdicts("c", "v1", passed, passed, passed, passed, result.NotJudged),
	}
	o := (&builder{newestEntries: newestEntries(all)}).buildOverview()
	var got []string
	for _, row := range o.Differing {
		for _, f := range row.Found {
			got = append(got, fmt.Sprint(row.ID, " ", f.Verdict, " ", strings.Join(f.Names, ",")))
		}
	}
	ids := spec.Default().Requirements
	want := []string{
		fmt.Sprint(ids[3].ID, " non-conformant a v1 m"), fmt.Sprint(ids[3].ID, " conformant b v1 m,c v1 m"),
		fmt.Sprint(ids[1].ID, " unknown a v1 m"), fmt.Sprint(ids[1].ID, " conformant b v1 m,c v1 m"),
	}
	if !slices.Equal(got, want) {
		t.Errorf("they differ on\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if o.Requirements != len(ids) || len(o.Agreed)+len(o.Differing) != len(ids) {
		t.Errorf("%d requirements, %d differ, %d agree", o.Requirements, len(o.Differing), len(o.Agreed))
	}
}

func TestTimelineHasTheOldestVersionFirstAndOnlyWhatDiffers(t *testing.T) {
	newer, older, alone := entryWithVerdicts("a", "v2", passed, passed, notApplicable), entryWithVerdicts("a", "v1", passed, failed, passed), entryWithVerdicts("a", "v2", passed)
	alone.Mode = "other"
	all := timelinesByMode([]*collection.Entry{&newer, &alone, &older})
	if len(all) != 1 || !slices.Equal(all[0].Versions, []string{"v1", "v2"}) {
		t.Fatalf("timelines %+v, want one of v1 and v2", all)
	}
	rows := all[0].Rows
	if len(rows) != 1 || rows[0].ID != spec.Default().Requirements[1].ID || rows[0].Cells[0].Class != "bad" || rows[0].Cells[1].Class != "good" {
		t.Errorf("rows %+v, want the second requirement, not met and then met", rows)
	}
}

func TestOnlyTheNewestCatalogueIsCompared(t *testing.T) {
	of := func(name string, v result.Verdict) collection.Entry {
		r := result.Result{Check: string(spec.AllocUnique) + ": a", Requirements: []spec.ID{spec.AllocUnique}, Verdict: v}
		if v == failed {
			r.Failure = &result.Failure{Message: "m"}
		}
		return collection.Entry{Implementation: name, Report: report.Build(report.Run{}, []result.Result{r})}
	}
	all := []collection.Entry{of("a", passed), of("b", passed), of("c", failed)}
	all[0].Report.Catalogue = "sha256:00"
	current, older := splitByCatalogue(all)
	if len(current) != 2 || len(older) != 1 || older[0].Name != "a" {
		t.Fatalf("%d current reports, and %+v", len(current), older)
	}
	c, got := newComparison(newestEntries(current)), map[string]string{}
	for _, row := range slices.Concat(c.Behaviors, c.Profiles) {
		got[row.Name] = row.Results[0].Text + row.Results[1].Text
	}
	if got["conflicts"] != "◐✗" || got["core"] != "✓✗" || got["traffic-policies"] != "––" {
		t.Errorf("symbols %q", got)
	}
	current[0].Report.Selection = &report.Selection{Features: []string{"NodePort"}}
	if !claimsPartOfProfile(current[0].Report, spec.ProfileCore) || claimsPartOfProfile(current[1].Report, spec.ProfileCore) {
		t.Error("a profile of which only a part is claimed is not told from a whole one")
	}
}
