package cli

import (
	"io"
	"os"

	"golang.org/x/term"

	"github.com/service-conformance/conformance/framework/report"
)

// paletteFor returns colors for a terminal, unless NO_COLOR is set (https://no-color.org).
func paletteFor(terminal bool) report.Palette {
	if terminal && os.Getenv("NO_COLOR") == "" {
		return report.Colours
	}
	return report.Palette{}
}

func isTerminal(out io.Writer) bool {
	file, ok := out.(*os.File)
	return ok && term.IsTerminal(int(file.Fd())) && os.Getenv("TERM") != "dumb"
}
