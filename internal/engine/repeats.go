package engine

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// alreadyFailed is state.AlreadyFailed. It returns nil with real load balancers, which may fail those requirements for new reasons.
func (st *Stage) alreadyFailed() failedIDs {
	if st.env.AwaitIngress != nil {
		return nil
	}
	return state.AlreadyFailed()
}

// failedIDs lists the requirements that have already failed. A repeated failure needs no shrinking.
type failedIDs []spec.ID

// genericRequirements can be broken by many unrelated bugs: no backend responds on a cluster IP, or traffic fails on an IP that
// several Services share. Only shrinking shows which setting is at fault.
var genericRequirements = []spec.ID{spec.ProxyClusterIPReachable, spec.ProxyEveryWay, spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared}

// repeats reports whether requirement id has already failed. It returns false for a known deviation, and for
// genericRequirements, which rerunWithoutTriggers handles.
func (failed failedIDs) repeats(id spec.ID) bool {
	return slices.Contains(failed, id) && !slices.Contains(genericRequirements, id) && !state.KnownToBreak(id)
}

func (d *diagnosis) isRepeat(f *finding) bool {
	return !f.isControl && d.alreadyFailed().repeats(f.requirement)
}

// shareTrigger publishes the settings that provoke a fully shrunk finding, so that later findings of any check can be compared with them.
func (d *diagnosis) shareTrigger(f *finding) {
	if traits := scenario.Trigger(f.scenario, f.passingVariants); len(traits) > 0 && d.triggersApply() {
		t := verdict.Trigger{Requirement: f.requirement, Traits: traits, Unanswered: f.unanswered, Observed: f.reportedCase.Facts.Observed}
		d.triggers = append(d.triggers, t)
		state.SharedTriggers(t)
	}
}

// triggersApply reports whether a failure can be compared with the triggers of other checks (the Service settings that provoked their
// failures). That requires the scenario's settings alone to determine the result, which is not so for multi-step histories or a stopped proxy.
func (m *stageMode) triggersApply() bool { return !m.runsHistories && m.wrapBatchWrites == nil }

// rerunWithoutTriggers reruns the scenario of f without each known trigger (the settings that provoked an earlier failure). If a rerun passes,
// f is marked as a repeat of the earlier failure. If a rerun still fails, f has another cause, and the finding of the rerun replaces f.
func (d *diagnosis) rerunWithoutTriggers(ctx context.Context, f finding) finding {
	ginkgo.GinkgoHelper()
	if !d.triggersApply() || f.dependsOnPinnedBackend { // if the failure depends on the pinned backend, a rerun could pass by chance
		return f
	}
	failed := d.alreadyFailed()
	for i, t := range slices.Concat(d.triggers, state.SharedTriggers()) {
		// Use a trigger only if its requirement has the same level (MUST or SHOULD) as f.requirement, or is a MUST that has certainly failed.
		level, certain := spec.Default().Get(t.Requirement).Level, i < len(d.triggers) || slices.Contains(failed, t.Requirement)
		sameSymptom := t.Unanswered == f.unanswered && (f.unanswered || t.Observed == f.reportedCase.Facts.Observed)
		if !sameSymptom || level != spec.Default().Get(f.requirement).Level && (level != spec.Must || !certain) || state.KnownToBreak(t.Requirement) {
			continue
		}
		variants := scenario.WithoutTrigger(f.scenario, t.Traits, d.isWorthTrying)
		if len(variants) == 0 || len(variants) > d.maxBatchSize() || !d.now().Before(d.deadline) {
			continue
		}
		skippedProbes := d.tally.skippedProbes
		rest := d.runWithPortRetries(ctx, variants, true)
		if len(rest) == 0 && d.tally.skippedProbes == skippedProbes {
			check.Record("same cause", "a probe that fails %s passes without the trigger of %s", f.requirement, t.Requirement)
			f.earlierFailedRequirement = t.Requirement
			f.addNote("the scenario was not reduced, because it passes without the settings that another failure of this requirement needs")
			return f
		}
		k := slices.IndexFunc(rest, func(g finding) bool {
			return !g.isControl && !g.isKnownDeviation() && g.mayStandFor(&f)
		})
		if k < 0 {
			break
		}
		check.Record("another cause", "a probe that fails %s also fails without the trigger of %s", f.requirement, t.Requirement)
		f = rest[k]
	}
	return f
}
