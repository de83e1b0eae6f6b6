// Package coverage describes the inputs of a service proxy as dimensions with classes of values, and plans scenarios
// that cover every update of a dimension and every pair of values. Start at Dimensions and Plan, or at Planner for session affinity and traffic policies.
package coverage

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Dimension is an API field, or another property of a scenario, that the generated checks vary.
type Dimension struct {
	// Name is the field path, such as "spec.type", or a short label if the dimension is not an API field.
	Name string
	// Requirement is the requirement that the dimension's update test checks. It is empty if there is no such test.
	Requirement spec.ID
	// Versions, if set, limits the update test to a narrower range of Kubernetes versions than Requirement has, such as ">=1.31".
	Versions string
	// values are the alternatives to the default.
	values []dimensionValue
	// validIf, if set, reports whether the dimension applies to the Service as built from the earlier dimensions.
	validIf func(*draft) bool
	// canUpdateAlone, if set, reports whether an update of this dimension would change no other field.
	canUpdateAlone func(*draft) bool
	// isIrreversible means that an update cannot restore the default.
	isIrreversible bool
}

type dimensionValue struct {
	name string
	set  func(*draft)
	// needs lists requirements. The value is used only with an implementation to which all of them apply.
	needs []spec.ID
	// extraNeeds returns further requirements, which depend on the earlier dimensions.
	extraNeeds func(*draft) []spec.ID
	// fallback names the value to use instead if the implementation does not support this one. Empty means the default.
	fallback string
	validIf  func(*draft) bool
	// mistakenFor names the value that a faulty proxy would treat this value as, such as "false" for an unset ready condition. Empty means the default.
	mistakenFor string
	// isNeutral means that the value must not change how traffic is routed, so any probe that expects a response tests it.
	isNeutral bool
	// updatesOnly excludes the value from the pairwise scenarios, and createOnly excludes it from the update scenarios.
	updatesOnly, createOnly bool
	// resemblesPreviousValue skips this value's updates from and to the default, because the previous value in the list tests the same thing.
	resemblesPreviousValue bool
	// isCostly means that the value needs extra pods or objects, so the three-way combinations and other dimensions' update scenarios omit the value.
	isCostly bool
}

func requirements(ids ...spec.ID) []spec.ID { return ids }

func isLoadBalancer(d *draft) bool { return d.IsLoadBalancer() }
func hasNoSelector(d *draft) bool  { return d.Selector == "" }
func hasSelector(d *draft) bool    { return d.Selector != "" }
func isNode0Unready(d *draft) bool { return d.node0Endpoint.Ready != nil && !*d.node0Endpoint.Ready }

// canBeMirrored reports whether the draft's endpoints are simple enough to be written as a v1 Endpoints object.
func canBeMirrored(d *draft) bool {
	return d.editEndpoint == nil && reflect.DeepEqual(d.node0Endpoint, readyEndpoint())
}

// HostBackends is a pseudo requirement. A dimension value lists it among its needs if it uses host-network backends on two nodes.
const HostBackends spec.ID = "host-network backends"

func useHostNetwork(d *draft) {
	if hasSelector(d) {
		d.Selector = scenario.HostNetwork
	}
	pods := d.pods
	d.pods = nil
	for _, pod := range pods {
		if pod+scenario.Backends < scenario.AllPods {
			d.pods = append(d.pods, pod+scenario.Backends)
		}
	}
}

func setExternalIPs(numbers ...int) func(*draft) { return func(d *draft) { d.External = numbers } }
func setPods(numbers ...int) func(*draft)        { return func(d *draft) { d.pods = numbers } }
func setFamilies(f string) func(*draft)          { return func(d *draft) { d.Families = f } }
func setSourceRange(s scenario.Source) func(*draft) {
	return func(d *draft) { d.Sources = []scenario.Source{s} }
}

func addIngresses(numbers ...int) func(*draft) {
	return func(d *draft) {
		for _, n := range numbers {
			d.Ingress = append(d.Ingress, scenario.Ingress{Address: n})
		}
	}
}

func setIPMode(mode corev1.LoadBalancerIPMode) func(*draft) {
	return func(d *draft) {
		for i := range d.Ingress {
			d.Ingress[i].Mode = mode
		}
	}
}

func editEachPort(set func(*scenario.Port)) func(*draft) {
	return func(d *draft) {
		for i := range d.Ports {
			set(&d.Ports[i])
		}
	}
}

// setHints returns a draft edit that runs the callback on each endpoint, to derive topology hints from the endpoint's node number.
func setHints(set func(e *scenario.Endpoint, node int)) func(*draft) {
	return func(d *draft) { d.editEndpoint = set }
}

// Dimensions lists all dimensions, in the order in which they are applied. endpoints.conditions and endpoints.nodeName affect only node 0.
var Dimensions = [...]Dimension{
	{Name: "spec.type", Requirement: spec.ProxyAddressWithdrawn, values: []dimensionValue{
		{name: "NodePort", set: func(d *draft) { d.Type = corev1.ServiceTypeNodePort }, needs: requirements(spec.ProxyNodePortReachable)},
		{name: "LoadBalancer", set: func(d *draft) { d.Type = corev1.ServiceTypeLoadBalancer }, needs: requirements(spec.ProxyNodePortReachable, spec.ProxyLoadBalancerReachable), fallback: "NodePort"},
	}},
	{Name: "provisioned", validIf: isLoadBalancer, values: []dimensionValue{
		{name: "true", set: func(d *draft) { d.Provisioned = true }, updatesOnly: true, createOnly: true},
	}},
	{
		Name: "spec.ipFamilies", Requirement: spec.ProxyDualStackTransition,
		canUpdateAlone: func(d *draft) bool { return len(d.External)+len(d.Ingress)+len(d.Sources) == 0 && !d.hasNeighbor },
		values: []dimensionValue{
			{name: "both", set: setFamilies("46"), isNeutral: true, needs: requirements(spec.ProxyDualStackAddresses)},
			{name: "both-reversed", set: setFamilies("64"), isNeutral: true, createOnly: true, needs: requirements(spec.ProxyDualStackAddresses)},
			{name: "secondary", set: setFamilies("6"), isNeutral: true, createOnly: true, needs: requirements(spec.ProxyDualStackAddresses)},
		},
	},
	{Name: "spec.selector", Requirement: spec.ProxySelectorAdded, isIrreversible: true, values: []dimensionValue{
		{name: "all", set: func(d *draft) { d.Selector = scenario.AllBackends }, needs: requirements(spec.ProxySelectorAllLabels)},
		{name: "back", set: func(d *draft) { d.Selector = scenario.BackHalf }, needs: requirements(spec.ProxySelectorAllLabels), updatesOnly: true},
	}},
	{Name: "spec.ports", Requirement: spec.ProxyPortsIndependent, canUpdateAlone: func(d *draft) bool { return !d.hasNeighbor }, values: []dimensionValue{
		{name: "TCP", set: func(d *draft) { d.Ports = d.Ports[:1] }, isNeutral: true},
		{name: "UDP", set: func(d *draft) { d.Ports = d.Ports[1:] }, isNeutral: true},
		{name: "unnamed", set: func(d *draft) {
			d.Ports, d.slicePorts = d.Ports[:1], d.slicePorts[:1]
			d.Ports[0].Name, d.slicePorts[0].Name = "", new("")
		}, isNeutral: true, createOnly: true},
	}},
	{Name: "spec.ports.port", Requirement: spec.ProxyCapturesPort, values: []dimensionValue{
		{name: "1", set: editEachPort(func(p *scenario.Port) { p.Number = 1 }), isNeutral: true},
		{name: "65535", set: editEachPort(func(p *scenario.Port) { p.Number = 65535 }), isNeutral: true},
	}},
	{Name: "spec.ports.name", Requirement: spec.ProxyEndpointPortNameMatched, validIf: hasNoSelector, values: []dimensionValue{
		{name: "unmatched", set: func(d *draft) { d.Ports[0].Name = "renamed" }, updatesOnly: true},
	}},
	{Name: "spec.ports.targetPort", Requirement: spec.ProxyTargetPortNumber, validIf: hasSelector, values: []dimensionValue{
		{name: "second", set: editEachPort(func(p *scenario.Port) { p.Target = scenario.SecondBackendPort }), updatesOnly: true},
		{name: "name", set: editEachPort(func(p *scenario.Port) { p.TargetByName = true }), isNeutral: true, needs: requirements(spec.ProxyTargetPortName)},
	}},
	{Name: "spec.ports.nodePort", Requirement: spec.ProxyNodePortReachable, validIf: func(d *draft) bool { return d.Type != "" }, isIrreversible: true, values: []dimensionValue{
		{name: "one", set: func(d *draft) { d.Ports[0].NodePort = 1 }, isNeutral: true, isCostly: true},
		{name: "another", set: func(d *draft) { d.Ports[0].NodePort = 2 }, updatesOnly: true},
	}},
	{Name: "spec.ports.appProtocol", values: []dimensionValue{
		{name: "custom", set: editEachPort(func(p *scenario.Port) { p.AppProtocol = "example.com/custom" }), isNeutral: true},
	}},
	{Name: "spec.externalIPs", Requirement: spec.ProxyExternalIPReachable, values: []dimensionValue{
		{name: "one", set: setExternalIPs(0), needs: requirements(spec.ProxyExternalIPReachable), updatesOnly: true},
		{name: "another", set: setExternalIPs(1), needs: requirements(spec.ProxyExternalIPReachable), updatesOnly: true, resemblesPreviousValue: true},
		{name: "two", set: setExternalIPs(1, 0), needs: requirements(spec.ProxyExternalIPReachable)},
	}},
	{Name: "status.loadBalancer.ingress.ip", Requirement: spec.ProxyLoadBalancerReachable, validIf: func(d *draft) bool { return d.IsLoadBalancer() && !d.Provisioned }, values: []dimensionValue{
		{name: "one", set: addIngresses(2), updatesOnly: true},
		{name: "another", set: addIngresses(3), updatesOnly: true, resemblesPreviousValue: true},
		{name: "two", set: addIngresses(3, 2)},
	}},
	{Name: "status.loadBalancer.ingress.ipMode", Requirement: spec.ProxyLoadBalancerIPModeProxy, validIf: func(d *draft) bool { return len(d.Ingress) > 0 }, values: []dimensionValue{
		{name: "VIP", set: setIPMode(corev1.LoadBalancerIPModeVIP), mistakenFor: "Proxy", needs: requirements(spec.ProxyLoadBalancerIPModeVIP)},
		{name: "Proxy", set: setIPMode(corev1.LoadBalancerIPModeProxy), needs: requirements(spec.ProxyLoadBalancerIPModeProxy)},
	}},
	{Name: "spec.loadBalancerSourceRanges", Requirement: spec.ProxyLoadBalancerSourceRanges, validIf: isLoadBalancer, values: []dimensionValue{
		{name: "external-client", set: setSourceRange(scenario.FirstExternal), needs: requirements(spec.ProxyLoadBalancerSourceRanges)},
		{name: "pod", set: setSourceRange(scenario.FirstPod), needs: requirements(spec.ProxyLoadBalancerSourceRanges)},
		{name: "everybody", set: setSourceRange(scenario.Everybody), mistakenFor: "pod", needs: requirements(spec.ProxyLoadBalancerSourceRangesZero)},
	}},
	{Name: "spec.allocateLoadBalancerNodePorts", Requirement: spec.ProxyLoadBalancerWithoutNodePorts, validIf: func(d *draft) bool { return d.IsLoadBalancer() && d.Ports[0].NodePort == 0 }, values: []dimensionValue{
		{name: "false", set: func(d *draft) { d.NoBalancerPorts = true }, isNeutral: true},
	}},
	{Name: "spec.internalTrafficPolicy", Requirement: spec.ProxyInternalLocalNodeEndpoints, values: []dimensionValue{
		{name: "Local", set: func(d *draft) { d.InternalLocal = true }, needs: requirements(spec.ProxyInternalLocalNodeEndpoints)},
	}},
	{Name: "spec.externalTrafficPolicy", Requirement: spec.ProxyExternalLocalNodeEndpoints, validIf: func(d *draft) bool { return d.Type != "" || len(d.External) > 0 }, values: []dimensionValue{
		{name: "Local", set: func(d *draft) { d.ExternalLocal = true }, needs: requirements(spec.ProxyExternalLocalNodeEndpoints), extraNeeds: func(d *draft) []spec.ID {
			if d.Type == "" { // Kubernetes 1.28 rejects this policy on a ClusterIP Service
				return requirements(spec.ProxyExternalLocalClusterIPType)
			}
			return nil
		}},
	}},
	{Name: "spec.sessionAffinity", Requirement: spec.ProxyAffinityClientIP, values: []dimensionValue{
		{name: "ClientIP", set: func(d *draft) { d.Affinity = true }, needs: requirements(spec.ProxyAffinityClientIP)},
	}},
	{Name: "spec.trafficDistribution", Requirement: spec.ProxyTrafficDistributionSameZone, values: []dimensionValue{
		{name: "PreferClose", set: func(d *draft) { d.Distribution = "PreferClose" }, needs: requirements(spec.ProxyTrafficDistributionSameZone)},
		{name: "PreferSameNode", set: func(d *draft) { d.Distribution = corev1.ServiceTrafficDistributionPreferSameNode }, needs: requirements(spec.ProxyTrafficDistributionSameNode)},
	}},
	{Name: "spec.publishNotReadyAddresses", Requirement: spec.ProxyPublishNotReadyTraffic, validIf: hasSelector, values: []dimensionValue{
		{name: "true", set: func(d *draft) { d.PublishNotReady = true }, needs: requirements(spec.ProxyPublishNotReadyTraffic), isCostly: true},
	}},
	{Name: "metadata.labels.service-proxy-name", Requirement: spec.ProxyServiceProxyName, values: []dimensionValue{
		{name: "other", set: func(d *draft) { d.OtherProxy = true }, needs: requirements(spec.ProxyServiceProxyName)},
	}},
	{Name: "metadata.name", values: []dimensionValue{
		{name: "longest", set: func(d *draft) { d.LongName = true }, isNeutral: true},
	}},

	{Name: "endpoints.addresses", Requirement: spec.ProxyBackendChangeTransparent, validIf: hasNoSelector, values: []dimensionValue{
		{name: "first-node", set: setPods(0, 3)},
		{name: "other-nodes", set: setPods(1, 2)},
		{name: "none", set: setPods()},
		{name: "all", set: setPods(0, 1, 2, 3), updatesOnly: true},
	}},
	{Name: "backends", values: []dimensionValue{
		{name: "host-network", set: useHostNetwork, isNeutral: true, isCostly: true, needs: requirements(HostBackends)},
	}},
	{Name: "endpoints.conditions.ready", Requirement: spec.ProxyUnreadyEndpointAvoided, validIf: hasNoSelector, values: []dimensionValue{
		{name: "false", set: func(d *draft) { d.node0Endpoint.Ready = new(false) }},
		{name: "unset", set: func(d *draft) { d.node0Endpoint.Ready = nil }, mistakenFor: "false", needs: requirements(spec.ProxyReadyUnsetUsed)},
	}},
	{Name: "endpoints.conditions.serving", Requirement: spec.ProxyTerminatingLocalUsed, validIf: isNode0Unready, values: []dimensionValue{
		{name: "false", set: func(d *draft) { d.node0Endpoint.Serving = new(false) }},
		{name: "unset", set: func(d *draft) { d.node0Endpoint.Serving = nil }, mistakenFor: "false", needs: requirements(spec.ProxyConditionUnset)},
	}},
	{Name: "endpoints.conditions.terminating", Requirement: spec.ProxyTerminatingLocalUsed, validIf: isNode0Unready, values: []dimensionValue{
		{name: "true", set: func(d *draft) { d.node0Endpoint.Terminating = new(true) }, needs: requirements(spec.ProxyTerminatingLocalUsed)},
		{name: "unset", set: func(d *draft) { d.node0Endpoint.Terminating = nil }, mistakenFor: "true", needs: requirements(spec.ProxyConditionUnset)},
	}},
	{Name: "endpoints.nodeName", Requirement: spec.ProxyEndpointWithoutNodeRemote, validIf: hasNoSelector, values: []dimensionValue{
		{name: "unset", set: func(d *draft) { d.node0Endpoint.Node = scenario.NoNode }, needs: requirements(spec.ProxyEndpointWithoutNodeRemote)},
		{name: "other", set: func(d *draft) { d.node0Endpoint.Node = scenario.OtherNode }, updatesOnly: true},
	}},
	{Name: "endpoints.hints", Requirement: spec.ProxyTopologyHintsUsed, Versions: ">=1.31", validIf: func(d *draft) bool { return hasNoSelector(d) && d.Distribution != "" }, values: []dimensionValue{
		{name: "own-zone", set: setHints(func(e *scenario.Endpoint, node int) { e.Zones = []int{node} })},
		{name: "other-zone", set: setHints(func(e *scenario.Endpoint, node int) { e.Zones = []int{2 - node/2*2} })},
		{name: "incomplete", mistakenFor: "own-zone", set: setHints(func(e *scenario.Endpoint, node int) {
			if node != 1 {
				e.Zones = []int{node}
			}
		})},
		{
			name: "own-node", set: setHints(func(e *scenario.Endpoint, node int) { e.Zones, e.Nodes = []int{node}, []int{node} }), mistakenFor: "own-zone",
			validIf: func(d *draft) bool { return d.Distribution == corev1.ServiceTrafficDistributionPreferSameNode },
		},
	}},
	{Name: "EndpointSlice.ports.port", Requirement: spec.ProxyTargetPortNumber, validIf: hasNoSelector, values: []dimensionValue{
		{name: "second", set: func(d *draft) { d.slicePorts[0].Number = scenario.SecondBackendPort }, updatesOnly: true},
	}},
	{Name: "EndpointSlice.ports.name", Requirement: spec.ProxyEndpointPortNameMatched, validIf: hasNoSelector, values: []dimensionValue{
		{name: "unmatched", set: func(d *draft) { d.slicePorts[0].Name = new("other") }, updatesOnly: true},
	}},
	{Name: "EndpointSlice.metadata.labels.service-name", Requirement: spec.ProxySliceRelabeled, validIf: hasNoSelector, values: []dimensionValue{
		{name: "other", set: func(d *draft) { d.sliceServiceID = scenario.MaxServices - 1 }, updatesOnly: true},
	}},

	{Name: "slices", validIf: hasNoSelector, values: []dimensionValue{
		{name: "one-per-endpoint", set: func(d *draft) { d.slicePerEndpoint = true }, isNeutral: true},
		{name: "like-the-controller", set: func(d *draft) { d.mimicsController = true }, isNeutral: true, isCostly: true},
		{name: "mirrored", set: func(d *draft) { d.Mirrored = true }, isNeutral: true, isCostly: true, validIf: canBeMirrored, needs: requirements(spec.ProxySelectorlessEndpointsMirrored)},
	}},
	// The neighbor is a second Service with a similar name and the same external addresses, but a different port and backend.
	{Name: "neighbor", values: []dimensionValue{
		{name: "true", set: func(d *draft) { d.hasNeighbor = true }, isNeutral: true},
	}},
	{Name: "order", values: []dimensionValue{
		{name: "slices-first", set: func(d *draft) { d.order = slicesFirst }, isNeutral: true, createOnly: true, validIf: func(d *draft) bool { return hasNoSelector(d) && !d.Mirrored }},
		{name: "by-update", set: func(d *draft) { d.order = createdByUpdate }, isNeutral: true, createOnly: true},
	}},
}
