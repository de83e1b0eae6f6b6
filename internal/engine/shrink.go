package engine

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/histories"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// shrinkTimePerFinding limits the time spent on shrinking one finding, and shrinkTimePerCheck the time for all findings of a check.
const (
	shrinkTimePerFinding = 90 * time.Second
	shrinkTimePerCheck   = 6 * time.Minute
)

// maxShrunkScenariosPerRun limits how many scenarios all checks together shrink once the run has failed.
const maxShrunkScenariosPerRun = 3

func shrinkBudgetSpent() bool {
	return len(state.AlreadyFailed()) > 0 && len(state.SharedTriggers()) >= maxShrunkScenariosPerRun
}

// spendShrinkBudget counts a scenario that could not be shrunk in time. Otherwise a machine that is too slow to finish any would shrink
// in every failing check, which slows it further. A trigger without traits matches no scenario.
func (d *diagnosis) spendShrinkBudget(f *finding) {
	if !d.net.Simulated() {
		state.SharedTriggers(verdict.Trigger{Requirement: f.requirement})
	}
}

// shrinkDeadline returns the deadline for shrinking one finding. With a virtual clock, it returns the deadline for the whole check,
// because simulated waits take no real time, and the result should not depend on the machine's load.
func (d *diagnosis) shrinkDeadline() time.Time {
	if own := d.now().Add(check.Bounded(d.net.Patiently(shrinkTimePerFinding))); own.Before(d.deadline) && !d.net.Simulated() {
		return own
	}
	return d.deadline
}

// passesToRuleOutSettings is how often a shrunk scenario must pass on its own before its settings are ruled out as the cause.
// Some bugs depend on the order of generated names, and show only every other time.
const passesToRuleOutSettings = 6

// shrink reduces the scenario of f as long as it still fails. The attempts do not verify the client's connectivity, so they are weak evidence,
// and count only if they may stand for f.
func (d *diagnosis) shrink(ctx context.Context, f finding, deadline time.Time) finding {
	ginkgo.GinkgoHelper()
	f = d.rerunWithoutTriggers(ctx, f)
	if f.earlierFailedRequirement != "" {
		return f
	}
	minimal, found := true, f
	copies := 1 // how many copies of each scenario run side by side
	if d.provokesRaces {
		copies = coverage.GroupSize
	} else if f.dependsOnPinnedBackend {
		copies = d.maxBatchSize()
	}
	var passingVariants []scenario.Scenario // the variants that passed since the scenario last got smaller
	try := func(candidates []scenario.Scenario) (results []*finding) {
		minimal = d.now().Before(deadline) && !d.isRepeat(&found) && !shrinkBudgetSpent()
		if !minimal {
			return nil
		}
		batch := d.runCandidates(ctx, candidates, copies, func(what string, trials []probeTrial) (observations []check.Observation) {
			for range 2 { // try twice, because the EndpointSlice controllers may not have acted before the first sync
				if minimal = minimal && d.now().Before(deadline) && d.awaitProxySync(ctx, d.controlFamilies); !minimal {
					return make([]check.Observation, len(trials))
				}
				if found.dependsOnPinnedBackend {
					d.makeFirstConnections(ctx, trials)
				}
				observations = d.net.Glance(ctx, what, casesOf(trials)...)
				if !slices.ContainsFunc(observations, hasFailed) {
					break
				}
			}
			return observations
		})
		if !minimal {
			return nil
		}
		for _, m := range batch {
			var result *finding
			if m.failedInLastState() {
				switch g := &m.findings[0]; {
				case naming.AboutLifecycle(f.requirement) && !naming.AboutLifecycle(g.requirement) && len(m.States) > 1: // ignore: the original failure was about deletion or recreation, and this one is not
				case g.isKnownDeviation() && g.unanswered != f.unanswered: // ignore: this different failure is a known deviation, and would hide the original failure
				case g.reportedCase.Facts.Observed == bug.NoAnswer && !f.showsNoEndpoints(): // ignore: this is a different failure, or the proxy is still catching up
				case g.mayStandFor(&f):
					result = g
				}
			}
			results = append(results, result)
			if len(m.findings) == 0 && !m.rejected {
				passingVariants = append(passingVariants, m.Scenario)
			}
		}
		if slices.ContainsFunc(results, func(f *finding) bool { return f != nil }) {
			passingVariants = nil
		}
		return results
	}
	// If the failure depends on the backend that session affinity chose, the endpoints of every state matter, so never unset their conditions.
	admit := func(current, smaller scenario.Scenario) bool {
		return d.isWorthTrying(current, smaller) && (!found.dependsOnPinnedBackend || !hasUnsetCondition(smaller) || hasUnsetCondition(current))
	}
	hadTime := d.now().Before(deadline)
	_, f = scenario.Shrink(f.scenario, f, max(1, d.maxBatchSize()/copies), admit, try)
	if hadTime && !minimal && !d.now().Before(deadline) {
		d.spendShrinkBudget(&f)
	}
	f.passingVariants = passingVariants
	// The settings left after shrinking explain the failure only if the scenario also fails when no other scenario runs beside it.
	deadline, minimal = d.now().Add(min(shrinkTimePerFinding, harness.ShrinkTime(shrinkTimePerCheck)/4)), minimal && !d.needsRealIdleTime(f.scenario)
	for passes := 1; minimal && d.awaitProxySync(ctx, d.controlFamilies); passes++ { // the sync lets the proxies process the last deletions
		if alone := try([]scenario.Scenario{f.scenario}); len(alone) == 0 || alone[0] != nil {
			break
		}
		if passes == passesToRuleOutSettings {
			f.reduction, f.passingVariants, f.reportedCase.Unstable = naming.PassesAlone, nil, true
			f.addNote("the scenario passes on its own, so the cause is timing, or another Service that was created or deleted")
			return f
		}
	}
	f.reduction = naming.Minimal
	if !minimal {
		f.reduction = naming.Partial
		f.addNote("the scenario was not fully reduced, so the cause may be another of its settings")
	}
	return f
}

// runCandidates runs the given number of copies of each scenario. Scenarios run side by side if they have the same node events, and if
// all or none of them have idle periods. For each scenario, it returns a copy that failed in the last state, or else the first copy.
func (d *diagnosis) runCandidates(ctx context.Context, all []scenario.Scenario, copies int, observe func(string, []probeTrial) []check.Observation) (tried []*batchMember) {
	ginkgo.GinkgoHelper()
	var members []*batchMember
	var batches [][]*batchMember
	for i := range len(all) * copies {
		m := d.newMember(all[i/copies], false)
		k := slices.IndexFunc(batches, func(batch []*batchMember) bool {
			return batch[0].Idles() == m.Idles() && (d.env.Node == nil || batch[0].SameNodeEvents(m.Scenario))
		})
		members = append(members, m)
		if k < 0 {
			k, batches = len(batches), append(batches, nil)
		}
		batches[k] = append(batches[k], m)
	}
	for _, batch := range batches {
		d.runStates(ctx, batch, false, observe)
	}
	for same := range slices.Chunk(members, copies) {
		tried = append(tried, same[max(0, slices.IndexFunc(same, (*batchMember).failedInLastState))])
	}
	return tried
}

func (m *batchMember) failedInLastState() bool {
	return len(m.findings) > 0 && len(m.findings[0].scenario.States) == len(m.States)
}

// isWorthTrying reports whether shrinking should try the smaller scenario. Removing a field can create a special case, such as an
// unset condition or a port name that no longer matches, which could fail for a different reason.
func (d *diagnosis) isWorthTrying(current, smaller scenario.Scenario) bool {
	expect := func(s scenario.Scenario) (oracle.Outcome, bool) {
		last := len(s.States) - 1
		return d.cluster.Expect(s, last, s.States[last].Probes[0])
	}
	before, _ := expect(current)
	after, specified := expect(smaller)
	special := after.Premise != before.Premise && (after.Premise == spec.ProxyReadyUnsetUsed || after.Premise == spec.ProxyConditionUnset) ||
		before.Backends != 0 && after.Backends == 0 || hasUnnumberedPort(smaller) && !hasUnnumberedPort(current) ||
		slices.Contains(after.Requirements(), spec.ProxyEndpointPortNameMatched) && !slices.Contains(before.Requirements(), spec.ProxyEndpointPortNameMatched)
	if lastProbe(smaller).To == scenario.ToNodePort && !d.supports(spec.ProxyNodePortReachable) || d.provokesRaces && !histories.Shorter(smaller, current) {
		return false
	}
	return specified && !special && !d.needsRealIdleTime(smaller) && d.supports(after.Requirements()...)
}

func (tb *testbed) needsRealIdleTime(s scenario.Scenario) bool {
	return s.Idles() && !tb.net.Simulated()
}

// hasUnnumberedPort reports whether an EndpointSlice has a port without a number. Such a port crashes some proxies, so shrinking must not add one.
func hasUnnumberedPort(s scenario.Scenario) bool {
	return hasSliceMatching(s, func(l scenario.Slice) bool {
		return slices.ContainsFunc(l.Ports, func(p scenario.SlicePort) bool { return p.Number == 0 })
	})
}

func hasUnsetCondition(s scenario.Scenario) bool {
	return hasSliceMatching(s, func(l scenario.Slice) bool {
		return slices.ContainsFunc(l.Endpoints, func(e scenario.Endpoint) bool { return e.Ready == nil || e.Serving == nil || e.Terminating == nil })
	})
}

func hasSliceMatching(s scenario.Scenario, is func(scenario.Slice) bool) bool {
	return slices.ContainsFunc(s.States, func(state scenario.State) bool { return slices.ContainsFunc(state.Slices, is) })
}

// awaitProxySync waits until a new, plain Service of these IP families works on every node, and reports whether it did.
func (st *Stage) awaitProxySync(ctx context.Context, families string) bool {
	ginkgo.GinkgoHelper()
	controlMember := st.newMember(coverage.PlainIn(families, false), true)
	st.runStates(ctx, []*batchMember{controlMember}, false, func(_ string, trials []probeTrial) []check.Observation {
		return st.net.Await(ctx, "another Service is created", check.ConvergenceBound, casesOf(trials)...)
	})
	return !controlMember.stopped && !controlMember.rejected
}
