// Package gotest tests an implementation from `go test`, and reports the results as `conformance run` does. Start with [Run].
package gotest

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// Options say what is tested and where the reports go. The zero value runs every check and writes no file.
type Options struct {
	runner.Selection
	// ReportDir is the directory for junit_01.xml and the other reports; empty writes none.
	ReportDir string
	// Expectations is the path of a file of known deviations. If it is empty, the published list for the implementation under test is used.
	Expectations string
	// Seed makes random choices repeatable; 0 picks a seed, which is logged.
	Seed int64
	// FailFast stops at the first failed MUST requirement that is not a known deviation.
	FailFast bool
	// Probe enables the CLI's preliminary probes, which detect how admission control treats Services.
	Probe bool
}

// Run tests the candidate with the suites that the test imports, and returns the report. The test fails unless `conformance run` would
// exit with 0. Run logs each failure with its requirement, the expected and observed result, and the offending request. It stops when
// the test's context ends. Ginkgo runs only once per process, so a second call fails the test.
func Run(t testing.TB, c candidate.Candidate, o Options) *report.Report {
	t.Helper()
	log := report.Log{ShowKnownDeviations: true, Brief: true}
	r, err := Judge(t.Context(), c, o, func(verdict *report.CheckVerdict) {
		var text strings.Builder
		log.Write(&text, verdict)
		if text.Len() > 0 {
			t.Log(strings.TrimRight(text.String(), "\n"))
		}
	})
	if r != nil {
		var summary strings.Builder
		r.WriteFailures(&summary, report.Palette{}, nil)
		r.WriteSummary(&summary, report.Palette{})
		t.Log(strings.TrimRight(summary.String(), "\n"))
	}
	switch {
	case err != nil:
		t.Fatalf("conformance: %v", err)
	case r.ExitCode() != report.ExitConformant:
		t.Fail()
	}
	return r
}

// Checks returns the checks that the options select, in order of declaration. It fails if the selection contains an unknown name or matches
// no check, or if the checks have already run in this process (check.ErrRunTwice). It is not safe for concurrent use.
func (o *Options) Checks() (selected []harness.Declaration, err error) {
	if harness.HasRun() {
		return nil, harness.ErrRunTwice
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

// Judge is like Run, for callers that present the report themselves. It stops when ctx ends, and is not safe for concurrent use. If
// onVerdict is not nil, it is called serially with each check's preliminary verdict. A failed check is not an error: errors come from
// Options.Checks, the expectations file or the harness. If writing the report files fails, Judge returns both the report and the error.
func Judge(ctx context.Context, c candidate.Candidate, o Options, onVerdict func(*report.CheckVerdict)) (*report.Report, error) {
	if _, err := o.Checks(); err != nil {
		return nil, err
	}
	plan, err := pipeline.NewPlan(pipeline.Config{
		Selection: o.Selection, Seed: o.Seed, InProcess: true, Expectations: o.Expectations, FailFast: o.FailFast, Arguments: os.Args[1:],
		Output: pipeline.Output{Out: io.Discard, ReportDir: o.ReportDir, OnVerdict: onVerdict},
	})
	if err != nil {
		return nil, err
	}
	return plan.Run(ctx, func(context.Context) (*pipeline.Target, error) {
		return &pipeline.Target{Candidate: c, KeepOpen: true, Shared: o.Beside, ProbeAdmission: o.Probe}, nil
	})
}
