package cli

import (
	"cmp"
	"errors"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
)

func newSelftestEscapes() *cobra.Command {
	var setups, faults []string
	var sample int
	var seed uint64
	var update bool
	cmd := &cobra.Command{
		Use:   "escapes",
		Short: "find the faults that pass on kind, on a cluster in use or under a certificate",
		Long: `Run the faults on the reference with the capabilities, claim and known deviations of each way that users run the checks.
It prints the faults that break a claimed MUST and still pass, as YAML, and exits 1 if one is not in the built-in list.`,
		Example: "  conformance selftest escapes --setup certificate-12 --fault lower-band-first",
		Args:    rejectArguments,
	}
	cmd.Flags().StringSliceVar(&setups, "setup", nil, "setups to try: kind, quick, in-use, certificate-16, certificate-12 (default all)")
	cmd.Flags().StringSliceVar(&faults, "fault", nil, "faults to inject (default all)")
	cmd.Flags().IntVar(&sample, "sample", 0, "try only this many faults")
	cmd.Flags().Uint64Var(&seed, "seed", 1, "seed that chooses the sample")
	cmd.Flags().BoolVar(&update, "update", false, "try the known escapes again, and exit 0 even if there are new escapes")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := (&selftestFlags{faults: faults, parallel: 2 * runtime.NumCPU()}).options()
		if err != nil {
			return err
		}
		for _, name := range setups {
			if !slices.ContainsFunc(selftest.Setups(), func(s selftest.Setup) bool { return s.Name == name }) {
				return usage("unknown setup %q; --help lists them", name)
			}
		}
		o.Setups = slices.DeleteFunc(slices.Clone(selftest.Setups()), func(s selftest.Setup) bool { return len(setups) > 0 && !slices.Contains(setups, s.Name) })
		o.Recheck = update || len(faults) > 0
		if sample > 0 {
			o.Faults = selftest.Shuffled(o.Faults, seed)[:min(sample, len(o.Faults))]
		}
		card, err := selftest.FindEscapes(cmd.Context(), *o)
		if err != nil {
			return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
		}
		summary, passed := card.Summary()
		if _, err := cmd.OutOrStdout().Write(card.EscapesYAML()); err != nil || update || passed {
			return err
		}
		return &exitError{report.ExitNonConformant, errors.New(strings.TrimSpace(summary))}
	}
	return cmd
}
