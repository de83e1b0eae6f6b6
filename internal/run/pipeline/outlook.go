package pipeline

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// runSchedule tracks a run's checks against their recorded durations, to choose which checks start first and to estimate the time left.
type runSchedule struct {
	items           []durations.Item // the checks that can run
	began           time.Time        // when setup ended; setup time is left out of the estimate
	pending         map[string]durations.Item
	running         durations.Running
	remaining, done time.Duration
}

func newRunSchedule(s runner.Selection, run *report.Run) *runSchedule {
	o := &runSchedule{began: time.Now(), pending: map[string]durations.Item{}}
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
			o.pending[item.Key()], o.remaining = item, o.remaining+item.Time
		}
	}
	return o
}

// keysToFinishFirst returns the checks that must finish before the others start, or nil if they make up most of the run anyway. It leaves out
// traffic checks, because the other workers would be idle while the longest of those finishes.
func (o *runSchedule) keysToFinishFirst() (keys []string) {
	var together time.Duration
	for key, item := range o.pending {
		if item.First && !item.Traffic {
			keys, together = append(keys, key), together+item.Time
		}
	}
	if together > o.remaining/2 {
		return nil
	}
	return keys
}

// priorities returns the start priority, by key, of each check that is not in run.First.
func (o *runSchedule) priorities(run *runner.Options, spareNodes int) map[string]int {
	rest := slices.DeleteFunc(slices.Clone(o.items), func(i durations.Item) bool { return slices.Contains(run.First, i.Key()) })
	var own []string // checks mainly about a --focus requirement, as opposed to generated checks that also cover it
	for _, i := range rest {
		if slices.Contains(run.Focus, string(i.Requirements[0])) {
			own = append(own, i.Name)
		}
	}
	if own == nil {
		own = durations.FirstPass()
	}
	return durations.Order{FirstPass: own, Workers: run.Parallel, SpareNodes: spareNodes, Seed: run.Seed, ExpectedToFail: run.ExpectedToFail}.Priorities(rest)
}

// track records that a check has started, made progress or stopped.
func (o *runSchedule) track(e check.Event) {
	switch {
	case e.Step != nil:
		o.running.Step(e.Titled(), *e.Step, time.Now())
	case e.Result == nil && e.Postponed == "":
		o.running.Start(e.Titled(), o.pending[e.DisplayName()].Time, time.Now())
	default:
		o.running.Stop(e.Titled(), time.Now())
	}
}

// add moves a finished check from the remaining time to the completed time.
func (o *runSchedule) add(last *check.Result) {
	key := check.DisplayName(last.Check, last.ServiceCIDR)
	item := o.pending[key]
	delete(o.pending, key)
	o.remaining -= item.Time
	if last.Verdict != check.NotJudged && last.Verdict != check.NotApplicable { // skipped checks say nothing about the speed of the run
		o.done += item.Time
	}
}

func (o *runSchedule) timeLeft() time.Duration {
	return durations.TimeLeft(o.remaining, o.done, time.Since(o.began), time.Now(), &o.running)
}
