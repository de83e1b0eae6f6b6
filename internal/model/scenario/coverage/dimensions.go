// Package coverage describes the inputs of a service proxy as dimensions with classes of values, and plans scenarios
// that cover every update of a dimension and every pair of values. Start at Dimensions and Plan; Planner covers the traffic rules.
package coverage

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Dimension is an API field, or another property of a scenario.
type Dimension struct {
	// Name is the path of the field, if it is one.
	Name string
	// Requirement is the requirement that the dimension's update test checks. It is empty if there is no such test.
	Requirement spec.ID
	// Versions restricts that test further than the requirement does.
	Versions string
	// values are the alternatives to the default.
	values []value
	// when reports whether the values are valid, given the earlier dimensions.
	when func(*draft) bool
	// alone reports whether an update of this dimension would change no other field.
	alone func(*draft) bool
	// permanent means that an update cannot restore the default.
	permanent bool
}

type value struct {
	name string
	set  func(*draft)
	// needs are requirements that must apply to an implementation for it to get this value.
	needs []spec.ID
	// extraNeeds returns further requirements, which depend on the earlier dimensions.
	extraNeeds func(*draft) []spec.ID
	// fallback names the value for an implementation that cannot get this one. Empty means the default.
	fallback string
	when     func(*draft) bool
	// ignored names the value that a proxy behaves like if it mishandles this one. Empty means the default.
	ignored string
	// neutral values must make no difference, so they count as tested by any probe that expects an answer.
	neutral bool
	// updatesOnly values take no part in pairs, and createOnly values take no part in updates.
	updatesOnly, createOnly bool
	// replacement values resemble the previous value, so they are tested only as a change, not set from or reset to the default.
	replacement bool
	// costly values need more pods or objects. They take no part in triples, or in the updates of another dimension.
	costly bool
}

func needs(ids ...spec.ID) []spec.ID { return ids }

func loadBalancer(d *draft) bool { return d.IsLoadBalancer() }
func manual(d *draft) bool       { return d.Selector == "" }
func selected(d *draft) bool     { return d.Selector != "" }
func unready(d *draft) bool      { return d.first.Ready != nil && !*d.first.Ready }

// mirrorable reports whether an Endpoints object can express the endpoints.
func mirrorable(d *draft) bool { return d.hint == nil && reflect.DeepEqual(d.first, readyEndpoint()) }

// HostBackends is a pseudo-requirement of values that need host-network backends on two nodes.
const HostBackends spec.ID = "host-network backends"

func inHostNetwork(d *draft) {
	if selected(d) {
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

func externalIPs(numbers ...int) func(*draft) { return func(d *draft) { d.External = numbers } }
func pods(numbers ...int) func(*draft)        { return func(d *draft) { d.pods = numbers } }
func families(f string) func(*draft)          { return func(d *draft) { d.Families = f } }
func sources(s scenario.Source) func(*draft) {
	return func(d *draft) { d.Sources = []scenario.Source{s} }
}

func ingress(numbers ...int) func(*draft) {
	return func(d *draft) {
		for _, n := range numbers {
			d.Ingress = append(d.Ingress, scenario.Ingress{Address: n})
		}
	}
}

func ipMode(mode corev1.LoadBalancerIPMode) func(*draft) {
	return func(d *draft) {
		for i := range d.Ingress {
			d.Ingress[i].Mode = mode
		}
	}
}

func eachPort(set func(*scenario.Port)) func(*draft) {
	return func(d *draft) {
		for i := range d.Ports {
			set(&d.Ports[i])
		}
	}
}

// hints sets the topology hints of each endpoint from the number of its node.
func hints(set func(e *scenario.Endpoint, node int)) func(*draft) {
	return func(d *draft) { d.hint = set }
}

// Dimensions are applied to a draft in this order. The conditions and nodeName are those of the endpoints on node 0.
var Dimensions = [...]Dimension{
	{Name: "spec.type", Requirement: spec.ProxyAddressWithdrawn, values: []value{
		{name: "NodePort", set: func(d *draft) { d.Type = corev1.ServiceTypeNodePort }, needs: needs(spec.ProxyNodePortReachable)},
		{name: "LoadBalancer", set: func(d *draft) { d.Type = corev1.ServiceTypeLoadBalancer }, needs: needs(spec.ProxyNodePortReachable, spec.ProxyLoadBalancerReachable), fallback: "NodePort"},
	}},
	{Name: "provisioned", when: loadBalancer, values: []value{
		{name: "true", set: func(d *draft) { d.Provisioned = true }, updatesOnly: true, createOnly: true},
	}},
	{
		Name: "spec.ipFamilies", Requirement: spec.ProxyDualStackTransition,
		alone: func(d *draft) bool { return len(d.External)+len(d.Ingress)+len(d.Sources) == 0 && !d.neighbor },
		values: []value{
			{name: "both", set: families("46"), neutral: true, needs: needs(spec.ProxyDualStackAddresses)},
			{name: "both-reversed", set: families("64"), neutral: true, createOnly: true, needs: needs(spec.ProxyDualStackAddresses)},
			{name: "secondary", set: families("6"), neutral: true, createOnly: true, needs: needs(spec.ProxyDualStackAddresses)},
		},
	},
	{Name: "spec.selector", Requirement: spec.ProxySelectorAdded, permanent: true, values: []value{
		{name: "all", set: func(d *draft) { d.Selector = scenario.AllBackends }, needs: needs(spec.ProxySelectorAllLabels)},
		{name: "back", set: func(d *draft) { d.Selector = scenario.BackHalf }, needs: needs(spec.ProxySelectorAllLabels), updatesOnly: true},
	}},
	{Name: "spec.ports", Requirement: spec.ProxyPortsIndependent, alone: func(d *draft) bool { return !d.neighbor }, values: []value{
		{name: "TCP", set: func(d *draft) { d.Ports = d.Ports[:1] }, neutral: true},
		{name: "UDP", set: func(d *draft) { d.Ports = d.Ports[1:] }, neutral: true},
		{name: "unnamed", set: func(d *draft) {
			d.Ports, d.slicePorts = d.Ports[:1], d.slicePorts[:1]
			d.Ports[0].Name, d.slicePorts[0].Name = "", new("")
		}, neutral: true, createOnly: true},
	}},
	{Name: "spec.ports.port", Requirement: spec.ProxyCapturesPort, values: []value{
		{name: "1", set: eachPort(func(p *scenario.Port) { p.Number = 1 }), neutral: true},
		{name: "65535", set: eachPort(func(p *scenario.Port) { p.Number = 65535 }), neutral: true},
	}},
	{Name: "spec.ports.name", Requirement: spec.ProxyEndpointPortNameMatched, when: manual, values: []value{
		{name: "unmatched", set: func(d *draft) { d.Ports[0].Name = "renamed" }, updatesOnly: true},
	}},
	{Name: "spec.ports.targetPort", Requirement: spec.ProxyTargetPortNumber, when: selected, values: []value{
		{name: "second", set: eachPort(func(p *scenario.Port) { p.Target = scenario.SecondBackendPort }), updatesOnly: true},
		{name: "name", set: eachPort(func(p *scenario.Port) { p.TargetByName = true }), neutral: true, needs: needs(spec.ProxyTargetPortName)},
	}},
	{Name: "spec.ports.nodePort", Requirement: spec.ProxyNodePortReachable, when: func(d *draft) bool { return d.Type != "" }, permanent: true, values: []value{
		{name: "one", set: func(d *draft) { d.Ports[0].NodePort = 1 }, neutral: true, costly: true},
		{name: "another", set: func(d *draft) { d.Ports[0].NodePort = 2 }, updatesOnly: true},
	}},
	{Name: "spec.ports.appProtocol", values: []value{
		{name: "custom", set: eachPort(func(p *scenario.Port) { p.AppProtocol = "example.com/custom" }), neutral: true},
	}},
	{Name: "spec.externalIPs", Requirement: spec.ProxyExternalIPReachable, values: []value{
		{name: "one", set: externalIPs(0), needs: needs(spec.ProxyExternalIPReachable), updatesOnly: true},
		{name: "another", set: externalIPs(1), needs: needs(spec.ProxyExternalIPReachable), updatesOnly: true, replacement: true},
		{name: "two", set: externalIPs(1, 0), needs: needs(spec.ProxyExternalIPReachable)},
	}},
	{Name: "status.loadBalancer.ingress.ip", Requirement: spec.ProxyLoadBalancerReachable, when: func(d *draft) bool { return d.IsLoadBalancer() && !d.Provisioned }, values: []value{
		{name: "one", set: ingress(2), updatesOnly: true},
		{name: "another", set: ingress(3), updatesOnly: true, replacement: true},
		{name: "two", set: ingress(3, 2)},
	}},
	{Name: "status.loadBalancer.ingress.ipMode", Requirement: spec.ProxyLoadBalancerIPModeProxy, when: func(d *draft) bool { return len(d.Ingress) > 0 }, values: []value{
		{name: "VIP", set: ipMode(corev1.LoadBalancerIPModeVIP), ignored: "Proxy", needs: needs(spec.ProxyLoadBalancerIPModeVIP)},
		{name: "Proxy", set: ipMode(corev1.LoadBalancerIPModeProxy), needs: needs(spec.ProxyLoadBalancerIPModeProxy)},
	}},
	{Name: "spec.loadBalancerSourceRanges", Requirement: spec.ProxyLoadBalancerSourceRanges, when: loadBalancer, values: []value{
		{name: "external-client", set: sources(scenario.FirstExternal), needs: needs(spec.ProxyLoadBalancerSourceRanges)},
		{name: "pod", set: sources(scenario.FirstPod), needs: needs(spec.ProxyLoadBalancerSourceRanges)},
		{name: "everybody", set: sources(scenario.Everybody), ignored: "pod", needs: needs(spec.ProxyLoadBalancerSourceRangesZero)},
	}},
	{Name: "spec.allocateLoadBalancerNodePorts", Requirement: spec.ProxyLoadBalancerWithoutNodePorts, when: func(d *draft) bool { return d.IsLoadBalancer() && d.Ports[0].NodePort == 0 }, values: []value{
		{name: "false", set: func(d *draft) { d.NoBalancerPorts = true }, neutral: true},
	}},
	{Name: "spec.internalTrafficPolicy", Requirement: spec.ProxyInternalLocalNodeEndpoints, values: []value{
		{name: "Local", set: func(d *draft) { d.InternalLocal = true }, needs: needs(spec.ProxyInternalLocalNodeEndpoints)},
	}},
	{Name: "spec.externalTrafficPolicy", Requirement: spec.ProxyExternalLocalNodeEndpoints, when: func(d *draft) bool { return d.Type != "" || len(d.External) > 0 }, values: []value{
		{name: "Local", set: func(d *draft) { d.ExternalLocal = true }, needs: needs(spec.ProxyExternalLocalNodeEndpoints), extraNeeds: func(d *draft) []spec.ID {
			if d.Type == "" { // Kubernetes 1.28 rejects this policy on a ClusterIP Service
				return needs(spec.ProxyExternalLocalClusterIPType)
			}
			return nil
		}},
	}},
	{Name: "spec.sessionAffinity", Requirement: spec.ProxyAffinityClientIP, values: []value{
		{name: "ClientIP", set: func(d *draft) { d.Affinity = true }, needs: needs(spec.ProxyAffinityClientIP)},
	}},
	{Name: "spec.trafficDistribution", Requirement: spec.ProxyTrafficDistributionSameZone, values: []value{
		{name: "PreferClose", set: func(d *draft) { d.Distribution = "PreferClose" }, needs: needs(spec.ProxyTrafficDistributionSameZone)},
		{name: "PreferSameNode", set: func(d *draft) { d.Distribution = corev1.ServiceTrafficDistributionPreferSameNode }, needs: needs(spec.ProxyTrafficDistributionSameNode)},
	}},
	{Name: "spec.publishNotReadyAddresses", Requirement: spec.ProxyPublishNotReadyTraffic, when: selected, values: []value{
		{name: "true", set: func(d *draft) { d.PublishNotReady = true }, needs: needs(spec.ProxyPublishNotReadyTraffic), costly: true},
	}},
	{Name: "metadata.labels.service-proxy-name", Requirement: spec.ProxyServiceProxyName, values: []value{
		{name: "other", set: func(d *draft) { d.OtherProxy = true }, needs: needs(spec.ProxyServiceProxyName)},
	}},
	{Name: "metadata.name", values: []value{
		{name: "longest", set: func(d *draft) { d.LongName = true }, neutral: true},
	}},

	{Name: "endpoints.addresses", Requirement: spec.ProxyBackendChangeTransparent, when: manual, values: []value{
		{name: "first-node", set: pods(0, 3)},
		{name: "other-nodes", set: pods(1, 2)},
		{name: "none", set: pods()},
		{name: "all", set: pods(0, 1, 2, 3), updatesOnly: true},
	}},
	{Name: "backends", values: []value{
		{name: "host-network", set: inHostNetwork, neutral: true, costly: true, needs: needs(HostBackends)},
	}},
	{Name: "endpoints.conditions.ready", Requirement: spec.ProxyUnreadyEndpointAvoided, when: manual, values: []value{
		{name: "false", set: func(d *draft) { d.first.Ready = new(false) }},
		{name: "unset", set: func(d *draft) { d.first.Ready = nil }, ignored: "false", needs: needs(spec.ProxyReadyUnsetUsed)},
	}},
	{Name: "endpoints.conditions.serving", Requirement: spec.ProxyTerminatingLocalUsed, when: unready, values: []value{
		{name: "false", set: func(d *draft) { d.first.Serving = new(false) }},
		{name: "unset", set: func(d *draft) { d.first.Serving = nil }, ignored: "false", needs: needs(spec.ProxyConditionUnset)},
	}},
	{Name: "endpoints.conditions.terminating", Requirement: spec.ProxyTerminatingLocalUsed, when: unready, values: []value{
		{name: "true", set: func(d *draft) { d.first.Terminating = new(true) }, needs: needs(spec.ProxyTerminatingLocalUsed)},
		{name: "unset", set: func(d *draft) { d.first.Terminating = nil }, ignored: "true", needs: needs(spec.ProxyConditionUnset)},
	}},
	{Name: "endpoints.nodeName", Requirement: spec.ProxyEndpointWithoutNodeRemote, when: manual, values: []value{
		{name: "unset", set: func(d *draft) { d.first.Node = scenario.NoNode }, needs: needs(spec.ProxyEndpointWithoutNodeRemote)},
		{name: "other", set: func(d *draft) { d.first.Node = scenario.OtherNode }, updatesOnly: true},
	}},
	{Name: "endpoints.hints", Requirement: spec.ProxyTopologyHintsUsed, Versions: ">=1.31", when: func(d *draft) bool { return manual(d) && d.Distribution != "" }, values: []value{
		{name: "own-zone", set: hints(func(e *scenario.Endpoint, node int) { e.Zones = []int{node} })},
		{name: "other-zone", set: hints(func(e *scenario.Endpoint, node int) { e.Zones = []int{2 - node/2*2} })},
		{name: "incomplete", ignored: "own-zone", set: hints(func(e *scenario.Endpoint, node int) {
			if node != 1 {
				e.Zones = []int{node}
			}
		})},
		{
			name: "own-node", set: hints(func(e *scenario.Endpoint, node int) { e.Zones, e.Nodes = []int{node}, []int{node} }), ignored: "own-zone",
			when: func(d *draft) bool { return d.Distribution == corev1.ServiceTrafficDistributionPreferSameNode },
		},
	}},
	{Name: "EndpointSlice.ports.port", Requirement: spec.ProxyTargetPortNumber, when: manual, values: []value{
		{name: "second", set: func(d *draft) { d.slicePorts[0].Number = scenario.SecondBackendPort }, updatesOnly: true},
	}},
	{Name: "EndpointSlice.ports.name", Requirement: spec.ProxyEndpointPortNameMatched, when: manual, values: []value{
		{name: "unmatched", set: func(d *draft) { d.slicePorts[0].Name = new("other") }, updatesOnly: true},
	}},
	{Name: "EndpointSlice.metadata.labels.service-name", Requirement: spec.ProxySliceRelabeled, when: manual, values: []value{
		{name: "other", set: func(d *draft) { d.sliceOwner = scenario.MaxServices - 1 }, updatesOnly: true},
	}},

	{Name: "slices", when: manual, values: []value{
		{name: "one-per-endpoint", set: func(d *draft) { d.split = true }, neutral: true},
		{name: "like-the-controller", set: func(d *draft) { d.likeController = true }, neutral: true, costly: true},
		{name: "mirrored", set: func(d *draft) { d.Mirrored = true }, neutral: true, costly: true, when: mirrorable, needs: needs(spec.ProxySelectorlessEndpointsMirrored)},
	}},
	// The neighbor has a similar name and the same external addresses, but other ports and another backend.
	{Name: "neighbor", values: []value{
		{name: "true", set: func(d *draft) { d.neighbor = true }, neutral: true},
	}},
	{Name: "order", values: []value{
		{name: "slices-first", set: func(d *draft) { d.order = slicesFirst }, neutral: true, createOnly: true, when: func(d *draft) bool { return manual(d) && !d.Mirrored }},
		{name: "by-update", set: func(d *draft) { d.order = byUpdate }, neutral: true, createOnly: true},
	}},
}
