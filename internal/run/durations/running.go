package durations

import (
	"time"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// Running tracks the checks that are running. It divides elapsed time equally among concurrent checks. The zero value is ready to use.
type Running struct {
	// Activities holds the running checks, keyed by display name.
	Activities map[string]*runner.Activity

	checks map[string]*runningCheck
	// timePerCheck is a running total, current as of updatedAt, of the time charged to each check: with n checks running, 1/n of the elapsed time.
	timePerCheck time.Duration
	updatedAt    time.Time
}

type runningCheck struct {
	timePerCheckAtStart, expectedTime time.Duration
	// firstStep and lastStep are the first and latest progress reports since the check's step count last restarted. firstStepAt is when firstStep arrived.
	firstStep, lastStep result.Step
	firstStepAt         time.Time
	progressReportCount int
}

// minReportsForRate is how many progress reports a check must send before its rate is trusted, because single steps vary widely in length.
const minReportsForRate = 10

// projectedTimeLeft returns how long the check needs to finish its remaining steps at its rate so far, or 0 if that is unknown.
func (c *runningCheck) projectedTimeLeft(now time.Time) time.Duration {
	if c.progressReportCount < minReportsForRate || c.lastStep.Done == c.firstStep.Done {
		return 0
	}
	return time.Duration(float64(now.Sub(c.firstStepAt)) * float64(max(0, c.lastStep.Total-c.lastStep.Done)) / float64(c.lastStep.Done-c.firstStep.Done))
}

// Start records that a check has started. The parameter expected is how much longer the check should make its cluster's run.
func (r *Running) Start(name string, expected time.Duration, now time.Time) {
	if r.Activities == nil {
		r.Activities, r.checks = map[string]*runner.Activity{}, map[string]*runningCheck{}
	}
	r.updateTimePerCheck(now)
	r.Activities[name], r.checks[name] = &runner.Activity{Started: now}, &runningCheck{timePerCheckAtStart: r.timePerCheck, expectedTime: expected}
}

// Step records the progress of a running check.
func (r *Running) Step(name string, s result.Step, now time.Time) {
	c := r.checks[name]
	if c == nil {
		return
	}
	r.Activities[name].Note(s, now)
	if s.Wait > 0 {
		return
	}
	if s.Total != c.lastStep.Total || s.Done < c.lastStep.Done { // not the unit, which a search varies to say what it has covered
		c.firstStep, c.firstStepAt, c.progressReportCount = s, now, 0
	}
	c.lastStep, c.progressReportCount = s, c.progressReportCount+1
}

// Stop records that a check has ended.
func (r *Running) Stop(name string, now time.Time) {
	r.updateTimePerCheck(now)
	delete(r.Activities, name)
	delete(r.checks, name)
}

func (r *Running) updateTimePerCheck(now time.Time) {
	if len(r.checks) > 0 {
		r.timePerCheck += now.Sub(r.updatedAt) / time.Duration(len(r.checks))
	}
	r.updatedAt = now
}

// TimeLeft estimates the time left in a run. The parameters remaining and done are the predicted times of the unfinished and finished checks.
// The parameter spent is the actual time so far. The estimate is remaining * pace, where the pace is roughly spent / done.
//
// For a check that reports steady progress, the time left is projected from its own rate instead. It does not count toward the pace, or one
// slow check would inflate the estimate for all others. The result is never less than any running check's projected time or announced wait.
func TimeLeft(remaining, done, spent time.Duration, now time.Time, clusters ...*Running) time.Duration {
	// prior damps the pace early in the run, when checks are slow because they also start pods.
	prior := min(5*time.Minute, time.Second+(remaining+done)/10)
	var counted, longest time.Duration
	for _, r := range clusters {
		r.updateTimePerCheck(now)
		for name, c := range r.checks {
			used, own := r.timePerCheck-c.timePerCheckAtStart, c.projectedTimeLeft(now)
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
