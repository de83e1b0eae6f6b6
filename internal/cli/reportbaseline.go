package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/wholefile"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

func newReportBaseline() *cobra.Command {
	var o report.BaselineOptions
	cmd := &cobra.Command{
		Use:   "baseline REPORT...",
		Short: "print or update an expectations file that lists the failures of reports",
		Long: "Print an expectations file for the failures of the reports. A run with it exits 1 on any other failure.\n" +
			"It lists the checks that failed a MUST or were inconclusive, which later runs skip, and each SHOULD or MAY that failed.\n" +
			"Pass two or three runs of your widest job, with different seeds: a check that failed in only some is marked as intermittent.\n" +
			"Later runs take the seed of the first by default.\n" + reportArgumentHelp,
		Example: `  conformance report baseline first second >baseline.yaml
  conformance run --tier cluster --expectations baseline.yaml
  conformance run --tier cluster --expectations baseline.yaml --run-listed
  conformance report baseline conformance-report --update baseline.yaml --prune`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) == 0 {
				return usage("specify at least one report")
			}
			if o.Prune && o.Name == "" {
				return usage("--prune needs --update FILE")
			}
			if o.Name != "" {
				if o.Text, err = yamlfile.ReadFile(o.Name); err != nil && (o.Prune || !errors.Is(err, fs.ErrNotExist)) {
					return usage("--update: %w", err)
				}
			}
			reports := make([]*report.Report, len(args))
			for i, path := range args {
				if reports[i], err = bundle.OpenReport(path); err != nil {
					return usage("%w", err)
				}
			}
			text, notes, err := report.Baseline(o, reports...)
			switch {
			case err != nil:
			case o.Name == "":
				_, err = cmd.OutOrStdout().Write(text)
			case bytes.Equal(text, o.Text):
				notes = append(notes, o.Name+" is unchanged")
			default:
				notes, err = append(notes, "wrote "+o.Name), rewriteFile(o.Name, text)
			}
			if err != nil {
				return usage("%w", err)
			}
			for _, note := range notes {
				fmt.Fprintln(cmd.ErrOrStderr(), note)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&o.Name, "update", "", "add the failures to this `file`, keeping its reasons and comments")
	cmd.Flags().BoolVar(&o.Prune, "prune", false, "with --update, also remove what ran again and passed")
	return cmd
}

// rewriteFile replaces the content of a file atomically. It keeps the file's mode, and follows a symbolic link.
func rewriteFile(path string, data []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return wholefile.Write(path, data, 0o644)
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", path)
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	return wholefile.Write(path, data, info.Mode().Perm())
}
