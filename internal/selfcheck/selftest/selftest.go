// Package selftest tests the checks with the faults of the reference. It enforces four laws:
//
//  1. A fault that breaks a MUST exits 1.
//  2. A fault that breaks none exits 0.
//  3. Under the baseline of one fault, a second one exits 1, unless it adds no failed case to those of the first.
//  4. A fault fails the rows of the behaviors that it breaks or needs, and no other.
//
// A complete self-test also requires that every check fails with some fault. Start at Run.
package selftest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// Options select what a self-test covers.
type Options struct {
	// Worker is the command line of a process that calls Work. Parallel is the number of such processes.
	Worker   []string
	Parallel int
	// Faults are injected one at a time, into the reference and into each of Setups.
	Faults []*fault.Fault
	Setups []Setup
	// Search looks for the cheapest check again, in place of the stored one. Complete gives known escapes the full search too.
	Search, Complete bool
	// CanFail are the names of the checks that some fault must make fail. Hints has the fault to try first for each.
	CanFail []string
	Hints   map[string]string
	// Audited are faults that also run against the checks that they were not recorded to affect, to verify the recording.
	Audited []*fault.Fault
	// Recheck tries the known escapes again, as Search does.
	Recheck bool
	// Lenient are the faults for law 2, and Strict those for law 4. For law 3, Seed pairs each strict fault with two others.
	Lenient, Strict []*fault.Fault
	Seed            uint64
	// Without are the features to disable in the reference, one at a time.
	Without []string
	// Lacks runs the checks as on a cluster without these spec.DataPlaneCapabilities.
	Lacks []spec.Capability
	// Declarations are those for which each value is tried, to list the faults that it hides.
	Declarations []spec.Declarable
	// Sharded says that no other shard has these Declarations, so they are tried with all faults and not only with Faults.
	Sharded bool
	// Earlier is the card of an earlier self-test by this program. A fault that it caught on the reference is not tried there again,
	// nor is a check of CanFail that it settled.
	Earlier Card
	// Out gets a line for each result.
	Out io.Writer
}

// ErrUnsound means that the checks fail without any fault, which makes all scores meaningless.
var ErrUnsound = errors.New("the reference does not pass without a fault")

// session is a running self-test.
type session struct {
	Options
	*workers
	// checks are all checks that can run on the reference, the cheapest first.
	checks []durations.Item
	// faultless is the run without a fault. recorded is the same run, but also records each fault's reach, which takes longer.
	faultless, recorded func() *outcome

	mu   sync.Mutex
	card Card
}

func start(ctx context.Context, o Options) (_ context.Context, _ *session, stop func() error) {
	s := &session{Options: o, checks: byCost(runner.Selection{Slow: true}), card: Card{Faults: []Score{}, NeverFailed: []string{}, FailsWith: map[string]string{}, Table: catches.Table{}}}
	ctx, s.workers, stop = startWorkers(ctx, o.Worker, o.Parallel)
	s.recorded = sync.OnceValue(func() *outcome { return s.runInParts(job{Lacks: o.Lacks, Record: true}, s.checks) })
	s.faultless = s.recorded
	if len(o.Lenient)+len(o.Strict)+len(o.CanFail) == 0 {
		s.faultless = sync.OnceValue(func() *outcome { return s.runInParts(job{Lacks: o.Lacks}, s.checks) })
	}
	return ctx, s, stop
}

// Run performs a self-test with the suites that the program imports. After an error, the card has the results so far.
func Run(ctx context.Context, o Options) (*Card, error) {
	ctx, s, stop := start(ctx, o)
	s.CanFail = s.card.keepSettled(&o.Earlier, o.CanFail)
	if len(o.Faults)+len(o.Without)+len(o.Declarations) == 0 && len(o.CanFail) > 0 { // nothing needs the other checks
		s.checks = filter(s.checks, func(i durations.Item) bool { return slices.Contains(s.CanFail, i.Name) })
	}
	if bad := notPassed(s.faultless().report(), false); len(bad) > 0 {
		s.fail(fmt.Errorf("%w: %s", ErrUnsound, firstFew(bad)))
	}
	each(o.Faults, func(f *fault.Fault) { s.score(ctx, f) })
	each(o.Setups, func(setup Setup) { s.trySetup(ctx, &setup) })
	each([]func(){
		func() { each(o.Lenient, func(f *fault.Fault) { s.tryLenient(ctx, f) }) },
		func() { each(o.Strict, func(f *fault.Fault) { s.tryStrict(ctx, f) }) },
		func() { each(o.Without, func(feature string) { s.tryWithout(ctx, feature) }) },
		func() { each(o.Declarations, func(d spec.Declarable) { s.tryDeclaration(ctx, d) }) },
		func() { each(o.Audited, func(f *fault.Fault) { s.auditReach(ctx, f) }) },
		func() { s.findFailures(ctx) },
	}, func(part func()) { part() })
	s.card.finish(&o)
	return &s.card, stop()
}

// note applies a result to the card and prints its line, unless the self-test has been canceled.
func (s *session) note(ctx context.Context, line string, enter func(*Card)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	enter(&s.card)
	if line != "" && s.Out != nil {
		fmt.Fprintln(s.Out, line)
	}
}

// runInParts divides the checks of a job among the processors.
func (s *session) runInParts(j job, checks []durations.Item) *outcome {
	parts := make([][]string, min(s.Parallel, runtime.NumCPU(), len(checks)))
	for i, item := range checks {
		parts[i%len(parts)] = append(parts[i%len(parts)], item.Key())
	}
	whole := &outcome{Readers: map[spec.Declarable][]string{}, Reach: map[string][]string{}}
	each(parts, func(names []string) {
		part := j
		part.Only = names
		o := s.run(part)
		s.mu.Lock()
		defer s.mu.Unlock()
		whole.Run, whole.Results = o.Run, append(whole.Results, o.Results...)
		for d, names := range o.Readers {
			whole.Readers[d] = append(whole.Readers[d], names...)
		}
		for f, names := range o.Reach {
			whole.Reach[f] = append(whole.Reach[f], names...)
		}
	})
	return whole
}
