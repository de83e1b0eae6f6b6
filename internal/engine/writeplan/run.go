// Package writeplan sends the planned and random Service writes of package plan, and shrinks their failures. Start at the function Of. Package check
// verifies each response. This package also tests that a cluster IP or node port is refused while a Service holds it, and granted after its release.
package writeplan

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/engine/searching"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

// Timeout is the time limit of a check that sends hundreds of cases to a slow server.
const Timeout = 10 * time.Minute

// Of returns the check.It arguments for a check that sends the given writes. It runs only if the implementation claims the first case's features.
func Of(cases ...plan.Case) []any {
	return append(requiredFeatureOptions(cases[0], cases[0].DualStack()), func(ctx context.Context, cp *check.ControlPlane) { run(ctx, cp, cases) })
}

// Changes is like Of, for the valid changes to some kinds of Service. dualStack selects the dual-stack or the single-stack cases.
func Changes(dualStack bool, kinds ...*plan.Kind) []any {
	// With --slow, each change is also sent on its own as a real write with every verb, except to a simulated server.
	cases := func(cp *check.ControlPlane, k *plan.Kind) []plan.Case {
		slow := check.SlowAsked() && !cp.Simulated()
		return plan.WithComposed(k, withoutFirstSlice(plan.Cases(k, slow)), slow)
	}
	return append(argumentsForKinds(dualStack, kinds, cases), check.MayFail(validChangeRequirements...))
}

// InvalidChanges is like Changes, but sends the requests that must be rejected, for every kind of Service.
func InvalidChanges(dualStack bool) []any {
	cases := func(_ *check.ControlPlane, k *plan.Kind) []plan.Case { return withoutFirstSlice(plan.InvalidCases(k)) }
	return append(argumentsForKinds(dualStack, plan.Kinds, cases), check.MayFail(plan.Validations()...))
}

// FirstSlice is like Of, for a short sample of the cases that has each change once and runs early. Changes and InvalidChanges leave these cases out.
func FirstSlice(dualStack, invalid bool) []any {
	cases := func(_ *check.ControlPlane, k *plan.Kind) []plan.Case {
		return slices.DeleteFunc(slices.Clone(plan.FirstSlice()), func(c plan.Case) bool { return c.Kind != k || c.Change.Invalid != invalid })
	}
	mayFail := validChangeRequirements
	if invalid {
		mayFail = plan.Validations()
	}
	return append(argumentsForKinds(dualStack, plan.Kinds, cases), check.MayFail(mayFail...))
}

var validChangeRequirements = ids(spec.APISpecPreserved, spec.APINodePortInUse, spec.APIHealthCheckNodePortInUse)

func withoutFirstSlice(cases []plan.Case) []plan.Case {
	return slices.DeleteFunc(cases, func(c plan.Case) bool { return slices.Contains(plan.FirstSlice(), c) })
}

func argumentsForKinds(dualStack bool, kinds []*plan.Kind, casesOf func(*check.ControlPlane, *plan.Kind) []plan.Case) []any {
	return append(requiredFeatureOptions(plan.Case{Kind: kinds[0], Change: plan.AddLabel}, dualStack), check.Timeout(Timeout), func(ctx context.Context, cp *check.ControlPlane) {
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

func requiredFeatureOptions(c plan.Case, dualStack bool) []any {
	if dualStack {
		return []any{check.Claiming(c.Features()...), check.DualStack()}
	}
	return []any{check.Claiming(c.Features()...)}
}

// run sends the cases whose features the implementation claims, and reports each bug once.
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
	for _, b := range groupIntoBatches(cases) {
		if b[0].Lead == nil {
			r.runBatch(ctx, b)
		} else if t := r.runExperiment(ctx, b, false); len(t.newViolations)+len(t.repeatedViolations) > 0 {
			// This write combines several changes. A bug is reported with the first case that shows it, and that case must not depend on the combination,
			// or runs would not be comparable. So the main change (Lead) runs alone now, and the combined write runs again after all single writes.
			single, composed := b[0].Unpacked()
			r.runBatch(ctx, batch{single})
			failed = append(failed, composed)
		}
		done += len(b)
		progress.Count(done, len(cases), "writes")
	}
	for _, c := range failed {
		r.runBatch(ctx, batch{c})
	}
	check.Record("writes", "%d cases, with %d requests by rivals", len(cases), r.competingRequestCount)
}

// runner holds the state that all the writes of one check share.
type runner struct {
	cp *check.ControlPlane
	*freeValueSource
	reportedKeys          map[string]bool    // the key of each violation reported so far
	subsetsRun            map[[3]string]bool // the cases that runSubsets has run, keyed by kind, change and verb
	competingRequestCount int                // the number of requests sent for a value that another Service holds or has released
	otherNamespace        string             // the namespace for competing Services that have the same name as the Service under test
	shrinkTimeSpent       time.Duration      // on all failures of the check so far
	// search is set if the check searches at random. withoutNodePorts keeps it from using node ports.
	search           *searching.Search
	withoutNodePorts bool
	// withheldCount is how many requests the search has not sent, because they could harm other workloads.
	withheldCount int
}

func newRunner(cp *check.ControlPlane) *runner {
	return &runner{cp: cp, freeValueSource: &freeValueSource{cp: cp}, reportedKeys: map[string]bool{}, subsetsRun: map[[3]string]bool{}}
}

// supports reports whether a case uses only features that the implementation claims and the cluster has.
func (r *runner) supports(c plan.Case) bool {
	families := len(r.cp.Invariants().Model().Families)
	return (!c.DualStack() || families == 2) && (!c.Change.SingleStack || families == 1) &&
		!slices.ContainsFunc(c.Features(), func(f string) bool { return !r.cp.Claims(f) || r.withoutNodePorts && f == spec.FeatureNodePort }) && r.versionSupports(c.Change)
}

func (r *runner) versionSupports(c *plan.Change) bool {
	return !slices.ContainsFunc(c.Parts(), func(part *plan.Change) bool {
		return spec.Default().Get(part.Needs[0]).Versions != "" && !r.cp.CanTest(part.Needs[0])
	})
}

// groupIntoBatches groups the cases that can share a Service because they do not change it, such as dry runs. Every other case gets its own batch.
func groupIntoBatches(cases []plan.Case) (all []batch) {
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
