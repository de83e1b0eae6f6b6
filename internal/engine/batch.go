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
	// control is set for a plain Service that only shows that the proxies have caught up.
	control bool
	// previous has the backend that last answered each probe.
	previous map[scenario.Probe]int
	// pins has the backend that session affinity has pinned each path to, if that is known.
	pins map[scenario.Probe]pin
	// rejected is set once the API server has rejected a state. lostPort is set too if another Service had taken a requested node port.
	rejected, lostPort bool
	// stopped is set once a probe has failed. findings describes the failures.
	stopped  bool
	findings []finding
	// failed has the probes that have failed. They are not sent again.
	failed []scenario.Probe
}

// continuesTo reports whether the member should run the state at index. An epilogue runs only if everything before it
// passed, except that a deletion must still work after a failed SHOULD or a known deviation.
func (m *member) continuesTo(index int) bool {
	switch {
	case index >= len(m.States) || m.rejected:
		return false
	case m.States[index].Epilogue && len(m.failed) > 0:
		return !slices.ContainsFunc(m.findings, func(f finding) bool { return spec.Default().Get(f.requirement).Level == spec.Must && !f.known() }) &&
			slices.ContainsFunc(m.States[index:], func(s scenario.State) bool { return s.Service(0) == nil })
	}
	return !m.stopped
}

// sends reports whether a probe of a state is still worth sending, given the failures so far.
func (m *member) sends(state *scenario.State, p scenario.Probe) bool {
	switch {
	case m.rejected || slices.Contains(m.failed, p):
		return false
	case state.Epilogue && len(m.failed) > 0:
		return state.Service(p.Service) == nil
	}
	return !m.stopped
}

// lostRace reports whether passing a cluster IP from a deleted Service to a new one has failed, other than as a known deviation.
func (m *member) lostRace() bool {
	return slices.ContainsFunc(m.findings, func(f finding) bool { return f.requirement == spec.ProxyServiceRemoved && !f.known() })
}

// change describes how the state at index deletes or re-creates Service 0. It returns "" for an update or the first creation.
func (m *member) change(index int) string {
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

func (tb *testbed) member(s scenario.Scenario, control bool) *member {
	tb.slots++
	return &member{Scenario: s, placement: tb.env.Place(tb.slots, s), control: control, previous: map[scenario.Probe]int{}, pins: map[scenario.Probe]pin{}}
}

// portAttempts is how often a scenario runs if other Services keep taking the node ports that it is about to request.
const portAttempts = 3

// test runs scenarios side by side, and repeats those that lost a node port.
func (st *Stage) test(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (findings []finding) {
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
// a plain control Service is created after the others. No control follows a single update, because the sync that it
// causes could hide that the update was missed.
func (st *Stage) runBatch(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (batch []*member) {
	ginkgo.GinkgoHelper()
	for _, s := range scenarios {
		if st.aroundWrites != nil {
			s.States = s.States[len(s.States)-1:]
		}
		batch = append(batch, st.member(s, false))
	}
	batch = append(batch, st.member(coverage.PlainIn(st.families, false), true))
	if controlEveryState && slices.ContainsFunc(batch, func(m *member) bool { return len(m.States) > 1 && !m.States[1].Epilogue }) {
		batch = append(batch, st.member(coverage.PlainIn(st.families, true), true))
	}
	st.play(ctx, batch, true, func(what string, trials []trial) []check.Observation { return st.awaitAndTime(ctx, what, trials) })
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
		return st.net.Await(ctx, what, st.bound, casesOf(trials)...)
	}
	return st.net.AwaitUnless(ctx, what, st.bound, func(i int, o check.Observation) bool {
		t := &trials[i]
		return repeats(t, t.broken(o.Outcomes)) || t.showsKnownBug(o)
	}, casesOf(trials)...)
}

// play takes a batch through its states, and then deletes its objects. Unless counts is set, the results only serve a diagnosis.
func (st *Stage) play(ctx context.Context, batch []*member, counts bool, observe func(what string, trials []trial) []check.Observation) {
	ginkgo.GinkgoHelper()
	for index := 0; ; index++ {
		active := slices.DeleteFunc(slices.Clone(batch), func(m *member) bool { return !m.continuesTo(index) })
		if len(active) == 0 {
			break
		}
		if idle := slices.MaxFunc(active, func(a, b *member) int { return cmp.Compare(a.IdleBefore(index), b.IdleBefore(index)) }).IdleBefore(index); idle > 0 {
			st.others.endBatch() // no document promises that an idle connection lasts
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
		if index > 0 && slices.ContainsFunc(active, func(m *member) bool { return m.change(index) != "" }) {
			what = "Services are updated, deleted or created again"
		}
		// Traffic that keeps its source port comes second, because nodes may remember an attempt from before the change.
		for _, flows := range []bool{false, true} {
			trials := st.trials(batch, active, index, flows, counts)
			if len(trials) > 0 || !flows { // an observer may have to wait for a state that has no probes
				seen := observe(what, trials)
				st.followSessions(trials, seen, func(again []trial) []check.Observation { return observe(what, again) })
				for i, o := range seen {
					st.record(ctx, &trials[i], o, index, counts)
				}
			}
		}
		if counts && !st.derived { // a diagnosis has a progress line of its own
			st.tally.advance(len(slices.DeleteFunc(slices.Clone(active), func(m *member) bool { return m.control })))
		}
		if counts {
			if index == 0 {
				st.others.watchService(ctx, batch[slices.IndexFunc(batch, func(m *member) bool { return m.control })])
			}
			st.others.probeAll(ctx, what, func() []string { return st.servicesOf(active, index) })
		}
		if counts && st.races && slices.ContainsFunc(active, (*member).lostRace) { // each further failure would cost another full wait
			break
		}
		// If a backend answered some probe of a new Service, only certain paths are broken. The others can still test its updates.
		for _, m := range active {
			if index == 0 && !m.control && len(m.failed) > 0 && len(m.previous) > 0 {
				m.stopped = false
			}
		}
	}
	st.others.endBatch()
	for _, m := range batch {
		check.Must(m.placement.Remove(ctx))
	}
}
