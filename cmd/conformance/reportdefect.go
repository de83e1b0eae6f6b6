package main

import (
	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/owned"
)

func newReportDefect() *cobra.Command {
	var write string
	cmd := &cobra.Command{
		Use:   "defect REPORT REQUIREMENT",
		Short: "draft a bug report for a failed requirement",
		Long:  "Draft a bug report in Markdown: what the documentation says, what happened, and requests that reproduce it. Review it before you send it.\n" + reportHelp,
		Example: `  conformance report defect conformance-report proxy-hairpin
  conformance report defect conformance-report proxy-hairpin --write defect.md`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return usage("specify one report and one requirement, such as conformance-report proxy-hairpin")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := readReport(args[0])
			if err != nil {
				return usage("%w", err)
			}
			text, err := r.Defect(spec.ID(args[1]))
			if err != nil {
				return usage("%w", err)
			}
			if write != "" {
				text = owned.Stamp(text)
			}
			return writeOrShow(cmd.OutOrStdout(), owned.Defect, write, text)
		},
	}
	cmd.Flags().StringVar(&write, "write", "", "write to this file instead of standard output")
	return cmd
}
