package clusterrun

import (
	"slices"
	"strings"
	"testing"
)

func TestMemoryBoundsKindClusters(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		asked, workers int
		available      int64
		want           int
	}{
		{2, 2, 24 * gib, 2},
		{2, 2, 4 * gib, 1}, // one takes 2.8 GiB
		{4, 2, 9 * gib, 3},
		{4, 4, 9 * gib, 2}, // 4.1 GiB
		{2, 2, 1 * gib, 1}, // not even one fits, and the engine may know better
		{1, 2, 1 * gib, 1},
		{3, 2, 0, 3}, // not known
	} {
		got, why := fitting(c.asked, slices.Repeat([]int{c.workers}, 5), c.available)
		if got != c.want || (why != "") != (got != c.asked) {
			t.Errorf("%d clusters of %d workers with %d MiB: %d (%q), want %d", c.asked, c.workers, c.available>>20, got, why, c.want)
		}
		if why != "" && !strings.Contains(why, "needs up to about") {
			t.Errorf("it is not said what it follows from: %q", why)
		}
	}
}

func TestOneLargeClusterDoesNotMakeTheSmallOnesWait(t *testing.T) {
	matrix := []int{0, 0, 0, 0, 5} // the last two need 6.3 GiB together
	for available, want := range map[int64]int{7 << 30: 2, 6 << 30: 1} {
		if got, _ := fitting(2, matrix, available); got != want {
			t.Errorf("%d at a time with %d GiB, want %d", got, available>>30, want)
		}
	}
}
