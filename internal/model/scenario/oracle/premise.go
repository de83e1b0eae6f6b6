package oracle

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// WithoutPremise removes from a failed scenario the special case that requirement blamed is about, such as an unset condition. If the result
// fails too, the special case is not to blame. The last state of s must have one probe.
// WithoutPremise returns false if blamed is no premise of that probe, or if the outcome of the result is unspecified.
func (c *Cluster) WithoutPremise(s scenario.Scenario, blamed spec.ID) (scenario.Scenario, bool) {
	expect := func(s scenario.Scenario) (Outcome, bool) {
		last := len(s.States) - 1
		return c.Expect(s, last, s.States[last].Probes[0])
	}
	// Hints and source ranges name only some kinds of wrong result, so they are never an Outcome's Premise.
	if out, _ := expect(s); blamed != out.Premise && blamed != spec.ProxyLoadBalancerSourceRangesExternalIPs && !slices.Contains(premisesOfHints, blamed) {
		return s, false
	}
	plain := scenario.Clone(s)
	if slices.Contains(premisesOfHistory, blamed) {
		plain.States = plain.States[len(plain.States)-1:]
		plain.States[0].Epilogue, plain.States[0].IdleSeconds = false, 0
	}
	for i := range plain.States {
		c.removePremise(&plain.States[i], blamed, s.States[len(s.States)-1].Probes[0])
	}
	data, _ := json.Marshal(plain) // scenarios always encode
	if _, err := scenario.Parse(data); err != nil {
		return s, false
	}
	out, specified := expect(plain)
	return plain, specified && !slices.Contains(out.Requirements(), blamed)
}

// premisesOfHints are about the spread of traffic under topology hints.
var premisesOfHints = []spec.ID{
	spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsIncomplete,
	spec.ProxyTrafficDistributionSameNode, spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionNodeFallsBack,
}

// premisesOfHistory are about the steps that led to a state.
var premisesOfHistory = []spec.ID{
	spec.ProxySliceRelabeled, spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyServiceRecreated, spec.ProxyServiceRemoved, spec.ProxyAddressWithdrawn,
}

func (c *Cluster) removePremise(state *scenario.State, premise spec.ID, failed scenario.Probe) {
	switch premise {
	case spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared:
		state.Services = slices.DeleteFunc(state.Services, func(v scenario.Service) bool { return v.ID != failed.Service })
		state.Slices = slices.DeleteFunc(state.Slices, func(l scenario.Slice) bool { return l.Service != failed.Service })
		state.Probes = slices.DeleteFunc(state.Probes, func(p scenario.Probe) bool { return p.Service != failed.Service })
	case spec.ProxyHealthCheckPerFamily:
		state.Slices = slices.DeleteFunc(state.Slices, func(l scenario.Slice) bool { return l.Family != failed.Family })
	case spec.ProxyHairpin, spec.ProxyHairpinDeclared, spec.ProxyEndpointWithoutNodeRemote:
		for i := range state.Probes {
			if p := &state.Probes[i]; p.From == scenario.FromBackend {
				p.From = scenario.FromPod
			}
		}
	}
	for i := range state.Services {
		removeFromService(&state.Services[i], premise, failed)
	}
	for _, l := range state.Slices {
		for i := range l.Endpoints {
			c.removeFromEndpoint(&l.Endpoints[i], premise)
		}
	}
}

func removeFromService(v *scenario.Service, premise spec.ID, failed scenario.Probe) {
	switch premise {
	case spec.ProxyInternalLocalFromCluster:
		v.InternalLocal = false
	case spec.ProxyLoadBalancerSourceRangesExternalIPs:
		v.Sources = nil
	case spec.ProxyHealthCheckPerFamily:
		v.Families = strconv.Itoa(failed.Family)
	case spec.ProxyExternalIPShared, spec.ProxyLoadBalancerAddressShared:
		v.Inherits = nil // the Service that it names is gone
	}
	if slices.Contains(premisesOfHistory, premise) {
		v.Inherits = nil
	}
	if slices.Contains(premisesOfHints, premise) {
		v.Distribution, v.Affinity, v.AffinityTimeout = "", false, 0 // with affinity, any endpoint would be right
	}
}

func (c *Cluster) removeFromEndpoint(e *scenario.Endpoint, premise spec.ID) {
	if slices.Contains(premisesOfHints, premise) {
		e.Zones, e.Nodes = nil, nil
	}
	switch premise {
	case spec.ProxyReadyUnsetUsed:
		e.Ready = new(isReady(e))
	case spec.ProxyConditionUnset:
		e.Serving, e.Terminating = cmp.Or(e.Serving, new(isReady(e) || isDraining(e))), cmp.Or(e.Terminating, falsePtr)
	case spec.ProxyEndpointWithoutNodeRemote:
		if e.Node == scenario.NoNode {
			e.Node = map[string]scenario.NodeName{"local": scenario.OwnNode, "remote": scenario.UnknownNode}[c.NodelessEndpoints]
		}
	}
}
