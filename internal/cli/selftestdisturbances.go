package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/selfcheck/disturbance"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

func newDisturbances() *cobra.Command {
	var runs, seed uint64
	cmd := &cobra.Command{
		Use:   "disturbances",
		Short: "check that other controllers, outages and deleted namespaces change no verdict",
		Long: `Test the reference API server as an existing cluster, with seeded combinations of an annotating controller, a webhook that adds a
finalizer, an outage and a deleted namespace. With an even seed it has a fault, whose requirements must fail as they do without
disturbances. With an odd seed every verdict must stay the same. The exit code is 1 otherwise.`,
		Example: "  conformance selftest disturbances --runs 2 --seed 7",
		Args:    noArguments,
	}
	cmd.Flags().Uint64Var(&runs, "runs", 50, "number of disturbed runs")
	cmd.Flags().Uint64Var(&seed, "seed", 1, "seed of the first run; the others count up")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		dir, err := scratch.New("disturbances")
		if err != nil {
			return harness("%w", err)
		}
		defer dir.Remove()
		test, wrong := disturbanceTest{dir: dir.Path, out: cmd.OutOrStdout()}, 0
		for i := range runs {
			changed, err := test.try(cmd.Context(), seed+i)
			if err != nil {
				return cmp.Or(interrupted(cmd.Context(), err), harness("%w", err))
			}
			if changed {
				wrong++
			}
		}
		if fmt.Fprintf(test.out, "%d of %d disturbed runs had a wrong verdict\n", wrong, runs); wrong > 0 {
			return &exitError{code: report.ExitNonConformant}
		}
		return nil
	}
	return cmd
}

type disturbanceTest struct {
	dir string
	out io.Writer
	// correct is the run without a fault or a disturbance.
	correct *servedRun
}

type servedRun struct {
	*report.Report
	requests int64
}

// try reports whether the disturbances of a seed change a verdict.
func (t *disturbanceTest) try(ctx context.Context, seed uint64) (changed bool, err error) {
	if t.correct == nil {
		if t.correct, err = t.run(ctx, disturbance.Plan{}, nil); err != nil {
			return false, err
		}
	}
	random, quiet, name := rand.New(rand.NewPCG(seed, 0)), t.correct, "none"
	var bug *fault.Fault
	for passed := t.correct.ByID(); seed%2 == 0 && quiet.ExitCode() != report.ExitNonConformant; { // until one shows on such a cluster
		if bug = fault.All()[random.IntN(len(fault.All()))]; passed[bug.Breaks[0]].Verdict == check.Conformant {
			if quiet, err = t.run(ctx, disturbance.Plan{}, bug); err != nil {
				return false, err
			}
			name = bug.Name
		}
	}
	plan := disturbance.Random(random, max(1, quiet.requests))
	fmt.Fprintf(t.out, "seed %d, fault %s: %+v\n", seed, name, plan)
	disturbed, err := t.run(ctx, plan, bug)
	if err != nil {
		return false, err
	}
	now := disturbed.ByID()
	for _, q := range quiet.Requirements {
		if now[q.ID].Verdict != q.Verdict {
			fmt.Fprintf(t.out, "  %s was %s, and is %s\n", q.ID, q.Verdict, now[q.ID].Verdict)
			changed = true
		}
	}
	if changed = changed || disturbed.ExitCode() != quiet.ExitCode() || disturbed.Summary.Checks.Unknown > quiet.Summary.Checks.Unknown; changed {
		disturbed.WriteReasons(t.out, report.Palette{})
		disturbed.WriteFailures(t.out, report.Palette{}, nil)
	}
	return changed, nil
}

// run tests a new server with the command that a user types. With a fault, it selects the requirements which that breaks.
func (t *disturbanceTest) run(ctx context.Context, plan disturbance.Plan, bug *fault.Fault) (*servedRun, error) {
	kubeconfig, reports := filepath.Join(t.dir, "kubeconfig"), filepath.Join(t.dir, "report")
	arguments := []string{"run", "--tier=cluster", "--kubeconfig", kubeconfig, "--suite=allocation,apischema", "--strict", "--seed=1", "--report-dir", reports}
	var faults fault.Set
	if bug != nil {
		faults = faults.With(bug)
		for _, id := range bug.Breaks {
			arguments = append(arguments, "--focus", string(id))
		}
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	server, err := disturbance.Start(plan, faults, kubeconfig)
	if err != nil {
		return nil, err
	}
	defer server.Close()
	output, _ := exec.CommandContext(ctx, program, arguments...).CombinedOutput() // the report has the verdict
	r, err := report.Open(reports)
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, output)
	}
	return &servedRun{r, server.Requests()}, nil
}
