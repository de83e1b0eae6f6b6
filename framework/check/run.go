package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/host"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/timeline"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// running is the state of the check that runs in this process; Ginkgo runs one at a time.
type running struct {
	result    result.Result
	unknown   string         // set when the environment failed
	transient bool           // what set unknown may pass
	disturbed string         // the evidence that voids the result
	reason    verdict.Reason // of an ending that is unknown or skipped
	unjudged  bool           // set when the check ends as not judged, and not as not applicable
	ctx       context.Context
	ledger
	finished  bool // the check has made all its assertions
	diagnosed bool // see FailWith
	cp        *ControlPlane
	declared  *Declaration
	// unmetUses are the features that the unmet cases of a demand use, one list for each kind of case.
	unmetUses [][]string
	onFailure sync.Once
	// failedAt is when an assertion ended the check.
	failedAt time.Time
	// shortage says how short of memory or CPU the machine was during a traffic check or a wait that timed out; empty if it was not.
	shortage string
	// withheld is why a request of the check was blocked, and stop ends its context.
	withheld atomic.Pointer[string]
	stop     func()
	// inSkippableStep is set during Exploration.UnlessWithheld.
	inSkippableStep atomic.Bool
}

var current *running

// run is the body of every Ginkgo spec: it arranges a control plane, runs the check and cleans up.
func run(node ginkgo.SpecContext, d *Declaration, cidr string, body any) {
	if harness.Ended() {
		ginkgo.Skip("the run has ended") // it gives no result: current is nil
	}
	if harness.Active.Take != nil && !harness.Active.Take() {
		return // without a result, too
	}
	countAssertions()
	ctx, end := harness.EndingWithRun(node)
	defer end()
	current = &running{declared: d, ctx: ctx, stop: end, result: result.Result{
		Suite: d.Suite, Check: d.Name, Title: d.Title, ServiceCIDR: cidr, Requirements: d.Requirements, Location: d.Location,
		TimeoutSeconds: d.Timeout.Seconds(),
	}}
	emit(result.Event{Check: d.Name, ServiceCIDR: cidr, Time: time.Now()})
	what := harness.Active.Candidate.Describe()
	if reason, text := harness.Active.Inapplicable(&what, d); reason != "" {
		skip(reason, text)
	}
	needClaimed(d.Claiming)
	if reason := harness.Active.SkipReason(d); reason != "" {
		note(func(*ledger) { current.reason = verdict.Listed })
		LeaveUnjudged(result.ByRunListed, "known to fail: %s", reason)
	}
	needed(&what, d)
	if d.Slow {
		NeedSlow("it takes minutes on a real server")
	}
	if harness.Active.OmitsAdvisory(d) {
		LeaveUnjudged(result.BySlow, "it tests no MUST, and would hold up the run")
	}
	if d.Disruptive != "" && harness.InUse(&what) {
		LeaveUnjudged(harness.ByDisposable, "%s", harness.WithheldBecause(d.Disruptive))
	}
	request := candidate.Request{
		DualStack: d.DualStack, SingleStack: slices.Contains(d.Needs, spec.SingleStack), NodePorts: d.NodePorts, Exclusive: d.Exclusive,
		OwnServer: d.OwnServer(&what), ServiceCIDRController: slices.Contains(d.Needs, spec.ServiceCIDRController),
		LendNamespace: d.SharesNamespace(), KeepDNS: d.IsExclusiveAndKeepsDNS(cidr), LoadBalancers: d.LoadBalancersOn(&what),
	}
	if cidr != "" {
		ranges, err := spec.ParseServiceCIDRs(cidr)
		if err != nil {
			Abort("service CIDR: %v", err)
		}
		request.ServiceCIDRs = ranges
	}
	lease, plane, err := acquire(ctx, d, request)
	ctx, cancel := context.WithTimeoutCause(ctx, d.Timeout, errTimedOut)
	defer cancel()
	current.ctx = ctx
	switch {
	case candidate.IsUnavailable(err):
		cannot(err)
	case err != nil:
		Must(fmt.Errorf("no control plane: %w", err))
	}
	released := false
	release := func() {
		if !released {
			released = true
			lease.Release()
		}
	}
	ginkgo.DeferCleanup(release)
	ginkgo.DeferCleanup(aliveStill, lease)
	if d.Traffic {
		what = limitNodes(plane)
		needed(&what, d)
	}
	cp, err := newControlPlane(lease, d, cidr, &what)
	if err == nil {
		current.cp = cp
		ginkgo.DeferCleanup(cp.noteOutage)
		ginkgo.DeferCleanup(cp.clean, ginkgo.NodeTimeout(workspace.CleanTimeout))
		ginkgo.DeferCleanup(cp.noteFailure)
		ginkgo.DeferCleanup(cp.noteDisturbance)
		if lender, ok := lease.(contract.NamespaceLender); ok && lender.LentNamespace() != "" {
			cp.workspace.Borrow(lender.LentNamespace())
		} else {
			_, err = cp.workspace.CreateNamespace(ctx)
		}
	}
	if err == nil && d.Exclusive {
		err = cp.workspace.RemoveStrays(ctx, Record)
	}
	if err != nil {
		Must(fmt.Errorf("control plane at %s: %w", lease.Access().URL, err))
	}
	defer cp.log.End()
	defer cp.invariants.conclude()                // if the check ends early
	note(func(l *ledger) { l.pastSetUp = false }) // preparing the control plane is no change of the check
	defer noteCases()                             // for a failure without cases, such as that of ginkgo.Fail, before the cleanup deletes anything
	if d.Traffic {
		net := newNetwork(cp, plane)
		net.ownNodes = d.OwnNodes()
		r, shortage := current, host.Meter()
		defer func() { r.shortage = cmp.Or(r.shortage, shortage(r.proxiesKeptUp())) }()
		body.(TrafficBody)(ctx, net)
	} else {
		body.(Body)(ctx, cp)
	}
	cp.invariants.conclude()
	current.finish()
}

// errTimedOut is why the context of a check ended that had its lease for longer than its timeout.
var errTimedOut = errors.New("the check has timed out")

// aliveStill makes the check unknown, whatever it found, if a program that it rests on ended meanwhile. A proxy that is
// not there breaks no sentence about Services.
func aliveStill(ctx ginkgo.SpecContext, lease candidate.ControlPlane) {
	l, ok := lease.(contract.Living)
	if !ok {
		return
	}
	if err := l.Alive(context.WithoutCancel(ctx)); err != nil && current != nil {
		current.unknown = strings.TrimSuffix(err.Error()+"; before that: "+current.unknown, "; before that: ")
		current.dropUnconfirmed()
		ginkgo.Fail("unknown: " + current.unknown)
	}
}

// acquire leases what the check needs: a data plane, which is a control plane too, or a control plane.
func acquire(ctx context.Context, d *Declaration, request candidate.Request) (candidate.ControlPlane, candidate.DataPlane, error) {
	if d.Traffic {
		plane, err := harness.Active.Candidate.DataPlane(ctx, candidate.DataPlaneRequest{
			DualStack: d.DualStack, OwnNodes: d.OwnNodes(), LoadBalancers: request.LoadBalancers, Backends: d.Backends,
			LendNamespace: d.SharesNamespace(), LendIfDNSUncached: !harness.Active.KeepFailed && !slices.Contains(d.Needs, spec.Kubelet),
		})
		return plane, plane, err
	}
	cp, err := harness.Active.Candidate.ControlPlane(ctx, request)
	return cp, nil, err
}

// Abort ends the check with the verdict unknown: the environment or the prober failed, nothing is said about the candidate.
func Abort(format string, args ...any) {
	ginkgo.GinkgoHelper()
	reason := fmt.Sprintf(format, args...)
	note(func(l *ledger) { current.unknown = cmp.Or(current.unknown, reason) })
	ginkgo.Fail("unknown: " + reason)
}

// TooSlow is Abort for a machine that was too busy. The check is retried at the end of the run, when it may be less so.
func TooSlow(format string, args ...any) {
	ginkgo.GinkgoHelper()
	note(func(*ledger) { current.transient = true })
	Abort(format, args...)
}

// Must aborts the check if err is set: for the arrangements of a check, which say nothing about the candidate.
// A *candidate.UnavailableError skips the check instead.
func Must(err error) {
	if err == nil {
		return
	}
	ginkgo.GinkgoHelper()
	if candidate.IsUnavailable(err) {
		cannot(err)
	}
	if transport.Transient(err) {
		note(func(*ledger) { current.transient = true })
	}
	if contract.IsSetupError(err) {
		note(func(*ledger) { current.reason = verdict.SetupFailed })
	}
	noteError(err)
	Abort("%v", err)
}

// Record adds an observation to the evidence of the running check.
func Record(name, format string, args ...any) {
	recordEvidence(result.Evidence{Name: name, Value: fmt.Sprintf(format, args...)})
}

func recordEvidence(e result.Evidence) {
	note(func(*ledger) { current.result.Evidence = append(current.result.Evidence, e) })
}

func emit(e result.Event) {
	progress.StepReports.Follow(e, &harness.Active)
	if harness.Active.Sink != nil {
		harness.Active.Sink(e)
	}
}

// judge turns Ginkgo's report of a spec into the check's result.
func judge(report ginkgo.SpecReport) {
	if current == nil { // a check that never started: interrupted before
		return
	}
	r := &current.result
	r.Seconds = report.RunTime.Seconds()
	current.record(&report)
	if r.Verdict != result.NotApplicable {
		r.Omitted = current.omitted
	}
	if current.cp != nil {
		h := current.cp.log.History()
		if current.declared.Timeline && r.Verdict != result.NotApplicable && r.Verdict != result.NotJudged {
			if t, requests := timeline.Of(h, harness.OnVirtualClock(), clientText); t != nil {
				r.Evidence = append(r.Evidence, result.Evidence{Name: "traffic timeline", Value: t.Summary(requests), Timeline: t})
			}
		}
		if harness.Active.Requests > 0 {
			r.Requests = recap.Commands(h, harness.Active.Requests)
		}
	}
	open := r.Verdict == result.Unknown && !r.Interrupted()
	cutShort := slices.ContainsFunc(r.Outcomes, func(o result.Outcome) bool { return o.Reason == verdict.Disturbed }) // even if another requirement had failed by then
	emit(result.Event{Check: r.Check, ServiceCIDR: r.ServiceCIDR, Time: time.Now(), Result: r, Transient: open && current.transient, Disturbed: open && current.disturbed+current.shortage != "" || cutShort})
	current = nil
}

// interrupted reports whether the check ended because the run was interrupted: whatever it says then, it saw that and no more.
func interrupted(state types.SpecState) bool {
	if state.Is(types.SpecStateInterrupted | types.SpecStateAborted) {
		return true
	}
	// A check that notices first that its context has ended fails by itself; Ginkgo gives the cause as text only.
	cause := context.Cause(current.ctx)
	return state != types.SpecStatePassed && cause != nil && (errors.Is(cause, harness.ErrRunEnded) || strings.HasPrefix(cause.Error(), "Interrupted by"))
}

// location shortens a code location to the path inside the project.
func location(l types.CodeLocation) string {
	if i := strings.LastIndex(l.FileName, "/suites/proxy/"); i >= 0 { // which has a package for each subject
		return fmt.Sprintf("%s:%d", l.FileName[i+len("/suites/"):], l.LineNumber)
	}
	dir, file := filepath.Split(l.FileName)
	return fmt.Sprintf("%s/%s:%d", filepath.Base(dir), file, l.LineNumber)
}

// Concurrently runs f(0) … f(n-1), each in a goroutine of its own, and returns when all are done. A failed assertion in one
// of them ends the check, so a goroutine that calls Concurrently must be Guarded.
func Concurrently(n int, f func(i int)) {
	done := make(chan struct{})
	for i := range n {
		go func() {
			defer func() { done <- struct{}{} }()
			Guarded(func() { f(i) })
		}()
	}
	for range n {
		<-done
	}
	endIfGoroutineFailed()
}
