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
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/milestones"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// ErrFailFast is the cause of a run that stopped at its first failure.
var ErrFailFast = errors.New("a check failed (--fail-fast)")

// execution collects the results of a run as they arrive.
type execution struct {
	*Plan
	reportDir      *report.Folder
	progress       *runner.Progress
	runnableChecks map[string]bool // names of the checks that the progress display counts; the others are skipped at once
	liveReport     *report.Live
	log            report.Log
	stop           context.CancelCauseFunc

	mu               sync.Mutex
	schedule         *runSchedule // nil unless Target.Scheduled is true
	milestones       milestones.Log
	results          []result.Result
	interimResults   []result.Result // the latest result of each search that is still running
	failed           []spec.ID       // failed requirements, except known deviations
	failedComponents []report.EndedProgram
	leakedResources  environment.Residue // resources leaked in the workers' in-process copies of the implementation
	saveErr          error               // errors from saving results
}

// execute runs the checks and builds their report.
func (p *Plan) execute(ctx context.Context, t *Target, run report.Run, folder *report.Folder) (*report.Report, error) {
	p.KnownBugs = run.KnownBugs()
	p.printHeader(&run)
	if folder != nil {
		err := folder.Begin(&run)
		for i := range p.resumedResults {
			err = cmp.Or(err, folder.Add(&p.resumedResults[i]))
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
		Plan: p, reportDir: folder, stop: stop, liveReport: report.NewLive(run), log: report.Log{Palette: p.Palette, ShowKnownDeviations: p.ShowKnown, Brief: run.Candidate.Simulated() || p.FailFast || p.Checks == 1},
		progress: runner.NewProgress(progressOut, p.Terminal, runnable.Runs()), runnableChecks: checkNameSet(runnable),
	}
	o := runner.Options{
		Selection: p.Selection, Candidate: runner.Described{Candidate: t.Candidate, Description: run.Candidate},
		RunID: runner.NewRunID(), Seed: p.Seed, Version: run.SuiteVersion,
		Parallel: p.workerCount(t.Workers), Outlives: t.Outlives, SecondAttempt: !p.InProcess && len(run.Candidate.Faults) == 0,
		Replica: t.Replica, Leaked: e.recordLeakedResources,
		Sink: e.recordEvent, Supervisor: t.Supervisor, Unexplained: func(err error) { e.recordComponentFailure("a shared component", err) },
	}
	o.Beside = t.Shared
	o.ReportSteps, o.OnFailureOutput = true, p.OnFailureOutput
	if p.Earlier != nil {
		o.Attempts = p.Earlier.UnknownAttempts()
	}
	if !run.Candidate.Simulated() { // only on real clusters: the reference fails without waiting, and its results must not depend on check order
		o.Failed = e.failedSoFar
	}
	if t.Scheduled {
		e.schedule = newRunSchedule(p.Selection, &run)
		if p.Quick == nil && !p.Essential { // --quick and --essential runs start their longest checks first instead
			o.First = e.schedule.checkKeysToFinishFirst()
		}
		o.Priorities = e.schedule.priorities(&o, t.SpareNodes)
		if !p.Part && p.Earlier == nil { // the per-behavior status lines need all results, which a child process or a resumed run does not see
			e.milestones = milestones.New(e.schedule.items)
		}
		e.startEstimating(running)
	}
	stopMonitors := e.startMonitors(running, t.Monitors)
	err := runner.Run(running, o)
	stopMonitors()
	e.progress.Stop()

	e.mu.Lock()
	defer e.mu.Unlock()
	run.Duration, run.Ended = time.Since(run.Started), append(run.Ended, e.failedComponents...)
	if t.Annotate != nil {
		t.Annotate(&run)
	}
	// A stopped run counts as interrupted only if some results are missing or were cut short.
	incomplete := len(e.results) < p.Checks || slices.ContainsFunc(e.results, func(r result.Result) bool { return r.Interrupted() })
	run.Interrupted = incomplete && (running.Err() != nil || len(e.failedComponents) > 0)
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(p.Out, "interrupted: reporting the results so far")
	case run.Interrupted && running.Err() != nil:
		fmt.Fprintf(p.Out, "stopped early: %v\n", context.Cause(running))
	}
	if run.Interrupted {
		t.interruptedRunID = o.RunID
	} else {
		run.Residue = t.close(o.RunID)
		if run.Residue != nil && t.Replica != nil {
			*run.Residue = run.Residue.And(e.leakedResources)
		}
	}
	results := slices.Concat(p.resumedResults, e.results)
	if missing := run.Planned - len(results); err == nil && missing > 0 && !run.Interrupted {
		err = fmt.Errorf("%d of %d checks gave no result: a worker died", missing, p.Checks)
	} else if err != nil && running.Err() == nil { // so that the report does not pass where the process does not
		run.Ended = append(run.Ended, report.EndedProgram{Program: "a worker", How: err.Error()})
	}
	// A search keeps its findings even if its worker was stopped.
	return report.Build(run, append(results, e.interimResults...)), errors.Join(err, e.saveErr)
}

func (p *Plan) printHeader(run *report.Run) {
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
	if len(p.otherCIDRRequirements) > 0 {
		fmt.Fprintf(p.Out, "skipped because they need a different --service-cidr: %s\n", plaintext.List(p.otherCIDRRequirements))
	}
	if p.OnStart != nil {
		p.OnStart(p.Checks)
	}
}

// Title returns the name of an implementation followed by its tier, for printing.
func Title(what *candidate.Description, submitter *report.Submitter) string {
	return fmt.Sprintf("%s (tier %s)", report.TitleOf(what, submitter), what.Tier)
}

func (p *Plan) workerCount(tierDefault int) int {
	wanted := cmp.Or(p.Parallel, tierDefault, 1)
	if p.Explore > 0 && !p.InProcess { // a search that waited for another would get no time if the run is interrupted
		if p.Parallel > 0 && p.Parallel < p.Checks && !p.Part {
			fmt.Fprintf(p.Out, "using %d workers instead of %d (one for each search)\n", p.Checks, p.Parallel)
		}
		return p.Checks
	}
	if most := max(16, 8*runtime.NumCPU()); wanted > most {
		fmt.Fprintf(p.Out, "using %d workers instead of %d (limited by CPU count)\n", most, wanted)
		wanted = most
	}
	return min(wanted, p.Checks)
}

func (e *execution) recordEvent(event result.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.runnableChecks[event.Check] {
		e.progress.Event(event)
	}
	if e.schedule != nil {
		e.schedule.trackEvent(event)
	}
	if e.OnProgress != nil {
		e.OnProgress(event)
	}
	var text strings.Builder
	if event.Postponed != "" {
		e.log.Postpone(&text, event.DisplayName(), event.Postponed)
	}
	if event.Interim != nil || event.Result != nil {
		e.interimResults = slices.DeleteFunc(e.interimResults, func(r result.Result) bool { return r.Check == event.Check && r.ServiceCIDR == event.ServiceCIDR })
	}
	if r := event.Interim; r != nil {
		if e.interimResults = append(e.interimResults, *r); e.reportDir != nil && !event.OnlyCounts {
			e.saveErr = errors.Join(e.saveErr, e.reportDir.Add(r))
		}
	}
	if r := event.Result; r != nil {
		e.results = append(e.results, *r)
		if e.reportDir != nil {
			e.saveErr = errors.Join(e.saveErr, e.reportDir.Add(r))
		}
		if !r.Interrupted() {
			e.publishVerdict(&text, e.liveReport.Judge(*r))
			if e.schedule != nil {
				e.schedule.markFinished(r)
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

func (e *execution) recordLeakedResources(r environment.Residue) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.leakedResources = e.leakedResources.And(r)
}

func (e *execution) publishVerdict(w io.Writer, verdict *report.CheckVerdict) {
	if verdict.KnownDeviation != nil && e.runnableChecks[verdict.Check] {
		e.progress.Known()
	}
	e.log.Write(w, verdict)
	fmt.Fprint(w, e.milestones.Add(milestones.ResultOf(verdict)))
	if e.OnVerdict != nil {
		e.OnVerdict(verdict)
	}
	e.failed = append(e.failed, verdict.Broken()...)
	if e.FailFast && verdict.Effect == result.NonConformant {
		e.stop(ErrFailFast)
	}
}

func (e *execution) failedSoFar() []spec.ID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(e.failed)))
}

func (e *execution) startMonitors(ctx context.Context, monitors []Monitor) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	for _, m := range monitors {
		watching.Go(func() {
			if err := m.Watch(ctx); err != nil && ctx.Err() == nil {
				e.recordComponentFailure(m.Name, fmt.Errorf("%w; running at the time: %s", err, cmp.Or(strings.Join(e.progress.Running(), "; "), "no check")))
				e.stop(err)
			}
		})
	}
	return func() {
		cancel()
		watching.Wait()
	}
}

// recordComponentFailure records that a component failed in a way that cannot be attributed to a check. The run can then no longer pass.
func (e *execution) recordComponentFailure(name string, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failedComponents = append(e.failedComponents, report.EndedProgram{Program: name, How: err.Error()})
	e.print(fmt.Sprintf("%s%s failed%s: %v\n", e.Palette.Red, name, e.Palette.Reset, err))
}
