package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// many is the length of a long list. Code that handles both two entries and this many rarely has another limit.
const many = scenario.Externals

// Class is a scenario for a class of input values that Dimensions does not cover.
type Class struct {
	Name string
	// Needs are the requirements that must apply to an implementation for it to get the scenario.
	Needs []spec.ID
	// states has a function for each state, which changes a Service with a TCP and a UDP port and three endpoints.
	states []func(*draft)
	// to is the kind of address to probe. Each address of that kind is probed on each port.
	to scenario.To
}

// listEntries are the states of every list. Several entries are inserted and removed in the middle, at the front and at the end,
// with no other change that could hide a missed one. Then all are replaced.
var listEntries = [][]int{{0, 2}, {0, 1, 3, 2}, {2}, {2, 0, 3, 1}, {2}, {3, 1, 0, 2}, {3, 2}, {1}}

// For lists in which not every entry has a visible effect, these two entries have one. Every edit of listEntries adds or removes
// decisive, and only the last removes lasting.
const decisive, lasting = 1, 2

// list returns a state for each of listEntries.
func list(set func(d *draft, entries []int)) (states []func(*draft)) {
	for _, entries := range listEntries {
		states = append(states, func(d *draft) { set(d, entries) })
	}
	return states
}

func only(set func(*draft)) []func(*draft) { return []func(*draft){set} }

// ExternalIPLists are like Lists, for external IPs.
var ExternalIPLists = []Class{
	{"spec.externalIPs", needs(spec.ProxyExternalIPReachable), list(func(d *draft, entries []int) { d.External = entries }), scenario.ToExternal},
}

// Lists give each list field one, two and many entries, each with TCP and UDP.
var Lists = []Class{
	{"status.loadBalancer.ingress", needs(spec.ProxyLoadBalancerReachable), list(func(d *draft, entries []int) {
		d.Type = corev1.ServiceTypeLoadBalancer
		ingress(entries...)(d)
	}), scenario.ToIngress},
	{"spec.loadBalancerSourceRanges", needs(spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerSourceRanges), list(func(d *draft, entries []int) {
		balancer(d)
		for _, n := range entries {
			d.Sources = append(d.Sources, cmp.Or(map[int]scenario.Source{decisive: scenario.FirstExternal, lasting: scenario.FirstPod}[n], scenario.Unused(n)))
		}
	}), scenario.ToIngress},
	{"spec.ports", needs(spec.ProxyPortsIndependent), list(manyPorts), scenario.ToClusterIP},
	{"spec.ports.nodePort", needs(spec.ProxyNodePortReachable), list(func(d *draft, entries []int) {
		d.Type = corev1.ServiceTypeNodePort
		manyPorts(d, entries)
	}), scenario.ToNodePort},
	{"endpoints", needs(spec.ProxyUnreadyEndpointAvoided), list(manyEndpoints), scenario.ToClusterIP},
	{"EndpointSlices", needs(spec.ProxyEndpointSlicesJoined, spec.ProxyUnreadyEndpointAvoided), list(func(d *draft, entries []int) {
		d.split = true
		manyEndpoints(d, entries)
	}), scenario.ToClusterIP},
}

// manyPorts adds a TCP and a UDP port for each entry. The EndpointSlice lists them in reverse order, and only the ports
// of the decisive entry target SecondBackendPort.
func manyPorts(d *draft, entries []int) {
	d.Ports, d.slicePorts = nil, nil
	for _, n := range entries {
		for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
			port := scenario.SlicePort{Name: new(fmt.Sprint(strings.ToLower(string(protocol)), "-", n)), Protocol: protocol, Number: scenario.BackendPort}
			if n == decisive {
				port.Number = scenario.SecondBackendPort
			}
			d.Ports = append(d.Ports, scenario.Port{Name: *port.Name, Protocol: protocol, Number: literalPorts[n]})
			d.slicePorts = slices.Insert(d.slicePorts, 0, port)
		}
	}
}

// manyEndpoints leaves one endpoint unready, which comes first in some states.
func manyEndpoints(d *draft, entries []int) {
	const unready = 3
	d.pods = entries
	d.hint = func(e *scenario.Endpoint, _ int) { e.Ready, e.Serving = new(e.Pod != unready), new(e.Pod != unready) }
}

// Oddities are edge cases: port numbers that coincide, alternative spellings, and fields that have no effect.
var Oddities = []Class{
	{"port equals the endpoints' port", nil, only(eachPort(func(p *scenario.Port) { p.Number = scenario.BackendPort })), scenario.ToClusterIP},
	{"each port equals the endpoints' port of the other", needs(spec.ProxyPortsIndependent), only(func(d *draft) {
		d.Ports[0].Number, d.Ports[1].Number = scenario.SecondBackendPort, scenario.BackendPort
		d.Ports[1].Protocol, d.slicePorts[1].Protocol, d.slicePorts[1].Number = corev1.ProtocolTCP, corev1.ProtocolTCP, scenario.SecondBackendPort
	}), scenario.ToClusterIP},
	{"port equals nodePort, on the cluster IP", needs(spec.ProxyNodePortReachable), only(portIsNodePort), scenario.ToClusterIP},
	{"port equals nodePort, for TCP and UDP", needs(spec.ProxyNodePortReachable), only(portIsNodePort), scenario.ToNodePort},
	{"PreferSameZone", needs(spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionSameNode), only(func(d *draft) { // added in the same release as PreferSameNode
		d.Distribution = corev1.ServiceTrafficDistributionPreferSameZone
		d.hint = func(e *scenario.Endpoint, node int) { e.Zones = []int{node} }
	}), scenario.ToClusterIP},
	{"fields of other types, on ClusterIP", nil, only(func(d *draft) { d.Leftovers = true }), scenario.ToClusterIP},
	{"fields of other types, on NodePort", needs(spec.ProxyNodePortReachable), only(func(d *draft) {
		d.Type, d.Leftovers = corev1.ServiceTypeNodePort, true
	}), scenario.ToNodePort},
}

func portIsNodePort(d *draft) {
	d.Type = corev1.ServiceTypeNodePort
	eachPort(func(p *scenario.Port) { p.Number, p.NodePort, p.SameAsNodePort = 0, 1, true })(d)
}

// Recreations are Services to delete and recreate several times.
var Recreations = []Class{
	{"selector", needs(spec.ProxySelectorAllLabels), only(func(d *draft) { d.Selector = scenario.FrontHalf }), scenario.ToClusterIP},
	{"session affinity", needs(spec.ProxyAffinityClientIP), only(func(d *draft) { d.Affinity = true }), scenario.ToClusterIP},
	{"selector and node ports", needs(spec.ProxySelectorAllLabels, spec.ProxyNodePortReachable), only(func(d *draft) {
		d.Selector, d.Type = scenario.FrontHalf, corev1.ServiceTypeNodePort
	}), scenario.ToNodePort},
	{"no selector", nil, only(func(*draft) {}), scenario.ToClusterIP},
}

// Intruders are the Services that are most likely to disturb other traffic, because nodes handle more than their cluster IPs.
var Intruders = []Class{
	{"cluster IP", nil, only(func(*draft) {}), scenario.ToClusterIP},
	{"node ports", needs(spec.ProxyNodePortReachable), only(func(d *draft) { d.Type = corev1.ServiceTypeNodePort }), scenario.ToNodePort},
	{"node ports of the secondary family", needs(spec.ProxyNodePortReachable, spec.ProxyDualStackAddresses), only(func(d *draft) {
		d.Type, d.Families = corev1.ServiceTypeNodePort, "6"
	}), scenario.ToNodePort},
	{"external IP", needs(spec.ProxyExternalIPReachable), only(externalIPs(0)), scenario.ToExternal},
	{"load balancer", needs(spec.ProxyLoadBalancerReachable), only(balancer), scenario.ToIngress},
	{"load balancer with the Local policy", needs(spec.ProxyLoadBalancerReachable, spec.ProxyExternalLocalNodeEndpoints), only(func(d *draft) {
		d.ExternalLocal = true
		balancer(d)
	}), scenario.ToIngress},
}

func balancer(d *draft) { d.Type, d.Ingress = corev1.ServiceTypeLoadBalancer, []scenario.Ingress{{}} }

// Scenario builds the scenario of the class. It also probes addresses that a state has just removed.
func (c *Class) Scenario() (s scenario.Scenario) {
	for i, set := range c.states {
		d, _ := assignment{}.draft(nil)
		set(d)
		state := d.state(d.IPFamilies())
		state.Probes = c.probes(&state, d)
		if i > 0 {
			for _, p := range s.States[i-1].Probes {
				if !p.Former { // the oracle skips these probes for addresses that still exist
					p.Former = true
					state.Probes = append(state.Probes, p)
				}
			}
		}
		s.States = append(s.States, state)
	}
	return s
}

func (c *Class) probes(state *scenario.State, d *draft) (all []scenario.Probe) {
	clients, addresses := []scenario.From{scenario.FromPod}, 1
	if c.to == scenario.ToExternal || c.to == scenario.ToIngress {
		clients, addresses = []scenario.From{scenario.FromOutside}, many
	}
	if len(d.Sources) > 0 {
		clients = append(clients, scenario.FromPod)
	}
	// A few requests are enough, unless the class tests the choice among endpoints.
	p := scenario.Probe{To: c.to, Family: d.IPFamilies()[0], Brief: d.hint == nil}
	for _, p.From = range clients {
		for p.At = range addresses {
			for p.Port = range d.Ports {
				if state.Has(p) {
					all = append(all, p)
				}
			}
		}
	}
	return all
}

// WithSamePort repeats each TCP probe of a scenario from a fixed source port.
func WithSamePort(s scenario.Scenario) scenario.Scenario {
	s = scenario.Clone(s)
	for i := range s.States {
		state := &s.States[i]
		for _, p := range state.Probes {
			p.SamePort = true
			if !p.Former && state.Service(p.Service).Ports[p.Port].Protocol == corev1.ProtocolTCP {
				addProbes(state, p)
			}
		}
	}
	return s
}

// WithExternalClient repeats from outside each probe that goes to an external IP from inside the cluster. An implementation
// need not serve that path, and the probe would then test nothing.
func WithExternalClient(s scenario.Scenario) scenario.Scenario {
	s = scenario.Clone(s)
	for i := range s.States {
		state := &s.States[i]
		for _, p := range state.Probes {
			if p.To == scenario.ToExternal && !p.From.External() && !p.Flow {
				p.From = scenario.FromOutside
				addProbes(state, p)
			}
		}
	}
	return s
}

// BackendsChangingHands returns scenarios in which a Service loses its backend, and another Service then gains that one
// or a new one. A proxy that remembers the backend of a source port, by its address or by a number that it reuses,
// sends the next connection to the other Service.
func BackendsChangingHands() (scenarios []scenario.Scenario) {
	for _, gained := range []int{0, 3} {
		var s scenario.Scenario
		for i, listed := range [][2][]int{{{0}, {2}}, {{1}, {2}}, {{1}, {gained}}} {
			var state scenario.State
			for id, pods := range listed {
				d, _ := assignment{}.draft(nil)
				d.ID, d.sliceOwner, d.pods = id, id, pods
				slice := d.slices(4)[0]
				slice.ID += id
				state.Services, state.Slices = append(state.Services, d.Service), append(state.Slices, slice)
				for _, node := range []int{0, 2} {
					p := scenario.Probe{From: scenario.FromPod, Node: node, Service: id, To: scenario.ToClusterIP, Family: 4, Brief: true}
					addProbes(&state, p)
					p.SamePort = true
					if id == 0 && i != 1 { // a connection in between would replace what the proxy remembers
						addProbes(&state, p)
					}
				}
			}
			s.States = append(s.States, state)
		}
		scenarios = append(scenarios, s)
	}
	return scenarios
}
