package wait

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestStopwatchLeavesOutWhenNobodyRan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &Stopwatch{lastRead: time.Unix(0, 0)}
		now, ran := w.lastRead, time.Duration(0)
		for range rapid.IntRange(1, 50).Draw(t, "reads") {
			if rapid.Bool().Draw(t, "stalled") {
				now = now.Add(time.Duration(rapid.Int64Range(int64(maxCountedGap)+1, int64(time.Hour)).Draw(t, "stall")))
				ran += stopwatchTick
			} else {
				tick := time.Duration(rapid.Int64Range(0, int64(maxCountedGap)).Draw(t, "tick"))
				now, ran = now.Add(tick), ran+tick
			}
			if got := w.readAt(now); got != ran {
				t.Fatalf("counted %s of %s", got, ran)
			}
			if got := w.readAt(now.Add(-time.Millisecond)); got != ran {
				t.Fatalf("counted %s of %s after a read that came late", got, ran)
			}
		}
	})
}
