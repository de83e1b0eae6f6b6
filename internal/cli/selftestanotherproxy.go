package cli

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
)

func newSelftestAnotherProxy() *cobra.Command {
	var faults []string
	cmd := &cobra.Command{
		Use:   "another-proxy",
		Short: "verify that proxy faults are caught in a proxy that is not kube-proxy and declares nothing",
		Long: `Check only law 6 of the self-test. It exits 1 if a fault that breaks a MUST passes as another proxy without declarations,
unless it is listed as a choice that a document allows.`,
		Example: "  conformance selftest another-proxy --fault first-16-endpoints",
		Args:    rejectArguments,
	}
	cmd.Flags().StringSliceVar(&faults, "fault", nil, "faults to inject (default all)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := (&selftestFlags{faults: faults, parallel: 2 * runtime.NumCPU()}).options()
		if err != nil {
			return err
		}
		if len(o.OnAnotherProxy) == 0 {
			return usage("--fault: none of these faults breaks a MUST about a proxy's traffic; `conformance selftest --list` shows what each breaks")
		}
		o.Out = cmd.OutOrStdout()
		card, err := selftest.RunAnotherProxy(cmd.Context(), *o)
		if err != nil {
			return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
		}
		summary, passed := card.Summary()
		if _, err := fmt.Fprint(o.Out, summary); err != nil || passed {
			return err
		}
		return &exitError{report.ExitNonConformant, errors.New("law 6 is broken")}
	}
	return cmd
}
