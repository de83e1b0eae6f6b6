package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

func newReportDiff() *cobra.Command {
	format, complete := "text", false
	cmd := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "show new bugs, fixed bugs and what is no longer tested; exit code 1 on a regression",
		Long: "Show the new bugs, the fixed bugs and the requirements that are no longer tested, and changes of behavior, such as a much slower proxy.\n" +
			"A bug is fixed only if its failed cases ran again and passed.\n" +
			"The exit code is 1 on a regression: a new bug, or a requirement that passed and is inconclusive.\n" +
			"A bug is new if the known deviations from `report baseline OLD` would not cover it.\n" +
			"If OLD did not try its cases, it is listed apart, and the exit code is the same.\n" + reportArgumentHelp,
		Example: `  conformance report diff main/ branch/
  conformance report diff main/report.json branch/report.json --format md >>"$GITHUB_STEP_SUMMARY"`,
		Args: requireArguments(cobra.ExactArgs(2), "specify two reports, the older one first"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var reports [2]*report.Report
			for i, name := range args {
				var err error
				if reports[i], err = bundle.OpenReport(name); err != nil {
					return usage("%w", err)
				}
			}
			compare := report.Changes
			if complete {
				compare = report.ChangesRequiringComplete
			}
			changes := compare(reports[0], reports[1])
			out := cmd.OutOrStdout()
			switch format {
			case "text":
				for _, note := range report.ComparisonNotes(reports[0], reports[1]) {
					fmt.Fprintln(out, "note:", note)
				}
				report.WriteChanges(out, paletteFor(isTerminal(out)), changes, report.BehaviorChanges(reports[0], reports[1])...)
			case "md":
				fmt.Fprint(out, report.ChangesMarkdown(reports[0], reports[1], changes))
			case "json":
				if changes == nil {
					changes = []report.Change{}
				}
				if err := printJSON(out, changes); err != nil {
					return err
				}
			default:
				return usage("--format %s: must be one of text, md, json", format)
			}
			if report.Regressed(changes) {
				return &exitError{code: report.ExitNonConformant}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&format, "format", format, "text, md or json")
	cmd.Flags().BoolVar(&complete, "require-complete", false, "treat a check that is no longer tested as a regression")
	return cmd
}
