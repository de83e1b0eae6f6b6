package writeplan

import (
	"context"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

// AcrossRestart is the body of a check that restarts the API server, which then rebuilds its record of allocations. Every kind of
// Service must still hold its cluster IPs and node ports, and every range must still allocate from its upper (dynamic) band first.
func AcrossRestart(ctx context.Context, cp *check.ControlPlane) {
	r := newRunner(cp)
	pools := []*allocationRange{newAllocationRange(ctx, cp, plan.PrimaryCIDR), newAllocationRange(ctx, cp, plan.SecondaryCIDR), newAllocationRange(ctx, cp, plan.NodePortRange)}
	var owners []*experimentRun
	for _, k := range plan.Kinds {
		t := &experimentRun{runner: r, restarted: true, keysNeedingRepeat: map[string]bool{}}
		t.begin(ctx, plan.Case{Kind: k, Change: plan.AddLabel})
		r.valuesToAvoid = nil // force a fresh listing of the values in use, because the ranges are too small to guess a free one
		if r.supports(t.cases[0]) && t.createServiceUnderTest(ctx) {
			owners = append(owners, t)
		}
	}
	cp.Restart(ctx)
	check.Deciding(func() {
		for _, t := range owners {
			for _, v := range cp.Invariants().Trial(func() { t.checkHeldAndReleasedValues(ctx, t.env.Stored, t.env.Stored) }) {
				r.report(t, v)
			}
			t.cleanUp(ctx)
			check.Asserted()
		}
	}, spec.AllocUnique)
	for _, p := range pools {
		p.expectAllocations(ctx, p.upperFirstID, "after a restart of the API server", p.upper, plan.MergePatch)
	}
}
