package pipeline

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// runSchedule tracks a run's checks against their recorded durations, to choose which checks start first and to estimate the time left.
type runSchedule struct {
	items                        []durations.Item // the checks that can run
	startedAt                    time.Time        // when setup ended; setup time is left out of the estimate
	pendingItems                 map[string]durations.Item
	running                      durations.Running
	remainingTime, completedTime time.Duration
}

func newRunSchedule(s runner.Selection, run *report.Run) *runSchedule {
	o := &runSchedule{startedAt: time.Now(), pendingItems: map[string]durations.Item{}}
	runnable := map[string]bool{}
	for _, d := range s.Runnable(&run.Candidate) {
		runnable[d.Name] = true
	}
	for _, item := range durations.Items(s) {
		if item.AloneWith(&run.Candidate) {
			item.Time, item.Serial = item.Alone, true
		}
		if runnable[item.Name] {
			o.items = append(o.items, item)
			o.pendingItems[item.Key()], o.remainingTime = item, o.remainingTime+item.Time
		}
	}
	return o
}

// checkKeysToFinishFirst returns the checks that must finish before the others start, or nil if they make up most of the run anyway. It leaves out
// traffic checks, because the other workers would be idle while the longest of those finishes.
func (s *runSchedule) checkKeysToFinishFirst() (keys []string) {
	var together time.Duration
	for key, item := range s.pendingItems {
		if item.First && !item.Traffic {
			keys, together = append(keys, key), together+item.Time
		}
	}
	if together > s.remainingTime/2 {
		return nil
	}
	return keys
}

// priorities maps the key of each check that is not in run.First to its start priority.
func (s *runSchedule) priorities(run *runner.Options, spareNodes int) map[string]int {
	rest := slices.DeleteFunc(slices.Clone(s.items), func(i durations.Item) bool { return slices.Contains(run.First, i.Key()) })
	var own []string // checks mainly about a --focus requirement, as opposed to generated checks that also cover it
	for _, i := range rest {
		if slices.Contains(run.Focus, string(i.Requirements[0])) {
			own = append(own, i.Name)
		}
	}
	if own == nil {
		own = quick.SmokeChecks()
	}
	var failing []string
	for _, i := range rest {
		if slices.ContainsFunc(run.KnownBugs, func(k bug.Known) bool { return k.ExpectedIn(i.Name, i.Requirements) }) {
			failing = append(failing, i.Name)
		}
	}
	return durations.Order{FirstPass: own, Workers: run.Parallel, SpareNodes: spareNodes, Seed: run.Seed, ExpectedToFail: failing}.Priorities(rest)
}

// trackEvent records that a check has started, made progress or stopped.
func (s *runSchedule) trackEvent(e result.Event) {
	switch {
	case e.Step != nil:
		s.running.Step(e.DisplayName(), *e.Step, time.Now())
	case e.Result == nil && e.Postponed == "":
		s.running.Start(e.DisplayName(), s.pendingItems[e.DisplayName()].Time, time.Now())
	default:
		s.running.Stop(e.DisplayName(), time.Now())
	}
}

func (s *runSchedule) markFinished(last *result.Result) {
	key := result.DisplayName(last.Check, last.ServiceCIDR)
	item := s.pendingItems[key]
	delete(s.pendingItems, key)
	s.remainingTime -= item.Time
	if last.Verdict != result.NotJudged && last.Verdict != result.NotApplicable { // skipped checks say nothing about the speed of the run
		s.completedTime += item.Time
	}
}

func (s *runSchedule) timeLeft() time.Duration {
	return durations.TimeLeft(s.remainingTime, s.completedTime, time.Since(s.startedAt), time.Now(), &s.running)
}
