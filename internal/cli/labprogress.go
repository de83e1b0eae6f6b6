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
	o.Download = programs.Download{Sources: sources, Progress: p.downloading}
	o.Progress, o.Say = p.building, p.say
	o.Compiling = func() { p.say("the first build of the lab's binaries takes several minutes") }
	return p, nil
}

// labProgress shows downloads and builds. A terminal gets one line that is redrawn, and a pipe a line for each
// quarter of a stage.
type labProgress struct {
	out      io.Writer
	terminal bool
	start    time.Time
	drawn    bool
	stage    string
	quarters int64 // quarters of the stage that were done at the last printed line
}

func newLabProgress(out io.Writer) *labProgress {
	return &labProgress{out: out, terminal: isTerminal(out), start: time.Now()}
}

func (p *labProgress) say(line string) {
	p.end()
	fmt.Fprintln(p.out, line)
}

func (p *labProgress) building(stage string, done, total int) {
	text := stage
	if total > 0 {
		text += fmt.Sprintf(" %d/%d", done, total)
	}
	p.show(stage, text, int64(done), int64(total))
}

func (p *labProgress) downloading(done, total int64) {
	text := "fetched " + download.Size(done)
	if total > 0 {
		text += fmt.Sprintf(" of %s (%d %%)", download.Size(total), done*100/total)
	}
	p.show("", text, done, total) // Fetch announces this stage itself
}

func (p *labProgress) show(stage, text string, done, total int64) {
	quarters := 4 * done / max(1, total)
	switch {
	case p.terminal:
		fmt.Fprintf(p.out, "\r\x1b[K%s, %.0f s", text, time.Since(p.start).Seconds())
		p.drawn = true
	case stage != p.stage:
		p.stage, p.quarters = stage, 0
		fmt.Fprintln(p.out, text)
	case total > 0 && quarters > p.quarters:
		p.quarters = quarters
		fmt.Fprintln(p.out, text)
	}
}

// end erases the line on a terminal.
func (p *labProgress) end() {
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.drawn = false
	}
}
