package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/internal/cli/sonobuoy"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// sonobuoyFlags hold the state of a run as a Sonobuoy plugin.
type sonobuoyFlags struct {
	enabled  bool
	progress *sonobuoy.Progress // nil without --sonobuoy
}

// onVerdict reports a finished check to Sonobuoy, under its JUnit name.
func (s *sonobuoyFlags) onVerdict(c *report.CheckVerdict) {
	s.progress.Done(c.StableName(), c.Red(), string(c.Verdict))
}

// runAsSonobuoyPlugin calls the function run and returns its error. It submits results to Sonobuoy even after an error or a panic, because users
// see only what Sonobuoy collects.
func (f *runFlags) runAsSonobuoyPlugin(out io.Writer, flags *pflag.FlagSet, run func() error) (err error) {
	results, err := sonobuoy.OpenResults()
	if err != nil {
		return usage("--sonobuoy: %w", err)
	}
	reportDirGiven := flags.Changed("report-dir")
	f.ReportDir = results.ReportDir()
	f.sonobuoy.progress = sonobuoy.StartProgress()
	defer func() {
		panicked := recover()
		if panicked != nil {
			err = harnessError("the program panicked: %v\n%s", panicked, debug.Stack())
		}
		outcome := sonobuoyOutcome(f.ReportDir, err)
		message, _, _ := strings.Cut(outcome.Text, "\n")
		if lost := f.sonobuoy.progress.Stop(message); lost != nil {
			fmt.Fprintln(os.Stderr, "conformance:", lost)
		}
		if submitErr := submitToSonobuoy(results, out, outcome); submitErr != nil {
			err = harnessError("%w", errors.Join(err, submitErr))
		}
		if panicked != nil {
			panic(panicked)
		}
	}()
	if reportDirGiven {
		return usage("--report-dir cannot be used with --sonobuoy, which writes to Sonobuoy's results directory")
	}
	return run()
}

func submitToSonobuoy(results *sonobuoy.Results, out io.Writer, outcome sonobuoy.Outcome) error {
	outcomePath, err := results.WriteOutcome(outcome)
	if err != nil {
		return err
	}
	dir := results.ReportDir()
	archive, err := results.Submit(filepath.Join(dir, report.JUnitFile), filepath.Join(dir, report.JSONFile), outcomePath)
	if err == nil {
		fmt.Fprintf(out, "results for Sonobuoy: %s\n", archive)
	}
	return err
}

// sonobuoyOutcome derives the outcome of a run from the run's error, and from the report in dir if that exists.
func sonobuoyOutcome(dir string, err error) sonobuoy.Outcome {
	code, text := report.ExitConformant, ""
	if err != nil {
		code, text = report.ExitUsage, redact.Report(redact.Credentials(err.Error()))
		if e := (*exitError)(nil); errors.As(err, &e) {
			code = e.code
		}
	}
	if r, readErr := report.Open(dir); readErr == nil && text == "" {
		text = r.VerdictLine()
	}
	failed := code == report.ExitNonConformant
	return sonobuoy.Outcome{Failed: failed, Broken: !failed && code != report.ExitConformant, Text: text}
}
