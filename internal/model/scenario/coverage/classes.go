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

// longListLength is the number of entries in a "long" list. Code that handles both two entries and this many usually handles any number.
const longListLength = scenario.Externals

// Class is a hand-written scenario for a class of inputs that Dimensions does not cover, such as long lists or coinciding port numbers.
type Class struct {
	Name string
	// Needs lists requirements. The scenario runs only against an implementation to which all of them apply.
	Needs []spec.ID
	// states holds one function per state. Each modifies the default Service, which has a TCP port, a UDP port and three endpoints.
	states []func(*draft)
	// addressKind is the kind of Service address to probe. Each address of that kind is probed on each port.
	addressKind scenario.To
}

// listContentsByState holds the successive contents of a list field under test. Entries are inserted and removed in the middle, at the front
// and at the end, with no other change that could hide a missed update. Finally all entries are replaced.
var listContentsByState = [][]int{{0, 2}, {0, 1, 3, 2}, {2}, {2, 0, 3, 1}, {2}, {3, 1, 0, 2}, {3, 2}, {1}}

// These entries of listContentsByState get the values that affect traffic, such as the source ranges that allow a client. Every step adds or removes
// toggledEntry, and only the last step removes lastingEntry.
const toggledEntry, lastingEntry = 1, 2

// listStates returns one state function for each element of listContentsByState, which passes that element to the callback.
func listStates(set func(d *draft, entries []int)) (states []func(*draft)) {
	for _, entries := range listContentsByState {
		states = append(states, func(d *draft) { set(d, entries) })
	}
	return states
}

func singleState(set func(*draft)) []func(*draft) { return []func(*draft){set} }

// ExternalIPLists tests spec.externalIPs with one, two and four entries, over both TCP and UDP.
var ExternalIPLists = []Class{
	{"spec.externalIPs", requirements(spec.ProxyExternalIPReachable), listStates(func(d *draft, entries []int) { d.External = entries }), scenario.ToExternal},
}

// Lists test the list fields other than spec.externalIPs with one, two and four entries, over both TCP and UDP.
var Lists = []Class{
	{"status.loadBalancer.ingress", requirements(spec.ProxyLoadBalancerReachable), listStates(func(d *draft, entries []int) {
		d.Type = corev1.ServiceTypeLoadBalancer
		addIngresses(entries...)(d)
	}), scenario.ToIngress},
	{"spec.loadBalancerSourceRanges", requirements(spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerSourceRanges), listStates(func(d *draft, entries []int) {
		makeLoadBalancer(d)
		for _, n := range entries {
			d.Sources = append(d.Sources, cmp.Or(map[int]scenario.Source{toggledEntry: scenario.FirstExternal, lastingEntry: scenario.FirstPod}[n], scenario.Unused(n)))
		}
	}), scenario.ToIngress},
	{"spec.ports", requirements(spec.ProxyPortsIndependent), listStates(setListedPorts), scenario.ToClusterIP},
	{"spec.ports.nodePort", requirements(spec.ProxyNodePortReachable), listStates(func(d *draft, entries []int) {
		d.Type = corev1.ServiceTypeNodePort
		setListedPorts(d, entries)
	}), scenario.ToNodePort},
	{"endpoints", requirements(spec.ProxyUnreadyEndpointAvoided), listStates(setListedEndpoints), scenario.ToClusterIP},
	{"EndpointSlices", requirements(spec.ProxyEndpointSlicesJoined, spec.ProxyUnreadyEndpointAvoided), listStates(func(d *draft, entries []int) {
		d.slicePerEndpoint = true
		setListedEndpoints(d, entries)
	}), scenario.ToClusterIP},
}

// setListedPorts adds a TCP and a UDP port per entry, which the EndpointSlice lists in reverse. Only the ports of toggledEntry target SecondBackendPort.
func setListedPorts(d *draft, entries []int) {
	d.Ports, d.slicePorts = nil, nil
	for _, n := range entries {
		for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
			port := scenario.SlicePort{Name: new(fmt.Sprint(strings.ToLower(string(protocol)), "-", n)), Protocol: protocol, Number: scenario.BackendPort}
			if n == toggledEntry {
				port.Number = scenario.SecondBackendPort
			}
			d.Ports = append(d.Ports, scenario.Port{Name: *port.Name, Protocol: protocol, Number: specialPortNumbers[n]})
			d.slicePorts = slices.Insert(d.slicePorts, 0, port)
		}
	}
}

// setListedEndpoints gives the Service an endpoint for each entry. Entry 3, which comes first in two states, is unready.
func setListedEndpoints(d *draft, entries []int) {
	const unready = 3
	d.pods = entries
	d.editEndpoint = func(e *scenario.Endpoint, _ int) { e.Ready, e.Serving = new(e.Pod != unready), new(e.Pod != unready) }
}

// Oddities are edge cases: port numbers that coincide, alternative spellings, and fields that have no effect.
var Oddities = []Class{
	{"port equals the endpoints' port", nil, singleState(editEachPort(func(p *scenario.Port) { p.Number = scenario.BackendPort })), scenario.ToClusterIP},
	{"each port equals the endpoints' port of the other", requirements(spec.ProxyPortsIndependent), singleState(func(d *draft) {
		d.Ports[0].Number, d.Ports[1].Number = scenario.SecondBackendPort, scenario.BackendPort
		d.Ports[1].Protocol, d.slicePorts[1].Protocol, d.slicePorts[1].Number = corev1.ProtocolTCP, corev1.ProtocolTCP, scenario.SecondBackendPort
	}), scenario.ToClusterIP},
	{"port equals nodePort, on the cluster IP", requirements(spec.ProxyNodePortReachable), singleState(setPortToNodePort), scenario.ToClusterIP},
	{"port equals nodePort, for TCP and UDP", requirements(spec.ProxyNodePortReachable), singleState(setPortToNodePort), scenario.ToNodePort},
	{"PreferSameZone", requirements(spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionSameNode), singleState(func(d *draft) { // PreferSameZone needs the Kubernetes release that added PreferSameNode
		d.Distribution = corev1.ServiceTrafficDistributionPreferSameZone
		d.editEndpoint = func(e *scenario.Endpoint, node int) { e.Zones = []int{node} }
	}), scenario.ToClusterIP},
	{"fields of other types, on ClusterIP", nil, singleState(func(d *draft) { d.Leftovers = true }), scenario.ToClusterIP},
	{"fields of other types, on NodePort", requirements(spec.ProxyNodePortReachable), singleState(func(d *draft) {
		d.Type, d.Leftovers = corev1.ServiceTypeNodePort, true
	}), scenario.ToNodePort},
}

func setPortToNodePort(d *draft) {
	d.Type = corev1.ServiceTypeNodePort
	editEachPort(func(p *scenario.Port) { p.Number, p.NodePort, p.SameAsNodePort = 0, 1, true })(d)
}

// Recreations are Services to delete and recreate several times.
var Recreations = []Class{
	{"selector", requirements(spec.ProxySelectorAllLabels), singleState(func(d *draft) { d.Selector = scenario.FrontHalf }), scenario.ToClusterIP},
	{"session affinity", requirements(spec.ProxyAffinityClientIP), singleState(func(d *draft) { d.Affinity = true }), scenario.ToClusterIP},
	{"selector and node ports", requirements(spec.ProxySelectorAllLabels, spec.ProxyNodePortReachable), singleState(func(d *draft) {
		d.Selector, d.Type = scenario.FrontHalf, corev1.ServiceTypeNodePort
	}), scenario.ToNodePort},
	{"no selector", nil, singleState(func(*draft) {}), scenario.ToClusterIP},
}

// Intruders are Services to create while other traffic is running. Most make nodes intercept more than a cluster IP, and so may disturb that traffic.
var Intruders = []Class{
	{"cluster IP", nil, singleState(func(*draft) {}), scenario.ToClusterIP},
	{"node ports", requirements(spec.ProxyNodePortReachable), singleState(func(d *draft) { d.Type = corev1.ServiceTypeNodePort }), scenario.ToNodePort},
	{"node ports of the secondary family", requirements(spec.ProxyNodePortReachable, spec.ProxyDualStackAddresses), singleState(func(d *draft) {
		d.Type, d.Families = corev1.ServiceTypeNodePort, "6"
	}), scenario.ToNodePort},
	{"external IP", requirements(spec.ProxyExternalIPReachable), singleState(setExternalIPs(0)), scenario.ToExternal},
	{"load balancer", requirements(spec.ProxyLoadBalancerReachable), singleState(makeLoadBalancer), scenario.ToIngress},
	{"load balancer with the Local policy", requirements(spec.ProxyLoadBalancerReachable, spec.ProxyExternalLocalNodeEndpoints), singleState(func(d *draft) {
		d.ExternalLocal = true
		makeLoadBalancer(d)
	}), scenario.ToIngress},
}

func makeLoadBalancer(d *draft) {
	d.Type, d.Ingress = corev1.ServiceTypeLoadBalancer, []scenario.Ingress{{}}
}

// Scenario returns the scenario that tests the class. After each update, it also probes the Service's previous addresses, to find stale ones.
func (c *Class) Scenario() (s scenario.Scenario) {
	for i, set := range c.states {
		d, _ := chosenValues{}.draft(nil)
		set(d)
		state := d.buildState(d.IPFamilies())
		state.Probes = c.buildProbes(&state, d)
		if i > 0 {
			for _, p := range s.States[i-1].Probes {
				if !p.Former { // probe the old address too; package oracle skips this probe if the Service still has that address
					p.Former = true
					state.Probes = append(state.Probes, p)
				}
			}
		}
		s.States = append(s.States, state)
	}
	return s
}

func (c *Class) buildProbes(state *scenario.State, d *draft) (all []scenario.Probe) {
	clients, addresses := []scenario.From{scenario.FromPod}, 1
	if c.addressKind == scenario.ToExternal || c.addressKind == scenario.ToIngress {
		clients, addresses = []scenario.From{scenario.FromOutside}, longListLength
	}
	if len(d.Sources) > 0 {
		clients = append(clients, scenario.FromPod)
	}
	// A few requests are enough, unless the class tests the choice among endpoints.
	p := scenario.Probe{To: c.addressKind, Family: d.IPFamilies()[0], Brief: d.editEndpoint == nil}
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

// WithExternalClient adds a probe from an external client for each in-cluster probe of an external IP. An implementation need not serve external IPs
// to in-cluster clients, so those probes alone might test nothing.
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

// BackendsChangingHands returns scenarios in which a Service loses its backend, and a second Service then gains that backend or a new one. A proxy
// that remembers each source port's backend, by IP or by a reusable ID, would send the client's next connection to the second Service.
func BackendsChangingHands() (scenarios []scenario.Scenario) {
	for _, gained := range []int{0, 3} {
		var s scenario.Scenario
		for i, listed := range [][2][]int{{{0}, {2}}, {{1}, {2}}, {{1}, {gained}}} {
			var state scenario.State
			for id, pods := range listed {
				d, _ := chosenValues{}.draft(nil)
				d.ID, d.sliceServiceID, d.pods = id, id, pods
				slice := d.buildSlices(4)[0]
				slice.ID += id
				state.Services, state.Slices = append(state.Services, d.Service), append(state.Slices, slice)
				for _, node := range []int{0, 2} {
					p := scenario.Probe{From: scenario.FromPod, Node: node, Service: id, To: scenario.ToClusterIP, Family: 4, Brief: true}
					addProbes(&state, p)
					p.SamePort = true
					if id == 0 && i != 1 { // skip the middle state: a connection there would overwrite the backend that the proxy remembers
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
