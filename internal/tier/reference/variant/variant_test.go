package variant

import (
	"strings"
	"testing"
)

func init() {
	for name, group := range map[string]string{"a": "", "b": "", "x": "choice", "y": "choice"} {
		Register(Variant{Name: name, Description: "It differs.", Like: "a test", Group: group})
	}
}

func TestParse(t *testing.T) {
	for names, want := range map[string]string{
		"":      "",
		"x a a": "a,x",
		"a c":   `unknown variant "c"; choose from a, b, x, y`,
		"y a x": "variants x and y exclude each other; choose one",
	} {
		set, err := Parse(strings.Fields(names)...)
		got := set.String()
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("Parse(%s) = %s, want %s", names, got, want)
		}
	}
}

func TestSeedsDrawEveryLegalCombination(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(100) {
		set := Draw(seed)
		if parsed, err := Parse(set.Names()...); err != nil || parsed.String() != Draw(seed).String() {
			t.Errorf("seed %d draws %s, then %s: %v", seed, set, Draw(seed), err)
		}
		drawn[set.String()] = true
	}
	if len(drawn) != 2*2*3 {
		t.Errorf("drawn: %v", drawn)
	}
}
