package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/pipeline"
	"github.com/service-conformance/conformance/internal/preflight"
)

func newDoctor() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check that a run can work here",
		Long: `Check the prerequisites of a run, given the same flags as run. Print how many checks will run, what will be
created, and how to fix each problem. Exit 2 if the run cannot work.

With --tier cluster and --agent-image, it starts two pods in a temporary namespace and deletes them again.`,
		Example: `  conformance doctor --tier kind
  conformance doctor --tier cluster --context staging --agent-image registry.example/conformance:1`,
		Args: noArguments,
	}
	f := newRunFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := f.readConfig(); err != nil {
			return err
		}
		p, err := f.plan(cmd.OutOrStdout())
		if err != nil {
			return err
		}
		findings, err := f.chosen().diagnose(cmd.Context(), f, p)
		if err != nil {
			return err
		}
		for _, finding := range findings {
			fmt.Fprintf(p.Out, "%-8s %s\n", finding.Severity, finding)
		}
		if preflight.Err(findings) != nil {
			return &exitError{code: report.ExitUnknown}
		}
		return nil
	}
	return cmd
}

// finding is a problem if err is set, and otherwise says what is fine.
func finding(name, fine string, err error) preflight.Finding {
	if err != nil {
		return preflight.Finding{Name: name, Severity: preflight.Problem, Detail: err.Error()}
	}
	return preflight.Finding{Name: name, Detail: fine}
}

// checksFinding counts the checks of a plan. what describes the implementation, or is nil if it does not exist yet.
func checksFinding(p *pipeline.Plan, what *candidate.Description) preflight.Finding {
	runnable := 0
	for _, d := range check.Declarations() {
		if what != nil && d.Runnable(what) || what == nil && (p.Slow || !d.Slow) {
			runnable += d.Runs
		}
	}
	return finding("checks", fmt.Sprintf("%d selected, of which up to %d will run", p.Checks, runnable), nil)
}

// heed prints the warnings among the findings, and returns the problems.
func heed(out io.Writer, findings []preflight.Finding) error {
	for _, f := range findings {
		if f.Severity == preflight.Warning {
			fmt.Fprintln(out, "warning:", f)
		}
	}
	return preflight.Err(findings)
}
