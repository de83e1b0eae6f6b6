package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/report/collection"
)

func newReport() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "report",
		Short: "render, merge, compare, verify and publish reports",
		Args:  rejectArguments,
		RunE: func(*cobra.Command, []string) error {
			return usage("specify a subcommand; see `conformance report --help`")
		},
	}
	addGroup(cmd, "Commands for your reports:", newReportRender(), newReportMerge(), newReportDiff(), newReportMatrix(), newReportBaseline(), newReportDefect(), newReportVerify(), newReportAdd(), newReportBadge())
	addGroup(cmd, "Commands for maintainers of a collection of reports:", newReportIndex(), newReportSite(), newReportCoverage())
	return cmd
}

func newReportRender() *cobra.Command {
	var names []string
	var to string
	cmd := &cobra.Command{
		Use:   "render REPORT",
		Short: "render a report as HTML, Markdown, YAML, JUnit or CSV",
		Long:  "Render a report in these formats:\n\n" + formatsHelp() + "\nThe partial results of a killed run can be rendered too.\n" + reportArgumentHelp,
		Example: `  conformance report render conformance-report
  conformance report render conformance-report --format html,md --to public
  conformance report render conformance-report --format csv --to - | grep MUST`,
		Args: requireArguments(cobra.ExactArgs(1), "specify one report: a report.json, a report directory or a bundle"),
		RunE: func(cmd *cobra.Command, args []string) error {
			formats, err := formatsNamed(names)
			if err != nil {
				return err
			}
			r, err := bundle.OpenReport(args[0])
			if err != nil {
				return usage("%w", err)
			}
			if s := r.Submitter; s != nil && s.Variant == "" {
				s.Variant = collection.ModeOf(args[0], s)
			}
			if to == standardStream || to == "" && args[0] == standardStream {
				return printFormat(cmd.OutOrStdout(), r, formats)
			}
			if to == "" {
				to = args[0]
				if bundle.IsArchive(to) {
					to = strings.TrimSuffix(strings.TrimSuffix(to, ".gz"), ".tar") + "-report"
				} else if info, err := os.Stat(to); err == nil && !info.IsDir() {
					to = filepath.Dir(to)
				}
			}
			if err := report.CheckFolder(to); err != nil {
				return usage("%w; choose another with --to", err)
			}
			if bundle.IsSigned(to) {
				return usage("%s is a signed bundle and cannot be changed: specify another directory with --to", to)
			}
			paths, err := r.WriteFormats(to, formats...)
			if err == nil && bundle.Is(to) {
				err = bundle.Sum(to)
			}
			if err != nil {
				return wrapWriteError(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), strings.Join(paths, "\n"))
			return nil
		},
	}
	cmd.Flags().StringSliceVarP(&names, "format", "o", nil, "formats to write (default those that a run writes)")
	acceptOutputForFormat(cmd)
	cmd.Flags().StringVar(&to, "to", "", "output directory, or - to print one format (default the report's directory, or NAME-report for NAME.tar.gz)")
	allowStdout(cmd, "to")
	return cmd
}

func printFormat(out io.Writer, r *report.Report, formats []report.Format) error {
	if len(formats) != 1 {
		return usage("standard output takes one format; choose it with --format, or specify a directory with --to")
	}
	data, err := formats[0].Render(r)
	if err != nil {
		return harnessError("%w", err)
	}
	_, err = out.Write(data)
	return err
}

func formatsHelp() (help string) {
	for _, f := range report.Formats {
		help += fmt.Sprintf("  %-16s %s", f.Name, f.Help)
		if !f.Default {
			help += " (only with --format)"
		}
		help += "\n"
	}
	return help
}

func formatsNamed(names []string) (formats []report.Format, err error) {
	if len(names) == 0 {
		return report.DefaultFormats(), nil
	}
	var known []string
	for _, f := range report.Formats {
		known = append(known, f.Name)
	}
	for _, name := range names {
		if name = formatName(name); !slices.Contains(known, name) {
			return nil, usage("--format %s: must be one of %s", name, strings.Join(known, ", "))
		}
		formats = append(formats, report.FormatNamed(name))
	}
	return formats, nil
}
