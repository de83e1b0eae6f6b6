package durations

import (
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/runner"
)

// Running tracks the checks that have no result yet. Checks that run together share the time equally. The zero value is ready to use.
type Running struct {
	// Activities has the running checks by display name.
	Activities map[string]*runner.Activity

	checks map[string]*started
	// share is the time charged up to updated to a check that had been running from the beginning.
	share   time.Duration
	updated time.Time
}

type started struct {
	share, expected time.Duration
	// first and last are progress reports of the same counter, and firstAt is the time of first.
	first, last check.Step
	firstAt     time.Time
	reports     int
}

// steadyReports is the number of progress reports needed before their rate is trusted. A few steps can differ widely in length.
const steadyReports = 10

// projected returns the time until the check's counter completes at its rate so far, or 0 if that is unknown.
func (c *started) projected(now time.Time) time.Duration {
	if c.reports < steadyReports || c.last.Done == c.first.Done {
		return 0
	}
	return time.Duration(float64(now.Sub(c.firstAt)) * float64(max(0, c.last.Total-c.last.Done)) / float64(c.last.Done-c.first.Done))
}

// Start records that a check has started. expected is the time that it should add to its cluster's run.
func (r *Running) Start(name string, expected time.Duration, now time.Time) {
	if r.Activities == nil {
		r.Activities, r.checks = map[string]*runner.Activity{}, map[string]*started{}
	}
	r.advance(now)
	r.Activities[name], r.checks[name] = &runner.Activity{Started: now}, &started{share: r.share, expected: expected}
}

// Step records the progress of a running check.
func (r *Running) Step(name string, s check.Step, now time.Time) {
	c := r.checks[name]
	if c == nil {
		return
	}
	r.Activities[name].Note(s, now)
	if s.Wait > 0 {
		return
	}
	if s.Total != c.last.Total || s.Unit != c.last.Unit || s.Done < c.last.Done {
		c.first, c.firstAt, c.reports = s, now, 0
	}
	c.last, c.reports = s, c.reports+1
}

// Stop records that a check has ended.
func (r *Running) Stop(name string, now time.Time) {
	r.advance(now)
	delete(r.Activities, name)
	delete(r.checks, name)
}

func (r *Running) advance(now time.Time) {
	if len(r.checks) > 0 {
		r.share += now.Sub(r.updated) / time.Duration(len(r.checks))
	}
	r.updated = now
}

// TimeLeft scales the expected time of the remaining checks, which include the running ones, by the pace so far: checks that were
// expected to take done have taken spent.
//
// A check with a steady count is timed by its own rate, and does not affect the pace meanwhile. Otherwise a slow one would
// raise the estimate for the others about as fast as time passes. The run also lasts at least as long as each count and wait.
func TimeLeft(remaining, done, spent time.Duration, now time.Time, clusters ...*Running) time.Duration {
	const prior = 5 * time.Minute // the weight of the records against the observed pace: the first checks also start the pods
	var counted, longest time.Duration
	for _, r := range clusters {
		r.advance(now)
		for name, c := range r.checks {
			used, own := r.share-c.share, c.projected(now)
			longest = max(longest, own, r.Activities[name].WaitLeft(now))
			if own > 0 {
				remaining, spent, counted = remaining-c.expected, max(0, spent-used), counted+own/time.Duration(len(r.checks))
			} else {
				remaining, done = remaining-min(used, c.expected), done+min(used, c.expected)
			}
		}
	}
	pace := float64(spent+prior) / float64(done+prior)
	return max(longest, counted+time.Duration(float64(max(0, remaining))*pace))
}
