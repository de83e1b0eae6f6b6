package state

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestARareFailedCaseSurvivesTheBound(t *testing.T) {
	seen := func(met bool, result string) verdict.Case {
		return verdict.Case{Met: met, Observed: verdict.Observation{Results: []verdict.Tally{{Result: result, Count: 1}}}}
	}
	cases := slices.Repeat([]verdict.Case{seen(false, "dropped"), seen(true, "refused")}, 10*MaxKeptCases)
	kept := limitCases(append(cases, seen(false, "refused")))
	if last := kept[len(kept)-1]; len(kept) != 2*MaxKeptCases+1 || last.Met || last.Observed.Results[0].Result != "refused" {
		t.Errorf("%d cases are kept, and the last is %+v", len(kept), last)
	}
}
