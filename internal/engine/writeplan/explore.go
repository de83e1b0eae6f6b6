package writeplan

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

const (
	// historyStepCount is the number of writes in one random sequence, which gives each of its three Services about ten writes.
	historyStepCount = 30
	// maxFailedHistories is how many random write sequences may end in a known deviation or a failed SHOULD. Each of them may leak an IP or port.
	maxFailedHistories = 50
)

// Exploring returns the arguments of check.It for a check that sends random sequences of Service writes for the duration of --explore.
func Exploring(dualStack bool) []any {
	return append(requiredFeatureOptions(plan.Case{Kind: plan.ClusterIP, Change: plan.AddLabel}, dualStack), check.Exploring(), check.Timeout(Timeout), check.MayFail(validChangeRequirements...), explore)
}

func explore(ctx context.Context, cp *check.ControlPlane) {
	r, avoided := newRunner(cp), triggersByViolation{}
	histories, steps, failures := 0, 0, 0
	cp.Explore(func() bool {
		h := &writeSequence{drawNextStep: func(services [plan.HistoryServices]*corev1.Service, sent int) (plan.Step, bool) {
			step := plan.RandomStep(cp.Rand(), services)
			for avoided.matchesStep(step) {
				step = plan.RandomStep(cp.Rand(), services)
			}
			return step, sent < historyStepCount
		}}
		t := r.runExperiment(ctx, h, false)
		histories, steps = histories+1, steps+len(h.steps)
		failed := r.shrink(ctx, t)
		if failed == nil {
			return true
		}
		// On a cluster with real workloads, stop at the first bug, because each repetition may leak a cluster IP or node port.
		if cp.InUse() || slices.ContainsFunc(failed.repeatedViolations, cp.FailsRun) {
			return false
		}
		avoided.add(failed)
		failures++
		return failures < maxFailedHistories
	})
	check.Record("histories", "%d, with %d steps and %d requests by rivals; %d showed a known deviation or broke a SHOULD", histories, steps, r.competingRequestCount, failures)
	for _, key := range slices.Sorted(maps.Keys(avoided)) {
		if len(avoided[key]) > 0 {
			check.Record("left out after a failure", "requests to %s", plan.Compose(avoided[key]...).Name)
		}
	}
}

// triggersByViolation maps the key of each violation to the Service changes shared by every write that caused the violation. Later random write
// sequences avoid those changes, so that one bug neither ends every sequence nor leaks a whole range.
type triggersByViolation map[string][]*plan.Change

// add records the violations of a failed write sequence. For each, it narrows the suspected changes to those that the sequence's last write includes.
func (all triggersByViolation) add(failed *experimentRun) {
	var parts []*plan.Change
	if steps := failed.experiment.(*writeSequence).steps; steps[len(steps)-1].Kind == nil {
		parts = steps[len(steps)-1].Change.Parts()
	}
	for _, v := range failed.repeatedViolations {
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
