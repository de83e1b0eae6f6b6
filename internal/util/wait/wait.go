// Package wait decides whether an eventually consistent system has reached the expected state. Traffic, DNS and API objects
// all use it.
//
// Until the deadline, a system may alternate between its old and its new state any number of times. Only a wrong sample that
// is taken at or after the deadline is a failure. A pass takes enough correct samples in a row to rule out a wrong replica.
package wait

import (
	"cmp"
	"math"
	"time"
)

// ErrorRate bounds the probability that a whole wait overlooks a wrong replica.
const ErrorRate = 1e-9

// Clock is the time of the system under test, which may be virtual.
type Clock interface {
	// Elapsed is the time since the wait began.
	Elapsed() time.Duration
	Sleep(time.Duration)
}

// Wait describes one wait. Its functions are optional.
type Wait struct {
	Limit time.Duration
	// Interval is the first pause. Pauses double up to ten intervals or a tenth of the time waited, and never exceed a MaxPause.
	Interval, MaxPause time.Duration

	// Confirm takes further samples after a correct one, and reports whether all were correct. The count is chosen to
	// find one wrong replica among Replicas that answer equally often.
	Confirm  func(samples int) bool
	Replicas int

	// Known reports whether the last sample shows only a failure that is already known. That ends the wait, but not before a quarter
	// of the limit.
	Known func() bool
	// Extend is called before the wait fails, with the limit that has passed. It returns further time, or 0.
	Extend func(limit time.Duration) time.Duration
}

// Result is how a wait ended.
type Result struct {
	Met bool
	// Took is when the system was first seen in the state that it then kept.
	Took time.Duration
	// Limit is the time limit that applied, without extensions.
	Limit time.Duration
	// Relapses counts the correct samples that could not be confirmed.
	Relapses int
}

// Until takes samples until one is correct and confirmed, or the time is up. If decisive is set, a wrong sample may end the wait,
// so sample must take no shortcuts.
func (w *Wait) Until(clock Clock, sample func(decisive bool) bool) (r Result) {
	deadline, pause := w.Limit, w.Interval
	if w.Known != nil {
		deadline /= 4
	}
	for {
		began := clock.Elapsed()
		r.Limit = w.Limit
		if sample(began >= deadline) {
			r.Took = clock.Elapsed()
			r.Met = w.Confirm == nil || w.Confirm(w.samples(r.Relapses+1))
			if r.Met {
				return r
			}
			r.Relapses++
		}
		if began >= deadline && (began >= w.Limit || w.Known()) {
			if began < w.Limit {
				r.Limit /= 4
			}
			var more time.Duration
			if w.Extend != nil {
				more = w.Extend(r.Limit)
			}
			if more <= 0 {
				return r
			}
			deadline = clock.Elapsed() + more
			continue
		}
		next, now := deadline, clock.Elapsed()
		if began >= deadline {
			next = w.Limit
		}
		clock.Sleep(max(0, min(pause, next-now)))
		pause = min(2*pause, max(10*w.Interval, now/10), cmp.Or(w.MaxPause, math.MaxInt64))
	}
}

// samples is the size of the k-th confirmation. Each may overlook a wrong replica with probability ErrorRate/(k(k+1)), and these
// add up to ErrorRate however long the wait lasts.
func (w *Wait) samples(k int) int {
	if w.Replicas < 2 {
		return 1
	}
	return int(math.Ceil(math.Log(ErrorRate/float64(k*(k+1))) / math.Log1p(-1/float64(w.Replicas))))
}
