package cli

import (
	"cmp"
	"os"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/selfcheck/baselines"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
)

func newSelftestBaselines() *cobra.Command {
	var t baselines.Trial
	var names []string
	var sample, sets, jobs int
	var keep, file, suite string
	cmd := &cobra.Command{
		Use:   "baselines",
		Short: "verify that a baseline holds under other seeds, and covers no second bug",
		Long: `For each of some random faults that fail a MUST, half of them in traffic: run its suite, write a baseline, and use it with two other
seeds and with a second fault. The exit code is 1 unless 99% stay green, the median baseline has at most three entries, and every
second fault of another requirement turns the run red.

Four other measurements each replace that one:
  --jobs N             Sets of three faults, with the baseline of a full run. --smoke, --quick and a full run must all be green
                       and call nothing fixed, and a fourth fault must be red wherever it changes a result.
  --sample 0           Only the pairs of faults of one requirement. 90% must be red.
  --sets N             Sets of five traffic faults. 94% must be green on another seed, and 96% red with a sixth fault that fails
                       a case which passed before.
  --expectations FILE  Every traffic fault, or a sample, under that file. 95% must stay red; the others are listed.`,
		Example: "  conformance selftest baselines --sample 100 --seed 1",
		Args:    rejectArguments,
	}
	cmd.Flags().IntVar(&sample, "sample", 10, "number of faults")
	cmd.Flags().Uint64Var(&t.Seed, "seed", 1, "seed of the sample and of the first run")
	cmd.Flags().IntVar(&t.Pairs, "pairs", 20, "number of faults that also get a second fault of the same requirement")
	cmd.Flags().StringSliceVar(&names, "fault", nil, "faults to try in place of a sample")
	cmd.Flags().StringVar(&keep, "keep", "", "keep the reports and baselines in a new subdirectory of this `directory`")
	cmd.Flags().IntVar(&sets, "sets", 0, "number of sets of five traffic faults")
	cmd.Flags().IntVar(&jobs, "jobs", 0, "number of sets of three faults to try in the jobs of a CI system")
	cmd.Flags().StringVar(&suite, "suite", "", "with --jobs, limit the faults and the runs to this `suite`")
	cmd.Flags().StringVar(&file, "expectations", "", "list the traffic faults that this `file` hides")
	cmd.Flags().BoolVar(&t.Quick, "quick", false, "run only the checks of --quick")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := (&selftestFlags{faults: names, parallel: 1}).options()
		switch {
		case err != nil:
			return err
		case sample < 0 || sets < 0 || t.Seed < 1:
			return usage("--seed must be at least 1, and --sample and --sets at least 0")
		case jobs < 0 || jobs > 0 && (sets > 0 || t.Quick || file != "" || len(names) > 0 || cmd.Flags().Changed("sample")):
			return usage("--jobs needs a positive number, and draws its own faults; omit --sets, --quick, --expectations, --fault and --sample")
		case suite != "" && (jobs == 0 || len(t.Checks(suite)) == 0):
			return usage("--suite needs --jobs, and one of allocation, apischema and proxy")
		case sets > 0 && (file != "" || len(names) > 0 || cmd.Flags().Changed("sample")):
			return usage("--sets draws its own faults; omit --expectations, --fault and --sample")
		case len(names) > 0:
			sample = len(o.Faults)
		case file != "":
			o.Faults = baselines.InTraffic(baselines.Shuffled(t.Seed))
			if cmd.Flags().Changed("sample") {
				o.Faults = o.Faults[:min(sample, len(o.Faults))]
			}
		default:
			o.Faults = baselines.Shuffled(t.Seed)
		}
		if t.Program, err = os.Executable(); err != nil {
			return harnessError("%w", err)
		}
		if t.Dir, err = os.MkdirTemp(keep, "baselines-"); err != nil {
			return usage("%w; name an existing directory with --keep", err)
		}
		t.Out = cmd.OutOrStdout()
		if keep == "" {
			defer os.RemoveAll(t.Dir)
		}
		if t.Quick && len(names) == 0 && (sets > 0 || file != "") {
			var checks []string
			for _, d := range t.Checks("proxy") {
				checks = append(checks, d.Name)
			}
			t.Unreached, err = selftest.Unreached(cmd.Context(), []string{t.Program, "selftest", "worker"}, checks)
		}
		var ok bool
		switch {
		case err != nil:
		case jobs > 0:
			ok, err = t.Jobs(cmd.Context(), jobs, suite)
		case sets > 0:
			ok, err = t.Sets(cmd.Context(), sets)
		case file != "":
			if _, err := report.ReadExpectations(file); err != nil {
				return usage("%w", err)
			}
			ok, err = t.Hidden(cmd.Context(), file, o.Faults)
		default:
			ok, err = t.Run(cmd.Context(), o.Faults, sample)
		}
		if err != nil {
			return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
		}
		if !ok {
			return &exitError{code: report.ExitNonConformant}
		}
		return nil
	}
	return cmd
}
