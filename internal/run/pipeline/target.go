package pipeline

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
)

// Target is what a tier has provisioned. Either Candidate or Delegate is set; the other fields are optional.
type Target struct {
	Candidate candidate.Candidate
	// Delegate has other processes run the checks, and returns their merged report.
	Delegate func(context.Context, report.Run) (*report.Report, error)

	// Workers is the default number of worker processes.
	Workers int
	// Replica lets each worker build its own copy of an in-process implementation (runner.Options).
	Replica any
	// Shared says that other runs, such as other shards, may use the implementation at the same time.
	Shared bool
	// Outlives says that the implementation stays when this process exits, so workers must clean up.
	Outlives bool
	// KeepOpen says that the run must not close Candidate: its owner does, or it is deleted as a whole.
	KeepOpen bool
	// ProbeAdmission and ProbeNetwork ask for those probes before the first check.
	ProbeAdmission, ProbeNetwork bool

	// Scheduled says that checks take about their recorded durations. The behaviors then come first, and the time left is shown.
	Scheduled bool
	// SpareNodes is the number of nodes that checks take turns on.
	SpareNodes int
	// PreviewTo receives Plan.Preview before the first check.
	PreviewTo io.Writer
	// Invocation identifies the binary and the cluster of a run that can be resumed.
	Invocation *report.Invocation
	// Supervisor restarts components that crash.
	Supervisor runner.Supervisor
	// Monitors run beside the checks until their context ends. One that returns an error stops the run.
	Monitors []Monitor
	// Annotate adds what the tier knows once the checks have ended.
	Annotate func(*report.Run)
	// Reported is called once the report is safely written.
	Reported func() error
	// RemoveRun deletes what the checks of a stopped run had no time to delete.
	RemoveRun func(id string)
	// Release is called last.
	Release func()

	stoppedRun string
	closed     bool
}

// Monitor watches something without which the run must not continue.
type Monitor struct {
	Name  string
	Watch func(context.Context) error
}

// closeTimeout bounds stopping and deleting what a run started.
const closeTimeout = time.Minute

// accountTimeout replaces closeTimeout when looking for leaks, so that a cluster can finish deleting the namespaces of a whole run.
const accountTimeout = 10 * time.Minute

// Close closes a candidate that was not part of a run.
func Close(c candidate.Candidate) { (&Target{Candidate: c}).close("") }

// close releases the target, once. Given the ID of a run, it returns what that run leaked, or nil if that is not known.
func (t *Target) close(runID string) (leaked *candidate.Residue) {
	if t.closed {
		return nil
	}
	t.closed = true
	if t.Release != nil {
		defer t.Release()
	}
	if t.stoppedRun != "" && t.RemoveRun != nil {
		var removing sync.WaitGroup // concurrently with Close, because the process may be killed soon
		defer removing.Wait()
		removing.Go(func() { t.RemoveRun(t.stoppedRun) })
	}
	if t.KeepOpen || t.Candidate == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	var err error
	if c, ok := t.Candidate.(candidate.Accountable); ok && runID != "" {
		ctx, cancel := context.WithTimeout(context.Background(), accountTimeout)
		defer cancel()
		var r candidate.Residue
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
