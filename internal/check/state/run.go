package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/host"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Body is the code of a check.
type Body func(context.Context)

// Opener connects a check to the control plane that it has leased, and returns its body. The data plane is nil unless the check sends traffic.
type Opener func(candidate.ControlPlane, candidate.DataPlane, *candidate.Description) (*Session, Body, error)

// Run is the body of every Ginkgo spec: it arranges a control plane, runs the check and cleans up.
func Run(node ginkgo.SpecContext, d *harness.Declaration, cidr string, open Opener) {
	if harness.Ended() {
		ginkgo.Skip("the run has ended") // it gives no result: current is nil
	}
	if harness.Active.Take != nil && !harness.Active.Take() {
		return // without a result, too
	}
	ctx, end := harness.EndingWithRun(node)
	defer end()
	current = &running{declared: d, ctx: ctx, stop: end, result: result.Result{
		Suite: d.Suite, Check: d.Name, Title: d.Title, ServiceCIDR: cidr, Requirements: d.Requirements, Location: d.Location,
		TimeoutSeconds: d.Timeout.Seconds(),
	}}
	emit(result.Event{Check: d.Name, ServiceCIDR: cidr, Time: time.Now()})
	what := harness.Active.Candidate.Describe()
	skipUnlessTestable(&what, d)
	lease, plane, err := acquire(ctx, &what, d, cidr)
	ctx, cancel := context.WithTimeoutCause(ctx, d.Timeout, errTimedOut)
	defer cancel()
	current.ctx = ctx
	switch {
	case candidate.IsUnavailable(err):
		EndUnavailable(err)
	case err != nil:
		Must(fmt.Errorf("no control plane: %w", err))
	}
	ginkgo.DeferCleanup(lease.Release)
	ginkgo.DeferCleanup(aliveStill, lease)
	if d.Traffic {
		what = limitNodes(plane)
		needed(&what, d)
	}
	session, body, err := open(lease, plane, &what)
	if err == nil {
		err = current.enter(session)
	}
	if err != nil {
		Must(fmt.Errorf("control plane at %s: %w", lease.Access().URL, err))
	}
	defer session.Log.End()
	defer session.Invariants.Conclude()            // if the check ends early
	note(func(r *running) { r.pastSetUp = false }) // preparing the control plane is no change of the check
	defer NoteCases()                              // for a failure without cases, such as that of ginkgo.Fail, before the cleanup deletes anything
	if d.Traffic {
		r, shortage := current, host.Meter()
		defer func() { r.shortage = cmp.Or(r.shortage, shortage(r.proxiesKeptUp())) }()
	}
	body(ctx)
	session.Invariants.Conclude()
	current.finish()
}

// skipUnlessTestable ends a check that does not apply to the implementation, or that this run cannot test.
func skipUnlessTestable(what *candidate.Description, d *harness.Declaration) {
	if reason, text := harness.Active.Inapplicable(what, d); reason != "" {
		Skip(reason, text)
	}
	NeedClaimed(d.Claiming)
	needed(what, d)
	if d.Slow && !harness.Active.Slow {
		LeaveOut(verdict.NeedsSlow, result.BySlow, "it takes minutes on a real server")
	}
	if harness.Active.OmitsAdvisory(d) {
		LeaveOut("", result.BySlow, "it tests no MUST, and would hold up the run")
	}
	if d.Disruptive != "" && harness.InUse(what) {
		LeaveOut("", harness.ByDisposable, "%s", harness.WithheldBecause(d.Disruptive))
	}
	// This comes last, because a skipped check stands in for a result, which it may do only if it could have run.
	if reason := harness.Active.SkipReason(d); reason != "" {
		LeaveOut(verdict.Listed, result.ByRunListed, "known to fail: %s", reason)
	}
}

// needed ends the check if the candidate (the implementation under test) lacks a capability that declaration d requires.
func needed(what *candidate.Description, d *harness.Declaration) {
	ginkgo.GinkgoHelper()
	switch o, missing := harness.Active.MissingCapabilityOutcome(what, d); o.State {
	case verdict.Inconclusive:
		current.reason = o.Reason
		Abort("%s", o.Evidence)
	case verdict.Inapplicable:
		Skip(o.Reason, o.Evidence)
	case verdict.LeftOut:
		if path, ok := harness.OmissionByCapability[missing]; ok {
			RecordOmission(path)
		}
		LeaveOut("", o.TestedBy, "%s", o.Evidence)
	default:
	}
	if len(d.ServiceCIDRs) > 0 && len(harness.Active.ServiceCIDRs) == 0 && !what.Has(spec.ChosenServiceCIDR) {
		LeaveOut("", "--service-cidr "+strings.Join(d.ServiceCIDRs, " or "), "%s does not offer the capability %s", what.Implementation, spec.ChosenServiceCIDR)
	}
}

// enter gives the check its namespace, and arranges what follows its body. Ginkgo runs those steps in reverse order.
func (r *running) enter(s *Session) error {
	r.session = s
	w := s.Workspace
	ginkgo.DeferCleanup(func() { r.result.Outage = w.Outage() }) // the cleanup's requests may be the first to notice an outage
	ginkgo.DeferCleanup(r.clean, ginkgo.NodeTimeout(workspace.CleanTimeout))
	ginkgo.DeferCleanup(r.noteFailure)
	ginkgo.DeferCleanup(r.noteDisturbance)
	if lender, ok := w.Lease.(contract.NamespaceLender); ok && lender.LentNamespace() != "" {
		w.Borrow(lender.LentNamespace())
	} else if _, err := w.CreateNamespace(r.ctx); err != nil {
		return err
	}
	if r.declared.Exclusive {
		return w.RemoveStrays(r.ctx, Record)
	}
	return nil
}

// errTimedOut is why the context of a check ended that had its lease for longer than its timeout.
var errTimedOut = errors.New("the check has timed out")

// acquire leases what the check needs: a data plane, which is a control plane too, or a control plane.
func acquire(ctx context.Context, what *candidate.Description, d *harness.Declaration, cidr string) (candidate.ControlPlane, candidate.DataPlane, error) {
	request := candidate.Request{
		DualStack: d.DualStack, SingleStack: slices.Contains(d.Needs, spec.SingleStack), NodePorts: d.NodePorts, Exclusive: d.Exclusive,
		OwnServer: d.OwnServer(what), ServiceCIDRController: slices.Contains(d.Needs, spec.ServiceCIDRController),
		LendNamespace: d.SharesNamespace(), KeepDNS: d.IsExclusiveAndKeepsDNS(cidr), LoadBalancers: d.LoadBalancersOn(what),
	}
	if cidr != "" {
		ranges, err := spec.ParseServiceCIDRs(cidr)
		if err != nil {
			Abort("service CIDR: %v", err)
		}
		request.ServiceCIDRs = ranges
	}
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

func emit(e result.Event) {
	progress.StepReports.Follow(e, &harness.Active)
	if harness.Active.Sink != nil {
		harness.Active.Sink(e)
	}
}

// candidateWithFewerNodes wraps a candidate and hides the capabilities that need more nodes than are available, as when some are drained.
type candidateWithFewerNodes struct {
	candidate.Candidate
	nodeCount int
}

func (c candidateWithFewerNodes) Describe() candidate.Description {
	what := c.Candidate.Describe()
	what.LimitNodes(c.nodeCount)
	return what
}

// limitNodes hides the capabilities that need more nodes than plane has, until the check ends. It returns the reduced description.
func limitNodes(plane candidate.DataPlane) candidate.Description {
	if whole, n := harness.Active.Candidate, len(plane.Nodes()); n < 3 {
		harness.Active.Candidate = candidateWithFewerNodes{whole, n}
		ginkgo.DeferCleanup(func() { harness.Active.Candidate = whole })
	}
	return harness.Active.Candidate.Describe()
}
