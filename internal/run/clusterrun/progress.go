package clusterrun

import (
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/milestones"
)

// work is what remains to be done on a cluster.
type work struct {
	checks  int
	seconds float64            // expected for all of them
	each    map[string]float64 // expected for one run, by the name of the check
}

const (
	redrawEvery = 200 * time.Millisecond // on a terminal
	printEvery  = time.Minute            // in a pipe
	// clusterSeconds is what each cluster is expected to add to the time of its checks.
	clusterSeconds = 40
)

// progress shows how far the run is on all its clusters, and estimates the time left. It is safe for concurrent use.
type progress struct {
	out      io.Writer
	terminal bool
	now      func() time.Time
	start    time.Time

	mu           sync.Mutex
	left         []work
	begun, ended int                        // clusters
	since        time.Time                  // from when on some cluster has been under test; zero while none is
	running      map[int]*durations.Running // by cluster
	section      string                     // the heading of the cluster that has written last
	milestones   milestones.Log
	done         int
	outcomes     map[check.Verdict]int
	known        int // checks with a known deviation, which outcomes leaves out
	// spent is the time that clusters were tested for before since, and expected the time that all finished checks were to take.
	spent, expected float64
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

// begin notes that the tests of the i-th cluster begin.
func (p *progress) begin(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.begun == p.ended {
		p.since = p.now()
	}
	p.begun, p.running[i] = p.begun+1, &durations.Running{}
}

// end notes that they have ended, with or without all results.
func (p *progress) end(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended++; p.begun == p.ended {
		p.spent, p.since = p.spent+p.now().Sub(p.since).Seconds(), time.Time{}
	}
	p.left[i] = work{}
	delete(p.running, i)
}

// record notes a step on the i-th cluster.
func (p *progress) record(i int, r record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch w := &p.left[i]; {
	case r.Planned > 0:
		w.checks = r.Planned
	case r.Started != "":
		if p.begun == 1 && p.running[i].Since == nil { // preparing the cluster says nothing about the pace
			p.since = p.now()
		}
		p.running[i].Start(r.Started, seconds(w.each[r.Check]), p.now())
	case r.Stopped != "":
		p.running[i].Stop(r.Stopped, p.now())
	case r.Check != "":
		p.done++
		if lines := p.milestones.Add(r.Result); lines != "" {
			p.erase()
			fmt.Fprint(p.out, lines)
		}
		w.checks, w.seconds = max(0, w.checks-1), max(0, w.seconds-w.each[r.Check])
		if r.Verdict != check.NotJudged && r.Verdict != check.NotApplicable { // these say nothing about the pace
			p.expected += w.each[r.Check]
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
	var checks float64
	for _, w := range p.left {
		checks += w.seconds
	}
	spent, clusters := p.spent, len(p.left)-p.begun
	if !p.since.IsZero() {
		spent += p.now().Sub(p.since).Seconds()
	}
	var partly time.Duration
	for _, running := range p.running {
		partly += running.Done(p.now())
	}
	return durations.TimeLeft(seconds(checks), seconds(p.expected), seconds(spent), partly) + seconds(float64(clusters*clusterSeconds))
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func (p *progress) line() string {
	total := p.done
	for _, w := range p.left {
		total += w.checks
	}
	text := fmt.Sprintf("%d/%d checks", p.done, total)
	if len(p.left) > 1 {
		text = fmt.Sprintf("cluster %d/%d, %s", min(max(p.begun, p.ended+1), len(p.left)), len(p.left), text)
	}
	count := func(n int, what string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, what)
		}
	}
	count(p.outcomes[check.NonConformant], "failed")
	count(p.known, "known to fail")
	count(p.outcomes[check.Unknown], "inconclusive")
	text += ", " + p.now().Sub(p.start).Round(time.Second).String()
	if p.ended == len(p.left) {
		return text + "; cleaning up"
	}
	text += fmt.Sprintf(", about %.0f min left", max(1, math.Round(p.timeLeft().Minutes())))
	running := map[string]time.Time{}
	for _, checks := range p.running {
		maps.Copy(running, checks.Since)
	}
	switch {
	case p.begun == 0 && p.now().Sub(p.start) > clusterSeconds*time.Second: // a setup command can take any time
		text += " once the cluster is ready"
	case p.since.IsZero():
		text += "; waiting for the cluster"
	case len(running) > 0:
		oldest := slices.MinFunc(slices.Sorted(maps.Keys(running)), func(a, b string) int { return running[a].Compare(running[b]) })
		requirement, _, _ := strings.Cut(oldest, ": ")
		text += fmt.Sprintf("; running for %.0f s: %s", p.now().Sub(running[oldest]).Seconds(), requirement)
	}
	return text
}

func (p *progress) draw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.midLine:
	case p.terminal:
		fmt.Fprintf(p.out, "\r\x1b[K%.*s", widthOf(p.out)-1, p.line()) // some terminals wrap at the last column
		p.drawn = true
	default:
		fmt.Fprintln(p.out, p.line())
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

// above returns a writer whose output appears above the progress line.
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
