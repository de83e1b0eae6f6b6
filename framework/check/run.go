package check

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/timeline"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Run judges the candidate with every check of the suites that the calling program imports. It reports whether all of
// them are conformant or not applicable. It may be called once per process, from a `go test` function or a program; a
// second call fails and says why.
func Run(t ginkgo.GinkgoTestingT, s Setup) bool {
	suite, reporter := ginkgo.GinkgoConfiguration()
	return RunConfigured(t, s, suite, reporter)
}

// RunConfigured is Run with Ginkgo's own configuration.
func RunConfigured(t ginkgo.GinkgoTestingT, s Setup, suite types.SuiteConfig, reporter types.ReporterConfig) bool {
	return RunInTurn(t, []Setup{s}, suite, reporter)
}

// RunInTurn is RunConfigured for several runs in one process, one after another. Ginkgo runs its tree once, so a check is in
// it once for each run that selects it. Only its Priorities order the checks of a run.
func RunInTurn(t ginkgo.GinkgoTestingT, runs []Setup, suite types.SuiteConfig, reporter types.ReporterConfig) bool {
	if hasRun {
		fmt.Fprintln(os.Stderr, "conformance:", ErrRunTwice)
		t.Fail()
		return false
	}
	hasRun = true
	configure(runs)
	if len(runs) > 1 || setup.Priorities != nil {
		suite.RandomizeAllSpecs = true // so that Ginkgo orders checks by their priority, and not by their container
	}
	gomega.RegisterFailHandler(ginkgo.Fail)
	return ginkgo.RunSpecs(t, "service conformance", suite, reporter)
}

// ErrRunTwice says why a second Run fails.
var ErrRunTwice = errors.New("the checks have already run in this process, and Ginkgo can run them only once; test each implementation in a separate package")

var hasRun bool

// HasRun reports whether the checks have run in this process, so that they cannot run again.
func HasRun() bool { return hasRun }

// Configure sets what Run takes as its Setup, for programs that call ginkgo.RunSpecs themselves.
func Configure(s Setup) { configure([]Setup{s}) }

func configure(runs []Setup) {
	countAssertions()
	inTurn = slices.Clone(runs)
	for i := range inTurn {
		s := &inTurn[i]
		s.unserved, s.violated, s.givenIPs = &sync.Map{}, &sync.Map{}, &sync.Map{}
		if s.RunID == "" {
			s.RunID = strings.ToLower(rand.Text()[:6])
		}
		if s.Candidate != nil {
			what := s.Candidate.Describe()
			s.admission, s.ignored = what.Admission, what.Unserved
		}
	}
	setup, declared.building = inTurn[0], nil
	if !reporting {
		reporting = true
		ginkgo.ReportAfterEach(judge)
	}
}

// reporting is set while judge stands in Ginkgo's tree. ginkgo.PreviewSpecs drops the nodes outside of containers.
var reporting bool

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
	failedInSetUp bool // its body ended before its first change
	finished      bool // the check has made all its assertions
	diagnosed     bool // see FailWith
	cp            *ControlPlane
	declared      *Declaration
	// unmetUses are the features that the unmet cases of a demand use, one list for each kind of case.
	unmetUses [][]string
	onFailure sync.Once
	// failedAt is when an assertion ended the check.
	failedAt time.Time
	// recorder is set for a check with a timeline.
	recorder *timeline.Recorder
	// shortage says how short of memory or CPU the machine was during a traffic check or a wait that timed out; empty if it was not.
	shortage string
	// withheld is why a request of the check was blocked, and stop ends its context.
	withheld atomic.Pointer[string]
	stop     func()
}

var current *running

// run is the body of every Ginkgo spec: it arranges a control plane, runs the check and cleans up.
func run(node ginkgo.SpecContext, d *Declaration, cidr string, body any) {
	if ended() {
		ginkgo.Skip("the run has ended") // it gives no result: current is nil
	}
	if setup.Take != nil && !setup.Take() {
		return // without a result, too
	}
	ctx, end := endingWithRun(node)
	defer end()
	current = &running{declared: d, ctx: ctx, stop: end, result: result.Result{
		Suite: d.Suite, Check: d.Name, Title: d.Title, ServiceCIDR: cidr, Requirements: d.Requirements, Location: d.Location,
		TimeoutSeconds: d.Timeout.Seconds(),
	}}
	emit(result.Event{Check: d.Name, ServiceCIDR: cidr, Time: time.Now()})
	what := setup.Candidate.Describe()
	if reason, text := setup.inapplicable(&what, d); reason != "" {
		skip(reason, text)
	}
	needClaimed(d.claiming)
	needed(&what, d)
	if d.Slow {
		NeedSlow("it takes minutes on a real server")
	}
	if setup.omitsAdvisory(d) {
		LeaveUnjudged(result.BySlow, "it tests no MUST, and would hold up the run")
	}
	if d.disruptive != "" && inUse(&what) {
		LeaveUnjudged(byDisposable, "%s", withheldBecause(d.disruptive))
	}
	request := candidate.Request{
		DualStack: d.dualStack, SingleStack: slices.Contains(d.needs, spec.SingleStack), NodePorts: d.nodePorts, Exclusive: d.exclusive,
		OwnServer: d.ownServer(&what), ServiceCIDRController: slices.Contains(d.needs, spec.ServiceCIDRController),
		LendNamespace: d.sharesNamespace(), KeepDNS: d.isExclusiveAndKeepsDNS(cidr), LoadBalancers: d.LoadBalancersOn(&what),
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
		ginkgo.DeferCleanup(cp.clean, ginkgo.NodeTimeout(cleanTimeout))
		ginkgo.DeferCleanup(cp.noteFailure)
		ginkgo.DeferCleanup(cp.noteDisturbance)
		if lender, ok := lease.(contract.NamespaceLender); ok && lender.LentNamespace() != "" {
			cp.live(lender.LentNamespace())
		} else {
			_, err = cp.namespace(ctx)
		}
	}
	if err == nil && d.exclusive {
		err = cp.removeStrays(ctx)
	}
	if err != nil {
		Must(fmt.Errorf("control plane at %s: %w", lease.Access().URL, err))
	}
	defer cp.journal.end()
	defer cp.invariants.conclude()                                                          // if the check ends early
	note(func(l *ledger) { l.pastSetUp = false })                                           // preparing the control plane is no change of the check
	defer note(func(l *ledger) { current.failedInSetUp = !l.pastSetUp && !l.usedDeciding }) // before the cleanup deletes anything
	if d.Traffic {
		net := newNetwork(cp, plane, what)
		net.ownNodes = d.nodesOfItsOwn()
		if d.timeline {
			net.recorder = timeline.NewRecorder(net.virtual)
			current.recorder = net.recorder
		}
		defer func(r *running, shortage func() string) { r.shortage = cmp.Or(r.shortage, shortage()) }(current, meterHost())
		body.(TrafficBody)(ctx, net)
	} else {
		body.(Body)(ctx, cp)
	}
	cp.invariants.conclude()
	current.finish()
}

// ended reports whether the run has.
func ended() bool { return setup.Context != nil && setup.Context.Err() != nil }

// errRunEnded is why the context of a check ended that the end of the run cut off.
var errRunEnded = errors.New("the run has ended")

// errTimedOut is why the context of a check ended that had its lease for longer than its timeout.
var errTimedOut = errors.New("the check has timed out")

// endingWithRun is a context of a check that ends with the run, too. Cleaning up has other contexts.
func endingWithRun(node context.Context) (ctx context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(node)
	if setup.Context == nil {
		return ctx, func() { cancel(nil) }
	}
	stop := context.AfterFunc(setup.Context, func() { cancel(errRunEnded) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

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
		plane, err := setup.Candidate.DataPlane(ctx, candidate.DataPlaneRequest{
			DualStack: d.dualStack, OwnNodes: d.nodesOfItsOwn(), LoadBalancers: request.LoadBalancers, Backends: d.backends,
			LendNamespace: d.sharesNamespace(), LendIfDNSUncached: !setup.KeepFailed && !slices.Contains(d.needs, spec.Kubelet),
		})
		return plane, plane, err
	}
	cp, err := setup.Candidate.ControlPlane(ctx, request)
	return cp, nil, err
}

// cleanTimeout bounds the removal of what a check created. A check may fill a /20, and a slow server deletes five Services a second.
const cleanTimeout = 15 * time.Minute

// inapplicable says why the check does not apply to the implementation. The reason is empty if it does.
func (s *Setup) inapplicable(what *candidate.Description, d *Declaration) (_ verdict.Reason, text string) {
	for _, v := range d.versions {
		admits, err := spec.ParseVersions(v)
		if err == nil && !admits(what.Version) {
			return verdict.OtherVersion, fmt.Sprintf("applies to Kubernetes %s, not to %s", v, what.Version)
		}
	}
	// One claimed requirement is reason enough to run the check, unless it is about a feature that must not be used.
	first := spec.Default().Get(d.Requirements[0])
	usable := s.claims(first.Feature) && refusedFeature(first.Feature) == "" && (first.Area != spec.Proxy || !slices.Contains(s.ignored, first.Feature))
	if usable && slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return s.unclaimed(id) == "" }) {
		return "", ""
	}
	return verdict.Unclaimed, s.unclaimed(first.ID)
}

// unclaimed says why a requirement is outside the claim, or returns "".
func (s *Setup) unclaimed(id spec.ID) string {
	switch r := spec.Default().Get(id); {
	case refusedFeature(r.Feature) != "":
		return fmt.Sprintf("admission control rejects the feature %s: %s", r.Feature, refusedFeature(r.Feature))
	case !s.claims(r.Feature):
		return fmt.Sprintf("feature %s is not claimed", r.Feature)
	case r.Area == spec.Proxy && slices.Contains(s.ignored, r.Feature):
		return fmt.Sprintf("the proxy does not serve the feature %s", r.Feature)
	case !s.claim().Includes(r):
		return fmt.Sprintf("profile %s is not claimed", r.Profile)
	}
	return ""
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
	if Transient(err) {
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
	stepReports.follow(e, &setup)
	if setup.Sink != nil {
		setup.Sink(e)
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
	if t, requests := current.recorder.Timeline(clientText); t != nil && r.Verdict != result.NotApplicable && r.Verdict != result.NotJudged {
		r.Evidence = append(r.Evidence, result.Evidence{Name: "traffic timeline", Value: t.Summary(requests), Timeline: t})
	}
	if setup.Requests > 0 && current.cp != nil {
		r.Requests = current.cp.journal.commands(setup.Requests)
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
	return state != types.SpecStatePassed && cause != nil && (errors.Is(cause, errRunEnded) || strings.HasPrefix(cause.Error(), "Interrupted by"))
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

// patiently is a bound on the time that a candidate may take, for this one.
func patiently(bound time.Duration) time.Duration {
	if setup.Candidate == nil {
		return bound
	}
	return bound * time.Duration(max(1, setup.Candidate.Describe().Patience))
}

// Bounded applies Setup.MaxWait, if it is set, to a wait. It replaces a wait of ConvergenceBound or more. A shorter
// wait is a limit of the requirement or a first try, so it is never lengthened.
func Bounded(within time.Duration) time.Duration {
	if setup.MaxWait > 0 && (within > setup.MaxWait || within >= patiently(ConvergenceBound)) {
		return setup.MaxWait
	}
	return within
}

func onVirtualClock() bool {
	if setup.Candidate == nil {
		return false
	}
	what := setup.Candidate.Describe()
	return what.Simulated()
}
