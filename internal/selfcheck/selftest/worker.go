package selftest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/model/consulted"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// seed is the random seed of every job. It is fixed so that scorecards are reproducible.
const seed = 1

// RunID is part of every job's namespace names. It is fixed, so that failure messages can be compared with golden files.
const RunID = "golden"

// Work reads jobs as JSON, runs them one after another, and writes the outcome of each as JSON. It may be called once per process.
func Work(ctx context.Context, in io.Reader, out io.Writer) (err error) {
	var jobs []job
	if err := json.NewDecoder(in).Decode(&jobs); err != nil {
		return fmt.Errorf("read self-test jobs: %w", err)
	}
	running, turns, next := make([]*runningJob, len(jobs)), make([]runner.Turn, len(jobs)), 0
	finishBefore := func(i int) {
		for ; next < i && ctx.Err() == nil; next++ {
			err = cmp.Or(err, running[next].finish(ctx, out))
		}
	}
	for i := range jobs {
		if running[i], err = prepareJob(&jobs[i]); err != nil {
			return err
		}
		turns[i] = running[i].runnerTurn
		turns[i].Sink = func(e result.Event) {
			finishBefore(i)
			running[i].recordEvent(e)
		}
	}
	if len(turns) > 0 {
		runner.InTurn(ctx, turns)
	}
	finishBefore(len(jobs))
	return err
}

type runningJob struct {
	jobOutcome
	stopWhen      *stopCondition
	runnerTurn    runner.Turn
	faultCoverage *fault.Reach
}

// prepareJob builds the reference for a job. The reference starts lazily, when the first check uses it.
func prepareJob(j *job) (*runningJob, error) {
	faults, err := fault.Parse(j.Faults...)
	without, unknown := absent.Parse(j.Without...)
	if err = errors.Join(err, unknown); err != nil {
		return nil, err
	}
	w := &runningJob{stopWhen: j.Until, jobOutcome: jobOutcome{Readers: map[spec.Declarable][]string{}, Reach: map[string][]string{}}}
	if j.Record {
		w.faultCoverage = fault.NewReach()
		faults = faults.RecordedBy(w.faultCoverage)
	}
	var c candidate.Candidate
	o := reference.Options{Faults: faults, Absent: without, Lacks: j.Lacks, Behaviors: j.Behaviors, Apart: true, Seed: seed}
	selection := runner.Selection{Features: j.Features, Profiles: j.Profiles, Slow: j.Slow}
	switch {
	case j.Setup != nil:
		selection = j.Setup.selection()
		c, err = j.Setup.Imitate(o)
	case j.AnotherProxy:
		c, err = newUndeclaredProxy(o, &selection)
	default:
		c, err = reference.New(o)
	}
	if err != nil {
		return nil, err
	}
	w.Run.Candidate = c.Describe()
	if len(j.Profiles) > 0 {
		w.Run.Selection = &report.Selection{Profiles: j.Profiles, Slow: j.Slow}
	}
	if j.Setup != nil {
		w.Run, err = j.Setup.runMetadata(w.Run.Candidate)
	} else if j.Baseline != nil {
		w.Run.Expectations = *j.Baseline
	}
	selection.KnownBugs = w.Run.KnownBugs()
	w.runnerTurn = runner.Turn{
		Options: runner.Options{Selection: selection, Candidate: overriddenDeclarations{c, j.Declared}, RunID: RunID, Seed: seed, Version: buildversion.String()},
		Take:    func() bool { return !w.Caught },
	}
	if j.Only != nil {
		w.runnerTurn.Only, w.runnerTurn.Priorities = map[string]bool{}, map[string]int{}
		for i, name := range j.Only {
			w.runnerTurn.Only[name], w.runnerTurn.Priorities[name] = true, -i
		}
	}
	return w, err
}

func (w *runningJob) recordEvent(e result.Event) {
	running := e.DisplayName()
	if e.Result != nil {
		for _, d := range consulted.Take() {
			w.Readers[d] = append(w.Readers[d], running)
		}
		running, w.Results, w.Caught = fault.Outside, append(w.Results, *e.Result), w.stopWhen != nil && w.stopWhen.isMetBy(e.Result, &w.Run)
	}
	if w.faultCoverage != nil {
		w.faultCoverage.Begin(running)
	}
}

func (w *runningJob) finish(ctx context.Context, out io.Writer) error {
	if w.faultCoverage != nil {
		for _, f := range fault.All() {
			w.Reach[f.Name] = w.faultCoverage.Checks(f)
		}
	}
	err := json.NewEncoder(out).Encode(&w.jobOutcome)
	w.Results = nil
	return errors.Join(err, w.runnerTurn.Candidate.Close(ctx))
}
