package cli

import (
	"cmp"
	"os"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/selfcheck/baselines"
)

func newBaselines() *cobra.Command {
	var t baselines.Trial
	var names []string
	var sample int
	var keep string
	cmd := &cobra.Command{
		Use:   "baselines",
		Short: "verify that a baseline holds under other seeds, and covers no second bug",
		Long: `For each of some random faults that fail a MUST, half of them in traffic: run its suite, write a baseline, and use it with two other
seeds and with a second fault. The exit code is 1 unless 99% stay green, the median baseline has at most three entries, and every
second fault of another requirement turns the run red.`,
		Example: "  conformance selftest baselines --sample 100 --seed 1",
		Args:    noArguments,
	}
	cmd.Flags().IntVar(&sample, "sample", 10, "number of faults")
	cmd.Flags().Uint64Var(&t.Seed, "seed", 1, "seed of the sample and of the first run")
	cmd.Flags().IntVar(&t.Pairs, "pairs", 20, "number of faults that also get a second fault of the same requirement")
	cmd.Flags().StringSliceVar(&names, "fault", nil, "faults to try in place of a sample")
	cmd.Flags().StringVar(&keep, "keep", "", "keep the reports and baselines in a new subdirectory of this `directory`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := (&selftestFlags{faults: names, parallel: 1}).options()
		switch {
		case err != nil:
			return err
		case sample < 1 || t.Seed < 1:
			return usage("--sample and --seed must be at least 1")
		case len(names) > 0:
			sample = len(o.Faults)
		default:
			o.Faults = baselines.Shuffled(t.Seed)
		}
		if t.Program, err = os.Executable(); err != nil {
			return harness("%w", err)
		}
		if t.Dir, err = os.MkdirTemp(keep, "baselines-"); err != nil {
			return usage("%w; name an existing directory with --keep", err)
		}
		if t.Out = cmd.OutOrStdout(); keep == "" {
			defer os.RemoveAll(t.Dir)
		}
		ok, err := t.Run(cmd.Context(), o.Faults, sample)
		if err != nil {
			return cmp.Or(interrupted(cmd.Context(), err), harness("%w", err))
		}
		if !ok {
			return &exitError{code: report.ExitNonConformant}
		}
		return nil
	}
	return cmd
}
