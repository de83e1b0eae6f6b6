package cli

import (
	"cmp"
	"io"
	"os"

	"golang.org/x/term"

	"github.com/service-conformance/conformance/internal/report"
)

// paletteFor returns colors for a terminal, unless NO_COLOR is set (https://no-color.org).
func paletteFor(terminal bool) report.Palette {
	if terminal && os.Getenv("NO_COLOR") == "" {
		return report.Colours
	}
	return report.Palette{}
}

func isTerminal(out io.Writer) bool {
	file, ok := out.(interface{ Fd() uintptr })
	return ok && term.IsTerminal(int(file.Fd())) && os.Getenv("TERM") != "dumb"
}

// checkedStdout is the standard output, and remembers the first write that failed.
type checkedStdout struct{ err error }

func (w *checkedStdout) Write(data []byte) (int, error) {
	n, err := os.Stdout.Write(data)
	w.err = cmp.Or(w.err, err)
	return n, err
}

func (w *checkedStdout) Fd() uintptr { return os.Stdout.Fd() }
