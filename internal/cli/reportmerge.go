package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/run/pipeline"
)

func newReportMerge() *cobra.Command {
	out := ""
	var c pipeline.Config
	cmd := &cobra.Command{
		Use:   "merge SHARD... --out DIR",
		Short: "merge the reports of a sharded run (run --shard) into one",
		Long: `Merge the reports of a sharded run (run --shard) into one. Every shard must be present and complete, with the same suite version,
flags, implementation and seed. The exit code is that of the whole run.
` + reportHelp,
		Example: `  conformance run --shard 1/2 --report-dir part-1    # on one machine
  conformance run --shard 2/2 --report-dir part-2    # on another one
  conformance report merge part-1 part-2 --out conformance-report`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usage("specify the report of each shard")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return usage("specify the output directory with --out")
			}
			if slices.ContainsFunc(args, func(path string) bool { return sameFile(path, out) || sameFile(reportIn(path), reportIn(out)) }) {
				return usage("--out %s is the directory of a shard: specify another one", out)
			}
			var shards []report.ShardReport
			for _, path := range args {
				r, err := readReport(path)
				if err != nil {
					return usage("%w", errors.Join(err, setReportAside(out)))
				}
				shards = append(shards, report.ShardReport{Path: path, Report: r})
			}
			merged, err := report.MergeShards(shards)
			if err != nil {
				return usage("%w", errors.Join(err, setReportAside(out)))
			}
			if c.RequireComplete {
				merged = merged.RequiringComplete()
			}
			folder, err := report.OpenFolder(out)
			if err != nil {
				return usage("%w", errors.New(strings.ReplaceAll(err.Error(), "--report-dir", "--out")))
			}
			for _, s := range shards {
				err = errors.Join(err, copyLogs(filepath.Join(s.Path, report.LogsFolder), out, report.LogsOf(s.Selection.Shard.Shard), merged.Ended))
			}
			c.Out, c.Palette = cmd.OutOrStdout(), paletteOf(isTerminal(cmd.OutOrStdout()))
			return exitOf(cmd.Context(), merged, errors.Join(err, c.Finish(folder, merged)))
		},
	}
	cmd.Flags().BoolVar(&c.RequireComplete, "require-complete", false, "exit 2 if a selected MUST requirement was not tested in any shard")
	cmd.Flags().StringVar(&out, "out", "", "output directory; an earlier report there is moved to previous/")
	return cmd
}

// reportIn is the report.json that a path names.
func reportIn(path string) string {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return path
	}
	return filepath.Join(path, report.JSONFile)
}

// sameFile reports whether two paths lead to the same file, which there is.
func sameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}
