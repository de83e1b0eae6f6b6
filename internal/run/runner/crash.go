package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Supervisor watches the components that all checks share, and restarts them after a crash.
type Supervisor interface {
	// Crashed describes a crash since the last Recover, or returns nil. It is cheap and safe for concurrent use.
	Crashed() error
	// Latency is the longest time between storing an object that crashes a component and Crashed reporting that crash.
	Latency() time.Duration
	// Recover deletes the objects that a run's checks created, restarts what crashed, and waits until it is ready. No check may be running.
	Recover(ctx context.Context, runID string) error
}

// maxToleratedCrashes is how many separate crashes a run tolerates. Beyond that, the component is assumed to crash whatever the checks do.
const maxToleratedCrashes = 3

// batch is a set of checks to run together: those in Only, minus those in Except. Both list check.DisplayName values.
type batch struct {
	Only   []string `json:"only,omitempty"` // empty selects all
	Except []string `json:"except,omitempty"`
}

func (b batch) has(name string) bool {
	return (len(b.Only) == 0 || slices.Contains(b.Only, name)) && !slices.Contains(b.Except, name)
}

// supervision runs checks. After a component crashes, it bisects the checks that were running until a single check reproduces the crash.
type supervision struct {
	Options
	// execute runs a batch. It sends no events to the sink after it returns.
	execute func(ctx context.Context, b batch, sink result.Sink) error

	crashingCheckResults  []result.Event
	unexplainedCrashCount int
}

var errComponentKeepsCrashing = errors.New("the component cannot be kept running")

func (s *supervision) run(ctx context.Context) error {
	err := s.runToCompletion(ctx, batch{})
	unstable := errors.Is(err, errComponentKeepsCrashing)
	for _, e := range s.crashingCheckResults {
		if r := e.Result; unstable || s.unexplainedCrashCount > 0 { // the component also crashed without this check, so the check may not be to blame
			outcomes := slices.Clone(r.Outcomes)
			for i, o := range outcomes {
				outcomes[i] = result.Outcome{Requirement: o.Requirement, State: verdict.Inconclusive, Evidence: r.Failure.Message}
			}
			*r = r.WithOutcomes(outcomes)
		}
		s.Sink(e)
	}
	if unstable {
		s.Unexplained(err)
		return nil
	}
	return err
}

// runToCompletion runs a batch until every check in it has a result.
func (s *supervision) runToCompletion(ctx context.Context, b batch) error {
	for {
		r, err := s.runUntilCrash(ctx, b)
		if err != nil || r.crash == nil {
			return err
		}
		if err := s.Supervisor.Recover(ctx, s.RunID); err != nil {
			return fmt.Errorf("%w: %w; restarting it failed: %w", errComponentKeepsCrashing, r.crash, err)
		}
		if err := s.findCrashCause(ctx, b, r); err != nil || ctx.Err() != nil {
			return err
		}
		if len(s.crashingCheckResults)+s.unexplainedCrashCount > maxToleratedCrashes {
			return fmt.Errorf("%w: %w", errComponentKeepsCrashing, r.crash)
		}
		b.Except = slices.Concat(b.Except, r.startedChecks)
		if len(b.Only) > 0 && !slices.ContainsFunc(b.Only, b.has) {
			return nil
		}
	}
}

// findCrashCause bisects the checks that were running when r crashed: it reruns each half, until every one of those checks has a result.
func (s *supervision) findCrashCause(ctx context.Context, b batch, r *batchRun) error {
	suspects := slices.DeleteFunc(slices.Clone(r.startedChecks), func(name string) bool { return r.reportedChecks[name] })
	if len(b.Only) == 1 && len(suspects) == 1 {
		s.crashingCheckResults = append(s.crashingCheckResults, r.crashResult())
		return nil
	}
	s.Sink(result.Event{Check: fmt.Sprintf("%d checks", len(suspects)), Time: time.Now(), Postponed: "running them again to find the cause of a crash: " + r.crash.Error()})
	before := len(s.crashingCheckResults) + s.unexplainedCrashCount
	for half := range slices.Chunk(suspects, max(1, (len(suspects)+1)/2)) {
		if err := s.runToCompletion(ctx, batch{Only: half}); err != nil || ctx.Err() != nil {
			return err
		}
	}
	if len(s.crashingCheckResults)+s.unexplainedCrashCount == before {
		s.unexplainedCrashCount++
		s.Unexplained(r.crash)
	}
	return nil
}

// batchRun is one execution of a batch.
type batchRun struct {
	firstStartEvent result.Event    // the event that announced the start of the batch's first check
	startedChecks   []string        // names of the checks that began
	pendingResults  []result.Event  // results that a crash may still invalidate
	reportedChecks  map[string]bool // checks that finished well before any crash, and whose results went to the sink
	crash           error
}

// runUntilCrash executes a batch until it is complete or a component crashes.
func (s *supervision) runUntilCrash(ctx context.Context, b batch) (*batchRun, error) {
	r := &batchRun{reportedChecks: map[string]bool{}}
	running, stop := context.WithCancel(ctx)
	defer stop()
	events, done := make(chan result.Event), make(chan error)
	go func() { done <- s.execute(running, b, func(e result.Event) { events <- e }) }()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	var err error
	for ended := false; !ended || r.crash == nil && len(r.pendingResults) > 0; {
		select {
		case e := <-events:
			if e.Result != nil {
				r.pendingResults = append(r.pendingResults, e)
				break
			}
			if e.Step == nil {
				r.startedChecks = append(r.startedChecks, e.DisplayName())
				if len(r.startedChecks) == 1 {
					r.firstStartEvent = e
				}
			}
			s.Sink(e)
		case err = <-done:
			ended = true
		case <-poll.C:
		}
		if r.crash == nil && ctx.Err() == nil {
			r.crash = s.Supervisor.Crashed()
		}
		if r.crash != nil {
			stop()
			continue
		}
		for len(r.pendingResults) > 0 && (ctx.Err() != nil || time.Since(r.pendingResults[0].Time) >= s.Supervisor.Latency()) {
			r.reportedChecks[r.pendingResults[0].DisplayName()] = true
			s.Sink(r.pendingResults[0])
			r.pendingResults = r.pendingResults[1:]
		}
	}
	return r, err
}

// crashResult returns the result event for a check that crashed a component while running alone. Only the check's first requirement fails.
func (r *batchRun) crashResult() result.Event {
	e := r.firstStartEvent
	e.Result = &result.Result{Check: e.Check, ServiceCIDR: e.ServiceCIDR}
	if len(r.pendingResults) > 0 {
		e.Result = r.pendingResults[0].Result
	}
	result := e.Result
	for _, d := range harness.Declarations() { // a worker that was stopped may not have sent a result
		if d.Name == e.Check {
			result.Suite, result.Title, result.Requirements, result.Location = d.Suite, d.Title, d.Requirements, d.Location
		}
	}
	result.Outcomes, result.Failure = nil, nil // drop the failures that the check saw while the component was down
	recordCrash(result, "a component", r.crash.Error(), nil)
	return e
}

// recordCrash records in r that the check crashed a component twice. It fails the check's first requirement, keeps other violations,
// and marks the remaining requirements as not reached. The last argument lists the offending requests, if known.
func recordCrash(r *result.Result, component, how string, commands []string) {
	message := "a component crashed during this check, and again when the check ran alone: " + how
	c := verdict.Case{Subject: component, Expected: verdict.Observation{Text: "it stays up"}, Observed: verdict.Observation{Text: how}, Facts: bug.Facts{Observed: bug.Crash}}
	if len(commands) > 0 {
		c.Step = "sent " + strings.Join(commands, ", then ")
	}
	outcomes := slices.DeleteFunc(slices.Clone(r.Outcomes), func(o result.Outcome) bool { return o.State != verdict.Violated })
	for i, id := range r.Requirements {
		k := slices.IndexFunc(outcomes, func(o result.Outcome) bool { return o.Requirement == id })
		if k < 0 {
			k, outcomes = len(outcomes), append(outcomes, result.Outcome{Requirement: id, State: verdict.NotReached})
		}
		if o := &outcomes[k]; i == 0 {
			o.State, o.Reason, o.Evidence = verdict.Violated, verdict.Crashed, strings.TrimSpace(o.Evidence+"\n"+message)
			o.Observations, o.Cases = append(o.Observations, c), append(o.Cases, strings.Join(strings.Fields(message), " "))
		}
	}
	if r.Failure == nil {
		r.Failure = &result.Failure{Location: r.Location}
	}
	r.Failure.Message = strings.TrimSpace(r.Failure.Message + "\n" + strings.Join(append([]string{message}, commands...), "\n"))
	r.Failure.Offending = commands
	*r = r.WithOutcomes(outcomes)
}
