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
	"github.com/service-conformance/conformance/internal/run/pipeline"
)

func newReportMerge() *cobra.Command {
	out := ""
	var c pipeline.Config
	cmd := &cobra.Command{
		Use:   "merge REPORT... --out DIR",
		Short: "merge shards, reruns or focused runs into one report",
		Long: `Merge shards, reruns or focused runs into one report, and exit with its exit code.

Shards (run --shard) must all be present and complete, with the same suite version, flags, implementation and seed.
Other runs must have the same implementation and claim. A later pass replaces a failure only if it tried the same cases,
with the same seed, and is shown as a retry. Merged runs are at best conformant in part.
` + reportArgumentHelp,
		Example: `  conformance run --shard 1/2 --report-dir part-1    # on one machine
  conformance run --shard 2/2 --report-dir part-2    # on another one
  conformance report merge part-1 part-2 --out conformance-report`,
		Args: requireArguments(cobra.MinimumNArgs(1), "specify the reports to merge"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return usage("specify the output directory with --out")
			}
			if slices.ContainsFunc(args, func(path string) bool { return sameReport(path, out) }) {
				return usage("--out %s holds one of the reports: specify another directory", out)
			}
			var shards []report.ShardReport
			for _, path := range args {
				r, err := bundle.OpenReport(path)
				if err != nil {
					return usage("%w", errors.Join(err, moveOldReportAside(out)))
				}
				shards = append(shards, report.ShardReport{Path: path, Report: r})
			}
			merged, err := mergeReports(shards)
			if err != nil {
				return usage("%w", errors.Join(err, moveOldReportAside(out)))
			}
			if c.RequireComplete {
				merged = merged.RequiringComplete()
			}
			folder, err := report.OpenFolder(out)
			if err != nil {
				return usage("%w", errors.New(strings.ReplaceAll(err.Error(), "--report-dir", "--out")))
			}
			for _, s := range shards {
				if !isShard(s) {
					continue
				}
				err = errors.Join(err, copyLogs(filepath.Join(s.Path, report.LogsFolder), out, report.LogsOf(s.Selection.Shard.Shard), merged.Ended))
			}
			c.Out, c.Palette = cmd.OutOrStdout(), paletteFor(isTerminal(cmd.OutOrStdout()))
			return exitErrorFor(cmd.Context(), merged, errors.Join(err, c.Finish(folder, merged, err != nil)))
		},
	}
	cmd.Flags().BoolVar(&c.RequireComplete, "require-complete", false, "exit 2 if a selected MUST requirement was not tested in any report")
	cmd.Flags().StringVar(&out, "out", "", "output directory; an earlier report there is moved to previous/")
	return cmd
}

func isShard(r report.ShardReport) bool { return r.Selection != nil && r.Selection.Shard != nil }

// mergeReports merges the shards of one run, or several runs in the order in which they started.
func mergeReports(all []report.ShardReport) (merged *report.Report, err error) {
	if len(all) == 1 || slices.ContainsFunc(all, isShard) {
		return report.MergeShards(all)
	}
	slices.SortStableFunc(all, func(a, b report.ShardReport) int { return a.Started.Compare(b.Started) })
	merged = all[0].Report
	for i, next := range all[1:] {
		if merged, err = report.MergeRuns(merged, next.Report); err != nil {
			return nil, fmt.Errorf("cannot merge %s and %s: %w", all[i].Path, next.Path, err)
		}
	}
	return merged, nil
}

func sameReport(a, b string) bool {
	return sameFile(a, b) || sameFile(reportJSONPath(a), reportJSONPath(b))
}

func reportJSONPath(path string) string {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return path
	}
	return filepath.Join(path, report.JSONFile)
}

func sameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}
