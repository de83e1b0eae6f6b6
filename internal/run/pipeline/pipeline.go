// Package pipeline takes a run through its stages: plan, provision, probe, execute and report. The command, runs on several
// clusters, certification and the go test API all use it. It is independent of the tiers. Start at NewPlan and Plan.Run.
package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
)

// Config says what a run tests and where its results go.
type Config struct {
	runner.Selection
	// Quick, if not nil, narrows the selection to the checks with these names, and marks the report as that of a quick run.
	Quick []string
	// DerivedFocus says that the program chose Focus, so it is no error if other options exclude some of it.
	DerivedFocus bool
	// Tier names the tier in the report of a run that never reaches its implementation.
	Tier string
	// Seed makes random choices repeatable. Zero means the baseline's seed, or else a new one.
	Seed int64
	// Parallel overrides Target.Workers.
	Parallel int
	// InProcess says that this binary cannot be started as a worker, so no check is retried.
	InProcess bool

	// Expectations is a file of expected failures, "none", or empty for the built-in known deviations.
	Expectations                                    string
	FailOnUnexpectedPass, FailFast, RequireComplete bool
	// Certificate narrows the built-in known deviations to those of Kubernetes in its default configuration.
	Certificate bool

	// Submitter and Declare come from the implementation file. Both may be nil.
	Submitter *report.Submitter
	Declare   func(candidate.Candidate) candidate.Candidate
	// Earlier is the report of a run that this one continues, or nil.
	Earlier *report.Report
	// RerunOf is the report whose failed or inconclusive checks this run repeats, or nil. MergeRerun keeps its other results.
	RerunOf    *report.Report
	MergeRerun bool
	// Reopen, if set, makes ReportDir writable again once Earlier has been accepted.
	Reopen func() error
	// Arguments is the command line, for the report.
	Arguments []string
	// RerunFlags is report.Selection.RerunFlags.
	RerunFlags []string
	// JUnitProperties are added to the JUnit file, as KEY=VALUE.
	JUnitProperties []string

	Output
}

// Output says where a run reports. Every field but Out is optional.
type Output struct {
	Out      io.Writer
	Terminal bool
	Palette  report.Palette
	// ShowKnown prints each known deviation, not only their number.
	ShowKnown          bool
	ReportDir, Metrics string
	PrintReport        bool
	// KeepsEarlier leaves the results in ReportDir alone until checks begin, because this run builds on them.
	KeepsEarlier bool
	// Part says that a parent process merges this report with others.
	Part bool
	// Rerun returns the command that retests the given requirements or, if none is given, all that failed or were inconclusive.
	Rerun func(ids []string) string
	// OnStart receives the number of checks, and OnVerdict each result.
	OnStart   func(checks int)
	OnVerdict func(*report.CheckVerdict)
	// OnReport receives the report once it is written, before its summary is printed.
	OnReport func(*report.Report)
	// OnProgress takes over the display of progress, and receives each event.
	OnProgress func(check.Event)
	// OnSchedule takes over the estimate of the time left. It receives the durations.Item.Time of each check that will run, by its key.
	OnSchedule func(map[string]time.Duration)
}

// EnvironmentError says that the configuration is valid, but the implementation cannot be tested. Returned by the
// provision stage, it results in a report in which every check is unknown.
type EnvironmentError struct{ Err error }

func (e *EnvironmentError) Error() string { return e.Err.Error() }

func (e *EnvironmentError) Unwrap() error { return e.Err }

// Run provisions the implementation, tests it and reports. A failed check is not an error. The report is nil if the
// configuration kept the run from starting. It can be called once per process.
func (p *Plan) Run(ctx context.Context, provision func(context.Context) (*Target, error)) (*report.Report, error) {
	p.warnIfWiderThanBaseline()

	// Provision.
	target, err := provision(ctx)
	if err != nil {
		return p.abandon(ctx, err)
	}
	defer target.close("")

	// Probe.
	run := p.newRun()
	if target.Delegate == nil {
		if err := p.probe(ctx, target, &run); err != nil || ctx.Err() != nil {
			return p.abandon(ctx, err)
		}
		if err := p.resume(target, &run); err != nil {
			return nil, err
		}
		if target.PreviewTo != nil {
			fmt.Fprint(target.PreviewTo, p.Preview(target.Candidate))
		}
	}

	// Execute.
	folder, err := p.openFolder()
	if err != nil {
		return nil, err
	}
	var result *report.Report
	if target.Delegate != nil {
		p.suggestNarrowerFocus()
		if result, err = target.Delegate(ctx, run); result != nil && result.Candidate.Implementation != "" {
			fmt.Fprintln(p.Out, "tested", Title(&result.Candidate, p.Submitter))
		}
	} else {
		result, err = p.execute(ctx, target, run, folder)
	}
	if result == nil {
		return nil, err
	}

	// Report. An interrupted run does this before it cleans up, because it may be killed soon.
	if p.MergeRerun {
		if merged, err := report.MergeRuns(p.RerunOf, result); err != nil {
			fmt.Fprintf(p.Out, "warning: cannot merge the earlier run, now in %s/, with this one: %v\n", report.PreviousFolder, err)
		} else {
			result = merged
		}
	}
	writeErr := p.Finish(folder, result)
	if writeErr == nil && target.Reported != nil {
		writeErr = target.Reported()
	}
	return result, errors.Join(err, writeErr)
}

// abandon ends a run before its first check. Unless the configuration is at fault, it writes a report that says why.
func (p *Plan) abandon(ctx context.Context, cause error) (*report.Report, error) {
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
	folder, err := p.openFolder()
	if err == nil {
		err = p.Finish(folder, result)
	}
	return result, errors.Join(cause, err)
}
