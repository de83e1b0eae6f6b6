package shrink

import (
	"slices"
	"testing"
)

func TestMinimizeKeepsOnlyWhatTheFailureNeeds(t *testing.T) {
	halve := func(n int) []int { return []int{n / 2}[:min(n, 1)] }
	variants := func(list []int) [][]int { return slices.Concat(Shorter(list), Simpler(list, halve)) }
	got := Minimize([]int{1, 2, 40, 3, 4, 5, 6}, variants, func(list []int) ([]int, bool) { return list, slices.Max(list) >= 10 })
	if want := []int{10, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
