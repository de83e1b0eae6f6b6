package cli

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/selfcheck/baselines"
)

// greenJobsPercent is the share of unchanged implementations whose job must exit 0.
const greenJobsPercent = 95

func newSelftestBaselines() *cobra.Command {
	var seed uint64
	var jobs int
	var keep string
	cmd := &cobra.Command{
		Use:   "baselines",
		Short: "measure whether baselines keep jobs green, and whether they hide other bugs",
		Long: `Measure baselines with random sets of three faults of the reference.

Each set gets a baseline from two runs of --quick, and a job with another seed. The command exits 1 unless 95% of those jobs exit 0.
It also counts the jobs that exit 1 when an unrelated fault is added.`,
		Example: "  conformance selftest baselines --jobs 30 --seed 1",
		Args:    rejectArguments,
	}
	cmd.Flags().Uint64Var(&seed, "seed", 1, "seed of the sample and of the runs")
	cmd.Flags().IntVar(&jobs, "jobs", 0, "number of sets of faults, each of which takes about a minute of CPU time")
	cmd.Flags().StringVar(&keep, "keep", "", "keep the reports and baselines in a new subdirectory of this `directory`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if jobs < 1 {
			return usage("specify a positive number for --jobs")
		}
		t := baselines.Trial{Out: cmd.OutOrStdout(), Random: rand.New(rand.NewPCG(seed, 0))}
		if t.Program, err = os.Executable(); err != nil {
			return harnessError("%w", err)
		}
		if t.Dir, err = os.MkdirTemp(keep, "baselines-"); err != nil {
			return usage("%w; name an existing directory with --keep", err)
		}
		if keep == "" {
			defer os.RemoveAll(t.Dir)
		}
		if err := t.Run(cmd.Context(), jobs); err != nil {
			return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
		}
		fmt.Fprintf(t.Out, "green with another seed: %s\nred with a second fault: %s\n", t.Green, t.Red)
		if 100*t.Green.Good < greenJobsPercent*t.Green.Of {
			return &exitError{code: report.ExitNonConformant}
		}
		return nil
	}
	return cmd
}
