package naming

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// requirementCandidate is a requirement to report a failure under. Check.Name picks the first that applies, is testable and has the failure's level.
type requirementCandidate struct {
	applies     bool
	requirement spec.ID
}

func candidatesIf(condition bool, rules func() []requirementCandidate) []requirementCandidate {
	if !condition {
		return nil
	}
	return rules()
}

func (e *failureEvidence) requirementCandidates() []requirementCandidate {
	shrunk := e.Reduction == Partial || e.isMinimal
	coreOnExternalIP := !e.isMinimal && e.probe.To == scenario.ToExternal && spec.Default().Get(e.Broken).Profile == spec.ProfileCore
	return slices.Concat(
		[]requirementCandidate{
			{true, e.Repeats},
			{e.Control && e.probe.Family == 6, spec.ProxyDualStackAddresses},
			{e.Control && e.violatesAny(spec.ProxyClusterIPReachable), e.Plain}, // use the check's own requirement: other checks cover basic reachability
			{e.History && !e.isMinimal && e.Unanswered && e.targetsClusterIP && e.otherServiceJustChanged(), spec.ProxyServicesIndependent},
			{e.Reduction == PassesAlone && e.Unanswered && !e.violatesAny(spec.ProxyServiceRemoved), reachabilityRequirement(e.probe)},
			{!e.targetsClusterIP && !e.probe.Former && AboutLifecycle(e.Broken), clientReachabilityRequirement(e.probe)},
			{coreOnExternalIP && e.probe.Wire == "", spec.ProxyExternalIPReachable},
		},
		candidatesIf(shrunk && e.History, e.multiStepCandidates),
		candidatesIf(shrunk && e.service != nil, e.serviceCandidates),
		[]requirementCandidate{{e.violatesAny(spec.ProxyEndpointRemoved) && !removesEndpoint(e.Scenario, e.probe.Service), spec.ProxyEqualPortsSeparate}}, // the pod that responded was never an endpoint of this Service
	)
}

// multiStepCandidates propose requirements that blame the failure of a multi-step scenario on a change to a node, or on another Service.
func (e *failureEvidence) multiStepCandidates() (rules []requirementCandidate) {
	s, p, last := e.Scenario, e.probe, len(e.Scenario.States)-1
	// misrouted is true if the violated requirement is a general one, which says only that the wrong backends answered, or none did.
	misrouted := e.violatesAny(spec.ProxyClusterIPReachable, spec.ProxyNodePortReachable, spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable,
		spec.ProxyUDPForwarded, spec.ProxyEveryEndpointSelected, spec.ProxyEndpointRemoved, spec.ProxySelectorAllLabels)
	// In a fully shrunk scenario, every node event is needed for the failure. Otherwise, only the last step is known to matter.
	for i := last; p.Node == scenario.ChangingNode && (i == last || e.isMinimal && i >= 0); i-- {
		was, is := s.NodeBefore(i), s.States[i].Node
		changed := was.Absent && !is.Absent || was.SecondAddress != is.SecondAddress || was.Moved != is.Moved
		rules = append(rules, []requirementCandidate{
			{was.Moved != is.Moved && e.violatesAny(spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsIncomplete), spec.ProxyNodeZoneFollowed},
			{is.Restart && (misrouted || AboutLifecycle(e.Broken)) && e.targetsClusterIP, spec.ProxyGapFollowed},
			{changed && misrouted && e.targetsClusterIP, spec.ProxyClusterIPOnEveryNode},
			{changed && misrouted && p.To == scenario.ToNodePort, spec.ProxyNodePortEveryNode},
		}...)
	}
	causedByOther := e.hasOtherService() && (misrouted || e.violatesAny(spec.ProxyServiceRecreated)) && e.targetsClusterIP && (e.isMinimal || last > 0 && unchangedByLastStep(s, p.Service))
	return append(rules, []requirementCandidate{
		{causedByOther && last == 0 && e.probedPort().Number != 0, spec.ProxyEqualPortsSeparate}, // the port numbers collide: shrinking could not give the probed Service a unique one
		{causedByOther, spec.ProxyServicesIndependent},
	}...)
}

// serviceCandidates attribute a failure to a setting of the probed Service.
func (e *failureEvidence) serviceCandidates() []requirementCandidate {
	v, p := e.service, e.probe
	// fallback is true if the proxy wrongly used a terminating endpoint, as it would under a Local policy that must not apply to this path.
	fallback := e.isMinimal && e.Plan && e.violatesAny(spec.ProxyTerminatingAvoided)
	policy := e.isMinimal && e.violatesAny(spec.ProxyInternalLocalDrops, spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalNodeEndpoints)
	endpointUnused := e.isMinimal && e.violatesAny(spec.ProxyClusterIPReachable, spec.ProxyExternalIPReachable) || e.violatesAny(spec.ProxyEveryEndpointSelected)
	general := e.violatesAny(oracle.Reachable[p.To], spec.ProxyUDPForwarded, spec.ProxyEveryEndpointSelected)
	return append([]requirementCandidate{
		{fallback && v.InternalLocal && !v.ExternalLocal && p.From.External(), spec.ProxyInternalPolicyScope},
		{fallback && v.ExternalLocal && !v.InternalLocal && e.targetsClusterIP, spec.ProxyExternalPolicyScope},
		{policy && (v.Distribution != "" || slices.ContainsFunc(e.lastState.Slices, hasHints)), spec.ProxyTrafficDistributionLocalFirst},
		{policy && v.Type == "" && v.ExternalLocal && p.To == scenario.ToExternal, spec.ProxyExternalLocalClusterIPType},
		{e.isMinimal && v.AffinityTimeout != 0 && e.violatesAny(spec.ProxyAffinityClientIP), spec.ProxyAffinityTimeout},
		{endpointUnused && gainsEndpoint(e.Scenario, v.ID), spec.ProxyEndpointAdded},
		{general && !e.isMinimal && p.To != scenario.ToHealth, clientReachabilityRequirement(p)},
	}, candidatesIf(general && e.isMinimal, e.settingCandidates)...)
}

// settingCandidates blame an unreachable Service or endpoint on a setting without which the scenario passes. Basic reachability is the last resort:
// most checks depend on that requirement, so failing it for a special case would wrongly mark their own failures as blocked.
func (e *failureEvidence) settingCandidates() []requirementCandidate {
	v, p, port, toClusterIP := e.service, e.probe, e.probedPort(), e.targetsClusterIP
	ofOtherService := func(l scenario.Slice) bool { return l.Service != v.ID }
	return []requirementCandidate{
		{e.updatedRequirement() == spec.ProxyEndpointRemoved && !p.SamePort, spec.ProxyEndpointAdded}, // no removed endpoint responded, so the fault is that the new endpoint does not
		{true, e.updatedRequirement()},
		{slices.Contains(v.Sources, scenario.Everybody), spec.ProxyLoadBalancerSourceRangesZero},
		{len(v.Sources) > 0, spec.ProxyLoadBalancerSourceRanges},
		{v.Affinity, spec.ProxyAffinityClientIP},
		{p.To == scenario.ToHealth && v.Families != "4", spec.ProxyDualStackAddresses},
		{p.To == scenario.ToHealth, e.Broken},
		{v.Mirrored, spec.ProxySelectorlessEndpointsMirrored},
		{port.TargetByName && !v.ExternalLocal && !v.InternalLocal, spec.ProxyTargetPortName},
		{len(e.lastState.Slices) > 1 && !slices.ContainsFunc(e.lastState.Slices, ofOtherService) && len(e.lastState.Services) == 1 && v.Families == "4", spec.ProxyEndpointSlicesJoined},
		{port.AppProtocol != "", spec.ProxyAppProtocolForwarded},
		{v.NoBalancerPorts, spec.ProxyLoadBalancerWithoutNodePorts},
		{v.ExternalLocal && toClusterIP, spec.ProxyExternalPolicyScope},
		{v.ExternalLocal, spec.ProxyExternalLocalNodeEndpoints},
		{v.InternalLocal && !toClusterIP, spec.ProxyInternalPolicyScope},
		{v.InternalLocal, spec.ProxyInternalLocalNodeEndpoints},
		{v.Families != "4", spec.ProxyDualStackAddresses},
		{len(v.Ports) > 1 && toClusterIP, spec.ProxyPortsIndependent},
		{v.Selector != "" && port.Name != "" && toClusterIP, spec.ProxySlicePortNames},
		{v.Type != "" && toClusterIP, spec.ProxyVIPForEveryType},
		{len(e.Scenario.States) > 1, clientReachabilityRequirement(p)},
		{p.To == scenario.ToIngress && !p.From.External() && len(v.Ports) == 1, spec.ProxyLoadBalancerFromCluster},
		{!toClusterIP, oracle.Reachable[p.To]},
		{e.Broken == oracle.Reachable[p.To], spec.ProxyEveryWay}, // basic reachability is not at fault, because the plain control Service was reachable
	}
}
