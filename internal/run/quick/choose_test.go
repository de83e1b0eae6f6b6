package quick

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

func TestChoose(t *testing.T) {
	option := func(name string, seconds float64, faults string, ids ...spec.ID) Option {
		return Option{Name: name, Seconds: seconds, Catches: strings.Fields(faults), Requirements: ids}
	}
	options := []Option{
		option("cheap", 1, "a"), option("broad", 4, "a b c"), option("dear", 10, "d"), option("useless", 1, ""),
		option("topic", 2, "", spec.AllocUnique), option("topic, slower", 3, "", spec.AllocUnique),
	}
	for _, c := range []struct {
		required []spec.ID
		budget   float64
		want     []string
	}{
		{nil, 2, []string{"cheap"}},
		{nil, 5, []string{"broad"}}, // which makes the cheap one redundant
		{nil, 14, []string{"broad", "dear"}},
		{[]spec.ID{spec.AllocUnique}, 0, []string{"topic"}},
		{[]spec.ID{spec.AllocUnique}, 14, []string{"broad", "topic"}},
	} {
		chosen, err := Choose(options, c.required, c.budget)
		var got []string
		for _, o := range chosen {
			got = append(got, o.Name)
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("required %v, budget %v: %q, error %v; want %q", c.required, c.budget, got, err, c.want)
		}
	}
	if _, err := Choose(options, []spec.ID{spec.AllocAnyPort}, 100); err == nil {
		t.Error("a required requirement without a check is accepted")
	}
}
