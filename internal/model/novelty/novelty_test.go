package novelty

import "testing"

func TestPreferTakesTheDrawWithMostThatIsNew(t *testing.T) {
	var seen Seen
	draws := []Case{{[]string{"a"}, []string{"x"}}, {[]string{"a"}, []string{"y"}}, {[]string{"a"}, []string{"x", "y"}}}
	seen.Add(draws[0])
	n := 0
	best, _ := Prefer(&seen, func() (int, Case) { n++; return n - 1, draws[n-1] })
	if values, combinations := seen.Count(); best != 1 || values != 1 || combinations != 2 {
		t.Errorf("it took draw %d, and has seen %d values in %d combinations", best, values, combinations)
	}
}
