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

// work is what remains to be done on a cluster: the expected time of each check that will run, by its check.DisplayName.
type work map[string]time.Duration

const (
	redrawEvery = 200 * time.Millisecond // on a terminal
	printEvery  = time.Minute            // in a pipe
	logWidth    = 160
	// clusterTime is what each cluster is expected to add to the time of its checks.
	clusterTime = 40 * time.Second
)

// progress shows how far the run is on all its clusters, and estimates the time left. It is safe for concurrent use.
type progress struct {
	out      io.Writer
	terminal bool
	now      func() time.Time
	start    time.Time

	mu           sync.Mutex
	left         []work
	begun, ended int                        // clusters whose tests have begun and ended
	since        time.Time                  // start of the current period in which some cluster is under test; zero if none is
	running      map[int]*durations.Running // by cluster
	section      string                     // heading of the cluster that wrote last
	milestones   milestones.Log
	done         int
	outcomes     map[check.Verdict]int
	known        int // checks with a known deviation, which outcomes leaves out
	// spent is the testing time before since, and expected is the predicted time of all finished checks.
	spent, expected time.Duration
	drawn, midLine  bool
}

func newProgress(out io.Writer, terminal bool, planned []work, now func() time.Time) *progress {
	return &progress{out: out, terminal: terminal, now: now, start: now(), left: planned, running: map[int]*durations.Running{}, outcomes: map[check.Verdict]int{}}
}

// show displays the progress until the returned function is called.
func (p *progress) show() (hide func()) {
	every := printEvery
	if p.terminal {
		every = redrawEvery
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
		p.since = p.now()
	}
	p.begun, p.running[i] = p.begun+1, &durations.Running{}
}

// end records that the tests of the i-th cluster have ended, even if results are missing.
func (p *progress) end(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended++
	if p.begun == p.ended {
		p.spent, p.since = p.spent+p.now().Sub(p.since), time.Time{}
	}
	p.left[i] = work{}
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
		if p.begun == 1 && p.running[i].Activities == nil { // cluster preparation does not count towards the pace
			p.since = p.now()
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
		if r.Verdict != check.NotJudged && r.Verdict != check.NotApplicable { // skipped checks do not count towards the pace
			p.expected += expected
		}
		if r.Known {
			p.known++
		} else {
			p.outcomes[r.Verdict]++
		}
	}
}

// timeLeft scales the expected time of the remaining checks by the pace so far.
func (p *progress) timeLeft() time.Duration {
	var checks time.Duration
	for _, w := range p.left {
		for _, expected := range w {
			checks += expected
		}
	}
	spent, clusters := p.spent, len(p.left)-p.begun
	if !p.since.IsZero() {
		spent += p.now().Sub(p.since)
	}
	return durations.TimeLeft(checks, p.expected, spent, p.now(), slices.Collect(maps.Values(p.running))...) + time.Duration(clusters)*clusterTime
}

func (p *progress) line(width int) string {
	line := runner.ProgressLine{
		Done: p.done, Total: p.done, Failed: p.outcomes[check.NonConformant], Known: p.known, Unknown: p.outcomes[check.Unknown],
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
	case p.begun == 0 && line.Elapsed > clusterTime: // a setup command can take any time
		line.Suffix = " once the cluster is ready"
	case p.since.IsZero():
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
		fmt.Fprintf(p.out, "\r\x1b[K%s", p.line(widthOf(p.out)-1)) // some terminals wrap at the last column
		p.drawn = true
	default:
		fmt.Fprintln(p.out, p.line(logWidth))
	}
}

func widthOf(out io.Writer) int {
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

func (p *progress) above(w io.Writer) io.Writer { return aboveProgress{p: p, w: w} }

type aboveProgress struct {
	p *progress
	w io.Writer
	// section, if set, is written before output that follows that of another cluster.
	section string
}

func (a aboveProgress) Write(b []byte) (int, error) {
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
