package state

import (
	"context"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// noteDisturbance invalidates the result of a check that an outside event disturbed, whether it passed or not. Failures that
// were confirmed before the disturbance still count. It runs before the namespaces are deleted.
func (r *running) noteDisturbance() {
	if summary := r.session.Workspace.Others.DescribeOtherWriters(); summary != "" {
		Record("other writers", "%s", summary)
	}
	use := r.session.Workspace.Usage(ginkgo.CurrentSpecReport().Failed())
	use.LeftOut, use.Outage = r.unjudged, use.Outage || use.Failed && r.unknown != ""
	r.disturbed = r.session.Workspace.Disturbance(use)
	if r.disturbed == "" && use.Failed && r.session.Workspace.Others.StuckDeletionMessage.Load() != nil {
		r.unknown = *r.session.Workspace.Others.StuckDeletionMessage.Load()
	}
	if (r.disturbed != "" || r.unknown != "") && !r.confirmed || use.Failed && len(r.wronglyStored) > 0 {
		r.failures = append(r.failures, r.session.Invariants.Duplicates()...)
	}
}

// clean removes what the check created. An interruption does not stop it.
func (r *running) clean(ctx ginkgo.SpecContext) {
	if r.keep() {
		return
	}
	err := r.session.Workspace.Clean(ctx, r.session.Names.Load())
	if err != nil && ginkgo.CurrentSpecReport().Failed() { // which this must not hide
		Record("cleanup", "%v", err)
		return
	}
	Must(err)
}

// keep reports whether the check's objects are kept for inspection, and records their namespaces. They are not kept if
// the check has a known deviation, was inconclusive or disturbed, or may have filled a range.
func (r *running) keep() bool {
	if !harness.Active.KeepFailed || !ginkgo.CurrentSpecReport().Failed() || harness.Ended() || r.declared.Exclusive {
		return false
	}
	if r.unknown != "" || r.disturbed != "" || r.declared.IsExpectedToFail() {
		return false
	}
	for _, namespace := range r.session.Workspace.Namespaces() {
		Record(result.KeptNamespace, "%s", namespace)
	}
	return true
}

// CallOnFailure calls Setup.OnFailure, once for each check, and records what it returns.
func CallOnFailure(ctx context.Context) {
	if harness.Active.OnFailure != nil && !harness.Ended() && !current.calledOnFailure.Swap(true) {
		w := current.session.Workspace
		Record("on failure", "%s", harness.Active.OnFailure(ctx, current.result.Check, w.Namespace(), w.Lease.Access()))
	}
}

// AwaitsOnFailure reports whether Setup.OnFailure has yet to be called for the check, and f is a reason to call it.
func AwaitsOnFailure(f Finding) bool {
	isNew := func(c verdict.Case) bool { return !KnownBug(f.Requirement, c.Facts) }
	return harness.Active.OnFailure != nil && !current.calledOnFailure.Load() && slices.ContainsFunc(f.Observations, isNew)
}

// noteFailure runs before the cleanup. It passes over a check that is inconclusive, or has only a known deviation.
func (r *running) noteFailure(ctx ginkgo.SpecContext) {
	if !ginkgo.CurrentSpecReport().Failed() || r.unknown != "" {
		return
	}
	if !r.declared.IsExpectedToFail() || r.declared.Traffic && !OnlyKnownFailures(r.cases...) {
		CallOnFailure(ctx)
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

// IsUndisturbed reports whether nothing has interfered with the check so far, so that a failure it has just observed is real.
func IsUndisturbed() bool {
	return current.session != nil && current.session.Workspace.IsUndisturbed(current.ctx)
}
