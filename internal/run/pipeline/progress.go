package pipeline

import (
	"context"
	"time"

	"github.com/service-conformance/conformance/framework/check"
)

func namesOf(checks check.Plan) map[string]bool {
	names := map[string]bool{}
	for i := range checks {
		names[checks[i].Name] = true
	}
	return names
}

// startEstimating keeps the time left up to date until the context ends.
func (e *execution) startEstimating(ctx context.Context) {
	if e.OnSchedule != nil {
		expected := map[string]time.Duration{}
		for key, item := range e.outlook.pending {
			expected[key] = item.Time
		}
		e.OnSchedule(expected)
		return
	}
	go func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; {
			e.mu.Lock()
			e.progress.SetTimeLeft(e.outlook.timeLeft())
			e.mu.Unlock()
			select {
			case <-tick:
			case <-ctx.Done():
			}
		}
	}()
}
