// Package selftest tests the checks by injecting deliberate bugs (faults) into the reference implementation. It enforces seven rules, called laws:
//
//  1. A run with a fault that breaks a MUST exits 1.
//  2. A run with a fault that breaks no MUST exits 0.
//  3. A run with two faults and the baseline of the first exits 1, unless the second adds no failed case.
//  4. The summary of a run shows as failed the behaviors (sixbehaviors.Behavior) that its fault breaks or depends on, and no others.
//  5. No check panics, whatever the faults.
//  6. Law 1 also holds for a proxy that is not kube-proxy and declares nothing, unless a document allows what the fault does.
//  7. Each profile passes when it is claimed alone, and each of its MUSTs then catches faults or is reported as not tested.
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

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Options select what a self-test covers.
type Options struct {
	// Worker is the command line of a process that calls Work. Parallel is the number of such processes.
	Worker   []string
	Parallel int
	// Faults are injected one at a time, into the reference and into each of Setups.
	Faults []*fault.Fault
	Setups []Setup
	// Search ignores catches.tsv, and looks again for the cheapest check that catches each fault. Complete tries all checks even on faults known to be missed.
	Search, Complete bool
	// CanFail names the checks that must fail with at least one fault. Hints maps such a name to the fault to try first.
	CanFail []string
	Hints   map[string]string
	// Audited lists faults for which to verify the record of affected checks, by running all supposedly unaffected checks with the fault.
	Audited []*fault.Fault
	// Recheck retries the faults that catches.tsv lists as missed in a setup. Search implies Recheck.
	Recheck bool
	// Lenient faults break no MUST, so their runs must exit 0. Strict faults break a MUST, and test the summary and baselines (laws 3
	// and 4 in the package comment). Seed picks the second faults that each Strict fault is paired with.
	Lenient, Strict []*fault.Fault
	Seed            uint64
	// Swept faults run against every check that they can affect, to find panics (law 5).
	Swept []*fault.Fault
	// OnAnotherProxy lists the faults to inject into a proxy that is not kube-proxy and declares nothing (law 6).
	OnAnotherProxy []*fault.Fault
	// Profiles lists the profiles to claim alone, one at a time (law 7).
	Profiles []spec.Profile
	// Without lists the features to disable in the reference, one at a time.
	Without []string
	// Lacks lists spec.DataPlaneCapabilities to remove from the reference, to imitate a cluster without them.
	Lacks []spec.Capability
	// Declarations lists implementation choices, such as unused-port, to try with each value, to find the faults that the checks then miss.
	Declarations []spec.Declarable
	// Sharded is true if Faults and Declarations are one shard's part. The Declarations are then tried with all faults, not only Faults.
	Sharded bool
	// Earlier holds the results of an earlier self-test by the same binary. Faults that it lists as caught on the reference, and CanFail checks that it has a
	// result for, are not tried again.
	Earlier Card
	// Out gets a line for each result.
	Out io.Writer
}

// ErrUnsound means that the checks fail without any fault, which makes all scores meaningless.
var ErrUnsound = errors.New("the reference does not pass without a fault")

type session struct {
	Options
	*workerPool
	// checks are all checks that can run on the reference, the cheapest first.
	checks []durations.Item
	// faultlessRun returns the cached run without faults. coverageRun is a slower variant that also records which checks each fault can affect.
	faultlessRun, coverageRun func() *jobOutcome

	mu   sync.Mutex
	card Card
}

func startSession(ctx context.Context, o Options) (_ context.Context, _ *session, stop func() error) {
	s := &session{Options: o, checks: checksByCost(runner.Selection{Slow: true}), card: Card{Faults: []Score{}, NeverFailed: []string{}, FailsWith: map[string]string{}, Table: catches.Table{}}}
	ctx, s.workerPool, stop = startWorkers(ctx, o.Worker, o.Parallel)
	s.coverageRun = sync.OnceValue(func() *jobOutcome { return s.runInParallel(job{Lacks: o.Lacks, Record: true}, s.checks) })
	s.faultlessRun = s.coverageRun
	if len(o.Lenient)+len(o.Strict)+len(o.Swept)+len(o.CanFail) == 0 {
		s.faultlessRun = sync.OnceValue(func() *jobOutcome { return s.runInParallel(job{Lacks: o.Lacks}, s.checks) })
	}
	return ctx, s, stop
}

// Run performs a self-test with the suites that the program imports. After an error, the Card has the results so far.
func Run(ctx context.Context, o Options) (*Card, error) {
	ctx, s, stop := startSession(ctx, o)
	s.CanFail = s.card.reuseCanFailResults(&o.Earlier, o.CanFail)
	if len(o.Faults)+len(o.Without)+len(o.Declarations) == 0 && len(o.CanFail) > 0 { // only CanFail is tested, so drop the other checks
		s.checks = filter(s.checks, func(i durations.Item) bool { return slices.Contains(s.CanFail, i.Name) })
	}
	if bad := describeNotPassed(s.faultlessRun().report(), false); len(bad) > 0 {
		s.fail(fmt.Errorf("%w: %s", ErrUnsound, joinFirstFew(bad)))
	}
	forEachConcurrently(o.Faults, func(f *fault.Fault) { s.testFaultIsCaught(ctx, f) })
	forEachConcurrently(o.Setups, func(setup Setup) { s.testSetup(ctx, &setup) })
	forEachConcurrently([]func(){
		func() { forEachConcurrently(o.Lenient, func(f *fault.Fault) { s.testNonMustFault(ctx, f) }) },
		func() { forEachConcurrently(o.Strict, func(f *fault.Fault) { s.testMustFault(ctx, f) }) },
		func() { forEachConcurrently(o.Swept, func(f *fault.Fault) { s.testNoPanic(ctx, f) }) },
		func() { forEachConcurrently(o.Without, func(feature string) { s.testWithoutFeature(ctx, feature) }) },
		func() { forEachConcurrently(o.Declarations, func(d spec.Declarable) { s.testDeclaredValues(ctx, d) }) },
		func() { forEachConcurrently(o.Audited, func(f *fault.Fault) { s.verifyUnaffectedChecksPass(ctx, f) }) },
		func() { s.testAnotherProxy(ctx) },
		func() { forEachConcurrently(o.Profiles, func(p spec.Profile) { s.testProfileAlone(ctx, p) }) },
		func() { s.verifyChecksCanFail(ctx) },
	}, func(part func()) { part() })
	s.card.sortAndCountResults(&o)
	return &s.card, stop()
}

// recordResult passes the scorecard to the callback update, and prints the given line. It does nothing once the self-test has been canceled.
func (s *session) recordResult(ctx context.Context, line string, update func(*Card)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	update(&s.card)
	if line != "" && s.Out != nil {
		fmt.Fprintln(s.Out, line)
	}
}

// runInParallel splits checks over several concurrent copies of j, at most one for each CPU, and merges their outcomes.
func (s *session) runInParallel(j job, checks []durations.Item) *jobOutcome {
	parts := make([][]string, min(s.Parallel, runtime.NumCPU(), len(checks)))
	for i, item := range checks {
		parts[i%len(parts)] = append(parts[i%len(parts)], item.Key())
	}
	whole := &jobOutcome{Readers: map[spec.Declarable][]string{}, Reach: map[string][]string{}}
	forEachConcurrently(parts, func(names []string) {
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
