// Package gotest judges a candidate in a `go test`, and tells what it finds as `conformance run` does.
package gotest

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/internal/run/pipeline"
)

// Options say what is judged and where the reports go. The zero value judges everything and writes no file.
type Options struct {
	runner.Selection
	// ReportDir is the directory for junit_01.xml and the other reports; empty writes none.
	ReportDir string
	// Expectations is a file of known deviations; empty takes the published list for the candidate.
	Expectations string
	// Seed makes random choices repeatable; 0 makes a seed, which the log tells.
	Seed int64
	// FailFast stops at the first failed MUST requirement that is not a known deviation.
	FailFast bool
	// Probe first finds out how admission control treats Services and how the network treats unused addresses, as the command does.
	Probe bool
}

// Run judges the candidate with the suites that the test imports, and returns the report. The test fails unless the run
// would exit with 0. It tells each check that is not as it should be, with its requirement, what was expected and
// observed, and the offending request. It ends with the test's context. A process can judge once: Ginkgo, which the checks
// stand in, runs its tree once; a second call ends its test and says so.
func Run(t testing.TB, c candidate.Candidate, o Options) *report.Report {
	t.Helper()
	log := report.Log{ShowKnownDeviations: true, Brief: true}
	r, err := Judge(t.Context(), c, o, func(verdict *report.CheckVerdict) {
		var text strings.Builder
		if log.Write(&text, verdict); text.Len() > 0 {
			t.Log(strings.TrimRight(text.String(), "\n"))
		}
	})
	if r != nil {
		var end strings.Builder
		r.WriteFailures(&end, report.Palette{}, nil)
		r.WriteSummary(&end, report.Palette{})
		t.Log(strings.TrimRight(end.String(), "\n"))
	}
	switch {
	case err != nil:
		t.Fatalf("conformance: %v", err)
	case r.ExitCode() != report.ExitConformant:
		t.Fail()
	}
	return r
}

// Checks are the checks that the options select, in order of declaration. The error says that the selection names what there is not, that it selects nothing, or that
// the checks have run in this process (check.ErrRunTwice). For use by one goroutine.
func (o *Options) Checks() (selected []check.Declaration, err error) {
	if check.HasRun() {
		return nil, check.ErrRunTwice
	}
	plan := o.Plan()
	if err := o.Validate(plan); err != nil {
		return nil, err
	}
	if plan.Runs() == 0 {
		return nil, errors.New("no check matches the selection; import the suites to run, such as suites/allocation")
	}
	return plan.Selected(), nil
}

// Judge is Run for callers that tell the report in their own way. It ends with ctx. tell gets each verdict as far as it is known when its check ends, from one goroutine
// at a time; nil drops them. The error never says that a check failed. It is one of Options.Checks, of the list of known deviations, or of the harness. There is a report
// with an error if only its files could not be written. For use by one goroutine.
func Judge(ctx context.Context, c candidate.Candidate, o Options, tell func(*report.CheckVerdict)) (*report.Report, error) {
	if _, err := o.Checks(); err != nil {
		return nil, err
	}
	plan, err := pipeline.NewPlan(pipeline.Config{
		Selection: o.Selection, Seed: o.Seed, InProcess: true, Expectations: o.Expectations, FailFast: o.FailFast, Arguments: os.Args[1:],
		Output: pipeline.Output{Out: io.Discard, ReportDir: o.ReportDir, OnVerdict: tell},
	})
	if err != nil {
		return nil, err
	}
	return plan.Run(ctx, func(context.Context) (*pipeline.Target, error) {
		return &pipeline.Target{Candidate: c, KeepOpen: true, Shared: o.Beside, ProbeAdmission: o.Probe, ProbeNetwork: o.Probe}, nil
	})
}
