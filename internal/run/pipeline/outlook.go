package pipeline

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// outlook tracks a cluster run against its schedule, to decide which checks start first and to estimate the time left.
type outlook struct {
	items           []durations.Item // the checks that can run
	began           time.Time        // after the preparations, which do not count towards the pace
	pending         map[string]durations.Item
	running         durations.Running
	remaining, done time.Duration
}

func newOutlook(s runner.Selection, run *report.Run) *outlook {
	o := &outlook{began: time.Now(), pending: map[string]durations.Item{}}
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

// first returns the checks to finish before the others start, or nil if they are most of the run anyway. Traffic checks
// only start early, because the workers would idle during the longest of them.
func (o *outlook) first() (keys []string) {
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

// priorities orders the checks that follow run.First.
func (o *outlook) priorities(run *runner.Options, spareNodes int) map[string]int {
	rest := slices.DeleteFunc(slices.Clone(o.items), func(i durations.Item) bool { return slices.Contains(run.First, i.Key()) })
	var own []string // --focus on a requirement also selects the generated checks that may come across it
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

// track notes the start, a step or the end of an attempt at a check.
func (o *outlook) track(e check.Event) {
	switch {
	case e.Step != nil:
		o.running.Step(e.Titled(), *e.Step, time.Now())
	case e.Result == nil && e.Postponed == "":
		o.running.Start(e.Titled(), o.pending[e.DisplayName()].Time, time.Now())
	default:
		o.running.Stop(e.Titled(), time.Now())
	}
}

// add records a result.
func (o *outlook) add(last *check.Result) {
	key := check.DisplayName(last.Check, last.ServiceCIDR)
	item := o.pending[key]
	delete(o.pending, key)
	o.remaining -= item.Time
	if last.Verdict != check.NotJudged && last.Verdict != check.NotApplicable { // skipped checks do not count towards the pace
		o.done += item.Time
	}
}

func (o *outlook) timeLeft() time.Duration {
	return durations.TimeLeft(o.remaining, o.done, time.Since(o.began), time.Now(), &o.running)
}
