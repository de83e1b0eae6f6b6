package cli

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// The reference makes much garbage and keeps little, so by default the garbage collector would run hundreds of times.
// Both functions leave a GOGC that the user has set alone.

// collectSeldom lets the heap grow to five times what is live.
func collectSeldom() {
	if _, set := os.LookupEnv("GOGC"); !set {
		debug.SetGCPercent(400)
	}
}

// heapHeadroom is how much garbage may pile up between collections.
const heapHeadroom = 80 << 20

// keepHeapHeadroom is collectSeldom with a fixed amount instead of a factor, so that a filled /16 is not multiplied.
// Unlike a memory limit, it does not make the collector run all the time when more is live than expected.
func keepHeapHeadroom() {
	if _, set := os.LookupEnv("GOGC"); set {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	percent := 100 * heapHeadroom / max(live[0].Value.Uint64(), 1)
	debug.SetGCPercent(int(min(max(percent, 40), 400)))
	runtime.AddCleanup(new(*int), func(struct{}) { keepHeapHeadroom() }, struct{}{}) // after the next collection
}
