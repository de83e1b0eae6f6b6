package cli

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// The reference implementation allocates a lot but retains little, so by default the garbage collector would run hundreds of times.
// Both functions below respect a GOGC that the user has set.

// reduceGCFrequency lets the heap grow to five times its live size between collections.
func reduceGCFrequency() {
	if _, set := os.LookupEnv("GOGC"); !set {
		debug.SetGCPercent(400)
	}
}

// heapHeadroom is how many bytes of garbage may pile up between collections.
const heapHeadroom = 80 << 20

// keepHeapHeadroom is like reduceGCFrequency, but allows a fixed amount of garbage, so that a large heap, as with a full /16 Service CIDR,
// does not grow fivefold. Unlike a memory limit, it does not make the collector run constantly when the live heap is larger than expected.
func keepHeapHeadroom() {
	if _, set := os.LookupEnv("GOGC"); set {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	percent := 100 * heapHeadroom / max(live[0].Value.Uint64(), 1)
	debug.SetGCPercent(int(min(max(percent, 40), 400)))
	runtime.AddCleanup(new(*int), func(struct{}) { keepHeapHeadroom() }, struct{}{}) // adjust again after the next collection
}
