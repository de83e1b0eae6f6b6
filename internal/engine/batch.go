package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/histories"
)

// member is a scenario in a batch. The members of a batch move from state to state together, and share each wait.
type member struct {
	scenario.Scenario
	placement *scenario.Placement
	// control marks a plain Service whose only purpose is to show that the proxies have caught up.
	control bool
	// lastBackend maps each probe to the number of the backend that last answered it.
	lastBackend map[scenario.Probe]int
	// pins has the backend that session affinity has pinned each path to, if that is known.
	pins map[scenario.Probe]pin
	// rejected is set once the API server rejects a write. lostPort is also set if the cause was a node port taken by another Service.
	rejected, lostPort bool
	// stopped is set once a probe has failed. findings describes the failures.
	stopped  bool
	findings []finding
	// failedProbes are not sent again in later states.
	failedProbes []scenario.Probe
}

// continuesTo reports whether the member should run the state at index. An epilogue (extra states after the planned change) runs only
// if all earlier probes passed. As an exception, a deletion is still tested after a failed SHOULD or a known deviation.
func (m *member) continuesTo(index int) bool {
	switch {
	case index >= len(m.States) || m.rejected:
		return false
	case m.States[index].Epilogue && len(m.failedProbes) > 0:
		return !slices.ContainsFunc(m.findings, func(f finding) bool {
			return spec.Default().Get(f.requirement).Level == spec.Must && !f.isKnownDeviation()
		}) &&
			slices.ContainsFunc(m.States[index:], func(s scenario.State) bool { return s.Service(0) == nil })
	}
	return !m.stopped
}

// shouldSend reports whether probe p is still worth sending in the given state, considering the failures so far.
func (m *member) shouldSend(state *scenario.State, p scenario.Probe) bool {
	switch {
	case m.rejected || slices.Contains(m.failedProbes, p):
		return false
	case state.Epilogue && len(m.failedProbes) > 0:
		return state.Service(p.Service) == nil
	}
	return !m.stopped
}

// failedIPHandover reports whether passing a cluster IP from a deleted Service to a new one has failed, other than as a known deviation.
func (m *member) failedIPHandover() bool {
	return slices.ContainsFunc(m.findings, func(f finding) bool { return f.requirement == spec.ProxyServiceRemoved && !f.isKnownDeviation() })
}

// describeDeletion describes how the state at index deletes or re-creates Service 0. It returns "" for an update or the first creation.
func (m *member) describeDeletion(index int) string {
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

func (tb *testbed) newMember(s scenario.Scenario, control bool) *member {
	tb.slots++
	return &member{Scenario: s, placement: tb.env.Place(tb.slots, s), control: control, lastBackend: map[scenario.Probe]int{}, pins: map[scenario.Probe]pin{}}
}

// portAttempts is the maximum number of runs of a scenario whose chosen node port keeps being taken by another Service.
const portAttempts = 3

// runWithPortRetries runs scenarios side by side, and reruns any whose chosen node port was taken by another Service.
func (st *Stage) runWithPortRetries(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (findings []finding) {
	ginkgo.GinkgoHelper()
	for attempt := 0; attempt < portAttempts && len(scenarios) > 0; attempt++ {
		batch := st.runBatch(ctx, scenarios, controlEveryState)
		scenarios = nil
		for _, m := range batch {
			findings = append(findings, m.findings...)
			if m.lostPort && !st.derived {
				scenarios = append(scenarios, m.Scenario)
			}
		}
	}
	st.tally.unfinished += len(scenarios)
	return findings
}

// runBatch runs scenarios once. A probe that expects no answer would pass before the proxies have seen its Service, so
// a plain control Service is created after the others. Unless controlEveryState is set, no control is written after an update,
// because the proxy sync that it triggers could hide a missed update.
func (st *Stage) runBatch(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (batch []*member) {
	ginkgo.GinkgoHelper()
	for _, s := range scenarios {
		if st.aroundWrites != nil {
			s.States = s.States[len(s.States)-1:]
		}
		batch = append(batch, st.newMember(s, false))
	}
	batch = append(batch, st.newMember(coverage.PlainIn(st.families, false), true))
	if controlEveryState && slices.ContainsFunc(batch, func(m *member) bool { return len(m.States) > 1 && !m.States[1].Epilogue }) {
		batch = append(batch, st.newMember(coverage.PlainIn(st.families, true), true))
	}
	st.runStates(ctx, batch, true, func(what string, trials []trial) []check.Observation { return st.awaitAndTime(ctx, what, trials) })
	return batch
}

// await waits until all trials pass. Trials that show a known deviation, or repeat an earlier failure, get a quarter of the time.
func (st *Stage) await(ctx context.Context, what string, trials []trial) []check.Observation {
	ginkgo.GinkgoHelper()
	failed := st.alreadyFailed()
	repeats := func(t *trial, id spec.ID) bool { return !t.control && failed.repeatedBy(t.probe, id) != "" }
	if !slices.ContainsFunc(trials, func(t trial) bool {
		return slices.ContainsFunc(t.requirements, func(id spec.ID) bool { return t.knownToBreak(id) || repeats(&t, id) })
	}) {
		return st.net.Await(ctx, what, st.convergenceTimeout, casesOf(trials)...)
	}
	return st.net.AwaitUnless(ctx, what, st.convergenceTimeout, func(i int, o check.Observation) bool {
		t := &trials[i]
		return repeats(t, t.brokenRequirement(o.Outcomes)) || t.showsKnownBug(o)
	}, casesOf(trials)...)
}

// runStates takes a batch through its states, and then deletes its objects. counts is false for the extra runs of a diagnosis.
func (st *Stage) runStates(ctx context.Context, batch []*member, counts bool, observe func(what string, trials []trial) []check.Observation) {
	ginkgo.GinkgoHelper()
	for index := 0; ; index++ {
		active := slices.DeleteFunc(slices.Clone(batch), func(m *member) bool { return !m.continuesTo(index) })
		if len(active) == 0 {
			break
		}
		if idle := slices.MaxFunc(active, func(a, b *member) int { return cmp.Compare(a.IdleBefore(index), b.IdleBefore(index)) }).IdleBefore(index); idle > 0 {
			st.bystanders.endBatch() // stop watching the open connections, because nothing guarantees that they survive being idle
			st.net.Pass(ctx, idle)
		}
		write := func() {
			for _, m := range active {
				// Another client may take an address between its release and the request for it.
				state := &m.States[index]
				accepted, lostPort := st.apply(ctx, m.placement, index, counts && !st.derived && !state.Epilogue && !state.Contends())
				m.rejected, m.lostPort = !accepted, lostPort
				if m.rejected && counts {
					st.tally.skipped += max(1, len(state.Probes))
				} else if counts {
					st.tally.handOvers += histories.HandOvers(m.Scenario, index)
				}
			}
		}
		switch {
		case st.aroundWrites != nil && !batch[0].control:
			st.aroundWrites(write)
		case st.env.Node != nil && !active[0].control:
			check.Must(st.env.Node.Apply(ctx, active[0].Scenario, index, write))
		default:
			write()
		}
		what := "the objects are created"
		if index > 0 {
			what = "the objects are updated"
		}
		if index > 0 && slices.ContainsFunc(active, func(m *member) bool { return m.describeDeletion(index) != "" }) {
			what = "Services are updated, deleted or created again"
		}
		// Probes with a fixed source port go second, because nodes may keep conntrack state from an attempt made before the change.
		for _, flows := range []bool{false, true} {
			trials := st.buildTrials(batch, active, index, flows, counts)
			if len(trials) > 0 || !flows { // call observe even if the state has no probes, because it may have to wait for the proxies
				seen := observe(what, trials)
				st.followSessions(trials, seen, func(again []trial) []check.Observation { return observe(what, again) })
				for i, o := range seen {
					st.recordObservation(ctx, &trials[i], o, index, counts)
				}
			}
		}
		if counts && !st.derived { // a diagnosis has a progress line of its own
			st.tally.advance(len(slices.DeleteFunc(slices.Clone(active), func(m *member) bool { return m.control })))
		}
		if counts {
			if index == 0 {
				st.bystanders.watchService(ctx, batch[slices.IndexFunc(batch, func(m *member) bool { return m.control })])
			}
			st.bystanders.probeAll(ctx, what, func() []string { return st.describeServices(active, index) })
		}
		if counts && st.races && slices.ContainsFunc(active, (*member).failedIPHandover) { // each further failure would cost another full wait
			break
		}
		// If some probes of a new Service were answered, only certain paths are broken, so continue to test updates on the other paths.
		for _, m := range active {
			if index == 0 && !m.control && len(m.failedProbes) > 0 && len(m.lastBackend) > 0 {
				m.stopped = false
			}
		}
	}
	st.bystanders.endBatch()
	for _, m := range batch {
		check.Must(m.placement.Remove(ctx))
	}
}
