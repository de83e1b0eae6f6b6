package coverage

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// A circumstance is a value of one dimension, under which a Rule must hold. The first value of each dimension is its default.
type circumstance struct {
	name string
	set  func(*draft)
	// with names the circumstances that this one requires, as "dimension=value".
	with []string
	// when reports whether the circumstance is valid, given the earlier dimensions.
	when  func(*draft) bool
	needs []spec.ID
	// was names the circumstance that an update replaces.
	was string
	// timed circumstances apply only to TimeoutRule.
	timed bool
}

func with(names ...string) []string { return names }

const (
	asNodePort     = "spec.type=NodePort"
	asLoadBalancer = "spec.type=LoadBalancer"
	oneIngress     = "status.loadBalancer.ingress.ip=one"
	oneExternalIP  = "spec.externalIPs=one"
	clientIP       = "spec.sessionAffinity=ClientIP"
	internalLocal  = "spec.internalTrafficPolicy=Local"
	externalLocal  = "spec.externalTrafficPolicy=Local"
	everyBackend   = "endpoints.addresses=2+2+2"
	watchedTimeout = "timeoutSeconds=6"

	primaryFamily = "spec.ipFamilies=primary"
	bothFamilies  = "spec.ipFamilies=both"

	updatedToIt      = "history=updated to it"
	updatedElsewhere = "history=updated in other fields"
	recreated        = "history=recreated with it"
	recreatedAlike   = "history=recreated as it was"
	afterSlices      = "history=created after its EndpointSlices"
)

var (
	udp         = needs(spec.ProxyUDPForwarded)
	dual        = needs(spec.ProxyDualStackAddresses)
	controllers = needs(spec.ProxySelectorAllLabels)
	external    = needs(spec.ProxyExternalIPReachable)
	draining    = conditions(false, true, true)
)

// circumstanceSet is a dimension with its values.
type circumstanceSet struct {
	dimension string
	values    []circumstance
}

// updateOf returns the dimension for whether a field was updated while the rule was on. One request updates all such fields.
func updateOf(dimension, was, is string, requires ...string) circumstanceSet {
	updated := circumstance{name: "yes", was: dimension + "=" + was, with: append(with(updatedElsewhere, dimension+"="+is), requires...)}
	return circumstanceSet{"update of " + dimension, []circumstance{{name: "no"}, updated}}
}

// circumstances are applied to a draft in this order.
var circumstances = [...]circumstanceSet{
	{"spec.type", []circumstance{
		{name: "ClusterIP"},
		{name: "NodePort", set: func(d *draft) { d.Type = corev1.ServiceTypeNodePort }, needs: needs(spec.ProxyNodePortReachable)},
		{name: "LoadBalancer", set: func(d *draft) { d.Type = corev1.ServiceTypeLoadBalancer }, needs: needs(spec.ProxyNodePortReachable, spec.ProxyLoadBalancerReachable)},
	}},
	{"spec.ipFamilies", []circumstance{
		{name: "primary"},
		{name: "both", set: families("46"), needs: dual},
		{name: "both-reversed", set: families("64"), needs: dual},
		{name: "secondary", set: families("6"), needs: dual},
		{name: "PreferDualStack", set: func(d *draft) { d.Families, d.PreferDualStack = "46", true }, needs: dual},
	}},
	{"spec.ports", []circumstance{
		{name: "TCP", set: ports("T")},
		{name: "UDP", set: ports("U"), needs: udp},
		{name: "two", set: ports("TT")},
		{name: "same-number", set: func(d *draft) { ports("UT")(d); d.Ports[1].Number = defaultPort }, needs: udp},
		{name: "three", set: ports("TTT")},
		{name: "five", set: ports("TUUTT"), needs: udp},
	}},
	{"spec.ports.port", []circumstance{{name: "80"}, portNumber(443), portNumber(53), portNumber(scenario.BackendPort), portNumber(1), portNumber(65535)}},
	{"spec.ports.name", []circumstance{
		{name: "short"},
		{name: "none", set: eachPort(func(p *scenario.Port) { p.Name = "" }), with: with("spec.ports=TCP")},
		{name: "longest", set: eachPort(func(p *scenario.Port) { p.Name = portNames[2](p.Name) })},
	}},
	{"spec.ports.appProtocol", []circumstance{{name: "none"}, {name: "custom", set: eachPort(func(p *scenario.Port) { p.AppProtocol = "example.com/custom" })}}},
	{"spec.externalIPs", []circumstance{
		{name: "none"},
		{name: "one", set: externalIPs(0), needs: external},
		{name: "two", set: externalIPs(1, 0), with: with(primaryFamily), needs: external},
		{name: "three", set: externalIPs(2, 0, 1), with: with(primaryFamily), needs: external},
		{name: "two-of-each-family", set: externalIPs(0, 1), with: with(bothFamilies), needs: external},
	}},
	{"status.loadBalancer.ingress.ip", []circumstance{
		{name: "none"},
		{name: "one", set: ingress(3), with: with(asLoadBalancer)},
		severalIngresses("two", primaryFamily, 3, 2),
		severalIngresses("three", primaryFamily, 3, 1, 2),
		severalIngresses("two-of-each-family", bothFamilies, 2, 3),
	}},
	{"status.loadBalancer.ingress.ipMode", []circumstance{
		{name: "default"},
		{name: "Proxy", set: ipMode(corev1.LoadBalancerIPModeProxy), with: with(oneIngress), needs: needs(spec.ProxyLoadBalancerIPModeProxy)},
	}},
	{"status.loadBalancer.ingress.hostname", []circumstance{
		{name: "none"},
		{name: "set", set: func(d *draft) { d.Ingress[0].Hostname = true }, with: with(oneIngress)},
		{name: "without-an-ip", set: func(d *draft) { d.HostnameIngress = true }, with: with(oneIngress)},
	}},
	{"spec.loadBalancerSourceRanges", []circumstance{
		{name: "none"},
		{name: "external-client", set: sources(scenario.FirstExternal), with: with(oneIngress), needs: needs(spec.ProxyLoadBalancerSourceRanges)},
		{name: "everybody", set: sources(scenario.Everybody), with: with(oneIngress), needs: needs(spec.ProxyLoadBalancerSourceRangesZero)},
		severalRanges(2), severalRanges(3), severalRanges(4),
	}},
	{"spec.allocateLoadBalancerNodePorts", []circumstance{
		{name: "true"}, {name: "false", set: func(d *draft) { d.NoBalancerPorts = true }, with: with(oneIngress), needs: needs(spec.ProxyLoadBalancerWithoutNodePorts)},
	}},
	{"fields of other types", []circumstance{{name: "none"}, {name: "set", set: func(d *draft) { d.Leftovers = true }, when: func(d *draft) bool { return !d.IsLoadBalancer() }}}},
	{"spec.internalTrafficPolicy", []circumstance{
		{name: "Cluster"}, {name: "Local", set: func(d *draft) { d.InternalLocal = true }, needs: needs(spec.ProxyInternalLocalNodeEndpoints)},
	}},
	{"spec.externalTrafficPolicy", []circumstance{
		{name: "Cluster"},
		{name: "Local", set: func(d *draft) { d.ExternalLocal = true }, when: func(d *draft) bool { return d.Type != "" || len(d.External) > 0 }, needs: needs(spec.ProxyExternalLocalNodeEndpoints)},
	}},
	{"spec.sessionAffinity", []circumstance{{name: "None"}, {name: "ClientIP", set: func(d *draft) { d.Affinity = true }, needs: needs(spec.ProxyAffinityClientIP)}}},
	{"timeoutSeconds", []circumstance{{name: "default"}, timeout(1), timeout(6), timeout(1800), timeout(86400)}},
	{"spec.trafficDistribution", []circumstance{
		{name: "none"},
		distribution("PreferClose", spec.ProxyTrafficDistributionSameZone),
		distribution(corev1.ServiceTrafficDistributionPreferSameZone, spec.ProxyTrafficDistributionSameNode), // both were added in one release
		distribution(corev1.ServiceTrafficDistributionPreferSameNode, spec.ProxyTrafficDistributionSameNode),
	}},
	{"metadata.name", []circumstance{{name: "short"}, {name: "longest", set: func(d *draft) { d.LongName = true }}}},
	{"metadata.labels", []circumstance{{name: "none"}, {name: "set", set: func(d *draft) { d.Labeled = true }}, {name: "managed", set: func(d *draft) { d.Managed = true }}}},

	// A name lists the number of endpoints on each node.
	{"endpoints.addresses", []circumstance{
		{name: "2+1+0", set: pods(0, 1, 3)},
		{name: "1+1+0", set: pods(1, 0)},
		{name: "2+0+0", set: pods(0, 3)},
		{name: "1+0+0", set: pods(0)},
		{name: "0+2+2", set: pods(1, 4, 2, 5)},
		{name: "2+2+2", set: pods(2, 1, 0, 3, 4, 5)},
	}},
	{"backends", []circumstance{
		{name: "pod-network"}, {name: "host-network", set: inHostNetwork, with: with("endpoints.addresses=1+1+0"), needs: needs(HostBackends)},
	}},
	{"spec.selector", []circumstance{
		{name: "none"},
		{name: "two-pods", set: selector(scenario.FrontHalf), with: with("endpoints.addresses=1+1+0", "backends=pod-network"), needs: controllers},
		{name: "two-labels", set: selector(scenario.TwoLabels), with: with("endpoints.addresses=1+1+0", "backends=pod-network"), needs: controllers},
		{name: "every-node", set: selector(scenario.AllBackends), with: with("endpoints.addresses=2+1+0"), needs: controllers},
		{name: "host-network", set: selector(scenario.HostNetwork), with: with("backends=host-network"), needs: controllers},
	}},
	{"spec.ports.targetPort", []circumstance{
		{name: "number"},
		ignoredTarget(80), ignoredTarget(40000),
		{name: "name", set: eachPort(func(p *scenario.Port) { p.TargetByName = true }), with: with("spec.selector=two-pods"), needs: needs(spec.ProxyTargetPortName)},
		{name: "name-in-host-network", set: eachPort(func(p *scenario.Port) { p.TargetByName = true }), with: with("spec.selector=host-network"), needs: needs(spec.ProxyTargetPortName)},
	}},
	{"spec.publishNotReadyAddresses", []circumstance{
		{name: "false"}, {name: "true", set: func(d *draft) { d.PublishNotReady = true }, needs: needs(spec.ProxyPublishNotReadyTraffic)},
	}},
	{"endpoints.conditions", []circumstance{
		{name: "ready"},
		extraEndpoint("one-unready", 2, conditions(false, false, false), spec.ProxyUnreadyEndpointAvoided),
		extraEndpoint("one-terminated", 2, conditions(false, false, true), spec.ProxyUnreadyEndpointAvoided),
		extraEndpoint("one-terminating", 4, draining, spec.ProxyTerminatingAvoided),
		extraEndpoint("terminating-alone-on-its-node", 2, draining, spec.ProxyTerminatingLocalUsed),
		{name: "only-ready-set", set: eachEndpoint(func(e *scenario.Endpoint) { e.Serving, e.Terminating = nil, nil }), when: manual},
		{
			name: "all-terminating", set: eachEndpoint(func(e *scenario.Endpoint) { e.Ready, e.Terminating = new(false), new(true) }), when: manual, with: with("endpoints.addresses=2+1+0"),
			needs: needs(spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed),
		},
	}},
	{"endpoints.nodeName", []circumstance{
		{name: "set"},
		{name: "unset", when: manual, set: eachEndpoint(func(e *scenario.Endpoint) { e.Node = scenario.NoNode })},
	}},
	{"endpoints.hostname", []circumstance{{name: "none"}, {name: "set", when: manual, set: eachEndpoint(func(e *scenario.Endpoint) { e.Hostname = fmt.Sprint("host-", e.Pod) })}}},
	{"endpoints.hints", []circumstance{
		{name: "none"},
		{name: "zone", when: manual, with: with("spec.trafficDistribution=PreferClose"), set: eachEndpoint(func(e *scenario.Endpoint) { e.Zones = []int{e.Pod % scenario.Nodes} })},
		{name: "node", when: manual, with: with("spec.trafficDistribution=PreferSameNode"), set: eachEndpoint(func(e *scenario.Endpoint) {
			e.Zones, e.Nodes = []int{e.Pod % scenario.Nodes}, []int{e.Pod % scenario.Nodes}
		})},
	}},
	{"slices", []circumstance{
		{name: "one"},
		{name: "one-per-endpoint", set: func(d *draft) { d.split = true }, when: manual},
		{name: "like-the-controller", set: func(d *draft) { d.likeController = true }, when: manual},
		{
			name: "mirrored", set: func(d *draft) { d.Mirrored = true }, when: func(d *draft) bool { return manual(d) && mirrorable(d) },
			with: with("history=created with it"), needs: needs(spec.ProxySelectorlessEndpointsMirrored),
		},
	}},

	{"history", []circumstance{
		{name: "created with it"},
		{name: "updated to it"},
		{name: "recreated with it", needs: needs(spec.ProxyServiceRecreated)},
		{name: "recreated as it was", needs: needs(spec.ProxyServiceRecreated)},
		{name: "created after its EndpointSlices", when: manual},
		{name: "given a longer timeout", was: "timeoutSeconds=1", timed: true},
		{name: "updated in other fields"},
	}},
	updateOf("spec.type", "NodePort", "LoadBalancer", "spec.allocateLoadBalancerNodePorts=true"),
	updateOf("spec.ipFamilies", "primary", "both"),
	updateOf("spec.ports", "TCP", "three"),
	updateOf("spec.externalIPs", "none", "one"),
	updateOf("spec.loadBalancerSourceRanges", "none", "external-client"),
	updateOf("spec.allocateLoadBalancerNodePorts", "false", "true", oneIngress),
	updateOf("fields of other types", "none", "set"),
	updateOf("spec.internalTrafficPolicy", "Local", "Cluster"),
	updateOf("spec.externalTrafficPolicy", "Local", "Cluster"),
	updateOf("spec.sessionAffinity", "None", "ClientIP"),
	updateOf("timeoutSeconds", "default", "1800"),
	updateOf("spec.trafficDistribution", "none", "PreferClose"),
	updateOf("metadata.labels", "none", "set"),
	updateOf("endpoints.addresses", "0+2+2", "2+0+0"),
	updateOf("spec.selector", "two-labels", "two-pods"),
	updateOf("spec.publishNotReadyAddresses", "false", "true"),
}

func severalIngresses(name, families string, numbers ...int) circumstance {
	return circumstance{name: name, set: ingress(numbers...), with: with(asLoadBalancer, families), when: func(d *draft) bool {
		return !slices.ContainsFunc(d.External, func(n int) bool { return slices.Contains(numbers, n) })
	}}
}

// severalRanges lists a number of source ranges, of which only the last lets the clients in.
func severalRanges(count int) circumstance {
	return circumstance{name: fmt.Sprint(count), with: with(oneIngress, primaryFamily), needs: needs(spec.ProxyLoadBalancerSourceRangesZero), set: func(d *draft) {
		for i := 1; i < count; i++ {
			d.Sources = append(d.Sources, scenario.Unused(i))
		}
		d.Sources = append(d.Sources, scenario.Everybody)
	}}
}

// ignoredTarget sets a targetPort that differs from the port of the EndpointSlices, which alone counts without a selector.
func ignoredTarget(number int32) circumstance {
	return circumstance{name: fmt.Sprint(number), set: eachPort(func(p *scenario.Port) { p.Target = number }), when: manual, needs: needs(spec.ProxyTargetPortNumber)}
}

// ports gives a Service a TCP port for each T, and a UDP port for each U.
func ports(protocols string) func(*draft) {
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

func portNumber(number int32) circumstance {
	return circumstance{name: fmt.Sprint(number), set: eachPort(func(p *scenario.Port) {
		if p.Number == defaultPort {
			p.Number = number
		}
	})}
}

func timeout(seconds int32) circumstance {
	return circumstance{name: fmt.Sprint(seconds), set: func(d *draft) { d.AffinityTimeout = seconds }, with: with(clientIP), needs: needs(spec.ProxyAffinityTimeout), timed: seconds < 60}
}

func distribution(name string, requirement spec.ID) circumstance {
	return circumstance{name: name, set: func(d *draft) { d.Distribution = name }, needs: needs(requirement)}
}

func selector(s scenario.Selector) func(*draft) { return func(d *draft) { d.Selector = s } }

func eachEndpoint(edit func(*scenario.Endpoint)) func(*draft) {
	return func(d *draft) {
		earlier := d.hint
		d.hint = func(e *scenario.Endpoint, node int) {
			if earlier != nil {
				earlier(e, node)
			}
			edit(e)
		}
	}
}

// extraEndpoint lists another pod, before the ready ones.
func extraEndpoint(name string, pod int, like scenario.Endpoint, requirement spec.ID) circumstance {
	like.Pod = pod
	return circumstance{name: name, when: manual, with: with("endpoints.addresses=2+1+0"), needs: needs(requirement), set: func(d *draft) {
		d.pods = append([]int{pod}, d.pods...)
		eachEndpoint(func(e *scenario.Endpoint) {
			if e.Pod == pod {
				*e = like
			}
		})(d)
	}}
}
