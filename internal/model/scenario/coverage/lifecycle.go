package coverage

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Step is a change to Service 0 after the states that a scenario was planned for.
type Step int

// The steps.
const (
	// Revert goes back to the objects before the last change. A second one makes that change again.
	Revert Step = iota
	// Delete deletes the Service, and Recreate creates it again in the next state.
	Delete
	Recreate
	// Replace deletes the Service and creates it again at once.
	Replace
	// ReplaceInPlace also requests the cluster IPs and node ports that it had.
	ReplaceInPlace
	// HandOver is Replace, and gives those addresses and one of the backends to another Service.
	HandOver
	// MoveFlows replaces all endpoints under open UDP sockets.
	MoveFlows
)

// successor is the ID of the Service that HandOver creates.
const successor = scenario.MaxServices - 1

// revertedProbes is the number of probes after Revert. They need all their requests, so they are few.
const revertedProbes = 2

// Lifecycle continues scenarios for one cluster.
type Lifecycle struct {
	Cluster *oracle.Cluster
	// CanSend reports whether the environment and the implementation support a probe with an outcome.
	CanSend func(scenario.Probe, *oracle.Outcome) bool
	// Inherit allows Services to request addresses that have just been released.
	Inherit bool
}

// Epilogue returns the steps to append to the row at index in a group. The rows of a batch share each wait, so the
// longest epilogue determines the time. Update groups spread the steps over the rows of their first batch.
func (g *Group) Epilogue(index int, r *Row) []Step {
	switch d, _ := r.values.draft(nil); {
	case d.Mirrored: // the controller deletes the Endpoints of a deleted Service at any time, even those that were written again
		return []Step{Delete}
	case g.Kind == Pairs:
		return []Step{Delete, Recreate, MoveFlows, HandOver}
	case g.Kind == Provisioned && index == 0:
		return []Step{Delete, Recreate}
	case g.Kind != Update || index >= GroupSize:
		return []Step{Delete}
	case index%2 == 0 && r.reversible():
		return []Step{Revert, Revert, Delete}
	case index%4 == 3:
		return []Step{Delete, Recreate, HandOver}
	}
	return []Step{Delete, Recreate}
}

// reversible reports whether an update can be undone.
func (r *Row) reversible() bool {
	for i := range Dimensions {
		if Dimensions[i].permanent && r.before[i] == 0 && r.values[i] != 0 {
			return false
		}
	}
	return true
}

// Extend appends a state for each step, and stops at one whose effect no probe could show. Scenarios with consecutive
// variants differ in their clients, nodes, protocols and order of deletion.
func (l *Lifecycle) Extend(s scenario.Scenario, variant int, steps ...Step) scenario.Scenario {
	s = scenario.Clone(s)
	updated := len(s.States) > 1
	for _, step := range steps {
		var next scenario.State
		switch step {
		case Revert:
			next = l.revert(s)
		case Delete:
			next = l.remove(s, variant, updated || slices.Contains(steps, Recreate))
		case Recreate:
			next = objectsOf(&s.States[len(s.States)-2])
			next.Probes = l.paths(&next, 0, variant)
		case Replace, ReplaceInPlace, HandOver:
			next = l.replace(s, variant, step)
		case MoveFlows:
			next = l.moveFlows(s, variant)
			if len(next.Probes) == 0 {
				continue
			}
		}
		if len(next.Probes) == 0 && step != Revert {
			break
		}
		next.Epilogue = true
		s.States = append(s.States, next)
	}
	return s
}

func last(s scenario.Scenario) *scenario.State { return &s.States[len(s.States)-1] }

func objectsOf(s *scenario.State) scenario.State {
	return scenario.Clone(scenario.State{Services: s.Services, Slices: s.Slices})
}

func addProbes(s *scenario.State, probes ...scenario.Probe) {
	for _, p := range probes {
		if !slices.Contains(s.Probes, p) {
			s.Probes = append(s.Probes, p)
		}
	}
}

// pathClients lists the clients that paths tries for each kind of address. paths uses the first list that has a usable
// client, and rotates among its members.
var pathClients = map[scenario.To][][]scenario.From{
	scenario.ToClusterIP: {{scenario.FromPod, scenario.FromPod, scenario.FromHost}},
	scenario.ToNodePort:  {{scenario.FromOutside, scenario.FromPod}},
	scenario.ToExternal:  {{scenario.FromOutside}, {scenario.FromPod}},
	scenario.ToIngress:   {{scenario.FromOutside, scenario.FromBalancer}, {scenario.FromPod}},
	scenario.ToHealth:    {{scenario.FromOutside}, {scenario.FromPod}},
}

// paths returns a brief probe for each kind of address and each IP family on which a Service answers.
func (l *Lifecycle) paths(state *scenario.State, id, variant int) (paths []scenario.Probe) {
	v := state.Service(id)
	for _, family := range v.IPFamilies() {
		for _, to := range destinations {
			for _, clients := range pathClients[to] {
				if all := l.answered(state, scenario.Probe{Service: id, To: to, Family: family, Brief: true}, clients); len(all) > 0 {
					// A stride of 7 has no factor in common with the numbers of clients, nodes and ports.
					paths = append(paths, all[7*(variant+len(paths))%len(all)])
					break
				}
			}
		}
	}
	return paths
}

// answered returns the variants of a probe, from the given clients, that must get an answer.
func (l *Lifecycle) answered(state *scenario.State, p scenario.Probe, clients []scenario.From) (all []scenario.Probe) {
	v := state.Service(p.Service)
	for p.Node = range scenario.Nodes {
		for _, p.From = range clients {
			for p.At = range scenario.Externals {
				if p.To == scenario.ToClusterIP && p.At > 0 {
					break
				}
				for p.Port = range v.Ports {
					if !state.Has(p) {
						continue
					}
					if out, ok := l.Cluster.Against(state, state, p); ok && (out.Backends != 0 || out.Health != 0) && l.CanSend(p, &out) {
						all = append(all, p)
					}
				}
			}
		}
	}
	return all
}

func (l *Lifecycle) revert(s scenario.Scenario) scenario.State {
	change := scenario.Scenario{States: []scenario.State{objectsOf(last(s)), objectsOf(&s.States[len(s.States)-2])}}
	from, next := &change.States[0], &change.States[1]
	for _, p := range s.States[1].Probes {
		for _, p.Former = range []bool{false, true} {
			if p.Flow || len(next.Probes) == revertedProbes || p.Former && !from.Has(p) || !p.Former && !next.Has(p) {
				continue
			}
			if out, ok := l.Cluster.Expect(change, 1, p); ok && l.CanSend(p, &out) && noticeable(change, p) {
				addProbes(next, p)
			}
		}
	}
	return *next
}

// remove deletes Service 0. Each path that must stop answering is first probed while it works. Most variants keep the
// EndpointSlices, because without endpoints even a proxy that missed the deletion forwards nothing.
func (l *Lifecycle) remove(s scenario.Scenario, variant int, keepSlices bool) scenario.State {
	before := last(s)
	next := objectsOf(before)
	next.Services = slices.DeleteFunc(next.Services, func(v scenario.Service) bool { return v.ID == 0 })
	if !keepSlices && variant%4 >= 2 {
		next.Slices = slices.DeleteFunc(next.Slices, func(l scenario.Slice) bool { return l.Service == 0 })
		next.SlicesFirst = variant%4 == 2
	}
	for _, p := range l.paths(before, 0, variant) {
		if p.To != scenario.ToHealth { // another check may get the port, and its answer would look the same
			addProbes(before, p)
			p.Former = true
			addProbes(&next, p)
		}
	}
	if before.Service(1) != nil && len(next.Probes) > 0 { // the neighbor keeps the addresses that it shared
		shared := slices.DeleteFunc(l.paths(before, 1, variant), func(p scenario.Probe) bool { return p.To != scenario.ToExternal && p.To != scenario.ToIngress })
		addProbes(before, shared...)
		addProbes(&next, shared...)
	}
	return next
}

func (l *Lifecycle) replace(s scenario.Scenario, variant int, step Step) scenario.State {
	before := last(s)
	next := objectsOf(before)
	next.Probes, next.SlicesFirst = l.paths(before, 0, variant), variant%2 == 1
	addProbes(before, next.Probes...)
	v := next.Service(0)
	v.Incarnation, v.Inherits = v.Incarnation+1, nil
	switch {
	case step == ReplaceInPlace && l.Inherit:
		v.Inherits = new(0)
	case step == HandOver && len(next.Probes) > 0 && !slices.ContainsFunc(next.Slices, func(l scenario.Slice) bool { return l.Service == successor }):
		l.addSuccessor(before, &next, variant)
	}
	return next
}

// addSuccessor adds a plain Service with the ports of Service 0. One client connects to both from the same source port.
func (l *Lifecycle) addSuccessor(before, next *scenario.State, variant int) {
	old := before.Service(0)
	d := draft{Service: scenario.Service{ID: successor, Families: old.Families}, sliceOwner: successor, pods: []int{variant % scenario.Nodes}, first: readyEndpoint()}
	if l.Inherit {
		d.Inherits = new(0)
	}
	if old.Type != "" && !old.NoBalancerPorts && !slices.ContainsFunc(old.Ports, func(p scenario.Port) bool { return p.NodePort != 0 }) {
		d.Type = corev1.ServiceTypeNodePort
	}
	for _, p := range old.Ports {
		d.Ports = append(d.Ports, scenario.Port{Name: p.Name, Protocol: p.Protocol, Number: p.Number})
		d.slicePorts = append(d.slicePorts, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: scenario.BackendPort})
	}
	next.Services = append([]scenario.Service{d.Service}, next.Services...) // create it first, before Service 0 can get its addresses back
	for _, family := range d.IPFamilies() {
		slice := d.slices(family)[0]
		slice.ID += 100
		next.Slices = append(next.Slices, slice)
	}
	addProbes(next, l.paths(next, successor, variant)...)
	template := scenario.Probe{To: scenario.ToClusterIP, Family: d.IPFamilies()[0], Brief: true, SamePort: true}
	for _, p := range l.answered(before, template, []scenario.From{scenario.FromPod}) {
		if l.Inherit && old.Ports[p.Port].Protocol == corev1.ProtocolTCP {
			fresh := p
			fresh.SamePort = false
			addProbes(before, fresh, p)
			fresh.Service, p.Service = successor, successor
			addProbes(next, fresh, p)
			break
		}
	}
}

// moveFlows gives Service 0 a single endpoint that it did not have, and opens UDP sockets before that.
func (l *Lifecycle) moveFlows(s scenario.Scenario, variant int) scenario.State {
	before := last(s)
	next := objectsOf(before)
	if next.Service(0).Selector != "" {
		return next
	}
	e := readyEndpoint()
	for slices.ContainsFunc(before.Slices, func(l scenario.Slice) bool {
		return l.Service == 0 && slices.ContainsFunc(l.Endpoints, func(old scenario.Endpoint) bool { return old.Pod == e.Pod })
	}) {
		e.Pod++
	}
	moved := map[int]bool{}
	for i := range next.Slices {
		if slice := &next.Slices[i]; slice.Service == 0 {
			slice.Endpoints = nil
			if !moved[slice.Family] {
				slice.Endpoints, moved[slice.Family] = []scenario.Endpoint{e}, true
			}
		}
	}
	for _, p := range l.paths(&next, 0, variant) {
		p.Port = slices.IndexFunc(next.Service(0).Ports, func(p scenario.Port) bool { return p.Protocol == corev1.ProtocolUDP })
		if p.Port < 0 || p.To == scenario.ToHealth {
			continue
		}
		flow := p
		flow.Flow, flow.Unconnected = true, (variant+len(next.Probes)/2)%2 == 1
		change := scenario.Scenario{States: []scenario.State{objectsOf(before), next}}
		change.States[0].Probes = []scenario.Probe{flow}
		if out, ok := l.Cluster.Expect(change, 1, flow); ok && l.CanSend(flow, &out) {
			addProbes(before, p, flow) // a fresh socket shows when the node is ready for the flow
			addProbes(&next, p, flow)
		}
	}
	return next
}

// WithTimeout gives the Services of a scenario that have session affinity a timeout that outlasts it. Consecutive
// variants get the default, the maximum, and a number that does not fit into 16 bits.
func WithTimeout(s scenario.Scenario, variant int) scenario.Scenario {
	s = scenario.Clone(s)
	for _, state := range s.States {
		for i := range state.Services {
			if state.Services[i].Affinity {
				state.Services[i].AffinityTimeout = []int32{0, 86400, wrappingTimeout}[variant%3]
			}
		}
	}
	return s
}

// Expiring returns the pairwise rows that have session affinity, with the shortest timeout. Each keeps its probes that
// can show the expiry, and gains one for each port on each kind of address.
func (l *Lifecycle) Expiring(supported func(needs []spec.ID) bool) (scenarios []scenario.Scenario, err error) {
	for _, g := range Plan() {
		if g.Kind != Pairs {
			continue
		}
		rows, err := g.Rows()
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			if s, ok := r.Scenario(supported); ok && last(s).Service(0).Affinity && l.expire(last(s)) {
				scenarios = append(scenarios, scenario.Scenario{States: []scenario.State{*last(s)}})
			}
		}
	}
	return scenarios, nil
}

func (l *Lifecycle) expire(state *scenario.State) bool {
	state.Service(0).AffinityTimeout = scenario.ShortTimeout
	// A client needs another backend to move to, and using one whose ready condition is unset is only a SHOULD.
	for _, slice := range state.Slices {
		for i := range slice.Endpoints {
			if e := &slice.Endpoints[i]; e.Ready == nil {
				e.Ready = new(true)
			}
		}
	}
	planned, candidates, seen := len(state.Probes), slices.Concat(state.Probes, probesOf(state, false)), map[scenario.Probe]bool{}
	state.Probes = nil
	for i, p := range candidates {
		kind := scenario.Probe{To: p.To, Port: p.Port}
		if out, ok := l.Cluster.Against(state, state, p); ok && out.Expires && l.CanSend(p, &out) && (i < planned || !seen[kind]) {
			p.Brief, seen[kind] = true, true
			addProbes(state, p)
		}
	}
	return len(state.Probes) > 0
}
