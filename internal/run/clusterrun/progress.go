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

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/milestones"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// pendingChecks maps the check.DisplayName of each unfinished check of a cluster to the check's expected duration.
type pendingChecks map[string]time.Duration

const (
	terminalRedrawInterval = 200 * time.Millisecond
	logInterval            = time.Minute // time between progress lines when the output is not a terminal
	logLineWidth           = 160
	// clusterOverhead is the time that each cluster is expected to take in addition to its checks.
	clusterOverhead = 40 * time.Second
)

// progress displays how many checks have finished on all clusters, and estimates the time left. It is safe for concurrent use.
type progress struct {
	out        io.Writer
	isTerminal bool
	now        func() time.Time
	start      time.Time

	mu                           sync.Mutex
	pendingByCluster             []pendingChecks
	clustersBegun, clustersEnded int                        // numbers of clusters whose tests have begun and ended
	testingSince                 time.Time                  // start of the current period in which some cluster is under test; zero if none is
	runningByCluster             map[int]*durations.Running // running checks, keyed by cluster index
	lastClusterHeading           string                     // heading of the cluster whose output was printed most recently
	milestones                   milestones.Log
	finishedCount                int
	verdictCounts                map[result.Verdict]int
	knownDeviationCount          int // number of checks with a known deviation; verdictCounts does not include them
	// timeSpent is the time spent testing before testingSince. predictedTime is the time that the finished checks were predicted to take.
	timeSpent, predictedTime       time.Duration
	lineIsDrawn, outputEndsMidLine bool
}

func newProgress(out io.Writer, terminal bool, planned []pendingChecks, now func() time.Time) *progress {
	return &progress{out: out, isTerminal: terminal, now: now, start: now(), pendingByCluster: planned, runningByCluster: map[int]*durations.Running{}, verdictCounts: map[result.Verdict]int{}}
}

// show displays the progress until the returned function is called.
func (p *progress) show() (hide func()) {
	every := logInterval
	if p.isTerminal {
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

func (p *progress) markClusterBegun(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clustersBegun == p.clustersEnded {
		p.testingSince = p.now()
	}
	p.clustersBegun, p.runningByCluster[i] = p.clustersBegun+1, &durations.Running{}
}

// markClusterEnded records that the tests of the i-th cluster have ended, even if results are missing.
func (p *progress) markClusterEnded(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clustersEnded++
	if p.clustersBegun == p.clustersEnded {
		p.timeSpent, p.testingSince = p.timeSpent+p.now().Sub(p.testingSince), time.Time{}
	}
	p.pendingByCluster[i] = pendingChecks{}
	delete(p.runningByCluster, i)
}

// applyRecord applies a progress record from the i-th cluster.
func (p *progress) applyRecord(i int, r progressRecord) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch expected, planned := p.pendingByCluster[i][r.Check]; {
	case r.Planned != nil:
		p.pendingByCluster[i] = r.Planned
	case r.Step != nil:
		p.runningByCluster[i].Step(r.Started, *r.Step, p.now())
	case r.Started != "":
		if p.clustersBegun == 1 && p.runningByCluster[i].Activities == nil { // the first check starts: leave cluster setup out of the time estimate
			p.testingSince = p.now()
		}
		p.runningByCluster[i].Start(r.Started, expected, p.now())
	case r.Stopped != "":
		p.runningByCluster[i].Stop(r.Stopped, p.now())
	case r.Check != "":
		delete(p.pendingByCluster[i], r.Check)
		if planned {
			p.finishedCount++
		}
		if lines := p.milestones.Add(r.Result); lines != "" {
			p.erase()
			fmt.Fprint(p.out, lines)
		}
		if r.Verdict != result.NotJudged && r.Verdict != result.NotApplicable { // skipped checks say nothing about the speed of the run
			p.predictedTime += expected
		}
		if r.Known {
			p.knownDeviationCount++
		} else {
			p.verdictCounts[r.Verdict]++
		}
	}
}

// timeLeft returns the expected time of the remaining checks, scaled by how fast the run has been so far, plus cluster overhead.
func (p *progress) timeLeft() time.Duration {
	var checks time.Duration
	for _, w := range p.pendingByCluster {
		for _, expected := range w {
			checks += expected
		}
	}
	spent, clusters := p.timeSpent, len(p.pendingByCluster)-p.clustersBegun
	if !p.testingSince.IsZero() {
		spent += p.now().Sub(p.testingSince)
	}
	return durations.TimeLeft(checks, p.predictedTime, spent, p.now(), slices.Collect(maps.Values(p.runningByCluster))...) + time.Duration(clusters)*clusterOverhead
}

func (p *progress) line(width int) string {
	line := runner.ProgressLine{
		Done: p.finishedCount, Total: p.finishedCount, Failed: p.verdictCounts[result.NonConformant], Known: p.knownDeviationCount, Unknown: p.verdictCounts[result.Unknown],
		Elapsed: p.now().Sub(p.start), Left: p.timeLeft(), Running: map[string]*runner.Activity{},
	}
	for _, w := range p.pendingByCluster {
		line.Total += len(w)
	}
	if len(p.pendingByCluster) > 1 {
		line.Prefix = fmt.Sprintf("cluster %d/%d, ", min(max(p.clustersBegun, p.clustersEnded+1), len(p.pendingByCluster)), len(p.pendingByCluster))
	}
	for _, checks := range p.runningByCluster {
		maps.Copy(line.Running, checks.Activities)
	}
	switch {
	case p.clustersEnded == len(p.pendingByCluster):
		line.Suffix = "; cleaning up"
	case p.clustersBegun == 0 && line.Elapsed > clusterOverhead: // qualify the estimate, because creating the cluster can take any amount of time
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
	case p.outputEndsMidLine:
	case p.isTerminal:
		fmt.Fprintf(p.out, "\r\x1b[K%s", p.line(terminalWidth(p.out)-1)) // leave the last column empty, because some terminals wrap there
		p.lineIsDrawn = true
	default:
		fmt.Fprintln(p.out, p.line(logLineWidth))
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
	if p.lineIsDrawn {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.lineIsDrawn = false
	}
}

func (p *progress) writerAboveProgress(w io.Writer) io.Writer { return aboveProgressWriter{p: p, w: w} }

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
		if a.section != "" && a.section != a.p.lastClusterHeading {
			a.p.lastClusterHeading = a.section
			fmt.Fprintf(a.w, "\n%s\n", a.section)
		}
		a.p.outputEndsMidLine = b[len(b)-1] != '\n'
	}
	return a.w.Write(b)
}
