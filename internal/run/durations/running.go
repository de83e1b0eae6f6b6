package durations

import (
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/runner"
)

// Running tracks the checks that are running. It divides elapsed time equally among concurrent checks. The zero value is ready to use.
type Running struct {
	// Activities has the running checks by display name.
	Activities map[string]*runner.Activity

	checks map[string]*runningCheck
	// timeShare is the sum, until the time in updated, of each interval divided by the number of checks that ran in it.
	timeShare time.Duration
	updated   time.Time
}

type runningCheck struct {
	timeShare, expected time.Duration
	// first and last are the first and the latest progress report of the check's current counter. firstAt is when first arrived.
	first, last check.Step
	firstAt     time.Time
	reports     int
}

// minReportsForRate is how many progress reports a check must send before its rate is trusted, because single steps vary widely in length.
const minReportsForRate = 10

// projectedTimeLeft returns how long the check needs to finish its remaining steps at its rate so far, or 0 if that is unknown.
func (c *runningCheck) projectedTimeLeft(now time.Time) time.Duration {
	if c.reports < minReportsForRate || c.last.Done == c.first.Done {
		return 0
	}
	return time.Duration(float64(now.Sub(c.firstAt)) * float64(max(0, c.last.Total-c.last.Done)) / float64(c.last.Done-c.first.Done))
}

// Start records that a check has started. expected is the time that it should add to its cluster's run.
func (r *Running) Start(name string, expected time.Duration, now time.Time) {
	if r.Activities == nil {
		r.Activities, r.checks = map[string]*runner.Activity{}, map[string]*runningCheck{}
	}
	r.updateTimeShare(now)
	r.Activities[name], r.checks[name] = &runner.Activity{Started: now}, &runningCheck{timeShare: r.timeShare, expected: expected}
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
	r.updateTimeShare(now)
	delete(r.Activities, name)
	delete(r.checks, name)
}

func (r *Running) updateTimeShare(now time.Time) {
	if len(r.checks) > 0 {
		r.timeShare += now.Sub(r.updated) / time.Duration(len(r.checks))
	}
	r.updated = now
}

// TimeLeft estimates the time left in a run. remaining and done are the predicted times of the unfinished and the finished checks, and spent is the
// actual time so far. The estimate is remaining, scaled by the pace: roughly spent/done.
//
// A check that reports steady progress is projected from its rate instead, and is left out of the pace. Otherwise a slow check would inflate the
// estimate for all others. The result is never less than any running check's projected time or announced wait.
func TimeLeft(remaining, done, spent time.Duration, now time.Time, clusters ...*Running) time.Duration {
	const prior = 5 * time.Minute // damps the pace early in the run, when checks are slow because they also start pods
	var counted, longest time.Duration
	for _, r := range clusters {
		r.updateTimeShare(now)
		for name, c := range r.checks {
			used, own := r.timeShare-c.timeShare, c.projectedTimeLeft(now)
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
