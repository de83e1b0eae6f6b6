package clusterrun

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/milestones"
)

// pendingChecks has the expected duration of each check that has yet to finish on a cluster, keyed by check.DisplayName.
type pendingChecks map[string]time.Duration

const (
	terminalRedrawInterval = 200 * time.Millisecond
	logInterval            = time.Minute // when the output is not a terminal
	logWidth               = 160
	// clusterOverhead is the time that each cluster is expected to take in addition to its checks.
	clusterOverhead = 40 * time.Second
)

// progress displays how many checks have finished on all clusters, and estimates the time left. It is safe for concurrent use.
type progress struct {
	out      io.Writer
	terminal bool
	now      func() time.Time
	start    time.Time

	mu              sync.Mutex
	left            []pendingChecks
	begun, ended    int                        // numbers of clusters whose tests have begun and ended
	testingSince    time.Time                  // start of the current period in which some cluster is under test; zero if none is
	running         map[int]*durations.Running // by cluster
	section         string                     // heading of the cluster that wrote last
	milestones      milestones.Log
	done            int
	outcomes        map[check.Verdict]int
	knownDeviations int // number of checks with a known deviation; outcomes does not count them
	// spent is the time spent testing before testingSince. expected is the time that the finished checks were predicted to take.
	spent, expected time.Duration
	drawn, midLine  bool
}

func newProgress(out io.Writer, terminal bool, planned []pendingChecks, now func() time.Time) *progress {
	return &progress{out: out, terminal: terminal, now: now, start: now(), left: planned, running: map[int]*durations.Running{}, outcomes: map[check.Verdict]int{}}
}

// show displays the progress until the returned function is called.
func (p *progress) show() (hide func()) {
	every := logInterval
	if p.terminal {
		every = terminalRedrawInterval
	}
	ticker, stop := time.NewTicker(every), make(chan struct{})
	go func() {
		for {
			select {
			case <-ticker.C:
				p.draw()
			case <-stop:
				return
			}
		}
	}()
	return func() {
		ticker.Stop()
		stop <- struct{}{}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.erase()
	}
}

// begin records that the tests of the i-th cluster have begun.
func (p *progress) begin(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.begun == p.ended {
		p.testingSince = p.now()
	}
	p.begun, p.running[i] = p.begun+1, &durations.Running{}
}

// end records that the tests of the i-th cluster have ended, even if results are missing.
func (p *progress) end(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended++
	if p.begun == p.ended {
		p.spent, p.testingSince = p.spent+p.now().Sub(p.testingSince), time.Time{}
	}
	p.left[i] = pendingChecks{}
	delete(p.running, i)
}

// record applies a progress record from the i-th cluster.
func (p *progress) record(i int, r record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch expected, planned := p.left[i][r.Check]; {
	case r.Planned != nil:
		p.left[i] = r.Planned
	case r.Step != nil:
		p.running[i].Step(r.Started, *r.Step, p.now())
	case r.Started != "":
		if p.begun == 1 && p.running[i].Activities == nil { // the first check starts: leave cluster setup out of the time estimate
			p.testingSince = p.now()
		}
		p.running[i].Start(r.Started, expected, p.now())
	case r.Stopped != "":
		p.running[i].Stop(r.Stopped, p.now())
	case r.Check != "":
		delete(p.left[i], r.Check)
		if planned {
			p.done++
		}
		if lines := p.milestones.Add(r.Result); lines != "" {
			p.erase()
			fmt.Fprint(p.out, lines)
		}
		if r.Verdict != check.NotJudged && r.Verdict != check.NotApplicable { // skipped checks say nothing about the speed of the run
			p.expected += expected
		}
		if r.Known {
			p.knownDeviations++
		} else {
			p.outcomes[r.Verdict]++
		}
	}
}

// timeLeft returns the expected time of the remaining checks, scaled by how fast the run has been so far, plus cluster overhead.
func (p *progress) timeLeft() time.Duration {
	var checks time.Duration
	for _, w := range p.left {
		for _, expected := range w {
			checks += expected
		}
	}
	spent, clusters := p.spent, len(p.left)-p.begun
	if !p.testingSince.IsZero() {
		spent += p.now().Sub(p.testingSince)
	}
	return durations.TimeLeft(checks, p.expected, spent, p.now(), slices.Collect(maps.Values(p.running))...) + time.Duration(clusters)*clusterOverhead
}

func (p *progress) line(width int) string {
	line := runner.ProgressLine{
		Done: p.done, Total: p.done, Failed: p.outcomes[check.NonConformant], Known: p.knownDeviations, Unknown: p.outcomes[check.Unknown],
		Elapsed: p.now().Sub(p.start), Left: p.timeLeft(), Running: map[string]*runner.Activity{},
	}
	for _, w := range p.left {
		line.Total += len(w)
	}
	if len(p.left) > 1 {
		line.Prefix = fmt.Sprintf("cluster %d/%d, ", min(max(p.begun, p.ended+1), len(p.left)), len(p.left))
	}
	for _, checks := range p.running {
		maps.Copy(line.Running, checks.Activities)
	}
	switch {
	case p.ended == len(p.left):
		line.Suffix = "; cleaning up"
	case p.begun == 0 && line.Elapsed > clusterOverhead: // the user's cluster command can take any amount of time
		line.Suffix = " once the cluster is ready"
	case p.testingSince.IsZero():
		line.Suffix = "; waiting for the cluster"
	}
	return line.Text(p.now(), width)
}

func (p *progress) draw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.midLine:
	case p.terminal:
		fmt.Fprintf(p.out, "\r\x1b[K%s", p.line(terminalWidth(p.out)-1)) // some terminals wrap at the last column
		p.drawn = true
	default:
		fmt.Fprintln(p.out, p.line(logWidth))
	}
}

func terminalWidth(out io.Writer) int {
	if file, ok := out.(*os.File); ok {
		if columns, _, err := term.GetSize(int(file.Fd())); err == nil && columns > 1 {
			return columns
		}
	}
	return 80
}

func (p *progress) erase() {
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.drawn = false
	}
}

func (p *progress) writerAbove(w io.Writer) io.Writer { return aboveProgressWriter{p: p, w: w} }

type aboveProgressWriter struct {
	p *progress
	w io.Writer
	// section is an optional heading. It is printed first if the previous output came from another cluster.
	section string
}

func (a aboveProgressWriter) Write(b []byte) (int, error) {
	a.p.mu.Lock()
	defer a.p.mu.Unlock()
	if len(b) > 0 {
		a.p.erase()
		if a.section != "" && a.section != a.p.section {
			a.p.section = a.section
			fmt.Fprintf(a.w, "\n%s\n", a.section)
		}
		a.p.midLine = b[len(b)-1] != '\n'
	}
	return a.w.Write(b)
}
