package oracle

import (
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Narrow returns the requirement to report for the last probe of a scenario, in place of one that is too general.
//
// Most checks build on a Service being reachable. Blaming that for a special case would show their failures as blocked,
// so it is named only if nothing special is left. minimal says that the failure needs every setting of the scenario.
// updated is the requirement of the field that it updates, if that is known.
func Narrow(s scenario.Scenario, broken, updated spec.ID, minimal bool) spec.ID {
	last := &s.States[len(s.States)-1]
	p := last.Probes[0]
	v := last.Service(p.Service)
	if v == nil {
		return broken
	}
	hinted := v.Distribution != "" || slices.ContainsFunc(last.Slices, hasHints)
	local := []spec.ID{spec.ProxyInternalLocalDrops, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalNodeEndpoints}
	switch {
	case minimal && hinted && slices.Contains(local, broken):
		return spec.ProxyTrafficDistributionLocalFirst
	case minimal && v.Type == "" && v.ExternalLocal && p.To == scenario.ToExternal && slices.Contains(local, broken):
		return spec.ProxyExternalLocalClusterIPType
	case minimal && v.AffinityTimeout != 0 && broken == spec.ProxyAffinityClientIP:
		return spec.ProxyAffinityTimeout
	case (minimal && broken == spec.ProxyClusterIPReachable || p.To == scenario.ToClusterIP && broken == spec.ProxyEveryEndpointSelected) && gainsEndpoint(s, v.ID):
		return spec.ProxyEndpointAdded
	case !slices.Contains([]spec.ID{reachable[p.To], spec.ProxyUDPForwarded, spec.ProxyEveryEndpointSelected}, broken):
		return broken
	case !minimal && p.To == scenario.ToHealth:
		return broken
	case !minimal:
		return anyWay(p)
	}
	port, inside := v.Ports[min(p.Port, len(v.Ports)-1)], p.To == scenario.ToClusterIP
	ofOther := func(l scenario.Slice) bool { return l.Service != v.ID }
	for _, c := range []struct {
		needed      bool
		requirement spec.ID
	}{
		{len(s.States) > 1 && updated == spec.ProxyEndpointRemoved && !p.SamePort, spec.ProxyEndpointAdded}, // its replacement does not answer
		{len(s.States) > 1 && updated != "" && isMust(updated), updated},
		{slices.Contains(v.Sources, scenario.Everybody), spec.ProxyLoadBalancerSourceRangesZero},
		{len(v.Sources) > 0, spec.ProxyLoadBalancerSourceRanges},
		{v.Affinity, spec.ProxyAffinityClientIP},
		{p.To == scenario.ToHealth && v.Families != "4", spec.ProxyDualStackAddresses},
		{p.To == scenario.ToHealth, broken},
		{v.Mirrored, spec.ProxySelectorlessEndpointsMirrored},
		{port.TargetByName && !v.ExternalLocal && !v.InternalLocal, spec.ProxyTargetPortName},
		{len(last.Slices) > 1 && !slices.ContainsFunc(last.Slices, ofOther) && len(last.Services) == 1 && v.Families == "4", spec.ProxyEndpointSlicesJoined},
		{port.AppProtocol != "", spec.ProxyAppProtocolForwarded},
		{v.NoBalancerPorts, spec.ProxyLoadBalancerWithoutNodePorts},
		{hinted, spec.ProxyTopologyHintsIncomplete},
		{v.ExternalLocal && inside, spec.ProxyExternalPolicyScope},
		{v.ExternalLocal, spec.ProxyExternalLocalNodeEndpoints},
		{v.InternalLocal && !inside, spec.ProxyInternalPolicyScope},
		{v.InternalLocal, spec.ProxyInternalLocalNodeEndpoints},
		{v.Families != "4", spec.ProxyDualStackAddresses},
		{len(v.Ports) > 1 && inside, spec.ProxyPortsIndependent},
		{v.Selector != "" && port.Name != "" && inside, spec.ProxySlicePortNames},
		{v.Type != "" && inside, spec.ProxyVIPForEveryType},
		{len(s.States) > 1, anyWay(p)},
		{p.To == scenario.ToIngress && !p.From.External() && len(v.Ports) == 1, spec.ProxyLoadBalancerFromCluster},
		{!inside, reachable[p.To]},
		{broken == reachable[p.To], spec.ProxyEveryWay}, // the plain Service of the same batch was reachable
	} {
		if c.needed {
			return c.requirement
		}
	}
	return broken
}

// NarrowInPlan is Narrow for the plan of session affinity or a traffic policy. A plan varies other fields too, so its rule counts
// as the updated field only if the scenario still changes it.
func NarrowInPlan(s scenario.Scenario, broken, rule spec.ID, minimal bool) spec.ID {
	last := &s.States[len(s.States)-1]
	p := last.Probes[0]
	v := last.Service(p.Service)
	if v == nil {
		return broken
	}
	if minimal && broken == spec.ProxyTerminatingAvoided { // a Local policy falls back to a terminating endpoint, also where it must not apply
		switch {
		case v.InternalLocal && !v.ExternalLocal && p.From.External():
			return spec.ProxyInternalPolicyScope
		case v.ExternalLocal && !v.InternalLocal && p.To == scenario.ToClusterIP:
			return spec.ProxyExternalPolicyScope
		}
	}
	setting := func(v *scenario.Service) any {
		return map[spec.ID]any{
			spec.ProxyAffinityClientIP: v.Affinity, spec.ProxyAffinityTimeout: v.AffinityTimeout,
			spec.ProxyInternalLocalNodeEndpoints: v.InternalLocal, spec.ProxyExternalLocalNodeEndpoints: v.ExternalLocal,
		}[rule]
	}
	if !slices.ContainsFunc(s.States, func(state scenario.State) bool {
		was := state.Service(v.ID)
		return was != nil && setting(was) != setting(v)
	}) {
		rule = ""
	}
	return Narrow(s, broken, rule, minimal)
}

// Reachable returns the requirement that the address of a probe is reachable, whatever else the Service has.
func Reachable(p scenario.Probe) spec.ID {
	if p.To == scenario.ToClusterIP {
		return spec.ProxyEveryWay
	}
	return reachable[p.To]
}

// anyWay is Reachable for a failure that may depend on the client.
func anyWay(p scenario.Probe) spec.ID {
	if p.To == scenario.ToIngress && !p.From.External() {
		return spec.ProxyLoadBalancerFromCluster
	}
	return Reachable(p)
}

// OutsideCore returns the requirement to report for a probe, given that external IPs are optional.
// On one of those, a core MUST becomes the MUST of that feature. A core SHOULD has no counterpart, and becomes "".
// Likewise, a recreated Service or an heir to its addresses costs a core requirement only if it fails on its cluster IP.
func OutsideCore(p scenario.Probe, broken spec.ID) spec.ID {
	switch {
	case p.Wire != "" && broken == WireRequirements[p.Wire]: // which is about every address
		return broken
	case p.To != scenario.ToClusterIP && !p.Former && AboutLifecycle(broken):
		return anyWay(p)
	case p.To != scenario.ToExternal, spec.Default().Get(broken).Profile != spec.ProfileCore:
		return broken
	case isMust(broken):
		return spec.ProxyExternalIPReachable
	}
	return ""
}

// AboutLifecycle reports whether a requirement is about deletion or recreation.
func AboutLifecycle(id spec.ID) bool {
	return id == spec.ProxyServiceRemoved || id == spec.ProxyServiceRecreated
}

// gainsEndpoint reports whether the last step keeps the Services as they are, and adds an endpoint to one of them.
func gainsEndpoint(s scenario.Scenario, id int) bool {
	if len(s.States) < 2 {
		return false
	}
	was, is := &s.States[len(s.States)-2], &s.States[len(s.States)-1]
	return reflect.DeepEqual(was.Services, is.Services) && slices.ContainsFunc(is.PodsOf(id), func(pod int) bool { return !slices.Contains(was.PodsOf(id), pod) })
}

func hasHints(l scenario.Slice) bool {
	return slices.ContainsFunc(l.Endpoints, func(e scenario.Endpoint) bool { return len(e.Zones)+len(e.Nodes) > 0 })
}
