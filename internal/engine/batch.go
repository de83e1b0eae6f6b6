package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/histories"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// batchMember is one of several scenarios that run side by side. They all move to their next state together, so one wait for the proxies serves all.
type batchMember struct {
	scenario.Scenario
	env *scenario.Environment
	// scenarioObjects writes the scenario's API objects, and knows their names, addresses and ports.
	scenarioObjects *scenario.Applier
	serviceNames    []string // of the Services that it has written so far
	statesDone      int
	// isControl marks a plain Service whose only purpose is to show that the proxies have caught up.
	isControl bool
	// lastBackendByProbe maps each probe to the number of the backend that last answered it.
	lastBackendByProbe map[scenario.Probe]int
	// sessionPins maps each probe, ignoring its request count, to the backend that session affinity has pinned the client to, if that is known.
	sessionPins map[scenario.Probe]sessionPin
	// rejected is set once the API server rejects a write. lostNodePort is also set if the cause was a node port that is taken or leaked.
	rejected, lostNodePort bool
	// stopped is set once a probe has failed. findings describes the failures.
	stopped  bool
	findings []finding
	// failedProbes are not sent again in later states.
	failedProbes []scenario.Probe
}

// continuesTo reports whether m should run m.States[index]. An epilogue (extra states after the planned change) runs only if all earlier
// probes passed, unless it deletes the Service.
func (m *batchMember) continuesTo(index int) bool {
	switch {
	case index >= len(m.States) || m.rejected:
		return false
	case m.States[index].Epilogue && len(m.failedProbes) > 0:
		return slices.ContainsFunc(m.States[index:], func(s scenario.State) bool { return s.Service(0) == nil })
	}
	return !m.stopped
}

// shouldSend reports whether probe p is still worth sending in the given state, considering the failures so far.
func (m *batchMember) shouldSend(state *scenario.State, p scenario.Probe) bool {
	switch {
	case m.rejected || slices.Contains(m.failedProbes, p):
		return false
	case state.Epilogue && len(m.failedProbes) > 0:
		return state.Service(p.Service) == nil
	}
	return !m.stopped
}

// failedIPHandover reports whether passing a cluster IP from a deleted Service to a new one has failed.
func (m *batchMember) failedIPHandover() bool {
	return slices.ContainsFunc(m.findings, func(f finding) bool { return f.requirement == spec.ProxyServiceRemoved })
}

// describeDeletion describes how the state at index deletes or re-creates the Service under test (ID 0). It returns "" for an update or the first creation.
func (m *batchMember) describeDeletion(index int) string {
	if index == 0 {
		return ""
	}
	was, is := m.States[index-1].Service(0), m.States[index].Service(0)
	switch {
	case was != nil && is == nil:
		return "was deleted"
	case was == nil && is != nil && m.States[0].Service(0) != nil:
		return "was deleted earlier and created again"
	case was != nil && was.Incarnation != is.Incarnation:
		return "was deleted and created again at once"
	}
	return ""
}

func (tb *testbed) newMember(s scenario.Scenario, isControl bool) *batchMember {
	tb.usedSlotCount++
	env := &tb.env
	if isControl {
		env = &tb.controlEnv
	}
	return &batchMember{
		Scenario: s, env: env, scenarioObjects: env.Place(tb.usedSlotCount, s), isControl: isControl,
		lastBackendByProbe: map[scenario.Probe]int{}, sessionPins: map[scenario.Probe]sessionPin{},
	}
}

// maxPortAttempts is the maximum number of runs of a scenario whose chosen node port keeps being taken by another Service.
const maxPortAttempts = 3

// runWithPortRetries runs scenarios side by side, and reruns any whose chosen node port was taken by another Service.
func (st *Stage) runWithPortRetries(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (findings []finding) {
	ginkgo.GinkgoHelper()
	for attempt := 0; attempt < maxPortAttempts && len(scenarios) > 0; attempt++ {
		st.onLastPortAttempt = attempt == maxPortAttempts-1
		batch := st.runBatch(ctx, scenarios, controlEveryState)
		scenarios = nil
		for _, m := range batch {
			findings = append(findings, m.findings...)
			if m.lostNodePort && !st.isDiagnosing {
				scenarios = append(scenarios, m.Scenario)
			}
		}
	}
	st.tally.unfinishedScenarios += len(scenarios)
	return findings
}

// runBatch runs scenarios once. A probe that expects no answer would pass before the proxies have seen its Service, so a plain "control"
// Service is created last: once the control answers, the proxies have caught up. If controlEveryState is set, a second control is
// created after the first update. That is optional, because the proxy sync that a new Service triggers could hide a missed update.
func (st *Stage) runBatch(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (batch []*batchMember) {
	ginkgo.GinkgoHelper()
	for _, s := range scenarios {
		if st.wrapBatchWrites != nil {
			s.States = s.States[len(s.States)-1:]
		}
		batch = append(batch, st.newMember(s, false))
	}
	batch = append(batch, st.newMember(coverage.PlainIn(st.controlFamilies, false), true))
	if controlEveryState && slices.ContainsFunc(batch, func(m *batchMember) bool { return len(m.States) > 1 && !m.States[1].Epilogue }) {
		batch = append(batch, st.newMember(coverage.PlainIn(st.controlFamilies, true), true))
	}
	st.runStates(ctx, batch, true, func(what string, trials []probeTrial) []check.Observation {
		return st.awaitAndTestTimeouts(ctx, what, trials)
	})
	return batch
}

// awaitTrials resends the probes until all have their expected outcome. It gives up after a quarter of the
// timeout if each probe that still fails shows a known deviation, or what a search has already reported and tolerates.
func (st *Stage) awaitTrials(ctx context.Context, what string, trials []probeTrial) []check.Observation {
	ginkgo.GinkgoHelper()
	mayBeKnown := func(id spec.ID) bool {
		return st.isTolerated(id) || state.KnownToBreak(id) || state.KnownBug(id, bug.Facts{})
	}
	if !slices.ContainsFunc(trials, func(t probeTrial) bool { return !t.isControl && slices.ContainsFunc(t.requirements, mayBeKnown) }) {
		return st.net.Await(ctx, what, st.convergenceTimeout, casesOf(trials)...)
	}
	return st.net.AwaitUnless(ctx, what, st.convergenceTimeout, func(i int, o check.Observation) bool {
		id := trials[i].brokenRequirement(o.Outcomes)
		o.Case.Facts.Breaks = id
		return !trials[i].isControl && id != "" && (st.isTolerated(id) || state.KnownBug(id, o.Case.Facts))
	}, casesOf(trials)...)
}

// runStates takes a batch through its states, and then deletes its objects. countsInResults is false for auxiliary
// runs, such as attempts to shrink a failed scenario. The callback observe sends the probes of each state.
func (st *Stage) runStates(ctx context.Context, batch []*batchMember, countsInResults bool, observe func(what string, trials []probeTrial) []check.Observation) {
	ginkgo.GinkgoHelper()
	for index := 0; ; index++ {
		active := slices.DeleteFunc(slices.Clone(batch), func(m *batchMember) bool { return !m.continuesTo(index) })
		if len(active) == 0 {
			break
		}
		if idle := slices.MaxFunc(active, func(a, b *batchMember) int { return cmp.Compare(a.IdleBefore(index), b.IdleBefore(index)) }).IdleBefore(index); idle > 0 {
			st.unrelatedTraffic.endBatch() // stop probing unrelated open connections, because they need not survive the idle period
			st.net.Pass(ctx, idle)
		}
		write := func() {
			for _, m := range active {
				// A rejection is tolerated if the state requests a specific cluster IP, because another API client may have taken that IP. A search
				// drops the history and goes on.
				state := &m.States[index]
				accepted, lostNodePort := st.applyState(ctx, m.scenarioObjects, index, countsInResults && !st.isDiagnosing && !state.Epilogue && !state.Contends() && (st.search == nil || m.isControl))
				m.rejected, m.lostNodePort, m.statesDone = !accepted, lostNodePort, index+1
				for _, svc := range m.scenarioObjects.Stored() {
					m.serviceNames = append(m.serviceNames, svc.Name)
				}
				if m.rejected && countsInResults {
					st.tally.skippedProbes += max(1, len(state.Probes))
				} else if countsInResults {
					st.tally.ipHandoverCount += histories.HandOvers(m.Scenario, index)
				}
			}
		}
		switch {
		case st.wrapBatchWrites != nil && !batch[0].isControl:
			st.wrapBatchWrites(write)
		case st.env.Node != nil && !active[0].isControl:
			check.Must(st.env.Node.Apply(ctx, active[0].Scenario, index, write))
		default:
			write()
		}
		what := "the objects are created"
		if index > 0 {
			what = "the objects are updated"
		}
		if index > 0 && slices.ContainsFunc(active, func(m *batchMember) bool { return m.describeDeletion(index) != "" }) {
			what = "Services are updated, deleted or created again"
		}
		// Probes with a fixed source port go second, because nodes may keep conntrack state from an attempt made before the change.
		for _, flows := range []bool{false, true} {
			trials := st.buildProbeTrials(batch, active, index, flows, countsInResults)
			if len(trials) > 0 || !flows { // call observe even if the state has no probes, because it may have to wait for the proxies
				seen := observe(what, trials)
				st.followSessions(trials, seen, func(again []probeTrial) []check.Observation { return observe(what, again) })
				for i, o := range seen {
					st.recordObservation(ctx, &trials[i], o, index, countsInResults)
				}
			}
		}
		if countsInResults && !st.isDiagnosing { // diagnosis reports its progress separately
			st.tally.advance(len(slices.DeleteFunc(slices.Clone(active), func(m *batchMember) bool { return m.isControl })))
		}
		if countsInResults {
			if index == 0 {
				st.unrelatedTraffic.addUnchangedServiceProbes(ctx, batch[slices.IndexFunc(batch, func(m *batchMember) bool { return m.isControl })])
			}
			st.unrelatedTraffic.probeAll(ctx, what, func() []string { return st.describeServices(active, index) })
		}
		// A cluster IP failed after passing to a new Service, so the race is found. Stop, because each further failure would wait for the full timeout.
		if countsInResults && st.provokesRaces && slices.ContainsFunc(active, (*batchMember).failedIPHandover) {
			break
		}
		// If some probes of a new Service were answered, only certain paths are broken, so continue to test updates on the other paths.
		for _, m := range active {
			if index == 0 && !m.isControl && len(m.failedProbes) > 0 && len(m.lastBackendByProbe) > 0 {
				m.stopped = false
			}
		}
	}
	st.unrelatedTraffic.endBatch()
	for _, m := range batch {
		check.Must(m.scenarioObjects.Remove(ctx))
	}
}
