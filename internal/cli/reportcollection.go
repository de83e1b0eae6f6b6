package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/report/collection"
	"github.com/service-conformance/conformance/internal/report/site"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

const collectionArgumentHelp = "DIR holds bundles as IMPLEMENTATION/VERSION/MODE/" + collection.BundleFile + ". All of them are verified before anything is written."

func openBundleCollection(dir string) ([]collection.Entry, error) {
	if isReport(dir) {
		return nil, usage("%w", fmt.Errorf("%s is not a directory of bundles: copy each bundle to DIR/IMPLEMENTATION/VERSION/MODE/%s, or use `conformance report render` for one report", dir, collection.BundleFile))
	}
	suite, err := currentSuiteInfo()
	if err != nil {
		return nil, harnessError("%w", err)
	}
	for _, name := range collection.Misplaced(dir) {
		fmt.Fprintf(os.Stderr, "warning: left out %s, which is not at IMPLEMENTATION/VERSION/MODE/%s; `conformance report add` puts a bundle there\n",
			plaintext.Line(filepath.Join(dir, name)), collection.BundleFile)
	}
	all, err := collection.Open(dir, suite)
	if err != nil {
		return nil, usage("%w", err)
	}
	return all, nil
}

// isReport reports whether path is a single report, as opposed to a directory of bundles.
func isReport(path string) bool {
	_, err := os.Stat(reportJSONPath(path))
	return err == nil
}

func loadMatrixEntries(paths []string) (all []collection.Entry, err error) {
	for _, path := range paths {
		if !isReport(path) {
			entries, err := openBundleCollection(path)
			if err != nil {
				return nil, err
			}
			all = append(all, entries...)
			continue
		}
		r, err := bundle.OpenReport(path)
		if err != nil {
			return nil, usage("%w", err)
		}
		all = append(all, collection.Entry{Implementation: r.Overview().Subject, Report: r})
	}
	return all, nil
}

func requireOneCollectionArg(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return usage("specify one directory of bundles, such as reports")
	}
	return nil
}

func newReportIndex() *cobra.Command {
	return &cobra.Command{
		Use:   "index DIR",
		Short: "write an index of a directory of bundles, with a badge and a report.md for each",
		Long:  "Write README.md into a directory of bundles, and report.md and badge.svg beside each bundle.\nREADME.md lists the newest result of each implementation and the reports of the newest catalogue, and EARLIER.md any others.\n" + collectionArgumentHelp,
		Args:  requireOneCollectionArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := openBundleCollection(args[0])
			if err != nil {
				return err
			}
			files, err := collection.Index(all)
			if err != nil {
				return harnessError("%w", err)
			}
			if err := writeCollectionFiles(args[0], files); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%d reports: %s\n", len(all), filepath.Join(args[0], collection.IndexFile))
			return nil
		},
	}
}

func newReportMatrix() *cobra.Command {
	format, whole := "text", false
	cmd := &cobra.Command{
		Use:     "matrix DIR | REPORT...",
		Short:   "compare several reports, requirement by requirement",
		Long:    "Compare the verdicts and declared behavior of several reports.\n" + reportArgumentHelp + "\n" + collectionArgumentHelp,
		Example: "  conformance report matrix reports\n  conformance report matrix reports --all --format md >matrix.md",
		Args: func(cmd *cobra.Command, args []string) error {
			return requireOneCollectionArg(cmd, args[:min(len(args), 1)])
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains([]string{"text", "md", "json"}, format) {
				return usage("--format %s: must be one of text, md, json", format)
			}
			all, err := loadMatrixEntries(args)
			if err != nil {
				return err
			}
			m, out := collection.Compare(all), cmd.OutOrStdout()
			switch format {
			case "text":
				m.WriteText(out, paletteFor(isTerminal(out)), whole)
			case "md":
				m.WriteMarkdown(out, whole)
			case "json":
				return printJSON(out, m)
			}
			return nil
		},
	}
	addFormatFlag(cmd, &format, "text, md or json; json has all requirements")
	cmd.Flags().BoolVar(&whole, "all", false, "also show requirements and declarations that do not differ")
	return cmd
}

func newReportSite() *cobra.Command {
	out := ""
	cmd := &cobra.Command{
		Use:   "site DIR --out DIR",
		Short: "generate a website from a directory of bundles",
		Long:  "Generate a static website from a directory of bundles: an overview, a page for each implementation, and a page for each requirement.\nIt works from a file:// URL or any web server, and loads no external resources.\n" + collectionArgumentHelp,
		Args:  requireOneCollectionArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return usage("specify the output directory with --out")
			}
			if info, err := os.Stat(out); err == nil && !info.IsDir() {
				return usage("--out %s is not a directory", out)
			}
			all, err := openBundleCollection(args[0])
			if err != nil {
				return err
			}
			files, err := site.Make(all)
			if err != nil {
				return harnessError("%w", err)
			}
			if err := writeSite(out, files); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%d reports, %d pages: %s\n", len(all), len(files), filepath.Join(out, site.Start))
			return nil
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "output directory; the pages of an earlier site are replaced and other files are kept")
	return cmd
}
