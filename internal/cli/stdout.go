package cli

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/internal/report/bundle"
)

// standardStream is the path that stands for standard input or output.
const standardStream = bundle.Stdin

// pathFlags name a file or directory to write. Those that can print their result instead are marked by allowStdout.
var pathFlags = []string{"out", "output", "to", "write", "write-table", "update", "report-dir", "metrics"}

const printsAnnotation = "prints"

func allowStdout(cmd *cobra.Command, flag string) {
	_ = cmd.Flags().SetAnnotation(flag, printsAnnotation, []string{}) // the flag exists
}

// rejectStdout refuses "-" for output that cannot be printed, so that no command creates a file of that name by mistake.
func rejectStdout(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if _, prints := f.Annotations[printsAnnotation]; !prints && slices.Contains(pathFlags, f.Name) && f.Value.String() == standardStream {
			err = usage("--%s -: this cannot go to standard output; specify a path", f.Name)
		}
	})
	return err
}
