package steps

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Builder accumulates the states of a scenario.
type Builder struct {
	scenario.Scenario
	// Supports reports whether the implementation supports all the given requirements, so that the scenario may rely on them.
	Supports func(...spec.ID) bool
	// Names holds the Service names, indexed by Service ID. Services are written to the API server in this order.
	Names []string
}

// Change modifies a Builder's last state. All changes of one step are written together, without waiting for a proxy in between.
type Change func(*Builder)

// DefaultPort is the number of the TCP port and of the UDP port that a new Service has.
const DefaultPort = 80

// MaxNames is the maximum number of Services in one scenario. An EndpointSlice has the ID sliceNumber*MaxNames + serviceID.
const MaxNames = 16

// State returns the last state added so far.
func (b *Builder) State() *scenario.State { return &b.States[len(b.States)-1] }

// Add adds a state for each change.
func (b *Builder) Add(changes ...Change) {
	for _, change := range changes {
		var next scenario.State
		if len(b.States) > 0 {
			next = scenario.Clone(*b.State())
		}
		next.Node.Restart, next.IdleSeconds, next.Probes = false, 0, nil
		b.States = append(b.States, next)
		change(b)
	}
}

func (b *Builder) serviceID(name string) int {
	if !slices.Contains(b.Names, name) {
		b.Names = append(slices.Clip(b.Names), name)
	}
	return slices.Index(b.Names, name)
}

// AtOnce combines several changes into one step.
func AtOnce(changes ...Change) Change {
	return func(b *Builder) {
		for _, change := range changes {
			change(b)
		}
	}
}

// Service updates the named Service, creating it if needed. A new Service has the ports "tcp" and, if UDP is supported, "udp". It has no selector and no endpoints.
func Service(name string, settings ...Setting) Change {
	return func(b *Builder) {
		s, id := b.State(), b.serviceID(name)
		if s.Service(id) == nil {
			s.Services = append(s.Services, b.newService(id))
			slices.SortFunc(s.Services, func(a, b scenario.Service) int { return a.ID - b.ID })
		}
		d := Draft{Service: s.Service(id), builder: b}
		if i := slices.IndexFunc(s.Slices, func(l scenario.Slice) bool { return l.ID == id }); i >= 0 {
			d.Endpoints, d.hasManualSlice = s.Slices[i].Endpoints, true
		}
		All(settings...)(&d)
		DeleteSlice(name, 0)(b)
		if d.hasManualSlice && d.Selector == "" {
			b.addSlice(d.buildSlice(0))
		}
	}
}

func (b *Builder) newService(id int) scenario.Service {
	v := scenario.Service{ID: id, Families: "4", PrefixName: true, Ports: []scenario.Port{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: DefaultPort}}}
	if b.Supports(spec.ProxyUDPForwarded) {
		v.Ports = append(v.Ports, scenario.Port{Name: "udp", Protocol: corev1.ProtocolUDP, Number: DefaultPort})
	}
	return v
}

// Recreate deletes a Service, and creates it again under the same name with changed settings.
func Recreate(name string, settings ...Setting) Change {
	return Service(name, All(settings...), func(d *Draft) { d.Incarnation++ })
}

// Delete deletes a Service. Its EndpointSlices stay, so that a proxy which misses the deletion still forwards.
func Delete(name string) Change {
	return func(b *Builder) {
		b.State().Services = slices.DeleteFunc(b.State().Services, func(v scenario.Service) bool { return v.ID == b.serviceID(name) })
	}
}

// Slice creates or replaces the Service's EndpointSlice with the given number. Number 0 is the slice that the Service's own
// Endpoints setting writes. It accepts the settings Endpoints, Ports and Families; the last two default to the Service's.
func Slice(service string, number int, settings ...Setting) Change {
	return func(b *Builder) {
		id := b.serviceID(service)
		d := Draft{Service: new(*cmp.Or(b.State().Service(id), new(b.newService(id)))), builder: b}
		d.Ports = slices.Clone(d.Ports)
		All(settings...)(&d)
		DeleteSlice(service, number)(b)
		b.addSlice(d.buildSlice(number))
	}
}

// DeleteSlice deletes the Service's EndpointSlice with the given number.
func DeleteSlice(service string, number int) Change {
	return func(b *Builder) {
		b.State().Slices = slices.DeleteFunc(b.State().Slices, func(l scenario.Slice) bool { return l.ID == number*MaxNames+b.serviceID(service) })
	}
}

func (b *Builder) addSlice(l scenario.Slice) {
	s := b.State()
	s.Slices = append(s.Slices, l)
	slices.SortFunc(s.Slices, func(a, b scenario.Slice) int { return a.ID - b.ID })
}

func (d *Draft) buildSlice(number int) scenario.Slice {
	l := scenario.Slice{ID: number*MaxNames + d.ID, Service: d.ID, Family: d.IPFamilies()[0], Endpoints: d.Endpoints}
	for _, p := range d.Ports {
		if p.Name != portWithoutEndpoints.Name {
			l.Ports = append(l.Ports, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: cmp.Or(p.Target, scenario.BackendPort)})
		}
	}
	return l
}

// These changes set the state of backend Pods, and need steps that use Traffic.Gets. Pods start Ready unless the first step changes them.
var (
	Ready       = setPods(scenario.Ready)
	Unready     = setPods(scenario.Unready)
	Terminating = setPods(scenario.Terminating)
	Absent      = setPods(scenario.Absent)
)

func setPods(state scenario.PodState) func(...Backend) Change {
	return func(backends ...Backend) Change {
		return func(b *Builder) {
			for _, pod := range backendNumbers(backends) {
				b.State().Pods[pod] = state
			}
		}
	}
}

// These changes apply to the last node (scenario.ChangingNode) and its proxy.
var (
	NodeJoins        Change = func(b *Builder) { b.State().Node.Absent = false }
	NodeLeaves       Change = func(b *Builder) { b.State().Node.Absent = true }
	ProxyRestarts    Change = func(b *Builder) { b.State().Node.Restart = true }
	NodeChangesZone  Change = func(b *Builder) { b.State().Node.Moved = !b.State().Node.Moved }
	NodeGainsAddress Change = func(b *Builder) { b.State().Node.SecondAddress = true }
	NodeLosesAddress Change = func(b *Builder) { b.State().Node.SecondAddress = false }
)

// MinutesPass adds 200 idle seconds before the step. This does not lengthen a default run, because another check that runs in parallel waits as long.
func MinutesPass(b *Builder) { b.State().IdleSeconds = 200 }
