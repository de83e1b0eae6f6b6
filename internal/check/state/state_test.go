package state

import (
	"sync"
	"testing"
	"time"
)

func TestConcurrentStepsLoseNoRecord(t *testing.T) {
	before := current
	t.Cleanup(func() { current = before })
	current = &running{}
	const goroutines, each = 8, 2000
	var steps sync.WaitGroup
	for range goroutines {
		steps.Go(func() {
			for range each {
				Record("step", "done")
				RecordConvergence("a change", time.Second)
			}
		})
	}
	steps.Wait()
	if r := current.result; len(r.Evidence) != goroutines*each || len(r.Convergence) != goroutines*each {
		t.Errorf("%d observations and %d convergence times, want %d of each", len(r.Evidence), len(r.Convergence), goroutines*each)
	}
}
