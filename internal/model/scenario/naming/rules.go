package naming

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// rule proposes a requirement for a failure. The first rule that applies and has the failure's level is chosen.
type rule struct {
	applies bool
	name    spec.ID
}

func onlyIf(condition bool, rules func() []rule) []rule {
	if !condition {
		return nil
	}
	return rules()
}

func (e *evidence) rules() []rule {
	shrunk := e.Reduction == Partial || e.minimal
	return slices.Concat(
		[]rule{
			{true, e.Repeats},
			{e.Control && e.probe.Family == 6, spec.ProxyDualStackAddresses},
			{e.Control && e.breaks(spec.ProxyClusterIPReachable), e.Plain}, // the cluster IP has its own checks, which these build on
			{e.Reduction == PassesAlone && e.Unanswered && !e.breaks(spec.ProxyServiceRemoved), reachable(e.probe)},
		},
		onlyIf(shrunk && e.History, e.historyRules),
		onlyIf(shrunk && e.service != nil, e.serviceRules),
		[]rule{{e.breaks(spec.ProxyEndpointRemoved) && !removesEndpoint(e.Scenario, e.probe.Service), spec.ProxyEqualPortsSeparate}}, // the pod never was an endpoint
	)
}

// historyRules attribute a failure to a node event or to another Service.
func (e *evidence) historyRules() (rules []rule) {
	s, p, last := e.Scenario, e.probe, len(e.Scenario.States)-1
	// For these requirements, the oracle knows only that the wrong backends answered, or none did.
	misrouted := e.breaks(spec.ProxyClusterIPReachable, spec.ProxyNodePortReachable, spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable,
		spec.ProxyUDPForwarded, spec.ProxyEveryEndpointSelected, spec.ProxyEndpointRemoved, spec.ProxySelectorAllLabels)
	// In a minimal history every event matters. In any other, only the last step is known to matter.
	for i := last; p.Node == scenario.ChangingNode && (i == last || e.minimal && i >= 0); i-- {
		was, is := s.NodeBefore(i), s.States[i].Node
		changed := was.Absent && !is.Absent || was.SecondAddress != is.SecondAddress || was.Moved != is.Moved
		rules = append(rules, []rule{
			{was.Moved != is.Moved && e.breaks(spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsIncomplete), spec.ProxyNodeZoneFollowed},
			{is.Restart && (misrouted || AboutLifecycle(e.Broken)) && e.toClusterIP, spec.ProxyGapFollowed},
			{changed && misrouted && e.toClusterIP, spec.ProxyClusterIPOnEveryNode},
			{changed && misrouted && p.To == scenario.ToNodePort, spec.ProxyNodePortEveryNode},
		}...)
	}
	causedByOther := e.hasOtherService() && (misrouted || e.breaks(spec.ProxyServiceRecreated)) && e.toClusterIP && (e.minimal || last > 0 && untouched(s, p.Service))
	return append(rules, []rule{
		{causedByOther && last == 0 && e.port().Number != 0, spec.ProxyEqualPortsSeparate}, // it passes with a port number of its own
		{causedByOther, spec.ProxyServicesIndependent},
	}...)
}

// serviceRules attribute a failure to a setting of the probed Service.
func (e *evidence) serviceRules() []rule {
	v, p := e.service, e.probe
	// The proxy fell back to a terminating endpoint as under a Local policy, on a path where that policy must not apply.
	fallback := e.minimal && e.Plan && e.breaks(spec.ProxyTerminatingAvoided)
	policy := e.minimal && e.breaks(spec.ProxyInternalLocalDrops, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalNodeEndpoints)
	unused := e.minimal && e.breaks(spec.ProxyClusterIPReachable) || e.toClusterIP && e.breaks(spec.ProxyEveryEndpointSelected)
	general := e.breaks(oracle.Reachable[p.To], spec.ProxyUDPForwarded, spec.ProxyEveryEndpointSelected)
	return append([]rule{
		{fallback && v.InternalLocal && !v.ExternalLocal && p.From.External(), spec.ProxyInternalPolicyScope},
		{fallback && v.ExternalLocal && !v.InternalLocal && e.toClusterIP, spec.ProxyExternalPolicyScope},
		{policy && (v.Distribution != "" || slices.ContainsFunc(e.last.Slices, hasHints)), spec.ProxyTrafficDistributionLocalFirst},
		{policy && v.Type == "" && v.ExternalLocal && p.To == scenario.ToExternal, spec.ProxyExternalLocalClusterIPType},
		{e.minimal && v.AffinityTimeout != 0 && e.breaks(spec.ProxyAffinityClientIP), spec.ProxyAffinityTimeout},
		{unused && gainsEndpoint(e.Scenario, v.ID), spec.ProxyEndpointAdded},
		{general && !e.minimal && p.To != scenario.ToHealth, reachableFromClient(p)},
	}, onlyIf(general && e.minimal, e.settingRules)...)
}

// settingRules attribute an unreachable Service or endpoint to a setting that the failure needs. Basic reachability
// comes last: most checks build on it, so reporting it for a special case would show their failures as blocked.
func (e *evidence) settingRules() []rule {
	v, p, port, inside := e.service, e.probe, e.port(), e.toClusterIP
	ofOtherService := func(l scenario.Slice) bool { return l.Service != v.ID }
	return []rule{
		{e.updated() == spec.ProxyEndpointRemoved && !p.SamePort, spec.ProxyEndpointAdded}, // its replacement does not answer
		{true, e.updated()},
		{slices.Contains(v.Sources, scenario.Everybody), spec.ProxyLoadBalancerSourceRangesZero},
		{len(v.Sources) > 0, spec.ProxyLoadBalancerSourceRanges},
		{v.Affinity, spec.ProxyAffinityClientIP},
		{p.To == scenario.ToHealth && v.Families != "4", spec.ProxyDualStackAddresses},
		{p.To == scenario.ToHealth, e.Broken},
		{v.Mirrored, spec.ProxySelectorlessEndpointsMirrored},
		{port.TargetByName && !v.ExternalLocal && !v.InternalLocal, spec.ProxyTargetPortName},
		{len(e.last.Slices) > 1 && !slices.ContainsFunc(e.last.Slices, ofOtherService) && len(e.last.Services) == 1 && v.Families == "4", spec.ProxyEndpointSlicesJoined},
		{port.AppProtocol != "", spec.ProxyAppProtocolForwarded},
		{v.NoBalancerPorts, spec.ProxyLoadBalancerWithoutNodePorts},
		{v.ExternalLocal && inside, spec.ProxyExternalPolicyScope},
		{v.ExternalLocal, spec.ProxyExternalLocalNodeEndpoints},
		{v.InternalLocal && !inside, spec.ProxyInternalPolicyScope},
		{v.InternalLocal, spec.ProxyInternalLocalNodeEndpoints},
		{v.Families != "4", spec.ProxyDualStackAddresses},
		{len(v.Ports) > 1 && inside, spec.ProxyPortsIndependent},
		{v.Selector != "" && port.Name != "" && inside, spec.ProxySlicePortNames},
		{v.Type != "" && inside, spec.ProxyVIPForEveryType},
		{len(e.Scenario.States) > 1, reachableFromClient(p)},
		{p.To == scenario.ToIngress && !p.From.External() && len(v.Ports) == 1, spec.ProxyLoadBalancerFromCluster},
		{!inside, oracle.Reachable[p.To]},
		{e.Broken == oracle.Reachable[p.To], spec.ProxyEveryWay}, // the plain Service of the same batch was reachable
	}
}
