// Package pipeline takes a run through its stages: plan, provision, probe, execute and report. The command, runs on several
// clusters, certification and the go test API all use it. It is independent of the tier (the kind of environment under test). Start at NewPlan and Plan.Run.
package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// Config specifies what a run tests and where its results go.
type Config struct {
	runner.Selection
	// Quick, if not nil, narrows the selection to the checks with these names, and marks the report as that of a quick run.
	Quick []string
	// FullRun returns the command that runs what the given flags select, without --quick and --smoke. It is required with Quick.
	FullRun func(selection []string) string
	// DerivedFocus is true if the program set Focus, not the user. It is then not an error if other options exclude a focused check.
	DerivedFocus bool
	// WithoutPods is true if the user told the run to start no pods, so that it need not test traffic.
	WithoutPods bool
	// Tier is the tier to show in the report if the run fails before it reaches the implementation.
	Tier string
	// Seed makes random choices repeatable. Zero means the seed in the expectations file, or else a new seed.
	Seed int64
	// Parallel overrides Target.Workers.
	Parallel int
	// InProcess is true if this binary cannot be started as a worker process. Checks then get no second attempt.
	InProcess bool

	// Expectations is a file of expected failures, "none", or empty for the built-in known deviations.
	Expectations                                    string
	FailOnUnexpectedPass, FailFast, RequireComplete bool
	// RunListed runs the checks that the expectations file lists, instead of skipping them.
	RunListed bool
	// Certificate narrows the built-in known deviations to those of Kubernetes in its default configuration.
	Certificate bool

	// Submitter comes from the implementation file. Declare applies that file's declared behaviors to the implementation under test. Both may be nil.
	Submitter *report.Submitter
	Declare   func(*candidate.Description) error
	// ReplayPaths are the files and directories that Selection.Replay was read from.
	ReplayPaths []string
	// Earlier is the report of a run that this one continues, or nil.
	Earlier *report.Report
	// RerunOf is the report whose failed or inconclusive checks this run repeats, or nil. MergeRerun merges the new results into it.
	RerunOf    *report.Report
	MergeRerun bool
	// Reopen, if set, makes ReportDir writable again. It is called once the run is known to be able to resume from Earlier.
	Reopen func() error
	// Arguments is the command line, for the report.
	Arguments []string
	// RerunFlags are the flags needed to repeat the run. They are copied to report.Selection.RerunFlags.
	RerunFlags []string
	// JUnitProperties are added to the JUnit file, as KEY=VALUE.
	JUnitProperties []string

	Output
}

// Output specifies where a run prints its progress and writes its reports. Every field but Out is optional.
type Output struct {
	Out      io.Writer
	Terminal bool
	Palette  report.Palette
	// ShowKnown prints each known deviation, not only their number.
	ShowKnown          bool
	ReportDir, Metrics string
	PrintReport        bool
	// KeepsEarlier leaves the existing results in ReportDir in place until the checks begin, because this run resumes or reruns them.
	KeepsEarlier bool
	// Part is true if the run is one part of a larger run: a child process whose parent merges this report with those of other clusters.
	Part bool
	// Rerun returns the command that retests what the given flags select or, without any, all that failed or was inconclusive.
	Rerun func(selection []string) string
	// OnStart is called with the number of checks before they start. OnVerdict is called with the verdict of each check.
	OnStart   func(checks int)
	OnVerdict func(*report.CheckVerdict)
	// OnReport receives the report once it is written, before its summary is printed.
	OnReport func(*report.Report)
	// OnProgress, if set, replaces the built-in progress display. It receives each event.
	OnProgress func(result.Event)
	// OnFailureOutput, if set, receives the output of --on-failure in place of standard error.
	OnFailureOutput io.Writer
	// OnSchedule, if set, replaces the built-in estimate of the time left. It receives the expected time of each check that will run.
	OnSchedule func(map[string]time.Duration)
}

// EnvironmentError means that the configuration is valid, but the implementation cannot be tested. If provisioning returns one, Plan.Run writes a
// report in which every check is inconclusive.
type EnvironmentError struct{ Err error }

func (e *EnvironmentError) Error() string { return e.Err.Error() }

func (e *EnvironmentError) Unwrap() error { return e.Err }

// Run provisions the implementation, tests it and reports. A failed check is not an error. The report is nil if the
// configuration kept the run from starting. It can be called once per process.
func (p *Plan) Run(ctx context.Context, provision func(context.Context) (*Target, error)) (*report.Report, error) {
	p.warnOfExpectations()
	p.printExcludedFindings()

	// Provision the implementation.
	target, err := provision(ctx)
	if err != nil {
		return p.abortBeforeChecks(ctx, err)
	}
	defer target.close("")

	// Inspect the implementation.
	run := p.newRun()
	if target.Delegate == nil {
		if err := p.probe(ctx, target, &run); err != nil || ctx.Err() != nil {
			return p.abortBeforeChecks(ctx, err)
		}
		if err := p.resume(target, &run); err != nil {
			return nil, err
		}
		if target.PreviewTo != nil {
			fmt.Fprint(target.PreviewTo, p.Preview(target.Candidate))
		}
	}

	// Run the checks.
	folder, err := p.openReportDir()
	if err != nil {
		return nil, err
	}
	var result *report.Report
	if target.Delegate != nil {
		p.suggestNarrowerFocus()
		if folder != nil {
			if err := folder.Begin(&run); err != nil {
				return nil, err
			}
		}
		if result, err = target.Delegate(ctx, run); result != nil && result.Candidate.Implementation != "" {
			fmt.Fprintln(p.Out, "tested", Title(&result.Candidate, p.Submitter))
		}
	} else {
		result, err = p.execute(ctx, target, run, folder)
	}
	if result == nil {
		return nil, err
	}

	// Write the report. An interrupted run does this before it cleans up, because it may be killed soon.
	if p.MergeRerun {
		if merged, err := report.MergeRuns(p.RerunOf, result); err != nil {
			fmt.Fprintf(p.Out, "warning: cannot merge the earlier run, now in %s/, with this one: %v\n", report.PreviousFolder, err)
		} else {
			result = merged
		}
	}
	result = redact.Report(result)
	writeErr := p.Finish(folder, result, err != nil && ctx.Err() == nil)
	if writeErr == nil && target.Reported != nil {
		writeErr = target.Reported()
	}
	return result, errors.Join(err, writeErr)
}

// abortBeforeChecks ends a run that could not start. After an interruption or an EnvironmentError, it writes a report that says why.
func (p *Plan) abortBeforeChecks(ctx context.Context, cause error) (*report.Report, error) {
	run, environment := p.newRun(), (*EnvironmentError)(nil)
	var result *report.Report
	switch {
	case p.KeepsEarlier:
		return nil, cmp.Or(cause, ctx.Err())
	case ctx.Err() != nil:
		run.Interrupted = true
		result = report.Build(run, nil)
	case errors.As(cause, &environment):
		result = report.Merge(run, []report.Part{{Report: p.Undecided(cause)}})
	default:
		return nil, cause
	}
	result = redact.Report(result)
	folder, err := p.openReportDir()
	if err == nil {
		err = p.Finish(folder, result, false)
	}
	return result, errors.Join(cause, err)
}
