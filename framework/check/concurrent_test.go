package check

import (
	"testing"
	"time"
)

func TestConcurrentStepsLoseNoRecord(t *testing.T) {
	before := current
	t.Cleanup(func() { current = before })
	current = &running{}
	const goroutines, each = 8, 2000
	Concurrently(goroutines, func(int) {
		for range each {
			Record("step", "done")
			recordConvergence("a change", time.Second)
		}
	})
	if r := current.result; len(r.Evidence) != goroutines*each || len(r.Convergence) != goroutines*each {
		t.Errorf("%d observations and %d convergence times, want %d of each", len(r.Evidence), len(r.Convergence), goroutines*each)
	}
}
