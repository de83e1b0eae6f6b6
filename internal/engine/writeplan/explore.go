package writeplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/engine/searching"
	"github.com/service-conformance/conformance/internal/model/novelty"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/search"
)

const (
	// historyStepCount is the number of writes in one random sequence, which gives each of its three Services about ten writes.
	historyStepCount = 30
	// maxLeaks is how often a search lets a known bug leak a cluster IP, or a node port, although it avoids what led there before.
	maxLeaks = 10
)

// Exploring returns the arguments of check.It for a check that sends random sequences of Service writes for the duration of --explore.
func Exploring(dualStack bool) []any {
	name := map[bool]string{false: "writes", true: "dual-stack writes"}[dualStack]
	validate := func(data []byte) error {
		_, err := plan.ParseHistory(data)
		return err
	}
	return append(requiredFeatureOptions(plan.Case{Kind: plan.ClusterIP, Change: plan.AddLabel}, dualStack), searching.Option(name, validate), check.Timeout(Timeout),
		check.MayFail(slices.Concat(validChangeRequirements, plan.HistoryRequirements(), leakRequirements)...), explore)
}

// explorer is the state of a search of writes.
type explorer struct {
	*runner
	avoided triggersByViolation
	drawn   plan.Drawn
	// leaks counts the known leaks of node ports (true) and of cluster IPs (false).
	leaks map[bool]int
}

func explore(ctx context.Context, cp *check.ControlPlane) {
	e := &explorer{runner: newRunner(cp), avoided: triggersByViolation{}, drawn: plan.Drawn{}, leaks: map[bool]int{}}
	e.search = searching.Begin(cp)
	e.search.Run(func(data []byte) bool {
		steps, err := plan.ParseHistory(data)
		check.Must(err)
		h, withheld := &writeSequence{steps: steps}, e.withheldCount
		t := e.runExperiment(ctx, h, false)
		complete := len(h.steps) == len(steps) && e.withheldCount == withheld || len(t.newViolations)+len(t.repeatedViolations) > 0
		e.confirm(ctx, t, e.reporter(ctx))
		return complete
	}, func() {
		h := &writeSequence{drawNextStep: e.drawStep}
		t := e.runExperiment(ctx, h, false)
		e.search.Ran(1, len(h.steps))
		e.diagnose(ctx, t)
	})
	check.Record("requests by rivals", "%d", e.competingRequestCount)
	if e.withheldCount > 0 {
		check.Record("withheld", "%d requests that could affect other workloads; --allow-disruptive sends them", e.withheldCount)
	}
	var left []string
	for _, key := range slices.Sorted(maps.Keys(e.avoided)) {
		if len(e.avoided[key]) > 0 {
			left = append(left, plan.Compose(e.avoided[key]...).Name)
		}
	}
	if e.withoutNodePorts {
		left = append(left, "use node ports")
	}
	if len(left) > 0 {
		check.Record("left out after a known bug", "%s", fmt.Sprintf("requests to %q", left))
	}
}

// drawStep prefers a step that makes new combinations, and counts it as tried once it has been sent.
func (e *explorer) drawStep(services [plan.HistoryServices]*corev1.Service) (plan.Step, func()) {
	step, c := novelty.Prefer(&e.search.Seen, func() (plan.Step, novelty.Case) {
		step := plan.RandomStep(e.search.Random, services, e.drawn)
		for e.avoided.matchesStep(step) {
			e.drawn.Add(step)
			step = plan.RandomStep(e.search.Random, services, e.drawn)
		}
		return step, step.Describe(services[step.Service])
	})
	e.drawn.Add(step)
	return step, func() { e.search.Seen.Add(c) }
}

// diagnose confirms, shrinks and reports the new violations of a history. If the search goes on, it avoids the changes that led to them.
func (e *explorer) diagnose(ctx context.Context, t *experimentRun) {
	if len(t.newViolations) > 0 {
		// A drawn history tests only some values after each step. This run tests all, so it ends with the step that is to blame.
		if again := e.runExperiment(ctx, &writeSequence{steps: t.experiment.(*writeSequence).steps}, false); len(again.newViolations) > 0 {
			t = again
		}
		confirmed := false
		e.confirm(ctx, t, func(t *experimentRun, v invariant.Violation) {
			if f, ok := e.cp.Invariants().FindingOf(v); ok {
				e.search.Suspect(f, t.experiment.(*writeSequence).steps)
			}
			confirmed = true
		})
		if !confirmed {
			return
		}
	}
	failed := e.shrink(ctx, t)
	e.search.Dismiss(failed != nil)
	if failed == nil {
		return
	}
	e.search.Diverted = true
	steps := failed.experiment.(*writeSequence).steps
	e.avoided.add(steps[len(steps)-1], failed.repeatedViolations)
	if leaked := failed.leakedValue; leaked != nil {
		e.limitLeaks(*leaked, steps[len(steps)-1])
	}
}

// limitLeaks keeps a known leak from using up a range, which would fail valid requests. A leak on deletion cannot be avoided, because every history
// deletes its Services. The search can do without node ports, but not without cluster IPs.
func (e *explorer) limitLeaks(v writes.Value, step plan.Step) {
	isPort := v.Port != 0
	switch e.leaks[isPort]++; {
	case !e.cp.InUse() && e.leaks[isPort] < maxLeaks && step.Change != plan.Deletion:
	case isPort:
		e.withoutNodePorts = true
	default:
		e.search.End(search.Leaks)
	}
}

var leakRequirements = ids(
	spec.AllocDeleteReleases, spec.AllocNodePortDeleteReleases, spec.APIHealthCheckNodePortReleased, spec.AllocExternalNameReleases, spec.AllocNodePortUpdateReleases,
	spec.AllocRefusedCreateLeaksNothing, spec.AllocRefusedUpdateLeaksNothing, spec.AllocNodePortRefusedUpdateLeaksNothing,
	spec.AllocDryRunCreateKeepsNothing, spec.AllocDryRunUpdateKeepsNothing, spec.AllocDryRunDeleteKeepsAddress, spec.AllocDuplicateRefused, spec.APIClusterIPInUse,
)

// triggersByViolation maps the key of each violation to the Service changes shared by every write that caused the violation. Later random write
// sequences avoid those changes, so that one bug neither ends every sequence nor leaks a whole range.
type triggersByViolation map[string][]*plan.Change

// add narrows the suspected changes of each violation to those that the failed step includes.
func (all triggersByViolation) add(failed plan.Step, violations []invariant.Violation) {
	var parts []*plan.Change
	if failed.Kind == nil {
		parts = failed.Change.Parts()
	}
	for _, v := range violations {
		common := slices.Clone(parts)
		if earlier, ok := all[v.Key()]; ok {
			common = slices.DeleteFunc(common, func(c *plan.Change) bool { return !slices.Contains(earlier, c) })
		}
		all[v.Key()] = common
	}
}

func (all triggersByViolation) matchesStep(step plan.Step) bool {
	for _, parts := range all {
		if step.Kind == nil && len(parts) > 0 && !slices.ContainsFunc(parts, func(c *plan.Change) bool { return !step.Change.Includes(c) }) {
			return true
		}
	}
	return false
}
