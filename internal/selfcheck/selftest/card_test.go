package selftest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestEachBrokenLawFailsTheSelfTest(t *testing.T) {
	rows := func(right int) []Trial {
		return append(slices.Repeat([]Trial{{Law: 4}}, right), Trial{Law: 4, Problem: "p"}, Trial{Law: 4, Problem: "p"})
	}
	for name, c := range map[string]struct {
		card Card
		want bool
	}{
		"all caught":         {Card{Caught: 2, Total: 2}, true},
		"a missed fault":     {Card{Caught: 999, Total: 1000}, false},
		"a new escape":       {Card{NewEscapes: []string{"f"}}, false},
		"a false alarm":      {Card{Trials: []Trial{{Law: 2}, {Law: 2, Problem: "p"}}}, false},
		"a hidden fault":     {Card{Trials: []Trial{{Law: 3}, {Law: 3, Problem: "p"}}}, false},
		"a masked fault":     {Card{Trials: []Trial{{Law: 3, Exempt: "e"}}}, true},
		"95% of the rows":    {Card{Trials: rows(38)}, true},
		"90% of the rows":    {Card{Trials: rows(18)}, false},
		"94.9% of the rows":  {Card{Trials: rows(37)}, false},
		"4 rows of 5":        {Card{Trials: rows(4)[:5]}, false},
		"no row":             {Card{Trials: rows(0)[:1]}, false},
		"a check that fails": {Card{FailsWith: map[string]string{"a": "f"}}, true},
		"one that cannot":    {Card{FailsWith: map[string]string{"a": "f"}, NeverFailed: []string{"b"}}, false},
		"a wrong reach":      {Card{WrongReach: []string{"f"}}, false},
		"a leaky feature":    {Card{Ablations: []Ablation{{Problem: "p"}}}, false},
		"an untested value":  {Card{Declared: []DeclaredValue{{Problem: "p"}}}, false},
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

func TestTheSummaryNamesEveryCheckThatNeverFailed(t *testing.T) {
	var card Card
	for i := range 20 {
		card.NeverFailed = append(card.NeverFailed, fmt.Sprint("check-", i))
	}
	text, _ := card.Summary()
	for _, name := range card.NeverFailed {
		if id := checkid.Of(name); !strings.Contains(text, " "+id+"\n") {
			t.Errorf("%s is missing from\n%s", id, text)
		}
	}
}

func TestAResumedSelfTestKeepsTheChecksThatAreSettled(t *testing.T) {
	card := Card{FailsWith: map[string]string{}}
	earlier := Card{FailsWith: map[string]string{"a": "f", "of another shard": "f"}, FailsOnlyOthers: []string{"a"}, NeverFailed: []string{"b"}}
	open := card.reuseCanFailResults(&earlier, []string{"a", "b", "c"})
	if !slices.Equal(open, []string{"c"}) || len(card.FailsWith) != 1 || len(card.FailsOnlyOthers) != 1 || !slices.Equal(card.NeverFailed, []string{"b"}) {
		t.Errorf("open %q, card %+v", open, card)
	}
}
