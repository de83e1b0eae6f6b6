package coverage

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// rolloutStates returns the states of a rollout of a Service with session affinity, probed by the same clients throughout. In order: an endpoint is
// added, the traffic policies become Local and change back, an endpoint terminates, up to two are removed, and the original endpoints return.
func (p *Planner) rolloutStates(s serviceConfig, start scenario.State, clients []scenario.Probe) (states []scenario.State) {
	start = scenario.Clone(start)
	now, v := start, start.Service(0)
	step := func(change func(*scenario.State)) {
		next := scenario.Clone(now)
		change(&next)
		next.Probes = p.answeredProbes(&next, clients)
		if len(next.Probes) > 0 && !next.SameObjects(&now) {
			now, states = next, append(states, next)
		}
	}
	var pods []int // the pods whose endpoints the scenario writes
	if !v.Mirrored {
		pods = slices.Compact(slices.Sorted(slices.Values(start.PodsOf(0))))
	}
	if len(pods) > 0 && !start.InHostNetwork(v) {
		step(addEndpoint)
	}
	step(func(state *scenario.State) {
		_, state.Service(0).InternalLocal = s.replace(valueIndexByName[internalLocal]).buildState(p.Supported)
		_, state.Service(0).ExternalLocal = s.replace(valueIndexByName[externalLocal]).buildState(p.Supported)
	})
	step(func(state *scenario.State) { *state.Service(0) = *v })
	if len(pods) == 0 {
		return states
	}
	if p.Supported(requirements(spec.ProxyTerminatingAvoided)) {
		step(editEndpoints(func(all []scenario.Endpoint) []scenario.Endpoint {
			if i := slices.IndexFunc(all, func(e scenario.Endpoint) bool { return e.Pod == pods[0] }); i >= 0 {
				all[i].Ready, all[i].Serving, all[i].Terminating = drainingEndpoint.Ready, drainingEndpoint.Serving, drainingEndpoint.Terminating
			}
			return all
		}))
	}
	step(editEndpoints(func(all []scenario.Endpoint) []scenario.Endpoint {
		return slices.DeleteFunc(all, func(e scenario.Endpoint) bool { return e.Pod == pods[0] || len(pods) > 2 && e.Pod == pods[1] })
	}))
	step(func(state *scenario.State) { state.Slices = start.Slices })
	return states
}

// answeredProbes filters the probes down to those that must get a response from a backend in the given state.
func (p *Planner) answeredProbes(state *scenario.State, probes []scenario.Probe) []scenario.Probe {
	return slices.DeleteFunc(slices.Clone(probes), func(probe scenario.Probe) bool {
		out, ok := p.requiredOutcome(state, probe)
		return !ok || isDropped(&out)
	})
}

func editEndpoints(edit func([]scenario.Endpoint) []scenario.Endpoint) func(*scenario.State) {
	return func(state *scenario.State) {
		for i := range state.Slices {
			if l := &state.Slices[i]; l.Service == 0 {
				l.Endpoints = edit(l.Endpoints)
			}
		}
	}
}

// addEndpoint adds a ready endpoint to Service 0, if an unused backend remains. The endpoint gets the same kinds of hint as the others.
func addEndpoint(state *scenario.State) {
	listed, e := state.PodsOf(0), readyEndpoint()
	for slices.Contains(listed, e.Pod) {
		e.Pod++
	}
	editEndpoints(func(all []scenario.Endpoint) []scenario.Endpoint {
		if e.Pod == scenario.Backends || len(all) == 0 || all[0].Pod != listed[0] { // change only the first slice of each IP family, and only if a backend is left
			return all
		}
		if len(all[0].Zones) > 0 {
			e.Zones = []int{e.Pod % scenario.Nodes}
		}
		if len(all[0].Nodes) > 0 {
			e.Nodes = []int{e.Pod % scenario.Nodes}
		}
		return append(all, e)
	})(state)
}

// rolloutsOfEachSize returns a rollout scenario for each initial number of endpoints. It uses many clients, as a few could keep their pods by chance.
func (p *Planner) rolloutsOfEachSize() (all []scenario.Scenario) {
	s, _ := serviceConfig{}.add(clientIPAffinity, allSixBackends)
	s = s.addSupported(p.Supported, nodePortType, bothFamilies, "spec.ports=same-number")
	for count := 1; count <= scenario.Backends; count++ {
		state, ok := s.buildState(p.Supported)
		if !ok {
			return nil
		}
		if count == 2 && p.Supported(requirements(spec.ProxyAffinityTimeout)) {
			state.Service(0).AffinityTimeout = overflowingTimeout
		}
		state.Probes = p.SessionProbes(&state, sessionsPerTimeout)
		editEndpoints(func(all []scenario.Endpoint) []scenario.Endpoint { return all[:count] })(&state)
		all = append(all, scenario.Scenario{States: append([]scenario.State{state}, p.rolloutStates(s, state, state.Probes)...)})
	}
	return all
}

// singleUpdateScenarios returns scenarios in which affinity sessions must survive an update of one other field. The other scenarios update many
// fields at once, and any one of those fields may allow a client to change backends.
func (p *Planner) singleUpdateScenarios() (all []scenario.Scenario) {
	for _, c := range allValueIndexes {
		s, fits := serviceConfig{}.add(clientIPAffinity, c.String())
		if !fits || c.definition().updatedFrom == "" {
			continue
		}
		before, on, _, ok := p.buildRuleStates(s.addSupported(p.Supported, allSixBackends, nodePortType))
		if !ok {
			continue
		}
		before.Probes = p.SessionProbes(&before, sessionsPerTimeout/4)
		on.Probes = p.answeredProbes(&on, before.Probes)
		update := scenario.Scenario{States: []scenario.State{before, on}}
		if slices.ContainsFunc(on.Probes, func(probe scenario.Probe) bool {
			out, _ := p.Cluster.Expect(update, 1, probe)
			return out.Session.Kept != 0
		}) {
			all = append(all, update)
		}
	}
	return all
}
