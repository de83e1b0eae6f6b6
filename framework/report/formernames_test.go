package report

import (
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestAnEarlierEntryForTheOrderCoversTheOffsetOnlyWhereResponsesOverlapped(t *testing.T) {
	const file = "deviations: [{requirement: alloc-upper-band-first, observed: wrong-value, reason: r}]"
	fill := func(observed, evidence string) check.Result {
		r := resultWithFailedCases(spec.AllocBandOffsetFormula, "a", bug.Facts{Observed: observed})
		r.Evidence = []check.Evidence{{Name: evidence}}
		return r
	}
	for name, c := range map[string]struct{ got, want int }{
		"an overlap":      {exitCodeWith(t, file, fill(bug.WrongValue, verdict.OverlappingBands)), 0},
		"no overlap":      {exitCodeWith(t, file, fill(bug.WrongValue, "other")), 1},
		"another symptom": {exitCodeWith(t, file, fill(bug.Missing, verdict.OverlappingBands)), 1},
		"a current file":  {exitCodeWith(t, "format: 2\n"+file, fill(bug.WrongValue, verdict.OverlappingBands)), 1},
	} {
		if c.got != c.want {
			t.Errorf("%s exits %d, want %d", name, c.got, c.want)
		}
	}
}

func TestAFormerNameCoversOnlyItsOwnFactsAndLevel(t *testing.T) {
	moved := resultWithFailedCases(spec.APIClusterIPInUse, "a", bug.Facts{Observed: bug.Accepted})
	moved.Outcomes[0].Observations[0].Formerly = []spec.ID{spec.APIClusterIPImmutable, spec.APIUpdateRefusedWhole}
	modeled := resultWithFailedCases(spec.AllocUnique, "a", bug.Facts{Observed: bug.Accepted})
	modeled.Outcomes[0].Observations[0].Breaks = []spec.ID{spec.AllocUnique, spec.AllocDuplicateRefused, spec.APIClusterIPInUse}
	for _, c := range []struct {
		entry  string
		result check.Result
		want   int
	}{
		{"api-cluster-ip-immutable, observed: accepted", moved, 0},
		{"api-cluster-ip-immutable, observed: http-500", moved, 1},
		{"api-update-refused-whole, observed: accepted", moved, 1},
		{"alloc-duplicate-refused, observed: accepted", modeled, 0},
		{"alloc-failure-named, observed: wrong-value", modeled, 1},
		{"alloc-failure-named, observed: accepted", modeled, 1},
		{"alloc-static-exact, observed: wrong-value", modeled, 1},
	} {
		if got := exitCodeWith(t, "deviations: [{reason: r, requirement: "+c.entry+"}]", c.result); got != c.want {
			t.Errorf("%s exits %d, want %d", c.entry, got, c.want)
		}
	}
}
