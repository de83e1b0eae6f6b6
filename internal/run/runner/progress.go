package runner

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/service-conformance/conformance/internal/result"
)

// Progress shows a run while it goes on. A terminal shows one line that is drawn anew (done/total, failures, elapsed,
// what runs longest). A pipe gets a plain line from time to time. Safe for concurrent use.
type Progress struct {
	out      io.Writer
	terminal bool
	total    int
	start    time.Time

	mu       sync.Mutex
	done     int
	failed   int
	known    int
	unknown  int
	end      time.Time // expected; zero if unknown
	running  map[string]*Activity
	drawn    bool
	lastLine time.Time
	ticker   *time.Ticker
	stopped  chan struct{}
}

const (
	redraw    = 100 * time.Millisecond
	plainLine = time.Minute
)

// NewProgress starts showing the progress of a run of total results on out.
func NewProgress(out io.Writer, terminal bool, total int) *Progress {
	p := &Progress{out: out, terminal: terminal, total: total, start: time.Now(), lastLine: time.Now(),
		running: map[string]*Activity{}, ticker: time.NewTicker(redraw), stopped: make(chan struct{})}
	go func() {
		for {
			select {
			case <-p.stopped:
				return
			case <-p.ticker.C:
				p.tick()
			}
		}
	}()
	return p
}

// Event takes note of an event.
func (p *Progress) Event(e result.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := e.DisplayName()
	if e.Step != nil {
		if a := p.running[key]; a != nil {
			a.Note(*e.Step, e.Time)
		}
		return
	}
	if e.Postponed != "" {
		delete(p.running, key)
		return
	}
	if e.Result == nil {
		p.running[key] = &Activity{Started: e.Time}
		return
	}
	delete(p.running, key)
	p.done++
	switch e.Result.Verdict {
	case result.NonConformant:
		p.failed++
	case result.Unknown:
		p.unknown++
	}
}

// Known says that the check whose event came last fails as a published list expects: it is no news.
func (p *Progress) Known() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed--
	p.known++
}

// SetTimeLeft sets the estimate that the progress line shows, and counts down until the next one.
func (p *Progress) SetTimeLeft(left time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.end = time.Now().Add(left)
}

func (p *Progress) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.terminal {
		fmt.Fprintf(p.out, "\r\x1b[K%s", p.line(p.width()))
		p.drawn = true
	} else if time.Since(p.lastLine) >= plainLine {
		p.lastLine = time.Now()
		fmt.Fprintln(p.out, p.line(logWidth))
	}
}

// width is that of the terminal, less the last column, where some terminals wrap.
func (p *Progress) width() int {
	if f, ok := p.out.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 20 {
			return width - 1
		}
	}
	return 79
}

// logWidth is the width of a line of progress that is not on a terminal.
const logWidth = 160

func (p *Progress) line(width int) string {
	line := ProgressLine{Done: p.done, Total: p.total, Failed: p.failed, Known: p.known, Unknown: p.unknown, Elapsed: time.Since(p.start), Running: p.running}
	if p.done < p.total {
		line.Left = time.Until(p.end)
	}
	return line.Text(time.Now(), width)
}

// Running returns the names of the checks that are running, sorted.
func (p *Progress) Running() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.running))
}

// Println prints lines above the progress line.
func (p *Progress) Println(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	fmt.Fprint(p.out, text)
}

func (p *Progress) erase() {
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.drawn = false
	}
}

// Stop ends the display and removes its line.
func (p *Progress) Stop() {
	p.ticker.Stop()
	close(p.stopped)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
}
