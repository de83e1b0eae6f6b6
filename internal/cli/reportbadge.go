package cli

import (
	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
)

func newReportBadge() *cobra.Command {
	return &cobra.Command{
		Use:     "badge REPORT",
		Short:   "print an SVG badge with the subject, scope and verdict of a report",
		Long:    "Print an SVG badge with the subject, scope and verdict of a report. A bundle gets a conformant badge only if it passes verification.\n" + reportArgumentHelp,
		Example: "  conformance report badge conformance-report >docs/badge.svg",
		Args:    requireArguments(cobra.ExactArgs(1), "specify one report: a report.json, a report directory or a bundle"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == standardStream { // it could be read only once, and a bundle is read again to verify it
				return usage("specify the report by its path")
			}
			r, err := bundle.OpenReport(args[0])
			if err == nil && r.Verdict == result.Conformant && isBundle(args[0]) {
				_, err = readVerifiedReport(args[0])
			}
			if err != nil {
				return usage("%w", err)
			}
			_, err = cmd.OutOrStdout().Write(r.Badge())
			return err
		},
	}
}
