package engine

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// failedMusts are requirements that other checks have failed. A probe that fails one again needs no long wait and no shrinking.
type failedMusts []spec.ID

// alreadyFailed is empty for scenarios with a load balancer, whose failures can count against its requirement instead.
func (st *Stage) alreadyFailed() failedMusts {
	if st.env.AwaitIngress != nil {
		return nil
	}
	return check.AlreadyFailed()
}

// unspecific are requirements that a probe breaks before it is reduced, whichever setting is at fault: no backend answers on a
// cluster IP, or anything goes wrong on a shared address.
var unspecific = []spec.ID{spec.ProxyClusterIPReachable, spec.ProxyEveryWay, spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared}

// repeatedBy returns the requirement that a probe fails again by breaking the given one, or "". An unspecific one is left to
// withoutTriggers. A known deviation repeats nothing.
func (failed failedMusts) repeatedBy(p scenario.Probe, broken spec.ID) spec.ID {
	if len(failed) == 0 || broken == "" || slices.Contains(unspecific, broken) || check.KnownToBreak(naming.OutsideCore(p, broken)) {
		return ""
	}
	if id := naming.OutsideCore(p, broken); slices.Contains(failed, id) && slices.Contains(failed, broken) {
		return id
	}
	return ""
}

// repeated returns the requirement that a finding fails again, or "".
func (st *Stage) repeated(f *finding) spec.ID {
	if f.control {
		return ""
	}
	return st.alreadyFailed().repeatedBy(lastProbe(f.scenario), f.requirement)
}

// shareTrigger lets later findings, also those of other checks, be compared with one that is fully reduced.
func (st *Stage) shareTrigger(f *finding) {
	if traits := scenario.Trigger(f.scenario, f.passing); len(traits) > 0 && st.comparable() {
		t := verdict.Trigger{Requirement: f.requirement, Traits: traits, Unanswered: f.unanswered}
		st.triggers = append(st.triggers, t)
		check.SharedTriggers(t)
	}
}

// comparable reports whether a scenario alone decides what happens, as it does in other checks.
func (st *Stage) comparable() bool { return !st.ofHistories && st.aroundWrites == nil }

// withoutTriggers tests a finding without each known trigger that it has. If it then passes, it repeats that failure.
// If it still fails, it has another cause, and the result is a finding that lacks the trigger.
func (st *Stage) withoutTriggers(ctx context.Context, f finding) finding {
	ginkgo.GinkgoHelper()
	if !st.comparable() || f.byChance { // a single pass would say nothing
		return f
	}
	failed := st.alreadyFailed()
	for i, t := range slices.Concat(st.triggers, check.SharedTriggers()) {
		// A lesser failure must not be the only one that counts against a MUST, and the other check may yet end as unknown.
		level, certain := spec.Default().Get(t.Requirement).Level, i < len(st.triggers) || slices.Contains(failed, t.Requirement)
		if t.Unanswered != f.unanswered || level != spec.Default().Get(f.requirement).Level && (level != spec.Must || !certain) || check.KnownToBreak(t.Requirement) {
			continue
		}
		variants := scenario.WithoutTrigger(f.scenario, t.Traits, st.admit)
		if len(variants) == 0 || len(variants) > st.width() {
			continue
		}
		skipped := st.skipped
		rest := st.test(ctx, variants, true)
		if len(rest) == 0 && st.skipped == skipped {
			check.Record("same cause", "a probe that fails %s passes without the trigger of %s", f.requirement, t.Requirement)
			f.repeats = t.Requirement
			f.note("the scenario was not reduced, because it passes without the settings that another failure of this requirement needs")
			return f
		}
		k := slices.IndexFunc(rest, func(g finding) bool { return !g.control && !g.known() && g.level() == f.level() })
		if k < 0 {
			break
		}
		check.Record("another cause", "a probe that fails %s also fails without the trigger of %s", f.requirement, t.Requirement)
		f = rest[k]
	}
	return f
}
