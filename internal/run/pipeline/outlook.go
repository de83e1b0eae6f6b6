package pipeline

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// outlook follows a run on a cluster against its schedule: what is known of each behavior, and how much time is left.
type outlook struct {
	run             *report.Run
	began           time.Time // after the preparations, which say nothing about the pace
	pending         map[string]durations.Item
	running         durations.Running
	remaining, done time.Duration
}

func newOutlook(s runner.Selection, run *report.Run) *outlook {
	o := &outlook{run: run, began: time.Now(), pending: map[string]durations.Item{}}
	runnable := map[string]bool{}
	for _, d := range s.Runnable(&run.Candidate) {
		runnable[d.Name] = true
	}
	for _, item := range durations.Items(s) {
		if item.AloneWith(&run.Candidate) {
			item.Time = item.Alone
		}
		if runnable[item.Name] {
			o.pending[item.Key()], o.remaining = item, o.remaining+item.Time
		}
	}
	return o
}

// first returns the checks to run before the others, or nil if they are most of the run anyway.
func (o *outlook) first() (keys []string) {
	var together time.Duration
	for key, item := range o.pending {
		if item.First {
			keys, together = append(keys, key), together+item.Time
		}
	}
	if together > o.remaining/2 {
		return nil
	}
	return keys
}

// track notes the start or the end of an attempt at a check.
func (o *outlook) track(e check.Event) {
	if e.Result == nil && e.Postponed == "" {
		o.running.Start(e.Titled(), o.pending[e.DisplayName()].Time, time.Now())
	} else {
		o.running.Stop(e.Titled(), time.Now())
	}
}

// add notes the last of the results, and prints each behavior whose first checks it completes.
func (o *outlook) add(w io.Writer, results []check.Result) {
	last := &results[len(results)-1]
	key := check.DisplayName(last.Check, last.ServiceCIDR)
	item := o.pending[key]
	delete(o.pending, key)
	if o.remaining -= item.Time; last.Verdict != check.NotJudged && last.Verdict != check.NotApplicable { // those say nothing about the pace
		o.done += item.Time
	}
	for _, b := range spec.Behaviors() {
		defines := func(i durations.Item) bool {
			return i.First && slices.ContainsFunc(i.Requirements, func(id spec.ID) bool { return slices.Contains(b.DefinedBy, id) })
		}
		if !defines(item) || slices.ContainsFunc(slices.Collect(maps.Values(o.pending)), defines) {
			continue
		}
		if text := report.BehaviorSoFar(*o.run, results, b.Name); text != "" {
			fmt.Fprintln(w, "first result for", text)
		}
	}
}

func (o *outlook) timeLeft() time.Duration {
	return durations.TimeLeft(o.remaining, o.done, time.Since(o.began), o.running.Done(time.Now()))
}
