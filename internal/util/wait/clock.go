package wait

import (
	"sync"
	"time"
)

// Virtual is a Clock on which only sleeping takes time.
type Virtual struct {
	// Advance moves the time of the system under test.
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

// Stopwatch is a Clock in real time. It stands still while this process is suspended or starved, because a system on the same machine
// then gets no time either.
type Stopwatch struct {
	sleep func(time.Duration)
	end   chan struct{}

	mu      sync.Mutex
	seen    time.Time // when it was last read
	counted time.Duration
}

const (
	// stopwatchTick is how often a Stopwatch reads itself.
	stopwatchTick = 100 * time.Millisecond
	// longestTick is the longest gap between two reads that counts in full.
	longestTick = time.Second
)

// StartStopwatch starts a Stopwatch that sleeps with the given function. The caller must stop it.
func StartStopwatch(sleep func(time.Duration)) *Stopwatch {
	w := &Stopwatch{sleep: sleep, seen: time.Now(), end: make(chan struct{})}
	go func() {
		ticker := time.NewTicker(stopwatchTick)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				w.Elapsed()
			case <-w.end:
				return
			}
		}
	}()
	return w
}

// Stop releases the stopwatch.
func (w *Stopwatch) Stop() { close(w.end) }

// Sleep implements Clock.
func (w *Stopwatch) Sleep(d time.Duration) { w.sleep(d) }

// Elapsed implements Clock.
func (w *Stopwatch) Elapsed() time.Duration { return w.read(time.Now()) }

func (w *Stopwatch) read(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	passed := now.Sub(w.seen)
	if passed > longestTick {
		passed = stopwatchTick
	}
	if passed > 0 { // another reader may have come later and read first
		w.counted += passed
		w.seen = now
	}
	return w.counted
}
