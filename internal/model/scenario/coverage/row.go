package coverage

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// chosenValues selects a value for each of Dimensions: 0 for the default, or else the 1-based position in Dimension.values.
type chosenValues [len(Dimensions)]uint8

func (a chosenValues) with(dimension int, v uint8) chosenValues {
	a[dimension] = v
	return a
}

// Row is one line of plan.txt, which describes one scenario: a value for each dimension, and the probes to send.
type Row struct {
	values chosenValues
	// before holds the values before the update, or nil if the row has no update. They differ from Row.values in one dimension and its dependents.
	before *chosenValues
	probes []scenario.Probe
	// serial is the 1-based position of the row in the plan. It selects the row's port number and port names; see withRotatedPortNumberAndNames.
	serial int
}

// neighborID is the ID of the Service that the "neighbor" dimension adds.
const neighborID = 1

// draft is a Service and its EndpointSlices under construction. The value of each dimension modifies it in turn.
type draft struct {
	scenario.Service
	pods             []int
	node0Endpoint    scenario.Endpoint // the template for endpoints on node 0
	editEndpoint     func(e *scenario.Endpoint, node int)
	slicePorts       []scenario.SlicePort
	sliceServiceID   int
	slicePerEndpoint bool
	// mimicsController adds targetRefs, and the EndpointSlice without ports that the controller writes for a Service without Pods.
	mimicsController bool
	// familiesDiffer gives the second IP family the next pod in place of each, which is on the next node.
	familiesDiffer bool
	hasNeighbor    bool
	order          creationOrder
}

type creationOrder int

const (
	serviceFirst creationOrder = iota
	slicesFirst
	createdByUpdate // the Service is created plain, and then updated
)

func readyEndpoint() scenario.Endpoint {
	return scenario.Endpoint{Ready: new(true), Serving: new(true), Terminating: new(false)}
}

// draft applies a's values to a default Service, and returns those applied. If keep rejects a value, its fallback is tried. Invalid values are skipped.
func (a chosenValues) draft(keep func(*dimensionValue) bool) (*draft, chosenValues) {
	d := &draft{
		Service: scenario.Service{Families: "4", Ports: []scenario.Port{
			{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: defaultPort}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: defaultPort},
		}},
		pods: []int{0, 1, 2}, node0Endpoint: readyEndpoint(),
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
			a[i] = dimension.valueNumber(v.fallback)
			v = &dimension.values[a[i]-1]
		}
		if dimension.validIf != nil && !dimension.validIf(d) || v.validIf != nil && !v.validIf(d) || keep != nil && !keep(v) {
			a[i] = 0
			continue
		}
		v.set(d)
	}
	return d, a
}

// buildState returns the draft's Services, with EndpointSlices for the given IP families.
func (d *draft) buildState(families []int) scenario.State {
	s := scenario.State{Services: []scenario.Service{d.Service}}
	if d.hasNeighbor {
		s.Services = append(s.Services, scenario.Service{
			ID: neighborID, Type: d.Type, Families: d.Families, LongName: d.LongName, External: d.External, Ingress: d.Ingress,
			Ports: []scenario.Port{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: 81}},
		})
	}
	for _, family := range families {
		if d.hasNeighbor {
			e := readyEndpoint()
			e.Pod = 3
			ports := []scenario.SlicePort{{Name: new("tcp"), Protocol: corev1.ProtocolTCP, Number: scenario.BackendPort}}
			s.Slices = append(s.Slices, scenario.Slice{ID: family, Service: neighborID, Family: family, Ports: ports, Endpoints: []scenario.Endpoint{e}})
		}
		if d.Selector == "" {
			s.Slices = append(s.Slices, d.buildSlices(family)...)
		}
	}
	return s
}

func (d *draft) buildSlices(family int) (all []scenario.Slice) {
	whole := scenario.Slice{ID: 10 * family, Service: d.sliceServiceID, Family: family, Ports: d.slicePorts}
	for _, pod := range d.pods {
		if d.familiesDiffer && family != d.IPFamilies()[0] {
			pod = (pod + 1) % scenario.Backends
		}
		e := d.node0Endpoint
		if pod%scenario.Nodes != 0 {
			e = readyEndpoint()
		}
		e.Pod = pod
		if d.editEndpoint != nil {
			d.editEndpoint(&e, pod%scenario.Nodes)
		}
		single := whole
		single.ID, single.Endpoints = whole.ID+1+pod, []scenario.Endpoint{e}
		all, whole.Endpoints = append(all, single), append(whole.Endpoints, e)
	}
	if d.slicePerEndpoint {
		return all
	}
	whole.TargetRefs = d.mimicsController
	if d.mimicsController {
		return []scenario.Slice{whole, {ID: whole.ID - 1, Service: whole.Service, Family: family}}
	}
	return []scenario.Slice{whole}
}

// buildStates returns the states of the row's scenario, without probes. The optional callback filters the values to apply.
func (r *Row) buildStates(keep func(*dimensionValue) bool) []scenario.State {
	d, _ := r.values.draft(keep)
	families := d.IPFamilies()
	if r.before != nil {
		before, _ := r.before.draft(keep)
		if len(before.Families) > len(d.Families) {
			families = before.IPFamilies()
		}
		states := []scenario.State{before.buildState(families), d.buildState(families)}
		// A Service that gets a selector starts without endpoints, so that nothing else changes.
		states[0].Slices = slices.DeleteFunc(states[0].Slices, func(l scenario.Slice) bool { return d.Selector != "" && l.Service != neighborID })
		return states
	}
	last := d.buildState(families)
	switch d.order {
	case slicesFirst:
		return []scenario.State{{Slices: last.Slices}, last}
	case createdByUpdate:
		plain, _ := chosenValues{}.draft(nil)
		plain.Families, plain.LongName = d.Families, d.LongName
		return []scenario.State{plain.buildState(families), last}
	}
	return []scenario.State{last}
}

// Scenario builds the row's scenario. The callback reports whether requirements apply to the implementation. An unsupported value is replaced
// by its fallback or the default, and a probe of an address that is then missing goes to the cluster IP or node port instead. Scenario returns false
// if the row's update no longer has an effect, or no probe is left.
func (r *Row) Scenario(supported func(needs []spec.ID) bool) (scenario.Scenario, bool) {
	s := scenario.Scenario{States: r.buildStates(func(v *dimensionValue) bool { return supported(v.needs) })}
	if r.serial != 0 {
		s = withRotatedPortNumberAndNames(s, r.serial)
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
		last.Probes = slices.DeleteFunc(last.Probes, func(p scenario.Probe) bool { return p.Service == 0 && !detectsMissedUpdate(s, p) })
	}
	return s, slices.ContainsFunc(last.Probes, func(p scenario.Probe) bool { return p.Service == 0 })
}

// detectsMissedUpdate reports whether p would fail on a proxy that missed the update from s.States[0] to s.States[1].
func detectsMissedUpdate(s scenario.Scenario, p scenario.Probe) bool {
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
	r.buildStates(func(v *dimensionValue) bool {
		ids = append(ids, v.needs...)
		return true
	})
	return ids
}

// PlainIn returns a scenario with one default Service, probed from every node in the given IP families, such as "46". Once that Service works, the proxies
// have also seen all objects written before it. If the parameter late is true, the scenario starts with an empty state.
func PlainIn(families string, late bool) scenario.Scenario {
	d, _ := chosenValues{}.draft(nil)
	d.Families, d.pods = families, []int{0}
	state := d.buildState(d.IPFamilies())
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
