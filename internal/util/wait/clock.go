package wait

import (
	"context"
	"sync"
	"time"
)

// Virtual is a Clock that advances only when Sleep is called.
type Virtual struct {
	// Advance is called by Sleep to advance the clock of the system under test.
	Advance func(time.Duration)
	elapsed time.Duration
}

// Elapsed implements Clock.
func (v *Virtual) Elapsed() time.Duration { return v.elapsed }

// Sleep implements Clock.
func (v *Virtual) Sleep(d time.Duration) {
	v.elapsed += d
	v.Advance(d)
}

// Stopwatch is a real-time Clock that leaves out periods in which this process was suspended or starved of CPU. It would be unfair to count
// those periods, because a system under test on the same machine was stalled too.
type Stopwatch struct {
	sleep   func(time.Duration)
	stopped chan struct{}

	mu          sync.Mutex
	lastRead    time.Time
	countedTime time.Duration
}

const (
	// stopwatchTick is how often a Stopwatch's goroutine reads the time, to detect when the process was not running.
	stopwatchTick = 100 * time.Millisecond
	// maxCountedGap is the longest gap between two reads that counts in full. A longer one is a stall, and counts as one tick.
	maxCountedGap = time.Second
)

// StartStopwatch starts a Stopwatch that sleeps with the given function. The caller must stop it.
func StartStopwatch(sleep func(time.Duration)) *Stopwatch {
	w := &Stopwatch{sleep: sleep, lastRead: time.Now(), stopped: make(chan struct{})}
	go func() {
		ticker := time.NewTicker(stopwatchTick)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				w.Elapsed()
			case <-w.stopped:
				return
			}
		}
	}()
	return w
}

// Stop ends the stopwatch's goroutine.
func (w *Stopwatch) Stop() { close(w.stopped) }

// Sleep implements Clock.
func (w *Stopwatch) Sleep(d time.Duration) { w.sleep(d) }

// Elapsed implements Clock.
func (w *Stopwatch) Elapsed() time.Duration { return w.readAt(time.Now()) }

func (w *Stopwatch) readAt(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	passed := now.Sub(w.lastRead)
	if passed > maxCountedGap {
		passed = stopwatchTick
	}
	if passed > 0 { // passed is negative if a concurrent caller with a later timestamp got the lock first
		w.countedTime += passed
		w.lastRead = now
	}
	return w.countedTime
}

// Sleep waits for d in real time. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
