package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/report/impact"
)

type diffFlags struct {
	format   string
	complete bool
	services []string
}

func newReportDiff() *cobra.Command {
	f := diffFlags{format: "text"}
	cmd := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "show what changes between two implementations or runs, also for your own Services; exit code 1 on a regression",
		Long: "Show what changes by Service field, and then the new bugs, the fixed bugs and the requirements that are no longer tested.\n" +
			"A bug is fixed only if its failed cases ran again and passed.\n" +
			"The exit code is 1 on a regression: a new bug, or a requirement that passed and is inconclusive.\n" +
			"A bug is new if the known deviations from `report baseline OLD` would not cover it.\n" +
			"If OLD did not try its cases, it is listed apart, and the exit code is the same.\n\n" +
			"With --services, show which of your Services each change affects, and what NEW did not test of them.\n" +
			"The exit code is then 1 if a new bug of level MUST can affect one of them.\n\n" + reportArgumentHelp,
		Example: `  conformance report diff main/ branch/
  conformance report diff main/report.json branch/report.json --format md >>"$GITHUB_STEP_SUMMARY"
  kubectl get services -A -o yaml | conformance report diff kube-proxy.tar.gz cilium.tar.gz --services -`,
		Args: requireArguments(cobra.ExactArgs(2), "specify two reports, the older one first"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			switch {
			case f.format != "text" && f.format != "md" && f.format != "json":
				return usage("--format %s: must be one of text, md, json", f.format)
			case len(slices.DeleteFunc(slices.Concat(args, f.services), func(path string) bool { return path != standardStream })) > 1:
				return usage("only one input can come from standard input")
			case f.complete && len(f.services) > 0:
				return usage("--require-complete is about checks, and --services about your Services; run them separately")
			}
			var reports [2]*report.Report
			for i, name := range args {
				if reports[i], err = bundle.OpenReport(name); err != nil {
					return usage("%w", err)
				}
			}
			var regressed bool
			if len(f.services) > 0 {
				regressed, err = f.printImpact(cmd.InOrStdin(), cmd.OutOrStdout(), reports[0], reports[1])
			} else {
				regressed, err = f.printChanges(cmd.OutOrStdout(), reports[0], reports[1])
			}
			if err == nil && regressed {
				return &exitError{code: report.ExitNonConformant}
			}
			return err
		},
	}
	addFormatFlag(cmd, &f.format, "text, md or json")
	cmd.Flags().BoolVar(&f.complete, "require-complete", false, "treat a check that is no longer tested as a regression")
	cmd.Flags().StringArrayVar(&f.services, "services", nil,
		"YAML or JSON `file` with your Services, a directory of such files, or - for standard input; repeat it for more")
	return cmd
}

func (f *diffFlags) printImpact(in io.Reader, out io.Writer, old, now *report.Report) (regressed bool, err error) {
	services, err := impact.Read(f.services, in)
	if err != nil {
		return false, usage("--services: %w", err)
	}
	m := impact.Of(old, now, services)
	switch f.format {
	case "text":
		m.Write(out, &impact.Text)
	case "md":
		m.Write(out, &impact.Markdown)
	default:
		err = printJSON(out, m)
	}
	return m.BreaksMust(), err
}

func (f *diffFlags) printChanges(out io.Writer, old, now *report.Report) (regressed bool, err error) {
	compare := report.Changes
	if f.complete {
		compare = report.ChangesRequiringComplete
	}
	changes := compare(old, now)
	switch f.format {
	case "text":
		for _, note := range report.ComparisonNotes(old, now) {
			fmt.Fprintln(out, "note:", note)
		}
		impact.WriteByField(out, &impact.Text, impact.ByField(old, now))
		report.WriteChanges(out, paletteFor(isTerminal(out)), changes, report.BehaviorChanges(old, now)...)
	case "md":
		var lead strings.Builder
		impact.WriteByField(&lead, &impact.Markdown, impact.ByField(old, now))
		fmt.Fprint(out, report.ChangesMarkdown(old, now, changes, lead.String()))
	default:
		err = printJSON(out, append([]report.Change{}, changes...))
	}
	return report.Regressed(changes), err
}
