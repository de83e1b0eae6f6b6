package check

import (
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
)

// noteDisturbance invalidates the result of a check that an outside event disturbed, whether it passed or not. Failures that
// were confirmed before the disturbance still count. It runs before the namespaces are deleted.
func (cp *ControlPlane) noteDisturbance() {
	r := current
	if summary := cp.workspace.Others.DescribeOtherWriters(); summary != "" {
		Record("other writers", "%s", summary)
	}
	use := cp.workspace.Usage(ginkgo.CurrentSpecReport().Failed())
	use.LeftOut, use.Outage = r.unjudged, use.Outage || use.Failed && r.unknown != ""
	r.disturbed = cp.workspace.Disturbance(use)
	if r.disturbed == "" && use.Failed && cp.workspace.Others.StuckDeletionMessage.Load() != nil {
		r.unknown = *cp.workspace.Others.StuckDeletionMessage.Load()
	}
	if (r.disturbed != "" || r.unknown != "" || use.Failed && len(r.wronglyStored) > 0) && !r.confirmed {
		r.failures = append(r.failures, cp.duplicateFindings()...)
	}
}

// noteGoroutineFailure records that a goroutine of the check has ended early. The first such failure counts even if other goroutines
// later make the check inconclusive, provided that the check was not already inconclusive or disturbed by an outside event.
func (r *running) noteGoroutineFailure() {
	first := false
	note(func(l *ledger) {
		first, l.goroutineFailed = !l.goroutineFailed && !l.stoppedEarly && r.unknown == "", true
	})
	if first && r.ctx.Err() == nil && r.withheld.Load() == nil && r.isUndisturbed() {
		note(func(l *ledger) { l.confirmed = true })
	}
}

func (r *running) dropUnconfirmed() {
	r.failures = slices.DeleteFunc(r.failures, func(f Finding) bool { return !f.confirmed })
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

func (r *running) isUndisturbed() bool { return r.cp != nil && r.cp.workspace.IsUndisturbed(r.ctx) }

// noteOutage runs after the cleanup, because the cleanup's requests may be the first to notice an outage.
func (cp *ControlPlane) noteOutage() { current.result.Outage = cp.workspace.Outage() }

// clean removes what the check created. An interruption does not stop it.
func (cp *ControlPlane) clean(ctx ginkgo.SpecContext) {
	if cp.keep() {
		return
	}
	err := cp.workspace.Clean(ctx, cp.serial.Load())
	if err != nil && ginkgo.CurrentSpecReport().Failed() { // which this must not hide
		Record("cleanup", "%v", err)
		return
	}
	Must(err)
}
