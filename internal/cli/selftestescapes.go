package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
)

func newEscapes() *cobra.Command {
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
		Args:    noArguments,
	}
	cmd.Flags().StringSliceVar(&setups, "setup", nil, "setups to try: kind, quick, in-use, certificate-16, certificate-12 (default all)")
	cmd.Flags().StringSliceVar(&faults, "fault", nil, "faults to inject (default all)")
	cmd.Flags().IntVar(&sample, "sample", 0, "try only this many faults in each setup, among those that are not known to escape")
	cmd.Flags().Uint64Var(&seed, "seed", 1, "seed that chooses the sample")
	cmd.Flags().BoolVar(&update, "update", false, "exit 0 even if there are new escapes")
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
		program, err := os.Executable()
		known, unreadable := selftest.KnownEscapes()
		if err := errors.Join(err, unreadable); err != nil {
			return harness("%w", err)
		}
		o.Worker = []string{program, "selftest", "worker"}
		found, random, all := selftest.Escapes{}, rand.New(rand.NewPCG(seed, 0)), o.Faults
		var unlisted []string
		for _, s := range selftest.Setups() {
			if len(setups) > 0 && !slices.Contains(setups, s.Name) {
				continue
			}
			if sample > 0 {
				o.Faults = slices.DeleteFunc(slices.Clone(all), func(f *fault.Fault) bool { return known[s.Name][f.Name] != "" })
				random.Shuffle(len(o.Faults), reflect.Swapper(o.Faults))
				o.Faults = o.Faults[:min(sample, len(o.Faults))]
			}
			if found[s.Name], err = selftest.FindEscapes(cmd.Context(), *o, &s); err != nil {
				return cmp.Or(interrupted(cmd.Context(), err), harness("%w", err))
			}
			for _, name := range slices.Sorted(maps.Keys(found[s.Name])) {
				if known[s.Name][name] == "" {
					unlisted = append(unlisted, name+" ("+s.Name+")")
				}
			}
		}
		if _, err := cmd.OutOrStdout().Write(found.YAML()); err != nil || update || len(unlisted) == 0 {
			return err
		}
		return &exitError{report.ExitNonConformant, fmt.Errorf("new escapes: %s; fix the checks, or run `make escapes` to record them", strings.Join(unlisted, ", "))}
	}
	return cmd
}
