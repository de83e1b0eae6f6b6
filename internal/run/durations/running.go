package durations

import (
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/runner"
)

// Running tracks the checks that are running. It divides elapsed time equally among concurrent checks. The zero value is ready to use.
type Running struct {
	// Activities holds the running checks, keyed by display name.
	Activities map[string]*runner.Activity

	checks map[string]*runningCheck
	// timeShare is the elapsed time up to updatedAt, with each interval divided by the number of checks that were running in it.
	timeShare time.Duration
	updatedAt time.Time
}

type runningCheck struct {
	timeShare, expectedTime time.Duration
	// firstStep and lastStep are the first and latest progress reports of the check's current counter. firstStepAt is when firstStep arrived.
	firstStep, lastStep check.Step
	firstStepAt         time.Time
	reportCount         int
}

// minReportsForRate is how many progress reports a check must send before its rate is trusted, because single steps vary widely in length.
const minReportsForRate = 10

// projectedTimeLeft returns how long the check needs to finish its remaining steps at its rate so far, or 0 if that is unknown.
func (c *runningCheck) projectedTimeLeft(now time.Time) time.Duration {
	if c.reportCount < minReportsForRate || c.lastStep.Done == c.firstStep.Done {
		return 0
	}
	return time.Duration(float64(now.Sub(c.firstStepAt)) * float64(max(0, c.lastStep.Total-c.lastStep.Done)) / float64(c.lastStep.Done-c.firstStep.Done))
}

// Start records that a check has started. expected is the time that it should add to its cluster's run.
func (r *Running) Start(name string, expected time.Duration, now time.Time) {
	if r.Activities == nil {
		r.Activities, r.checks = map[string]*runner.Activity{}, map[string]*runningCheck{}
	}
	r.updateTimeShare(now)
	r.Activities[name], r.checks[name] = &runner.Activity{Started: now}, &runningCheck{timeShare: r.timeShare, expectedTime: expected}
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
	if s.Total != c.lastStep.Total || s.Unit != c.lastStep.Unit || s.Done < c.lastStep.Done {
		c.firstStep, c.firstStepAt, c.reportCount = s, now, 0
	}
	c.lastStep, c.reportCount = s, c.reportCount+1
}

// Stop records that a check has ended.
func (r *Running) Stop(name string, now time.Time) {
	r.updateTimeShare(now)
	delete(r.Activities, name)
	delete(r.checks, name)
}

func (r *Running) updateTimeShare(now time.Time) {
	if len(r.checks) > 0 {
		r.timeShare += now.Sub(r.updatedAt) / time.Duration(len(r.checks))
	}
	r.updatedAt = now
}

// TimeLeft estimates the time left in a run. The parameters remaining and done are the predicted times of the unfinished and finished checks.
// The parameter spent is the actual time so far. The estimate is remaining * pace, where the pace is roughly spent / done.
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
				remaining, spent, counted = remaining-c.expectedTime, max(0, spent-used), counted+own/time.Duration(len(r.checks))
			} else {
				remaining, done = remaining-min(used, c.expectedTime), done+min(used, c.expectedTime)
			}
		}
	}
	pace := float64(spent+prior) / float64(done+prior)
	return max(longest, counted+time.Duration(float64(max(0, remaining))*pace))
}
