// Package writeplan sends the cases of package plan. The invariants of package check look at the fields and bands of each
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
	// With --slow, a real server persists each change by every verb.
	cases := func(cp *check.ControlPlane, k *plan.Kind) []plan.Case {
		return withoutFirstSlice(plan.Cases(k, check.SlowAsked() && !cp.Simulated()))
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
	cases = slices.DeleteFunc(slices.Clone(cases), func(c plan.Case) bool { return !r.supports(c) })
	done := 0
	for _, batch := range batches(cases) {
		r.explore(ctx, batch)
		done += len(batch)
		check.Progress(done, len(cases), "writes")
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

// knows reports whether the server's version has a change.
func (r *runner) knows(c *plan.Change) bool {
	id := c.Needs[0]
	return spec.Default().Get(id).Versions == "" || r.cp.CanTest(id)
}

// batches puts together the cases that can use one Service because they leave it as it is. The others each get their own.
func batches(cases []plan.Case) (all [][]plan.Case) {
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
		all = append(all, []plan.Case{c})
	}
	return all
}

// explore runs a batch. If that shows a new bug, it looks for a single case that does, and reports whether there was one.
func (r *runner) explore(ctx context.Context, batch []plan.Case) (found bool) {
	t := r.try(ctx, batch, false)
	switch half := len(batch) / 2; {
	case len(t.found) == 0:
		return false
	case half > 0:
		left := r.explore(ctx, batch[:half])
		if r.explore(ctx, batch[half:]) || left {
			return true
		}
	default: // a real write to a plain Service is the better evidence
		plain, persisted := batch[0], batch[0]
		if plain.Options = false; persisted.Obstacle == plan.DryRun {
			persisted.Obstacle = plan.None
		}
		for _, simpler := range []plan.Case{plain, persisted} {
			found = simpler != batch[0] && r.explore(ctx, []plan.Case{simpler}) || found
			if t.dropReported(); len(t.found) == 0 {
				return found
			}
		}
	}
	return r.confirm(ctx, t) || found
}

// rejections is how often a valid request must be rejected, with new Services and values each time. Another Service may have held a
// value for a moment. If that hits one case in a hundred, six in a row stay below check.FalseAlarm for a thousand cases.
const rejections = 6

// confirm reports the violations of a trial: a rejection if it repeats, and any other at once.
func (r *runner) confirm(ctx context.Context, t *trial) (found bool) {
	runs := rejections
	if t.cases[0].Static { // nobody competes for its values, and there are few
		runs = 2
	}
	for run, pending := 1, t.found; ; run++ {
		var repeated []check.Violation
		for _, v := range t.found {
			always := slices.ContainsFunc(pending, func(w check.Violation) bool { return w.Key() == v.Key() })
			if !t.doubtful[v.Key()] || always && run == runs {
				found = r.report(v) || found
			} else if always {
				repeated = append(repeated, v)
			}
		}
		if pending = repeated; len(pending) == 0 {
			return found
		}
		if t = r.try(ctx, t.cases, run == runs-1); len(t.found) == 0 {
			check.Record("a rejection that did not repeat", "%s: %s", pending[0].Subject, pending[0].Observed)
		}
	}
}

// report returns false for a bug that it has reported before.
func (r *runner) report(v check.Violation) bool {
	if r.reported[v.Key()] {
		return false
	}
	r.reported[v.Key()] = true
	r.cp.Report(v)
	return true
}
