package pipeline

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// Target is the provisioned implementation that a run tests, with its settings. Either Candidate or Delegate is set; the other fields are optional.
type Target struct {
	Candidate candidate.Candidate
	// Delegate runs the checks in child processes, and returns their merged report.
	Delegate func(context.Context, report.Run) (*report.Report, error)

	// Workers is the default number of worker processes.
	Workers int
	// Replica is passed to runner.Options.Replica. Each worker uses it to build a separate copy of an in-process implementation.
	Replica any
	// Shared is true if other runs, such as other shards, may use the implementation at the same time.
	Shared bool
	// Outlives is true if the implementation keeps running after this process exits, so workers must delete what they create.
	Outlives bool
	// KeepOpen is true if the run must not close Candidate, because the caller closes it or the whole cluster is deleted.
	KeepOpen bool
	// ProbeAdmission and ProbeNetwork enable the probes of admission control and of the network, which run before the first check.
	ProbeAdmission, ProbeNetwork bool

	// Scheduled is true if checks take about as long as they do on kind (package durations). The run then orders them by priority, and shows the time left.
	Scheduled bool
	// SpareNodes is the number of extra nodes that a check can reserve for its exclusive use.
	SpareNodes int
	// PreviewTo receives Plan.Preview before the first check.
	PreviewTo io.Writer
	// Invocation identifies the binary and the cluster of a run that can be resumed.
	Invocation *report.Invocation
	// Supervisor restarts components that crash.
	Supervisor runner.Supervisor
	// Monitors run concurrently with the checks until their context ends. A monitor that returns an error stops the run.
	Monitors []Monitor
	// Annotate is called after the checks have ended, to add tier-specific information to the report.
	Annotate func(*report.Run)
	// Reported is called once the report is safely written.
	Reported func() error
	// RemoveRun deletes the objects that the checks of the interrupted run with the given ID left behind.
	RemoveRun func(id string)
	// Release is called last when the target is closed, to free any remaining resources.
	Release func()

	interruptedRunID string
	closed           bool
}

// Monitor watches a component that the run depends on. If Watch returns an error, the run stops.
type Monitor struct {
	Name  string
	Watch func(context.Context) error
}

// closeTimeout bounds stopping and deleting what a run started.
const closeTimeout = time.Minute

// leakCheckTimeout replaces closeTimeout when looking for leaks, so that a cluster can finish deleting the namespaces of a whole run.
const leakCheckTimeout = 10 * time.Minute

// Close closes a candidate (an implementation under test) that no run has used.
func Close(c candidate.Candidate) { (&Target{Candidate: c}).close("") }

// close releases the target. Later calls do nothing. If runID is set, it returns the resources that this run leaked, or nil if unknown.
func (t *Target) close(runID string) (leaked *environment.Residue) {
	if t.closed {
		return nil
	}
	t.closed = true
	if t.Release != nil {
		defer t.Release()
	}
	if t.interruptedRunID != "" && t.RemoveRun != nil {
		var removing sync.WaitGroup // RemoveRun runs concurrently with Candidate.Close, because the process may be killed soon
		defer removing.Wait()
		removing.Go(func() { t.RemoveRun(t.interruptedRunID) })
	}
	if t.KeepOpen || t.Candidate == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	var err error
	if c, ok := t.Candidate.(contract.Accountable); ok && runID != "" {
		ctx, cancel := context.WithTimeout(context.Background(), leakCheckTimeout)
		defer cancel()
		var r environment.Residue
		if r, err = c.CloseAndAccount(ctx, runID); err == nil || len(r.Left) > 0 {
			leaked = &r
		}
	} else {
		err = t.Candidate.Close(ctx)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "conformance: cleaning up:", err)
	}
	return leaked
}
