package cli

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/selfcheck/baselines"
)

func newSelftestBaselines() *cobra.Command {
	var t baselines.Trial
	var sample, pairs, jobs int
	var keep, file string
	var quick bool
	cmd := &cobra.Command{
		Use:   "baselines",
		Short: "measure whether baselines keep jobs green, and whether they hide other bugs",
		Long: `Measure baselines with random faults of the reference. Each flag asks for one measurement, which exits 1 below its threshold.

  --jobs N             Sets of three faults, with a baseline from two full runs. In 85%, --smoke, --quick and a full run must all exit 0.
  --pairs N            The baseline of one fault, and a second fault of the same requirement. None may exit 0 if a further check fails a MUST.
  --expectations FILE  Every traffic fault, or a sample, under that file. 95% must still exit 1; the others are listed.`,
		Example: "  conformance selftest baselines --jobs 30 --pairs 60 --seed 1",
		Args:    rejectArguments,
	}
	cmd.Flags().Uint64Var(&t.Seed, "seed", 1, "seed of the sample and of the runs")
	cmd.Flags().IntVar(&jobs, "jobs", 0, "number of sets of three faults to try in the jobs of a CI system")
	cmd.Flags().IntVar(&pairs, "pairs", 0, "number of pairs of faults of one requirement")
	cmd.Flags().StringVar(&file, "expectations", "", "list the traffic faults that this `file` hides")
	cmd.Flags().IntVar(&sample, "sample", 0, "with --expectations, the number of faults (default all)")
	cmd.Flags().BoolVar(&quick, "quick", false, "with --pairs or --expectations, run only the checks of --quick")
	cmd.Flags().StringVar(&keep, "keep", "", "keep the reports and baselines in a new subdirectory of this `directory`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if min(sample, pairs, jobs) < 0 || t.Seed < 1 || pairs+jobs == 0 && file == "" {
			return usage("specify a positive number for --jobs or --pairs, or --expectations; --seed must be at least 1")
		}
		if _, err := report.ReadExpectations(file); err != nil && file != "" {
			return usage("%w", err)
		}
		if t.Program, err = os.Executable(); err != nil {
			return harnessError("%w", err)
		}
		if t.Dir, err = os.MkdirTemp(keep, "baselines-"); err != nil {
			return usage("%w; name an existing directory with --keep", err)
		}
		if keep == "" {
			defer os.RemoveAll(t.Dir)
		}
		t.Out, t.Flags = cmd.OutOrStdout(), []string{fmt.Sprint("--quick=", quick)}
		ctx, faults := cmd.Context(), baselines.Shuffled(t.Seed)
		if sample > 0 {
			faults = faults[:min(2*sample, len(faults))] // every other one is a traffic fault
		}
		for _, m := range []struct {
			asked   bool
			label   string
			percent int
			measure func() (baselines.Score, error)
		}{
			{jobs > 0, "green in all three jobs", 85, func() (baselines.Score, error) { return t.Jobs(ctx, jobs) }},
			{pairs > 0, "red, or no further check fails a MUST", 100, func() (baselines.Score, error) { return t.Pairs(ctx, pairs) }},
			{file != "", "red under " + file, 95, func() (baselines.Score, error) { return t.Hidden(ctx, file, faults) }},
		} {
			if !m.asked {
				continue
			}
			score, failure := m.measure()
			if failure != nil {
				return cmp.Or(errorIfInterrupted(ctx, failure), harnessError("%w", failure))
			}
			fmt.Fprintf(t.Out, "%s: %s\n", m.label, score)
			if 100*score.Good < m.percent*score.Of {
				err = &exitError{code: report.ExitNonConformant}
			}
		}
		return err
	}
	return cmd
}
