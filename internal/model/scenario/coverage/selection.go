package coverage

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// localRolloutConditions lists the successive conditions of backends 0 and 3, which are both on node 0, during a rollout. Each state in which
// neither backend is ready is followed by a state in which backend 3 is ready. The backend on the other node stays ready.
var localRolloutConditions = []map[int]scenario.Endpoint{
	{0: readyEndpoint(), 3: drainingEndpoint},
	{0: drainingEndpoint, 3: endpointWith(false, false, true)},
	{0: drainingEndpoint, 3: readyEndpoint()},
	{0: endpointWith(false, false, true), 3: endpointWith(false, false, false)},
	{0: endpointWith(false, false, true), 3: readyEndpoint()},
}

// endpointSelectionScenarios tests every combination of the settings by which a proxy selects endpoints: a node port, and the two traffic policies.
// Each scenario turns the rule's policy on, takes the endpoints on node 0 through localRolloutConditions, and turns the policy off again.
func (p *Planner) endpointSelectionScenarios() (all []scenario.Scenario) {
	if p.Rule != InternalLocalRule && p.Rule != ExternalLocalRule {
		return nil
	}
	paths := []scenario.Probe{newProbe(scenario.FromPod, 0, scenario.ToClusterIP, 0, 0, 4), newProbe(scenario.FromOutside, 0, scenario.ToNodePort, 0, 0, 4)}
	for _, others := range [][]string{{}, {nodePortType}, {nodePortType, internalLocal, externalLocal}} {
		s, _ := serviceConfig{}.add(append(others, p.Rule.enablingValue)...)
		_, on, off, ok := p.buildRuleStates(s)
		if !ok || p.observableEffects(s) == 0 {
			continue
		}
		if s.has(internalLocal) && s.has(externalLocal) && p.Supported(requirements(spec.ProxyTrafficDistributionLocalFirst)) {
			on.Services[0].Distribution = "PreferClose" // the Local policies override trafficDistribution, so the nodes need no zones
		}
		states := []scenario.State{off, on}
		for _, local := range localRolloutConditions {
			if !p.Supported(requirements(spec.ProxyTerminatingAvoided, spec.ProxyUnreadyEndpointAvoided)) {
				break
			}
			next := scenario.Clone(on)
			for i := range next.Slices[0].Endpoints {
				e := &next.Slices[0].Endpoints[i]
				if c, changes := local[e.Pod]; changes {
					e.Ready, e.Serving, e.Terminating = c.Ready, c.Serving, c.Terminating
				}
			}
			states = append(states, next)
		}
		states = append(states, off)
		for i := range states {
			states[i].Probes = slices.DeleteFunc(slices.Clone(paths), func(probe scenario.Probe) bool {
				_, ok := p.requiredOutcome(&states[i], probe)
				return !ok
			})
		}
		all = append(all, scenario.Scenario{States: states})
	}
	return all
}
