package cli

import (
	"github.com/spf13/cobra"
)

func newReportBaseline() *cobra.Command {
	return &cobra.Command{
		Use:   "baseline REPORT",
		Short: "print an expectations file that accepts the failures of a report",
		Long: "Print an expectations file that adds the failures of a report to the built-in known deviations.\n" +
			"With it, the same failures exit 0 and any other exits 1.\n" + reportHelp,
		Example: `  conformance report baseline conformance-report >baseline.yaml
  conformance run --tier cluster --expectations baseline.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage("specify one report")
			}
			r, err := readReport(args[0])
			var text []byte
			if err == nil {
				text, err = r.Baseline()
			}
			if err != nil {
				return usage("%w", err)
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
}
