package clusterrun

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/util/memory"
)

// What a node of a kind cluster takes, in bytes. These are bounds above what was seen of one that runs pods of checks
// (1,540 MiB and 620 MiB).
const (
	controlPlaneMemory = 1600 << 20
	workerMemory       = 650 << 20
)

// Fitting is fitting for the clusters of some units and the memory that is available now.
func Fitting(asked int, units []schedule.Unit) (alive int, why string) {
	var workers []int
	for _, u := range units {
		workers = append(workers, u.Nodes()-1)
	}
	available, _ := memory.Available() // 0 if it is not known
	return fitting(min(asked, len(units)), workers, available)
}

// fitting is how many clusters there may be at a time, given the number of workers of each. It is
// the number that is asked for, unless the memory would not hold them. One is always tried. available is 0 if it is not
// known. why is for people, and empty if none is left out.
func fitting(asked int, workers []int, available int64) (alive int, why string) {
	alive = asked
	for available > 0 && alive > 1 && peakMemory(workers, alive) > available {
		alive--
	}
	if alive == asked {
		return asked, ""
	}
	return alive, fmt.Sprintf("using --kind-parallel %d instead of %d: %.1f GiB of memory is available, and the run needs up to about %.1f GiB with %[2]d clusters at a time",
		alive, asked, float64(available)/(1<<30), float64(peakMemory(workers, asked))/(1<<30))
}

// peakMemory is the most that any n clusters need.
func peakMemory(workers []int, n int) (peak int64) {
	for _, w := range slices.Sorted(slices.Values(workers))[max(0, len(workers)-n):] {
		peak += controlPlaneMemory + int64(w)*workerMemory
	}
	return peak
}
