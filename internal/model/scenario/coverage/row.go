package coverage

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// assignment has, for each dimension, 0 for the default or the index of a value plus 1.
type assignment [len(Dimensions)]uint8

func (a assignment) with(dimension int, v uint8) assignment {
	a[dimension] = v
	return a
}

// Row is one planned scenario.
type Row struct {
	values assignment
	// before is set for an update. It differs from values in one dimension, and in those that depend on it.
	before *assignment
	probes []scenario.Probe
	// serial is the position of the row in the plan, from 1. It selects its literal values.
	serial int
}

// neighborID is the ID of the Service that the "neighbor" dimension adds.
const neighborID = 1

// draft is a Service and its EndpointSlices while dimensions are applied.
type draft struct {
	scenario.Service
	pods       []int
	first      scenario.Endpoint // the template for endpoints on node 0
	hint       func(e *scenario.Endpoint, node int)
	slicePorts []scenario.SlicePort
	sliceOwner int
	split      bool
	// likeController adds targetRefs, and the EndpointSlice without ports that the controller writes for a Service without Pods.
	likeController bool
	neighbor       bool
	order          order
}

type order int

const (
	serviceFirst order = iota
	slicesFirst
	byUpdate // updated from a plain Service
)

func readyEndpoint() scenario.Endpoint {
	return scenario.Endpoint{Ready: new(true), Serving: new(true), Terminating: new(false)}
}

// draft applies the values. It also returns the assignment without the values that are invalid or that keep rejects. keep may be nil.
func (a assignment) draft(keep func(*value) bool) (*draft, assignment) {
	d := &draft{
		Service: scenario.Service{Families: "4", Ports: []scenario.Port{
			{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: defaultPort}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: defaultPort},
		}},
		pods: []int{0, 1, 2}, first: readyEndpoint(),
	}
	for _, p := range d.Ports {
		d.slicePorts = append(d.slicePorts, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: scenario.BackendPort})
	}
	for i, chosen := range a {
		if chosen == 0 {
			continue
		}
		dimension := &Dimensions[i]
		v := &dimension.values[chosen-1]
		if v.extraNeeds != nil {
			v = new(*v)
			v.needs = append(v.extraNeeds(d), v.needs...)
		}
		if v.fallback != "" && keep != nil && !keep(v) {
			a[i] = dimension.index(v.fallback)
			v = &dimension.values[a[i]-1]
		}
		if dimension.when != nil && !dimension.when(d) || v.when != nil && !v.when(d) || keep != nil && !keep(v) {
			a[i] = 0
			continue
		}
		v.set(d)
	}
	return d, a
}

// state builds the objects, with EndpointSlices for the given families.
func (d *draft) state(families []int) scenario.State {
	s := scenario.State{Services: []scenario.Service{d.Service}}
	if d.neighbor {
		s.Services = append(s.Services, scenario.Service{
			ID: neighborID, Type: d.Type, Families: d.Families, LongName: d.LongName, External: d.External, Ingress: d.Ingress,
			Ports: []scenario.Port{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: 81}},
		})
	}
	for _, family := range families {
		if d.neighbor {
			e := readyEndpoint()
			e.Pod = 3
			ports := []scenario.SlicePort{{Name: new("tcp"), Protocol: corev1.ProtocolTCP, Number: scenario.BackendPort}}
			s.Slices = append(s.Slices, scenario.Slice{ID: family, Service: neighborID, Family: family, Ports: ports, Endpoints: []scenario.Endpoint{e}})
		}
		if d.Selector == "" {
			s.Slices = append(s.Slices, d.slices(family)...)
		}
	}
	return s
}

func (d *draft) slices(family int) (all []scenario.Slice) {
	whole := scenario.Slice{ID: 10 * family, Service: d.sliceOwner, Family: family, Ports: d.slicePorts}
	for _, pod := range d.pods {
		e := d.first
		if pod%scenario.Nodes != 0 {
			e = readyEndpoint()
		}
		e.Pod = pod
		if d.hint != nil {
			d.hint(&e, pod%scenario.Nodes)
		}
		single := whole
		single.ID, single.Endpoints = whole.ID+1+pod, []scenario.Endpoint{e}
		all, whole.Endpoints = append(all, single), append(whole.Endpoints, e)
	}
	if d.split {
		return all
	}
	whole.TargetRefs = d.likeController
	if d.likeController {
		return []scenario.Slice{whole, {ID: whole.ID - 1, Service: whole.Service, Family: family}}
	}
	return []scenario.Slice{whole}
}

// states builds the scenario without probes.
func (r *Row) states(keep func(*value) bool) []scenario.State {
	d, _ := r.values.draft(keep)
	families := d.IPFamilies()
	if r.before != nil {
		before, _ := r.before.draft(keep)
		if len(before.Families) > len(d.Families) {
			families = before.IPFamilies()
		}
		states := []scenario.State{before.state(families), d.state(families)}
		// A Service that gets a selector starts without endpoints, so that nothing else changes.
		states[0].Slices = slices.DeleteFunc(states[0].Slices, func(l scenario.Slice) bool { return d.Selector != "" && l.Service != neighborID })
		return states
	}
	last := d.state(families)
	switch d.order {
	case slicesFirst:
		return []scenario.State{{Slices: last.Slices}, last}
	case byUpdate:
		plain, _ := assignment{}.draft(nil)
		plain.Families, plain.LongName = d.Families, d.LongName
		return []scenario.State{plain.state(families), last}
	}
	return []scenario.State{last}
}

// Scenario builds the row for an implementation. supported reports whether the requirements that a value needs apply.
// Unsupported values fall back, as do probes whose external address is then missing. It returns false if an update no
// longer has an effect, or no probe is left.
func (r *Row) Scenario(supported func(needs []spec.ID) bool) (scenario.Scenario, bool) {
	s := scenario.Scenario{States: r.states(func(v *value) bool { return supported(v.needs) })}
	if r.serial != 0 {
		s = withLiterals(s, r.serial)
	}
	last := &s.States[len(s.States)-1]
	first := last
	if r.before != nil {
		first = &s.States[0]
	}
	add := func(to, addressed *scenario.State, p scenario.Probe) {
		if addressed.Has(p) && !slices.Contains(to.Probes, p) {
			to.Probes = append(to.Probes, p)
		}
	}
	for _, p := range r.probes {
		if first.Services[0].Families == "4" && last.Services[0].Families == "4" {
			p.Family = 4
		}
		if !first.Has(p) && !last.Has(p) {
			p.To, p.At = scenario.ToClusterIP, 0
			if p.From.External() {
				p.From, p.To, p.At = scenario.FromOutside, scenario.ToNodePort, p.Node
			}
		}
		if p.Former {
			add(last, first, p)
		} else {
			add(last, last, p)
		}
		p.Former = false
		add(first, first, p)
		if p.To == scenario.ToExternal || p.To == scenario.ToIngress || len(last.Probes) == 1 {
			add(last, last, scenario.Probe{From: p.From, Node: p.Node, Service: neighborID, To: p.To, At: p.At, Family: p.Family})
		}
	}
	if r.before != nil {
		last.Probes = slices.DeleteFunc(last.Probes, func(p scenario.Probe) bool { return p.Service == 0 && !noticeable(s, p) })
	}
	return s, slices.ContainsFunc(last.Probes, func(p scenario.Probe) bool { return p.Service == 0 })
}

// noticeable reports whether a probe would fail on a proxy that missed the update, or lost its state during it.
func noticeable(s scenario.Scenario, p scenario.Probe) bool {
	addressed := &s.States[1]
	if p.Former {
		addressed = &s.States[0]
	}
	out, ok := plannedCluster.Expect(s, 1, p)
	stale, _ := plannedCluster.Against(addressed, &s.States[0], p)
	return ok && stale.Behavior != out.Behavior
}

// Needs lists the requirements that must apply for the row to run in full.
func (r *Row) Needs() (ids []spec.ID) {
	r.states(func(v *value) bool {
		ids = append(ids, v.needs...)
		return true
	})
	return ids
}

// PlainIn returns an ordinary Service that is probed from every node, in each of some IP families. Once it works, the proxies have
// seen the Services and EndpointSlices that were written before it. Its first state is empty if late is set.
func PlainIn(families string, late bool) scenario.Scenario {
	d, _ := assignment{}.draft(nil)
	d.Families, d.pods = families, []int{0}
	state := d.state(d.IPFamilies())
	for _, family := range d.IPFamilies() {
		for node := range scenario.Nodes {
			state.Probes = append(state.Probes, scenario.Probe{From: scenario.FromPod, Node: node, To: scenario.ToClusterIP, Family: family, Brief: true})
		}
	}
	s := scenario.Scenario{States: []scenario.State{state}}
	if late {
		s.States = append([]scenario.State{{}}, s.States...)
	}
	return s
}
