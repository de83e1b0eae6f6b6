package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/selfcheck/disturbance"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

func newSelftestVariants() *cobra.Command {
	test := &disturbance.Test{Variants: true}
	cmd := addSeededRunFlags(test, "combinations", &cobra.Command{
		Use:   "variants",
		Short: "check that correct but different implementations pass",
		Long: `Run all suites on the reference with seeded combinations of legal variants. Every MUST requirement that applies must pass.
Each combination then gets a fault, which must still fail the run. The exit code is 1 otherwise.`,
		Example: "  conformance selftest variants --list\n  conformance selftest variants --runs 1 --seed 7",
	})
	cmd.Flags().BoolVar(&test.Disturb, "disturb", false, "test the API server as an existing cluster, and add the disturbances of 'selftest disturbances'")
	cmd.Flags().StringSliceVar(&test.Suites, "suite", nil, "suites to run (default all)")
	list, run := cmd.Flags().Bool("list", false, "list the variants, and run nothing"), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, arguments []string) error {
		if !*list {
			return run(cmd, arguments)
		}
		for _, v := range variant.All() {
			fmt.Fprintf(cmd.OutOrStdout(), "%s\n  %s\n  Like: %s\n", v.Name, v.Description, v.Like)
			if v.Group != "" {
				fmt.Fprintf(cmd.OutOrStdout(), "  At most one of the group: %s\n", v.Group)
			}
		}
		return nil
	}
	return cmd
}

func newSelftestDisturbances() *cobra.Command {
	return addSeededRunFlags(&disturbance.Test{Disturb: true}, "disturbed runs", &cobra.Command{
		Use:   "disturbances",
		Short: "check that other controllers, outages and deleted namespaces change no verdict",
		Long: `Test the reference API server as an existing cluster, with seeded combinations of an annotating controller, a webhook that adds a
finalizer, an outage and a deleted namespace. Every verdict must stay the same, both without a fault and with one.
The exit code is 1 otherwise.`,
		Example: "  conformance selftest disturbances --runs 2 --seed 7",
	})
}

// addSeededRunFlags adds --runs and --seed to cmd, and makes cmd run the given test once per seed. runsNoun is the output's word for those runs.
func addSeededRunFlags(test *disturbance.Test, runsNoun string, cmd *cobra.Command) *cobra.Command {
	runs := cmd.Flags().Uint64("runs", 50, "number of "+runsNoun)
	seed := cmd.Flags().Uint64("seed", 1, "seed of the first run; the others count up")
	cmd.Args = rejectArguments
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		dir, err := scratch.New(cmd.Name())
		if err != nil {
			return harnessError("%w", err)
		}
		defer dir.Remove()
		test.Dir, test.Out = dir.Path, cmd.OutOrStdout()
		wrong := 0
		for i := range *runs {
			right, err := test.Try(cmd.Context(), *seed+i)
			if err != nil {
				return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
			}
			if !right {
				wrong++
			}
		}
		fmt.Fprintf(test.Out, "%d of %d %s had a wrong verdict\n", wrong, *runs, runsNoun)
		if wrong > 0 {
			return &exitError{code: report.ExitNonConformant}
		}
		return nil
	}
	return cmd
}
