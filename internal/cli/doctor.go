package cli

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/agent/binary"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

func newDoctor() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "check that a run can work here",
		Long: `Check the prerequisites of a run, given the same flags as run. Print how many checks will run, what will be
created, and how to fix each problem. Exit 2 if the run cannot work. If certify accepts the same flags and
implementation file, also exit 2 if certify would refuse to start.

With --tier cluster, it dry-runs each kind of object and starts test pods, in namespaces that it deletes again.`,
		Example: `  conformance doctor --tier kind
  conformance doctor --tier cluster --context staging`,
		Args: rejectArguments,
	}
	f := newRunFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := f.readConfig(); err != nil {
			return err
		}
		p, err := f.plan(cmd.OutOrStdout())
		if err != nil {
			return f.withConfigHint(err)
		}
		findings, err := f.selectedTier().diagnose(cmd.Context(), f, p)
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

// newFinding returns a finding that reports err as a problem. If err is nil, it returns a passing finding with okDetail.
func newFinding(name, okDetail string, err error) preflight.Finding {
	if err != nil {
		return preflight.Finding{Name: name, Severity: preflight.Problem, Detail: err.Error()}
	}
	return preflight.Finding{Name: name, Detail: okDetail}
}

// selectedChecksFinding reports how many checks p selects, and how many of them can run. desc is nil if the implementation is not running yet.
func selectedChecksFinding(p *pipeline.Plan, desc *candidate.Description) preflight.Finding {
	var runnable int
	if desc != nil {
		runnable = p.Runnable(desc).Runs()
	} else {
		runnable = slices.DeleteFunc(slices.Clone(p.Declarations), func(d harness.Declaration) bool { return d.Slow && !p.Slow }).Runs()
	}
	return newFinding("checks", fmt.Sprintf("%d selected, of which up to %d will run", p.Checks, runnable), nil)
}

// agentFinding reports whether the agent binary for the test pods of a kind cluster is available. It does not wait for a build.
func agentFinding(ctx context.Context) preflight.Finding {
	dir, err := scratch.New("doctor")
	if err != nil {
		return newFinding("agent", "", err)
	}
	defer dir.Remove()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if _, err = binary.Get(ctx, dir.Path, runtime.GOARCH, io.Discard); ctx.Err() != nil {
		return newFinding("agent", "the first run compiles it with the installed Go toolchain", nil)
	}
	return newFinding("agent", "available", err)
}

// printWarnings prints the findings that are warnings, and returns the problems as an error.
func printWarnings(out io.Writer, findings []preflight.Finding) error {
	for _, f := range findings {
		if f.Severity == preflight.Warning {
			fmt.Fprintln(out, "warning:", f)
		}
	}
	return preflight.Err(findings)
}
