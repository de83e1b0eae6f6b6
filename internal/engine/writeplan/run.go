// Package writeplan sends the cases and random histories of package plan. The invariants of package check look at the fields and bands of each
// response. This package adds ownership: all that a Service holds is refused to a rival, and all that it gave up can be had.
package writeplan

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

// Timeout is the limit of a check that sends hundreds of cases to a slow server.
const Timeout = 10 * time.Minute

// Of returns the arguments of check.It for a check that runs some cases. It applies if the features of the first one are claimed.
func Of(cases ...plan.Case) []any {
	return append(needs(cases[0], cases[0].DualStack()), func(ctx context.Context, cp *check.ControlPlane) { run(ctx, cp, cases) })
}

// Changes is Of for the valid changes of some kinds: those that need a dual-stack cluster, or the others.
func Changes(dualStack bool, kinds ...*plan.Kind) []any {
	// With --slow, a real server persists each change alone and by every verb.
	cases := func(cp *check.ControlPlane, k *plan.Kind) []plan.Case {
		slow := check.SlowAsked() && !cp.Simulated()
		return plan.WithComposed(k, withoutFirstSlice(plan.Cases(k, slow)), slow)
	}
	return append(ofKinds(dualStack, kinds, cases), check.MayFail(ofChanges...))
}

// InvalidChanges is Changes for the requests that must be rejected, for all kinds.
func InvalidChanges(dualStack bool) []any {
	cases := func(_ *check.ControlPlane, k *plan.Kind) []plan.Case { return withoutFirstSlice(plan.InvalidCases(k)) }
	return append(ofKinds(dualStack, plan.Kinds, cases), check.MayFail(plan.Validations()...))
}

// FirstSlice is Of for the cases that Changes or InvalidChanges leave out, because a run sends them first.
func FirstSlice(dualStack, invalid bool) []any {
	cases := func(_ *check.ControlPlane, k *plan.Kind) []plan.Case {
		return slices.DeleteFunc(slices.Clone(plan.FirstSlice()), func(c plan.Case) bool { return c.Kind != k || c.Change.Invalid != invalid })
	}
	mayFail := ofChanges
	if invalid {
		mayFail = plan.Validations()
	}
	return append(ofKinds(dualStack, plan.Kinds, cases), check.MayFail(mayFail...), check.FirstSlice())
}

var ofChanges = ids(spec.APISpecPreserved, spec.APINodePortInUse, spec.APIHealthCheckNodePortInUse)

func withoutFirstSlice(cases []plan.Case) []plan.Case {
	return slices.DeleteFunc(cases, func(c plan.Case) bool { return slices.Contains(plan.FirstSlice(), c) })
}

func ofKinds(dualStack bool, kinds []*plan.Kind, casesOf func(*check.ControlPlane, *plan.Kind) []plan.Case) []any {
	return append(needs(plan.Case{Kind: kinds[0], Change: plan.AddLabel}, dualStack), check.Timeout(Timeout), func(ctx context.Context, cp *check.ControlPlane) {
		var cases []plan.Case
		for _, k := range kinds {
			cases = append(cases, casesOf(cp, k)...)
		}
		if !cp.Claims(spec.FeatureDryRun) {
			cases = plan.WithoutDryRuns(cases)
		}
		run(ctx, cp, slices.DeleteFunc(cases, func(c plan.Case) bool { return c.DualStack() != dualStack }))
	})
}

func needs(c plan.Case, dualStack bool) []any {
	if dualStack {
		return []any{check.Claiming(c.Features()...), check.DualStack()}
	}
	return []any{check.Claiming(c.Features()...)}
}

// run sends those of the cases that the claim allows, and reports each bug once.
func run(ctx context.Context, cp *check.ControlPlane, cases []plan.Case) {
	r := newRunner(cp)
	cases = slices.Clone(cases)
	for i, c := range cases {
		if c.Lead != nil && !r.supports(c) {
			cases[i], _ = c.Unpacked()
		}
	}
	cases = slices.DeleteFunc(cases, func(c plan.Case) bool { return !r.supports(c) })
	done := 0
	var failed []plan.Case
	for _, b := range batches(cases) {
		if b[0].Lead == nil {
			r.runBatch(ctx, b)
		} else if t := r.try(ctx, b, false); len(t.found)+len(t.reportedBefore) > 0 {
			// A bug is reported with the first case that shows it. For a baseline to hold, that must not depend on which other changes a
			// write happens to carry. So the lead runs alone now, and the composed write after all single ones.
			single, composed := b[0].Unpacked()
			r.runBatch(ctx, batch{single})
			failed = append(failed, composed)
		}
		done += len(b)
		check.Progress(done, len(cases), "writes")
	}
	for _, c := range failed {
		r.runBatch(ctx, batch{c})
	}
	check.Record("writes", "%d cases, with %d requests by rivals", len(cases), r.rivals)
}

type runner struct {
	cp *check.ControlPlane
	*spares
	// reported has the keys of the violations so far.
	reported map[string]bool
	rivals   int
	// elsewhere is the namespace of namesakes.
	elsewhere string
}

func newRunner(cp *check.ControlPlane) *runner {
	return &runner{cp: cp, spares: &spares{cp: cp}, reported: map[string]bool{}}
}

// supports reports whether a case uses only features that the implementation claims and the cluster has.
func (r *runner) supports(c plan.Case) bool {
	return (!c.DualStack() || len(r.cp.Model().Families) == 2) && !slices.ContainsFunc(c.Features(), func(f string) bool { return !r.cp.Claims(f) }) && r.knows(c.Change)
}

// knows reports whether the server's version has every part of a change.
func (r *runner) knows(c *plan.Change) bool {
	return !slices.ContainsFunc(c.Parts(), func(part *plan.Change) bool {
		return spec.Default().Get(part.Needs[0]).Versions != "" && !r.cp.CanTest(part.Needs[0])
	})
}

// batches puts together the cases that can use one Service because they leave it as it is. The others each get their own.
func batches(cases []plan.Case) (all []batch) {
	type group struct {
		kind                  *plan.Kind
		dryRun, create, apply bool
	}
	index := map[group]int{}
	for _, c := range cases {
		g := group{c.Kind, c.Obstacle == plan.DryRun, c.Verb == plan.Create && c.Obstacle != plan.DryRun, c.Verb == plan.Apply}
		if i, ok := index[g]; ok && !c.Persists() {
			all[i] = append(all[i], c)
			continue
		}
		if !c.Persists() {
			index[g] = len(all)
		}
		all = append(all, batch{c})
	}
	return all
}
