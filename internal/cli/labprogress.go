package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/download"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

// enableDownloads lets a lab download missing binaries, and shows the progress of downloads and builds.
func enableDownloads(out io.Writer, o *lab.Options) (*labProgress, error) {
	sources, err := programs.SourcesFromEnvironment()
	if err != nil {
		return nil, usage("%w", err)
	}
	p := newLabProgress(out)
	o.Download = programs.DownloadOptions{Sources: sources, Progress: p.showDownload}
	o.Progress, o.Say = p.showBuild, p.printLine
	o.Compiling = func() { p.printLine("the first build of the lab's binaries takes several minutes") }
	return p, nil
}

// labProgress prints the progress of downloads and builds. On a terminal it redraws one line. Otherwise it
// prints a line each time another quarter of the current download or build stage is done.
type labProgress struct {
	out             io.Writer
	terminal        bool
	start           time.Time
	lineVisible     bool
	stage           string
	printedQuarters int64 // how many quarters of the stage were done when the last line was printed
}

func newLabProgress(out io.Writer) *labProgress {
	return &labProgress{out: out, terminal: isTerminal(out), start: time.Now()}
}

func (p *labProgress) printLine(line string) {
	p.clearLine()
	fmt.Fprintln(p.out, line)
}

func (p *labProgress) showBuild(stage string, done, total int) {
	text := stage
	if total > 0 {
		text += fmt.Sprintf(" %d/%d", done, total)
	}
	p.show(stage, text, int64(done), int64(total))
}

func (p *labProgress) showDownload(done, total int64) {
	text := "fetched " + download.Size(done)
	if total > 0 {
		text += fmt.Sprintf(" of %s (%d %%)", download.Size(total), done*100/total)
	}
	p.show("", text, done, total) // pass no stage name, because programs.Fetch announces the download itself
}

func (p *labProgress) show(stage, text string, done, total int64) {
	quarters := 4 * done / max(1, total)
	switch {
	case p.terminal:
		fmt.Fprintf(p.out, "\r\x1b[K%s, %.0f s", text, time.Since(p.start).Seconds())
		p.lineVisible = true
	case stage != p.stage:
		p.stage, p.printedQuarters = stage, 0
		fmt.Fprintln(p.out, text)
	case total > 0 && quarters > p.printedQuarters:
		p.printedQuarters = quarters
		fmt.Fprintln(p.out, text)
	}
}

func (p *labProgress) clearLine() {
	if p.lineVisible {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.lineVisible = false
	}
}
