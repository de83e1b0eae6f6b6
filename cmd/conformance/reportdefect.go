package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/owned"
	"github.com/service-conformance/conformance/internal/reproducer"
)

func newReportDefect() *cobra.Command {
	var write string
	var script bool
	cmd := &cobra.Command{
		Use:   "defect REPORT REQUIREMENT",
		Short: "draft a bug report or write a reproducer for a failed requirement",
		Long: `Draft a bug report in Markdown: what the documentation says, what happened, and the requests of the check. Review it before you send it.

With --script, print a reproducer instead. It needs only bash and kubectl. It exits 1 if the bug shows, 0 if not, and 2 if the cluster does not fit.
If no script can show the failure reliably, the command says why, prints the command that repeats the check, and exits 2.
` + reportHelp,
		Example: `  conformance report defect conformance-report proxy-hairpin
  conformance report defect conformance-report proxy-hairpin --write defect.md
  conformance report defect conformance-report proxy-hairpin --script >reproduce.sh`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) != 2:
				return usage("specify one report and one requirement, such as conformance-report proxy-hairpin")
			case script && write != "":
				return usage("--script and --write cannot be used together; redirect standard output to save the script")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := readReport(args[0])
			if err != nil {
				return usage("%w", err)
			}
			if script {
				return printReproducer(cmd, r, spec.ID(args[1]))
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
	cmd.Flags().BoolVar(&script, "script", false, "print a bash script that reproduces the failure with kubectl")
	return cmd
}

func printReproducer(cmd *cobra.Command, r *report.Report, id spec.ID) error {
	if _, err := r.FailedChecks(id); err != nil {
		return usage("%w", err)
	}
	script, err := reproducer.Script(cmd.Context(), r, id)
	if _, none := errors.AsType[*reproducer.NoScriptError](err); none {
		return &exitError{report.ExitUnknown, fmt.Errorf("%s: %w\nrerun: %s", id, err, rerunOf(r, id))}
	}
	if err != nil {
		return harness("%w", err)
	}
	_, err = cmd.OutOrStdout().Write(script)
	return err
}

// rerunOf is the command that tests a requirement as the run of a report did.
func rerunOf(r *report.Report, id spec.ID) string {
	arguments := []string{"run", "--tier", r.Candidate.Tier}
	if r.Selection != nil && len(r.Selection.Arguments) > 0 && r.Selection.Arguments[0] == "run" {
		arguments = withoutFlags(r.Selection.Arguments, "--focus", "--report-dir", "--shard")
	}
	return commandLine(slices.Concat(arguments, []string{"--focus", r.Focus(id)}))
}
