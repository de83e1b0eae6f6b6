package selftest

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/reference/fault"
)

func TestEachBrokenLawFailsTheSelfTest(t *testing.T) {
	rows := func(right int) []Trial {
		return append(slices.Repeat([]Trial{{Law: 4}}, right), Trial{Law: 4, Problem: "p"}, Trial{Law: 4, Problem: "p"})
	}
	for name, c := range map[string]struct {
		card Card
		want bool
	}{
		"all caught":        {Card{Caught: 2, Total: 2}, true},
		"a missed fault":    {Card{Caught: 999, Total: 1000}, false},
		"a new escape":      {Card{NewEscapes: []string{"f"}}, false},
		"a false alarm":     {Card{Trials: []Trial{{Law: 2}, {Law: 2, Problem: "p"}}}, false},
		"a hidden fault":    {Card{Trials: []Trial{{Law: 3}, {Law: 3, Problem: "p"}}}, false},
		"a masked fault":    {Card{Trials: []Trial{{Law: 3, Exempt: "e"}}}, true},
		"95% of the rows":   {Card{Trials: rows(38)}, true},
		"90% of the rows":   {Card{Trials: rows(18)}, false},
		"a leaky feature":   {Card{Ablations: []Ablation{{Problem: "p"}}}, false},
		"an untested value": {Card{Declared: []DeclaredValue{{Problem: "p"}}}, false},
	} {
		if text, passed := c.card.Summary(); passed != c.want {
			t.Errorf("%s: passed is %t\n%s", name, passed, text)
		}
	}
}

func TestAWorkerThatDiesIsAnErrorAndNoResult(t *testing.T) {
	card, err := Run(t.Context(), Options{Worker: []string{filepath.Join(t.TempDir(), "missing")}, Parallel: 1, Faults: fault.All()[:1]})
	if err == nil || len(card.Faults) > 0 {
		t.Errorf("error %v, scores %v", err, card.Faults)
	}
}
