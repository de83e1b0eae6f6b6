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

// alreadyFailed returns the failed MUSTs, or nil with provisioned load balancers, whose failures may count against their own requirement.
func (st *Stage) alreadyFailed() failedMusts {
	if st.env.AwaitIngress != nil {
		return nil
	}
	return check.AlreadyFailed()
}

// unspecific are requirements that a probe breaks before shrinking, whichever setting is at fault: no backend answers
// on a cluster IP, or anything goes wrong on a shared address.
var unspecific = []spec.ID{spec.ProxyClusterIPReachable, spec.ProxyEveryWay, spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared}

// repeatedBy returns the already failed requirement that a probe repeats by breaking broken, or "". Unspecific
// requirements are left to withoutTriggers, and a known deviation is never a repeat.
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
func (d *diagnosis) repeated(f *finding) spec.ID {
	if f.control {
		return ""
	}
	return d.alreadyFailed().repeatedBy(lastProbe(f.scenario), f.requirement)
}

// shareTrigger publishes the trigger of a fully shrunk finding, so that later findings, also of other checks, can be compared with it.
func (d *diagnosis) shareTrigger(f *finding) {
	if traits := scenario.Trigger(f.scenario, f.passing); len(traits) > 0 && d.comparable() {
		t := verdict.Trigger{Requirement: f.requirement, Traits: traits, Unanswered: f.unanswered}
		d.triggers = append(d.triggers, t)
		check.SharedTriggers(t)
	}
}

// comparable reports whether the scenario alone determines the result, so that triggers from other checks apply.
func (m *mode) comparable() bool { return !m.ofHistories && m.aroundWrites == nil }

// withoutTriggers tests a finding without each known trigger that it has. If it then passes, it repeats that failure.
// If it still fails, it has another cause, and the result is a finding that lacks the trigger.
func (d *diagnosis) withoutTriggers(ctx context.Context, f finding) finding {
	ginkgo.GinkgoHelper()
	if !d.comparable() || f.byChance { // a single pass would prove nothing
		return f
	}
	failed := d.alreadyFailed()
	for i, t := range slices.Concat(d.triggers, check.SharedTriggers()) {
		// A failed MUST may be listed under a trigger of another level only if that is a MUST that has certainly failed.
		level, certain := spec.Default().Get(t.Requirement).Level, i < len(d.triggers) || slices.Contains(failed, t.Requirement)
		if t.Unanswered != f.unanswered || level != spec.Default().Get(f.requirement).Level && (level != spec.Must || !certain) || check.KnownToBreak(t.Requirement) {
			continue
		}
		variants := scenario.WithoutTrigger(f.scenario, t.Traits, d.admit)
		if len(variants) == 0 || len(variants) > d.width() {
			continue
		}
		skipped := d.tally.skipped
		rest := d.test(ctx, variants, true)
		if len(rest) == 0 && d.tally.skipped == skipped {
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
