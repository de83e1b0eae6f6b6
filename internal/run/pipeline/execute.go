package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/milestones"
)

// ErrFailFast is the cause of a run that stopped at its first failure.
var ErrFailFast = errors.New("a check failed (--fail-fast)")

// execution collects the results of a run as they arrive.
type execution struct {
	*Plan
	folder   *report.Folder
	progress *runner.Progress
	runnable map[string]bool // the checks that the progress counts; the others are skipped at once
	live     *report.Live
	log      report.Log
	stop     context.CancelCauseFunc

	mu         sync.Mutex
	outlook    *outlook // nil unless the target is Scheduled
	milestones milestones.Log
	results    []check.Result
	failed     []spec.ID // the MUSTs that have failed without a known deviation
	ended      []report.EndedProgram
	leaked     candidate.Residue // what workers leaked in their own copies of the implementation
	saveErr    error             // errors from saving results
}

// execute runs the checks and builds their report.
func (p *Plan) execute(ctx context.Context, t *Target, run report.Run, folder *report.Folder) (*report.Report, error) {
	p.announce(&run)
	if folder != nil {
		err := folder.Begin(&run)
		for i := range p.kept {
			err = cmp.Or(err, folder.Add(&p.kept[i]))
		}
		if err != nil {
			return nil, err
		}
	}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	progressOut := p.Out
	if p.OnProgress != nil {
		progressOut = io.Discard
	}
	runnable := p.Runnable(&run.Candidate)
	e := &execution{
		Plan: p, folder: folder, stop: stop, live: report.NewLive(run), log: report.Log{Palette: p.Palette, ShowKnownDeviations: p.ShowKnown, Brief: run.Candidate.Simulated() || p.FailFast || p.Checks == 1},
		progress: runner.NewProgress(progressOut, p.Terminal, runnable.Runs()), runnable: namesOf(runnable),
	}
	o := runner.Options{
		Selection: p.Selection, Candidate: described{t.Candidate, run.Candidate}, RunID: runner.NewRunID(), Seed: p.Seed, Version: run.SuiteVersion,
		Parallel: p.workers(t.Workers), Outlives: t.Outlives, SecondAttempt: !p.InProcess && len(run.Candidate.Faults) == 0,
		Replica: t.Replica, Leaked: e.addLeaked,
		Sink: e.record, Supervisor: t.Supervisor, Unexplained: func(err error) { e.componentFailed("a shared component", err) },
	}
	o.Beside, o.ExpectedToFail = t.Shared, run.Expectations.Failing(p.Declarations, &run.Candidate)
	o.KnownDeviations, o.KnownSymptoms = run.Expectations.Known(&run.Candidate, run.Started), run.Expectations.Symptoms(&run.Candidate)
	o.KnownBugs = run.Expectations.KnownBugs(&run.Candidate, run.Started)
	o.ReportSteps = true
	if turns := (runnable.Runs() + o.Parallel - 1) / o.Parallel; turns > 1 { // checks that wait for a worker share the time
		o.Explore /= time.Duration(turns)
	}
	if p.Earlier != nil {
		o.Attempts = p.Earlier.UnknownAttempts()
	}
	if !run.Candidate.Simulated() { // no check waits on the reference, and results should not depend on their order
		o.Failed = e.failedSoFar
	}
	if t.Scheduled {
		e.outlook = newOutlook(p.Selection, &run)
		if p.Quick == nil && !p.Essential { // those runs start their longest waits at once
			o.First = e.outlook.first()
		}
		o.Priorities = e.outlook.priorities(&o, t.SpareNodes)
		if !p.Part && p.Earlier == nil { // otherwise this process sees only some of the results
			e.milestones = milestones.New(e.outlook.items)
		}
		e.startEstimating(running)
	}
	stopMonitors := e.monitor(running, t.Monitors)
	err := runner.Run(running, o)
	stopMonitors()
	e.progress.Stop()

	e.mu.Lock()
	defer e.mu.Unlock()
	run.Duration, run.Ended = time.Since(run.Started), append(run.Ended, e.ended...)
	if t.Annotate != nil {
		t.Annotate(&run)
	}
	// A run that already had all its results when it was stopped is complete.
	incomplete := len(e.results) < p.Checks || slices.ContainsFunc(e.results, func(r check.Result) bool { return r.Interrupted() })
	run.Interrupted = incomplete && (running.Err() != nil || len(e.ended) > 0)
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(p.Out, "interrupted: reporting the results so far")
	case run.Interrupted && running.Err() != nil:
		fmt.Fprintf(p.Out, "stopped early: %v\n", context.Cause(running))
	}
	if run.Interrupted {
		t.stoppedRun = o.RunID
	} else if run.Residue = t.close(o.RunID); run.Residue != nil && t.Replica != nil {
		*run.Residue = run.Residue.And(e.leaked)
	}
	result := report.Build(run, append(p.kept, e.results...))
	if err == nil && result.NotRun > 0 && !run.Interrupted {
		err = fmt.Errorf("%d of %d checks gave no result: a worker died", result.NotRun, p.Checks)
	}
	return result, errors.Join(err, e.saveErr)
}

func (p *Plan) announce(run *report.Run) {
	more := ""
	if p.Shard.Of > 0 {
		more = ", shard " + p.Shard.String()
	}
	if !p.Part {
		noun := "checks"
		if p.Checks == 1 {
			noun = "check"
		}
		if n := p.Runnable(&run.Candidate).Runs(); n < p.Checks && !run.Candidate.Simulated() {
			more += fmt.Sprintf("; %d can run here", n)
		}
		fmt.Fprintf(p.Out, "%s: %d %s, suite %s, seed %d%s\n", Title(&run.Candidate, p.Submitter), p.Checks, noun, run.SuiteVersion, p.Seed, more)
		p.suggestNarrowerFocus()
	}
	if len(p.otherRanges) > 0 {
		fmt.Fprintf(p.Out, "skipped because they need a different --service-cidr: %s\n", joinIDs(p.otherRanges))
	}
	if p.OnStart != nil {
		p.OnStart(p.Checks)
	}
}

// Title names an implementation and its tier.
func Title(what *candidate.Description, submitter *report.Submitter) string {
	return fmt.Sprintf("%s (tier %s)", report.TitleOf(what, submitter), what.Tier)
}

func (p *Plan) workers(tierDefault int) int {
	wanted := cmp.Or(p.Parallel, tierDefault, 1)
	if most := max(16, 8*runtime.NumCPU()); wanted > most {
		fmt.Fprintf(p.Out, "using %d workers instead of %d (limited by CPU count)\n", most, wanted)
		wanted = most
	}
	return min(wanted, p.Checks)
}

func (e *execution) record(event check.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.runnable[event.Check] {
		e.progress.Event(event)
	}
	if e.outlook != nil {
		e.outlook.track(event)
	}
	if e.OnProgress != nil {
		e.OnProgress(event)
	}
	var text strings.Builder
	if event.Postponed != "" {
		e.log.Postpone(&text, event.Titled(), event.Postponed)
	}
	if r := event.Result; r != nil {
		e.results = append(e.results, *r)
		if e.folder != nil {
			e.saveErr = errors.Join(e.saveErr, e.folder.Add(r))
		}
		if !r.Interrupted() {
			e.publish(&text, e.live.Judge(*r))
			if e.outlook != nil {
				e.outlook.add(r)
			}
		}
	}
	if text.Len() > 0 {
		e.print(text.String())
	}
}

// print writes lines without disturbing the display of progress.
func (e *execution) print(text string) {
	if e.OnProgress != nil {
		fmt.Fprint(e.Out, text)
		return
	}
	e.progress.Println(text)
}

func (e *execution) addLeaked(r candidate.Residue) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.leaked = e.leaked.And(r)
}

func (e *execution) publish(w io.Writer, verdict *report.CheckVerdict) {
	if verdict.KnownDeviation != nil && e.runnable[verdict.Check] {
		e.progress.Known()
	}
	e.log.Write(w, verdict)
	fmt.Fprint(w, e.milestones.Add(milestones.ResultOf(verdict)))
	if e.OnVerdict != nil {
		e.OnVerdict(verdict)
	}
	e.failed = append(e.failed, verdict.BrokenMusts()...)
	if e.FailFast && verdict.Effect == check.NonConformant && !e.live.Provisional(verdict) {
		e.stop(ErrFailFast)
	}
}

func (e *execution) failedSoFar() []spec.ID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(e.failed)))
}

func (e *execution) monitor(ctx context.Context, monitors []Monitor) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	for _, m := range monitors {
		watching.Go(func() {
			if err := m.Watch(ctx); err != nil && ctx.Err() == nil {
				e.componentFailed(m.Name, fmt.Errorf("%w; running at the time: %s", err, cmp.Or(strings.Join(e.progress.Running(), "; "), "no check")))
				e.stop(err)
			}
		})
	}
	return func() {
		cancel()
		watching.Wait()
	}
}

// componentFailed records a failure that no check accounts for. The run can then no longer pass.
func (e *execution) componentFailed(name string, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = append(e.ended, report.EndedProgram{Program: name, How: err.Error()})
	e.print(fmt.Sprintf("%s%s failed%s: %v\n", e.Palette.Red, name, e.Palette.Reset, err))
}
