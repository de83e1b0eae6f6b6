package coverage

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Step is a change to Service 0, such as its deletion, that Lifecycle.Extend appends to a scenario.
type Step int

// The steps that Lifecycle.Extend can append.
const (
	// Revert undoes the last change. A second Revert therefore makes that change again.
	Revert Step = iota
	// Delete deletes the Service, and Recreate creates it again in the next state.
	Delete
	Recreate
	// Replace deletes the Service and creates it again at once.
	Replace
	// ReplaceInPlace is like Replace, but the new Service requests the old cluster IPs and node ports.
	ReplaceInPlace
	// HandOver is like Replace, but also creates another Service with the same ports and, if Lifecycle.Inherit is set, the old Service's addresses.
	HandOver
	// MoveFlows replaces all endpoints while clients keep UDP sockets open.
	MoveFlows
)

// successorID is the ID of the Service that takes over the addresses in a HandOver step.
const successorID = scenario.MaxServices - 1

// maxRevertProbes limits the probes that are sent after an update is undone. It is low because each of those probes needs many requests.
const maxRevertProbes = 2

// Lifecycle extends scenarios with further steps, such as deleting and recreating a Service, and chooses probes that suit one cluster.
type Lifecycle struct {
	Cluster *oracle.Cluster
	// CanSend reports whether the test environment can send the probe, and the implementation supports its expected outcome.
	CanSend func(scenario.Probe, *oracle.Outcome) bool
	// Inherit allows Services to request addresses that have just been released.
	Inherit bool
}

// Epilogue returns the steps, such as a deletion, to append to the scenario of r, the group's row at index. Rows run in batches, and a batch takes as long
// as its longest scenario. To save time, only the first batch (GroupSize rows) of an Update group gets more than a Delete, with steps that vary by row.
func (g *Group) Epilogue(index int, r *Row) []Step {
	switch d, _ := r.values.draft(nil); {
	case d.Mirrored: // never recreate: the controller may delete the old Service's Endpoints late, even after they are rewritten
		return []Step{Delete}
	case g.Kind == Pairs:
		return []Step{Delete, Recreate, MoveFlows, HandOver}
	case g.Kind == Provisioned && index == 0:
		return []Step{Delete, Recreate}
	case g.Kind != Update || index >= GroupSize:
		return []Step{Delete}
	case index%2 == 0 && r.isReversible():
		return []Step{Revert, Revert, Delete}
	case index%4 == 3:
		return []Step{Delete, Recreate, HandOver}
	}
	return []Step{Delete, Recreate}
}

// isReversible reports whether an update can be undone.
func (r *Row) isReversible() bool {
	for i := range Dimensions {
		if Dimensions[i].isIrreversible && r.before[i] == 0 && r.values[i] != 0 {
			return false
		}
	}
	return true
}

// Extend returns s with one more state for each step. It stops at a step that no probe could observe, but skips such a MoveFlows and keeps such a Revert.
// Consecutive variant numbers select different clients, nodes, protocols and orders of deletion.
func (l *Lifecycle) Extend(s scenario.Scenario, variant int, steps ...Step) scenario.Scenario {
	s = scenario.Clone(s)
	updated := len(s.States) > 1
	for _, step := range steps {
		var next scenario.State
		switch step {
		case Revert:
			next = l.stateAfterRevert(s)
		case Delete:
			next = l.stateAfterDelete(s, variant, updated || slices.Contains(steps, Recreate))
		case Recreate:
			next = cloneObjects(&s.States[len(s.States)-2])
			next.Probes = l.probePerAddressKind(&next, 0, variant)
		case Replace, ReplaceInPlace, HandOver:
			next = l.stateAfterReplace(s, variant, step)
		case MoveFlows:
			next = l.stateAfterMoveFlows(s, variant)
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

func lastState(s scenario.Scenario) *scenario.State { return &s.States[len(s.States)-1] }

func cloneObjects(s *scenario.State) scenario.State {
	return scenario.Clone(scenario.State{Services: s.Services, Slices: s.Slices})
}

func addProbes(s *scenario.State, probes ...scenario.Probe) {
	for _, p := range probes {
		if !slices.Contains(s.Probes, p) {
			s.Probes = append(s.Probes, p)
		}
	}
}

// clientsByAddressKind lists groups of clients for each kind of address. probePerAddressKind rotates through the first group that has a usable client.
var clientsByAddressKind = map[scenario.To][][]scenario.From{
	scenario.ToClusterIP: {{scenario.FromPod, scenario.FromPod, scenario.FromHost}},
	scenario.ToNodePort:  {{scenario.FromOutside, scenario.FromPod}},
	scenario.ToExternal:  {{scenario.FromOutside}, {scenario.FromPod}},
	scenario.ToIngress:   {{scenario.FromOutside, scenario.FromBalancer}, {scenario.FromPod}},
	scenario.ToHealth:    {{scenario.FromOutside}, {scenario.FromPod}},
}

// probePerAddressKind returns one Brief probe for each kind of address and IP family on which Service id must respond.
func (l *Lifecycle) probePerAddressKind(state *scenario.State, id, variant int) (paths []scenario.Probe) {
	v := state.Service(id)
	for _, family := range v.IPFamilies() {
		for _, to := range destinationKinds {
			for _, clients := range clientsByAddressKind[to] {
				if all := l.answeredProbeVariants(state, scenario.Probe{Service: id, To: to, Family: family, Brief: true}, clients); len(all) > 0 {
					// Step through the variants by 7, which has no factor in common with the numbers of clients, nodes and ports, so that all of them vary.
					paths = append(paths, all[7*(variant+len(paths))%len(all)])
					break
				}
			}
		}
	}
	return paths
}

// answeredProbeVariants returns copies of p for every combination of node, given client, address and port that must get a response.
func (l *Lifecycle) answeredProbeVariants(state *scenario.State, p scenario.Probe, clients []scenario.From) (all []scenario.Probe) {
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

func (l *Lifecycle) stateAfterRevert(s scenario.Scenario) scenario.State {
	change := scenario.Scenario{States: []scenario.State{cloneObjects(lastState(s)), cloneObjects(&s.States[len(s.States)-2])}}
	from, next := &change.States[0], &change.States[1]
	for _, p := range s.States[1].Probes {
		for _, p.Former = range []bool{false, true} {
			if p.Flow || len(next.Probes) == maxRevertProbes || p.Former && !from.Has(p) || !p.Former && !next.Has(p) {
				continue
			}
			if out, ok := l.Cluster.Expect(change, 1, p); ok && l.CanSend(p, &out) && detectsMissedUpdate(change, p) {
				addProbes(next, p)
			}
		}
	}
	return *next
}

// stateAfterDelete returns a state without Service 0, and adds probes to the previous state to show that each address worked before. The EndpointSlices
// stay if keepSlices is true, and else in half of the variants, because without endpoints even a proxy that missed the deletion forwards nothing.
func (l *Lifecycle) stateAfterDelete(s scenario.Scenario, variant int, keepSlices bool) scenario.State {
	before := lastState(s)
	next := cloneObjects(before)
	next.Services = slices.DeleteFunc(next.Services, func(v scenario.Service) bool { return v.ID == 0 })
	if !keepSlices && variant%4 >= 2 {
		next.Slices = slices.DeleteFunc(next.Slices, func(l scenario.Slice) bool { return l.Service == 0 })
		next.SlicesFirst = variant%4 == 2
	}
	for _, p := range l.probePerAddressKind(before, 0, variant) {
		if p.To != scenario.ToHealth { // skip the health check port: another check's Service could reuse it and give the same response
			addProbes(before, p)
			p.Former = true
			addProbes(&next, p)
		}
	}
	if before.Service(1) != nil && len(next.Probes) > 0 { // a second Service shared the external addresses, and must still be reachable on them
		shared := slices.DeleteFunc(l.probePerAddressKind(before, 1, variant), func(p scenario.Probe) bool { return p.To != scenario.ToExternal && p.To != scenario.ToIngress })
		addProbes(before, shared...)
		addProbes(&next, shared...)
	}
	return next
}

func (l *Lifecycle) stateAfterReplace(s scenario.Scenario, variant int, step Step) scenario.State {
	before := lastState(s)
	next := cloneObjects(before)
	next.Probes, next.SlicesFirst = l.probePerAddressKind(before, 0, variant), variant%2 == 1
	addProbes(before, next.Probes...)
	v := next.Service(0)
	v.Incarnation, v.Inherits = v.Incarnation+1, nil
	switch {
	case step == ReplaceInPlace && l.Inherit:
		v.Inherits = new(0)
	case step == HandOver && len(next.Probes) > 0 && !slices.ContainsFunc(next.Slices, func(l scenario.Slice) bool { return l.Service == successorID }):
		l.addSuccessor(before, &next, variant)
	}
	return next
}

// addSuccessor adds to next a Service with the ports of Service 0. If it also inherits the cluster IP, one TCP client reuses its source port for both.
func (l *Lifecycle) addSuccessor(before, next *scenario.State, variant int) {
	old := before.Service(0)
	d := draft{Service: scenario.Service{ID: successorID, Families: old.Families}, sliceServiceID: successorID, pods: []int{variant % scenario.Nodes}, node0Endpoint: readyEndpoint()}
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
	next.Services = append([]scenario.Service{d.Service}, next.Services...) // create the successor first, so that Service 0 cannot get its old addresses back
	for _, family := range d.IPFamilies() {
		slice := d.buildSlices(family)[0]
		slice.ID += 100
		next.Slices = append(next.Slices, slice)
	}
	addProbes(next, l.probePerAddressKind(next, successorID, variant)...)
	template := scenario.Probe{To: scenario.ToClusterIP, Family: d.IPFamilies()[0], Brief: true, SamePort: true}
	for _, p := range l.answeredProbeVariants(before, template, []scenario.From{scenario.FromPod}) {
		if l.Inherit && old.Ports[p.Port].Protocol == corev1.ProtocolTCP {
			fresh := p
			fresh.SamePort = false
			addProbes(before, fresh, p)
			fresh.Service, p.Service = successorID, successorID
			addProbes(next, fresh, p)
			break
		}
	}
}

// stateAfterMoveFlows returns a state in which one new endpoint replaces those of Service 0. It also opens UDP flows in the previous state.
func (l *Lifecycle) stateAfterMoveFlows(s scenario.Scenario, variant int) scenario.State {
	before := lastState(s)
	next := cloneObjects(before)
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
	for _, p := range l.probePerAddressKind(&next, 0, variant) {
		p.Port = slices.IndexFunc(next.Service(0).Ports, func(p scenario.Port) bool { return p.Protocol == corev1.ProtocolUDP })
		if p.Port < 0 || p.To == scenario.ToHealth {
			continue
		}
		flow := p
		flow.Flow, flow.Unconnected = true, (variant+len(next.Probes)/2)%2 == 1
		change := scenario.Scenario{States: []scenario.State{cloneObjects(before), next}}
		change.States[0].Probes = []scenario.Probe{flow}
		if out, ok := l.Cluster.Expect(change, 1, flow); ok && l.CanSend(flow, &out) {
			addProbes(before, p, flow) // p uses a new socket each time, so its success shows that the proxy is ready for the long-lived flow
			addProbes(&next, p, flow)
		}
	}
	return next
}

// WithTimeout returns a copy of s in which each Service with session affinity has a timeout longer than the scenario. Consecutive variant numbers
// select the default, the maximum, and a number that does not fit into 16 bits.
func WithTimeout(s scenario.Scenario, variant int) scenario.Scenario {
	s = scenario.Clone(s)
	for _, state := range s.States {
		for i := range state.Services {
			if state.Services[i].Affinity {
				state.Services[i].AffinityTimeout = []int32{0, 86400, overflowingTimeout}[variant%3]
			}
		}
	}
	return s
}

// Expiring returns the pairwise scenarios that have session affinity, with the timeout set to scenario.ShortTimeout. Each keeps the probes that can
// observe the expiry, and gains a probe for each port on each kind of address.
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
			if s, ok := r.Scenario(supported); ok && lastState(s).Service(0).Affinity && l.setUpExpiryProbes(lastState(s)) {
				scenarios = append(scenarios, scenario.Scenario{States: []scenario.State{*lastState(s)}})
			}
		}
	}
	return scenarios, nil
}

func (l *Lifecycle) setUpExpiryProbes(state *scenario.State) bool {
	state.Service(0).AffinityTimeout = scenario.ShortTimeout
	// Mark endpoints with an unset ready condition as ready: a client needs another backend to move to, and using such endpoints is only a SHOULD.
	for _, slice := range state.Slices {
		for i := range slice.Endpoints {
			if e := &slice.Endpoints[i]; e.Ready == nil {
				e.Ready = new(true)
			}
		}
	}
	planned, candidates, seen := len(state.Probes), slices.Concat(state.Probes, PossibleProbes(state, 0, false)), map[scenario.Probe]bool{}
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
