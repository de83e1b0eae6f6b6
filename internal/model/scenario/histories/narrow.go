package histories

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Diagnosable are the requirements that Narrow returns, besides oracle.Diagnosable.
var Diagnosable = []spec.ID{
	spec.ProxyClusterIPOnEveryNode, spec.ProxyGapFollowed, spec.ProxyNodePortEveryNode, spec.ProxyNodeZoneFollowed, spec.ProxyServicesIndependent,
}

// misrouted are the requirements that the oracle names if all that it knows is that the wrong backends answered, or none.
var misrouted = []spec.ID{
	spec.ProxyClusterIPReachable, spec.ProxyNodePortReachable, spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable, spec.ProxyUDPForwarded,
	spec.ProxyEveryEndpointSelected, spec.ProxyEndpointRemoved, spec.ProxySelectorAllLabels,
}

// Narrow is oracle.Narrow for a history, whose failure may be due to an event of the node or to another Service.
func Narrow(s scenario.Scenario, broken, updated spec.ID, minimal bool) spec.ID {
	last := len(s.States) - 1
	p := s.States[last].Probes[0]
	// A minimal history needs all its events. In another, only the last step is known to matter.
	for index := last; index == last || minimal && index >= 0; index-- {
		if id := afterEvent(s.NodeBefore(index), s.States[index].Node, p, broken); id != "" {
			return id
		}
	}
	others := slices.ContainsFunc(s.States, func(state scenario.State) bool {
		return slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.ID != p.Service })
	})
	general := slices.Contains(misrouted, broken) || broken == spec.ProxyServiceRecreated
	if others && general && p.To == scenario.ToClusterIP && (minimal || last > 0 && untouched(s, p.Service)) {
		if last == 0 && s.States[0].Service(p.Service).Ports[p.Port].Number != 0 { // it passes with a port number of its own
			return spec.ProxyEqualPortsSeparate
		}
		return spec.ProxyServicesIndependent
	}
	return oracle.Narrow(s, broken, updated, minimal)
}

// afterEvent returns the requirement that a probe through the node breaks after it has changed, or "".
func afterEvent(was, is scenario.Node, p scenario.Probe, broken spec.ID) spec.ID {
	joined := was.Absent && !is.Absent
	switch {
	case p.Node != scenario.ChangingNode:
	case was.Moved != is.Moved && (broken == spec.ProxyTopologyHintsUsed || broken == spec.ProxyTopologyHintsIncomplete):
		return spec.ProxyNodeZoneFollowed
	case is.Restart && (slices.Contains(misrouted, broken) || oracle.AboutLifecycle(broken)) && p.To == scenario.ToClusterIP:
		return spec.ProxyGapFollowed
	case !slices.Contains(misrouted, broken) || !joined && was.SecondAddress == is.SecondAddress && was.Moved == is.Moved:
	case p.To == scenario.ToClusterIP:
		return spec.ProxyClusterIPOnEveryNode
	case p.To == scenario.ToNodePort:
		return spec.ProxyNodePortEveryNode
	}
	return ""
}

// untouched reports whether the last step left a Service and its endpoints as they were.
func untouched(s scenario.Scenario, id int) bool {
	own := func(state scenario.State) *scenario.State {
		return &scenario.State{
			Services: slices.DeleteFunc(slices.Clone(state.Services), func(v scenario.Service) bool { return v.ID != id }),
			Slices:   slices.DeleteFunc(slices.Clone(state.Slices), func(l scenario.Slice) bool { return l.Service != id }),
		}
	}
	return own(s.States[len(s.States)-2]).SameObjects(own(s.States[len(s.States)-1]))
}
