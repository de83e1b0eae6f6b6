package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/util/wholefile"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

func newReportBaseline() *cobra.Command {
	var file string
	var narrow bool
	cmd := &cobra.Command{
		Use:   "baseline REPORT",
		Short: "print or update an expectations file that lists a report's failures as known deviations",
		Long: "Print an expectations file that adds the bugs of a report to the built-in known deviations.\n" +
			"With it, the failures of that run exit 0 and others exit 1, so use the widest run that you have.\n" +
			"The file records the selection and seed of the run, and later runs take that seed.\n" + reportArgumentHelp,
		Example: `  conformance report baseline conformance-report >baseline.yaml
  conformance run --tier cluster --expectations baseline.yaml
  conformance report baseline conformance-report --update baseline.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage("specify one report")
			}
			if narrow && file == "" {
				return usage("--narrow needs --update FILE")
			}
			var old []byte
			if file != "" {
				var err error
				if old, err = yamlfile.ReadFile(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return usage("--update: %w", err)
				}
			}
			r, err := readReport(args[0])
			if err != nil {
				return usage("%w", err)
			}
			update := r.UpdateBaseline
			if narrow {
				update = r.NarrowBaseline
			}
			text, notes, err := update(file, old)
			switch {
			case err != nil:
			case file == "":
				_, err = cmd.OutOrStdout().Write(text)
			case bytes.Equal(text, old):
				notes = append(notes, file+" is unchanged")
			default:
				notes, err = append(notes, "wrote "+file), rewriteFile(file, text)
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
	cmd.Flags().StringVar(&file, "update", "", "add the bugs to this `file` and convert its old entries, keeping reasons and comments")
	cmd.Flags().BoolVar(&narrow, "narrow", false, "with --update, also narrow the entries that cover cases which passed; use your widest run")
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
