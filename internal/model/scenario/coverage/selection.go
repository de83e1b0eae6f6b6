package coverage

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// localRollout lists the successive conditions of the two backends on node 0. They shut down one after the other, and
// every state without a ready backend is followed by one with. The remote backend stays ready.
var localRollout = []map[int]scenario.Endpoint{
	{0: readyEndpoint(), 3: draining},
	{0: draining, 3: conditions(false, false, true)},
	{0: draining, 3: readyEndpoint()},
	{0: conditions(false, false, true), 3: conditions(false, false, false)},
	{0: conditions(false, false, true), 3: readyEndpoint()},
}

// selections fully crosses the settings by which a proxy selects endpoints: whether a Service has a node port, and both traffic
// policies. In each combination, an update turns the rule's policy on, the endpoints of a node are replaced, and it is turned off.
func (p *Planner) selections() (all []scenario.Scenario) {
	if p.Rule != InternalLocalRule && p.Rule != ExternalLocalRule {
		return nil
	}
	paths := []scenario.Probe{route(scenario.FromPod, 0, scenario.ToClusterIP, 0, 0, 4), route(scenario.FromOutside, 0, scenario.ToNodePort, 0, 0, 4)}
	for _, others := range [][]string{{}, {asNodePort}, {asNodePort, internalLocal, externalLocal}} {
		s, _ := setting{}.add(append(others, p.Rule.setting)...)
		_, on, off, ok := p.stages(s)
		if !ok || p.effects(s) == 0 {
			continue
		}
		if s.has(internalLocal) && s.has(externalLocal) && p.Supported(needs(spec.ProxyTrafficDistributionLocalFirst)) {
			on.Services[0].Distribution = "PreferClose" // the Local policies override it, so it needs no zones
		}
		states := []scenario.State{off, on}
		for _, local := range localRollout {
			if !p.Supported(needs(spec.ProxyTerminatingAvoided, spec.ProxyTerminatingLocalUsed, spec.ProxyUnreadyEndpointAvoided)) {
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
				_, ok := p.promised(&states[i], probe)
				return !ok
			})
		}
		all = append(all, scenario.Scenario{States: states})
	}
	return all
}
