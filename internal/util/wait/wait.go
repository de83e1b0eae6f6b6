// Package wait polls an eventually consistent system until it reaches the expected state. Checks use it for traffic, DNS and API objects.
//
// Until the deadline, a system may alternate between its old and its new state any number of times. Only a wrong sample that is taken at or after the deadline
// is a failure. A wait succeeds after enough correct samples in a row to make it unlikely that any replica still gives the wrong result.
package wait

import (
	"cmp"
	"math"
	"time"
)

// ErrorRate is the highest probability with which a wait may succeed although one replica of the system still gives the wrong result.
const ErrorRate = 1e-9

// Clock is the time of the system under test, which may be virtual.
type Clock interface {
	// Elapsed is the time since the wait began.
	Elapsed() time.Duration
	Sleep(time.Duration)
}

// Wait configures polling for an expected state, for up to Limit. Its function fields are optional.
type Wait struct {
	Limit time.Duration
	// Interval is the first pause between samples. Each later pause is twice as long, up to the larger of 10*Interval and a tenth of the
	// time waited so far. No pause exceeds MaxPause, if that is set.
	Interval, MaxPause time.Duration

	// Confirm is called after a correct sample. It takes the given number of further samples, and reports whether all were correct. Replicas is the
	// number of replicas that may respond. Wait asks for enough samples to find one wrong replica, assuming that all respond equally often.
	Confirm  func(samples int) bool
	Replicas int

	// Known reports whether the last sample is wrong only because of a bug that is already known. If so, the wait fails early, once a quarter of Limit has
	// passed.
	Known func() bool
	// Extend is called with the expired limit just before the wait fails. It returns how much longer to wait, or 0 to give up.
	Extend func(limit time.Duration) time.Duration
}

// Result describes how a wait ended.
type Result struct {
	Met bool
	// Took is the time from the start of the wait to the last correct sample. The extra samples that Confirm takes are not counted.
	Took time.Duration
	// Limit is the time limit that applied, without extensions.
	Limit time.Duration
	// Relapses counts how often a correct sample was followed by a wrong sample during Confirm.
	Relapses int
}

// Until polls until takeSample returns true and Confirm agrees, or the time is up. It passes decisive == true to takeSample if a wrong result
// could fail the wait. takeSample must then take a full sample, without shortcuts.
func (w *Wait) Until(clock Clock, takeSample func(decisive bool) bool) (r Result) {
	deadline, pause := w.Limit, w.Interval
	if w.Known != nil {
		deadline /= 4
	}
	for {
		began := clock.Elapsed()
		r.Limit = w.Limit
		if takeSample(began >= deadline) {
			r.Took = clock.Elapsed()
			r.Met = w.Confirm == nil || w.Confirm(w.ConfirmationSize(r.Relapses+1))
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

// ConfirmationSize returns the number of samples for the k-th call of Confirm. The chance that all of them miss one replica that gives the wrong result is at
// most ErrorRate/(k(k+1)). Summed over all k, these chances are at most ErrorRate, however long the wait lasts.
func (w *Wait) ConfirmationSize(k int) int {
	if w.Replicas < 2 {
		return 1
	}
	return int(math.Ceil(math.Log(ErrorRate/float64(k*(k+1))) / math.Log1p(-1/float64(w.Replicas))))
}
