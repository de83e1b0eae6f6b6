package cli

import (
	"errors"
	"fmt"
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
	var formats []string
	var to string
	cmd := &cobra.Command{
		Use:   "render REPORT",
		Short: "render a report as HTML, Markdown, YAML or JUnit",
		Long: `Render a report as a web page (html), Markdown for a pull request (md), a summary for reviewers (yaml),
JUnit by check (junit) or by requirement (requirements), or OpenMetrics.
The partial results of a killed run can be rendered too.
` + reportArgumentHelp,
		Example: `  conformance report render conformance-report
  conformance report render conformance-report --format html,md --to public`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage("specify one report: a report.json, a report directory or a bundle")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			renderers, err := renderersForFormats(formats)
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
			if to == "" {
				to = args[0]
				if bundle.IsArchive(to) {
					to = strings.TrimSuffix(to, ".tar.gz") + "-report"
				} else if info, err := os.Stat(to); err == nil && !info.IsDir() {
					to = filepath.Dir(to)
				}
			}
			if err := report.CheckFolder(to); err != nil {
				return usage("%w", errors.New(strings.ReplaceAll(err.Error(), "--report-dir", "--to")))
			}
			if bundle.IsSigned(to) {
				return usage("%s is a signed bundle and cannot be changed: specify another directory with --to", to)
			}
			paths, err := r.WriteFaces(to, renderers...)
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
	cmd.Flags().StringSliceVar(&formats, "format", nil, "formats to write: html, md, yaml, junit, requirements, requirement-ids, prow, metrics (default all but the last three)")
	cmd.Flags().StringVar(&to, "to", "", "output directory (default the report's directory, or NAME-report for NAME.tar.gz)")
	return cmd
}

func renderersForFormats(formats []string) (renderers []report.Face, err error) {
	if len(formats) == 0 {
		return report.Faces, nil
	}
	var names []string
	byName := map[string]report.Face{}
	for _, f := range append(slices.Clone(report.Faces), report.RequirementIDs(), report.ProwJUnit(), report.MetricsAs(report.MetricsFile)) {
		names = append(names, f.Name)
		byName[f.Name] = f
	}
	for _, name := range formats {
		f, known := byName[name]
		if !known {
			return nil, usage("--format %s: must be one of %s", name, strings.Join(names, ", "))
		}
		renderers = append(renderers, f)
	}
	return renderers, nil
}
