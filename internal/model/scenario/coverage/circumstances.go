package coverage

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// A ruleDimensionValue is one value of a dimension, such as spec.type=NodePort, under which a traffic Rule must hold. A dimension's first value is its default.
type ruleDimensionValue struct {
	name string
	set  func(*draft)
	// prerequisites names the values of other dimensions that this value depends on, as "dimension=value".
	prerequisites []string
	// validIf, if set, reports whether this value is valid for the Service as built from the earlier dimensions.
	validIf            func(*draft) bool
	neededRequirements []spec.ID
	// updatedFrom, if set, names the "dimension=value" that the Service is created with, before an update changes it.
	updatedFrom                string
	onlyForAffinityTimeoutRule bool
}

func nameList(names ...string) []string { return names }

const (
	nodePortType     = "spec.type=NodePort"
	loadBalancerType = "spec.type=LoadBalancer"
	oneIngress       = "status.loadBalancer.ingress.ip=one"
	oneExternalIP    = "spec.externalIPs=one"
	clientIPAffinity = "spec.sessionAffinity=ClientIP"
	internalLocal    = "spec.internalTrafficPolicy=Local"
	externalLocal    = "spec.externalTrafficPolicy=Local"
	allSixBackends   = "endpoints.addresses=2+2+2"
	sixSecondTimeout = "timeoutSeconds=6"

	primaryFamily = "spec.ipFamilies=primary"
	bothFamilies  = "spec.ipFamilies=both"

	enabledByUpdate     = "history=updated to it"
	otherFieldsUpdated  = "history=updated in other fields"
	enabledByRecreation = "history=recreated with it"
	recreatedUnchanged  = "history=recreated as it was"
	createdAfterSlices  = "history=created after its EndpointSlices"
)

var (
	udpRequirements        = requirements(spec.ProxyUDPForwarded)
	dualStackRequirements  = requirements(spec.ProxyDualStackAddresses)
	selectorRequirements   = requirements(spec.ProxySelectorAllLabels)
	externalIPRequirements = requirements(spec.ProxyExternalIPReachable)
	drainingEndpoint       = endpointWith(false, true, true)
)

type ruleDimension struct {
	dimension string
	values    []ruleDimensionValue
}

// updateDimension returns a yes/no dimension: whether a field is updated (from "was" to "is") while the Rule under test, such as session affinity, is on.
// If several such dimensions are "yes", one request makes all their updates.
func updateDimension(dimension, was, is string, prerequisites ...string) ruleDimension {
	updated := ruleDimensionValue{name: "yes", updatedFrom: dimension + "=" + was, prerequisites: append(nameList(otherFieldsUpdated, dimension+"="+is), prerequisites...)}
	return ruleDimension{"update of " + dimension, []ruleDimensionValue{{name: "no"}, updated}}
}

// ruleDimensions lists the Service properties that each traffic Rule is tested across, in the order in which they are applied to a draft Service.
var ruleDimensions = [...]ruleDimension{
	{"spec.type", []ruleDimensionValue{
		{name: "ClusterIP"},
		{name: "NodePort", set: func(d *draft) { d.Type = corev1.ServiceTypeNodePort }, neededRequirements: requirements(spec.ProxyNodePortReachable)},
		{name: "LoadBalancer", set: func(d *draft) { d.Type = corev1.ServiceTypeLoadBalancer }, neededRequirements: requirements(spec.ProxyNodePortReachable, spec.ProxyLoadBalancerReachable)},
	}},
	{"spec.ipFamilies", []ruleDimensionValue{
		{name: "primary"},
		{name: "both", set: setFamilies("46"), neededRequirements: dualStackRequirements},
		{name: "both-reversed", set: setFamilies("64"), neededRequirements: dualStackRequirements},
		{name: "secondary", set: setFamilies("6"), neededRequirements: dualStackRequirements},
		{name: "PreferDualStack", set: func(d *draft) { d.Families, d.PreferDualStack = "46", true }, neededRequirements: dualStackRequirements},
	}},
	{"endpoints of the second family", []ruleDimensionValue{
		{name: "the-same"},
		{name: "on-other-nodes", set: func(d *draft) { d.familiesDiffer = true }, prerequisites: nameList(bothFamilies, "endpoints.addresses=2+1+0", "spec.selector=none")},
	}},
	{"spec.ports", []ruleDimensionValue{
		{name: "TCP", set: setPorts("T")},
		{name: "UDP", set: setPorts("U"), neededRequirements: udpRequirements},
		{name: "two", set: setPorts("TT")},
		{name: "same-number", set: func(d *draft) { setPorts("UT")(d); d.Ports[1].Number = defaultPort }, neededRequirements: udpRequirements},
		{name: "three", set: setPorts("TTT")},
		{name: "five", set: setPorts("TUUTT"), neededRequirements: udpRequirements},
	}},
	{"spec.ports.port", []ruleDimensionValue{{name: "80"}, portNumberValue(443), portNumberValue(53), portNumberValue(scenario.BackendPort), portNumberValue(1), portNumberValue(65535)}},
	{"spec.ports.name", []ruleDimensionValue{
		{name: "short"},
		{name: "none", set: editEachPort(func(p *scenario.Port) { p.Name = "" }), prerequisites: nameList("spec.ports=TCP")},
		{name: "longest", set: editEachPort(func(p *scenario.Port) { p.Name = portNameVariants[2](p.Name) })},
	}},
	{"spec.ports.appProtocol", []ruleDimensionValue{{name: "none"}, {name: "custom", set: editEachPort(func(p *scenario.Port) { p.AppProtocol = "example.com/custom" })}}},
	{"spec.externalIPs", []ruleDimensionValue{
		{name: "none"},
		{name: "one", set: setExternalIPs(0), neededRequirements: externalIPRequirements},
		{name: "two", set: setExternalIPs(1, 0), prerequisites: nameList(primaryFamily), neededRequirements: externalIPRequirements},
		{name: "three", set: setExternalIPs(2, 0, 1), prerequisites: nameList(primaryFamily), neededRequirements: externalIPRequirements},
		{name: "two-of-each-family", set: setExternalIPs(0, 1), prerequisites: nameList(bothFamilies), neededRequirements: externalIPRequirements},
	}},
	{"status.loadBalancer.ingress.ip", []ruleDimensionValue{
		{name: "none"},
		{name: "one", set: addIngresses(3), prerequisites: nameList(loadBalancerType)},
		ingressIPsValue("two", primaryFamily, 3, 2),
		ingressIPsValue("three", primaryFamily, 3, 1, 2),
		ingressIPsValue("two-of-each-family", bothFamilies, 2, 3),
	}},
	{"status.loadBalancer.ingress.ipMode", []ruleDimensionValue{
		{name: "default"},
		{name: "Proxy", set: setIPMode(corev1.LoadBalancerIPModeProxy), prerequisites: nameList(oneIngress), neededRequirements: requirements(spec.ProxyLoadBalancerIPModeProxy)},
	}},
	{"status.loadBalancer.ingress.hostname", []ruleDimensionValue{
		{name: "none"},
		{name: "set", set: func(d *draft) { d.Ingress[0].Hostname = true }, prerequisites: nameList(oneIngress)},
		{name: "without-an-ip", set: func(d *draft) { d.HostnameIngress = true }, prerequisites: nameList(oneIngress)},
	}},
	{"spec.loadBalancerSourceRanges", []ruleDimensionValue{
		{name: "none"},
		{name: "external-client", set: setSourceRange(scenario.FirstExternal), prerequisites: nameList(oneIngress), neededRequirements: requirements(spec.ProxyLoadBalancerSourceRanges)},
		{name: "everybody", set: setSourceRange(scenario.Everybody), prerequisites: nameList(oneIngress), neededRequirements: requirements(spec.ProxyLoadBalancerSourceRangesZero)},
		sourceRangeCountValue(2), sourceRangeCountValue(3), sourceRangeCountValue(4),
	}},
	{"spec.allocateLoadBalancerNodePorts", []ruleDimensionValue{
		{name: "true"}, {name: "false", set: func(d *draft) { d.NoBalancerPorts = true }, prerequisites: nameList(oneIngress), neededRequirements: requirements(spec.ProxyLoadBalancerWithoutNodePorts)},
	}},
	{"fields of other types", []ruleDimensionValue{{name: "none"}, {name: "set", set: func(d *draft) { d.Leftovers = true }, validIf: func(d *draft) bool { return !d.IsLoadBalancer() }}}},
	{"spec.internalTrafficPolicy", []ruleDimensionValue{
		{name: "Cluster"}, {name: "Local", set: func(d *draft) { d.InternalLocal = true }, neededRequirements: requirements(spec.ProxyInternalLocalNodeEndpoints)},
	}},
	{"spec.externalTrafficPolicy", []ruleDimensionValue{
		{name: "Cluster"},
		{name: "Local", set: func(d *draft) { d.ExternalLocal = true }, validIf: func(d *draft) bool { return d.Type != "" || len(d.External) > 0 }, neededRequirements: requirements(spec.ProxyExternalLocalNodeEndpoints)},
	}},
	{"spec.sessionAffinity", []ruleDimensionValue{{name: "None"}, {name: "ClientIP", set: func(d *draft) { d.Affinity = true }, neededRequirements: requirements(spec.ProxyAffinityClientIP)}}},
	{"timeoutSeconds", []ruleDimensionValue{{name: "default"}, affinityTimeoutValue(1), affinityTimeoutValue(6), affinityTimeoutValue(1800), affinityTimeoutValue(86400)}},
	{"spec.trafficDistribution", []ruleDimensionValue{
		{name: "none"},
		trafficDistributionValue("PreferClose", spec.ProxyTrafficDistributionSameZone),
		trafficDistributionValue(corev1.ServiceTrafficDistributionPreferSameZone, spec.ProxyTrafficDistributionSameNode), // PreferSameZone needs the Kubernetes release that added PreferSameNode
		trafficDistributionValue(corev1.ServiceTrafficDistributionPreferSameNode, spec.ProxyTrafficDistributionSameNode),
	}},
	{"metadata.name", []ruleDimensionValue{{name: "short"}, {name: "longest", set: func(d *draft) { d.LongName = true }}}},
	{"metadata.labels", []ruleDimensionValue{{name: "none"}, {name: "set", set: func(d *draft) { d.Labeled = true }}, {name: "managed", set: func(d *draft) { d.Managed = true }}}},

	// Each name gives the number of endpoints on nodes 0, 1 and 2.
	{"endpoints.addresses", []ruleDimensionValue{
		{name: "2+1+0", set: setPods(0, 1, 3)},
		{name: "1+1+0", set: setPods(1, 0)},
		{name: "2+0+0", set: setPods(0, 3)},
		{name: "1+0+0", set: setPods(0)},
		{name: "0+2+2", set: setPods(1, 4, 2, 5)},
		{name: "2+2+2", set: setPods(2, 1, 0, 3, 4, 5)},
	}},
	{"backends", []ruleDimensionValue{
		{name: "pod-network"}, {name: "host-network", set: useHostNetwork, prerequisites: nameList("endpoints.addresses=1+1+0"), neededRequirements: requirements(HostBackends)},
	}},
	{"spec.selector", []ruleDimensionValue{
		{name: "none"},
		{name: "two-pods", set: setSelector(scenario.FrontHalf), prerequisites: nameList("endpoints.addresses=1+1+0", "backends=pod-network"), neededRequirements: selectorRequirements},
		{name: "two-labels", set: setSelector(scenario.TwoLabels), prerequisites: nameList("endpoints.addresses=1+1+0", "backends=pod-network"), neededRequirements: selectorRequirements},
		{name: "every-node", set: setSelector(scenario.AllBackends), prerequisites: nameList("endpoints.addresses=2+1+0"), neededRequirements: selectorRequirements},
		{name: "host-network", set: setSelector(scenario.HostNetwork), prerequisites: nameList("backends=host-network"), neededRequirements: selectorRequirements},
	}},
	{"spec.ports.targetPort", []ruleDimensionValue{
		{name: "number"},
		ignoredTargetPortValue(80), ignoredTargetPortValue(40000),
		{name: "name", set: editEachPort(func(p *scenario.Port) { p.TargetByName = true }), prerequisites: nameList("spec.selector=two-pods"), neededRequirements: requirements(spec.ProxyTargetPortName)},
		{name: "name-in-host-network", set: editEachPort(func(p *scenario.Port) { p.TargetByName = true }), prerequisites: nameList("spec.selector=host-network"), neededRequirements: requirements(spec.ProxyTargetPortName)},
	}},
	{"spec.publishNotReadyAddresses", []ruleDimensionValue{
		{name: "false"}, {name: "true", set: func(d *draft) { d.PublishNotReady = true }, neededRequirements: requirements(spec.ProxyPublishNotReadyTraffic)},
	}},
	{"endpoints.conditions", []ruleDimensionValue{
		{name: "ready"},
		extraEndpointValue("one-unready", 2, endpointWith(false, false, false), spec.ProxyUnreadyEndpointAvoided),
		extraEndpointValue("one-terminated", 2, endpointWith(false, false, true), spec.ProxyUnreadyEndpointAvoided),
		extraEndpointValue("one-terminating", 4, drainingEndpoint, spec.ProxyTerminatingAvoided),
		extraEndpointValue("terminating-alone-on-its-node", 2, drainingEndpoint, spec.ProxyTerminatingLocalUsed),
		{name: "only-ready-set", set: editEachEndpoint(func(e *scenario.Endpoint) { e.Serving, e.Terminating = nil, nil }), validIf: hasNoSelector},
		{
			name: "all-terminating", set: editEachEndpoint(func(e *scenario.Endpoint) { e.Ready, e.Terminating = new(false), new(true) }), validIf: hasNoSelector, prerequisites: nameList("endpoints.addresses=2+1+0"),
			neededRequirements: requirements(spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed),
		},
	}},
	{"endpoints.nodeName", []ruleDimensionValue{
		{name: "set"},
		{name: "unset", validIf: hasNoSelector, set: editEachEndpoint(func(e *scenario.Endpoint) { e.Node = scenario.NoNode })},
	}},
	{"endpoints.hostname", []ruleDimensionValue{{name: "none"}, {name: "set", validIf: hasNoSelector, set: editEachEndpoint(func(e *scenario.Endpoint) { e.Hostname = fmt.Sprint("host-", e.Pod) })}}},
	{"endpoints.hints", []ruleDimensionValue{
		{name: "none"},
		{name: "zone", validIf: hasNoSelector, prerequisites: nameList("spec.trafficDistribution=PreferClose"), set: editEachEndpoint(func(e *scenario.Endpoint) { e.Zones = []int{e.Pod % scenario.Nodes} })},
		{name: "node", validIf: hasNoSelector, prerequisites: nameList("spec.trafficDistribution=PreferSameNode"), set: editEachEndpoint(func(e *scenario.Endpoint) {
			e.Zones, e.Nodes = []int{e.Pod % scenario.Nodes}, []int{e.Pod % scenario.Nodes}
		})},
	}},
	{"slices", []ruleDimensionValue{
		{name: "one"},
		{name: "one-per-endpoint", set: func(d *draft) { d.slicePerEndpoint = true }, validIf: hasNoSelector},
		{name: "like-the-controller", set: func(d *draft) { d.mimicsController = true }, validIf: hasNoSelector},
		{
			name: "mirrored", set: func(d *draft) { d.Mirrored = true }, validIf: func(d *draft) bool { return hasNoSelector(d) && canBeMirrored(d) },
			prerequisites: nameList("history=created with it"), neededRequirements: requirements(spec.ProxySelectorlessEndpointsMirrored),
		},
	}},

	{"history", []ruleDimensionValue{
		{name: "created with it"},
		{name: "updated to it"},
		{name: "recreated with it", neededRequirements: requirements(spec.ProxyServiceRecreated)},
		{name: "recreated as it was", neededRequirements: requirements(spec.ProxyServiceRecreated)},
		{name: "created after its EndpointSlices", validIf: hasNoSelector},
		{name: "given a longer timeout", updatedFrom: "timeoutSeconds=1", onlyForAffinityTimeoutRule: true},
		{name: "updated in other fields"},
	}},
	updateDimension("spec.type", "NodePort", "LoadBalancer", "spec.allocateLoadBalancerNodePorts=true"),
	updateDimension("spec.ipFamilies", "primary", "both"),
	updateDimension("spec.ports", "TCP", "three"),
	updateDimension("spec.externalIPs", "none", "one"),
	updateDimension("spec.loadBalancerSourceRanges", "none", "external-client"),
	updateDimension("spec.allocateLoadBalancerNodePorts", "false", "true", oneIngress),
	updateDimension("fields of other types", "none", "set"),
	updateDimension("spec.internalTrafficPolicy", "Local", "Cluster"),
	updateDimension("spec.externalTrafficPolicy", "Local", "Cluster"),
	updateDimension("spec.sessionAffinity", "None", "ClientIP"),
	updateDimension("timeoutSeconds", "default", "1800"),
	updateDimension("spec.trafficDistribution", "none", "PreferClose"),
	updateDimension("metadata.labels", "none", "set"),
	updateDimension("endpoints.addresses", "0+2+2", "2+0+0"),
	updateDimension("spec.selector", "two-labels", "two-pods"),
	updateDimension("spec.publishNotReadyAddresses", "false", "true"),
}

func ingressIPsValue(name, families string, numbers ...int) ruleDimensionValue {
	return ruleDimensionValue{name: name, set: addIngresses(numbers...), prerequisites: nameList(loadBalancerType, families), validIf: func(d *draft) bool {
		return !slices.ContainsFunc(d.External, func(n int) bool { return slices.Contains(numbers, n) })
	}}
}

// sourceRangeCountValue returns a dimension value with the given number of loadBalancerSourceRanges, of which only the last allows the clients.
func sourceRangeCountValue(count int) ruleDimensionValue {
	return ruleDimensionValue{name: fmt.Sprint(count), prerequisites: nameList(oneIngress, primaryFamily), neededRequirements: requirements(spec.ProxyLoadBalancerSourceRangesZero), set: func(d *draft) {
		for i := 1; i < count; i++ {
			d.Sources = append(d.Sources, scenario.Unused(i))
		}
		d.Sources = append(d.Sources, scenario.Everybody)
	}}
}

// ignoredTargetPortValue returns a dimension value that sets the targetPort of a selectorless Service. Proxies must use the EndpointSlices' port instead.
func ignoredTargetPortValue(number int32) ruleDimensionValue {
	return ruleDimensionValue{name: fmt.Sprint(number), set: editEachPort(func(p *scenario.Port) { p.Target = number }), validIf: hasNoSelector, neededRequirements: requirements(spec.ProxyTargetPortNumber)}
}

// setPorts returns a function that adds a TCP port for each T in protocols, and a UDP port for each U.
func setPorts(protocols string) func(*draft) {
	return func(d *draft) {
		for i, letter := range protocols {
			p := scenario.Port{Name: fmt.Sprint("port-", i+1), Protocol: corev1.ProtocolTCP, Number: []int32{defaultPort, 8443, 9090, 22, 5432}[i]}
			if letter == 'U' {
				p.Protocol = corev1.ProtocolUDP
			}
			d.Ports = append(d.Ports, p)
		}
	}
}

func portNumberValue(number int32) ruleDimensionValue {
	return ruleDimensionValue{name: fmt.Sprint(number), set: editEachPort(func(p *scenario.Port) {
		if p.Number == defaultPort {
			p.Number = number
		}
	})}
}

func affinityTimeoutValue(seconds int32) ruleDimensionValue {
	return ruleDimensionValue{name: fmt.Sprint(seconds), set: func(d *draft) { d.AffinityTimeout = seconds }, prerequisites: nameList(clientIPAffinity), neededRequirements: requirements(spec.ProxyAffinityTimeout), onlyForAffinityTimeoutRule: seconds < 60}
}

func trafficDistributionValue(name string, requirement spec.ID) ruleDimensionValue {
	return ruleDimensionValue{name: name, set: func(d *draft) { d.Distribution = name }, neededRequirements: requirements(requirement)}
}

func setSelector(s scenario.Selector) func(*draft) { return func(d *draft) { d.Selector = s } }

func editEachEndpoint(edit func(*scenario.Endpoint)) func(*draft) {
	return func(d *draft) {
		earlier := d.editEndpoint
		d.editEndpoint = func(e *scenario.Endpoint, node int) {
			if earlier != nil {
				earlier(e, node)
			}
			edit(e)
		}
	}
}

// extraEndpointValue returns a dimension value that lists the given pod first in the EndpointSlice, with the template's conditions.
func extraEndpointValue(name string, pod int, template scenario.Endpoint, requirement spec.ID) ruleDimensionValue {
	template.Pod = pod
	return ruleDimensionValue{name: name, validIf: hasNoSelector, prerequisites: nameList("endpoints.addresses=2+1+0"), neededRequirements: requirements(requirement), set: func(d *draft) {
		d.pods = append([]int{pod}, d.pods...)
		editEachEndpoint(func(e *scenario.Endpoint) {
			if e.Pod == pod {
				*e = template
			}
		})(d)
	}}
}
