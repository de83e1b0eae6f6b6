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
		r := seeing(spec.AllocBandOffsetFormula, "a", bug.Facts{Observed: observed})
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
