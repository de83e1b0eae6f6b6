package pipeline

import (
	"context"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
)

func checkNameSet(checks harness.Plan) map[string]bool {
	names := map[string]bool{}
	for i := range checks {
		names[checks[i].Name] = true
	}
	return names
}

// startEstimating updates the displayed time left every second until ctx ends, unless OnSchedule takes over the estimate.
func (e *execution) startEstimating(ctx context.Context) {
	if e.OnSchedule != nil {
		expected := map[string]time.Duration{}
		for key, item := range e.schedule.pendingItems {
			expected[key] = item.Time
		}
		e.OnSchedule(expected)
		return
	}
	go func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; {
			e.mu.Lock()
			e.progress.SetTimeLeft(e.schedule.timeLeft())
			e.mu.Unlock()
			select {
			case <-tick:
			case <-ctx.Done():
			}
		}
	}()
}
