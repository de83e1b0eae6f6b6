// Package histories builds scenarios in which several Services that are chosen to collide change, along with a node and its proxy.
// After each step, every Service is probed, whether or not the step concerned it.
package histories

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// builder has the states of a history so far. Its methods change the last one.
type builder struct {
	*World
	scenario.Scenario
}

// step is a change. All that it writes is written at once, without waiting for a proxy.
type step func(*builder)

// setting changes a Service or its endpoints. One that the implementation does not support has no effect.
type setting func(*draft)

// draft is a Service while settings are applied.
type draft struct {
	*World
	*scenario.Service
	pods []int
}

const firstPort, secondPort = 80, 81

func (b *builder) state() *scenario.State { return &b.States[len(b.States)-1] }

// then adds a state for each step.
func (b *builder) then(steps ...step) *builder {
	for _, do := range steps {
		var next scenario.State
		if len(b.States) > 0 {
			next = scenario.Clone(*b.state())
		}
		next.Node.Restart, next.IdleSeconds = false, 0
		b.States = append(b.States, next)
		do(b)
	}
	return b
}

func atOnce(steps ...step) step {
	return func(b *builder) {
		for _, do := range steps {
			do(b)
		}
	}
}

// put updates a Service, or creates it with a TCP and a UDP port.
func put(id int, settings ...setting) step {
	return func(b *builder) {
		s := b.state()
		if s.Service(id) == nil {
			v := scenario.Service{ID: id, Families: "4", PrefixName: true, Ports: []scenario.Port{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: firstPort}}}
			if b.Supports(spec.ProxyUDPForwarded) {
				v.Ports = append(v.Ports, scenario.Port{Name: "udp", Protocol: corev1.ProtocolUDP, Number: firstPort})
			}
			s.Services = append(s.Services, v)
			slices.SortFunc(s.Services, func(a, b scenario.Service) int { return a.ID - b.ID })
		}
		d := draft{World: b.World, Service: s.Service(id), pods: s.PodsOf(id)}
		for _, set := range settings {
			set(&d)
		}
		if s.Slices = slices.DeleteFunc(s.Slices, func(l scenario.Slice) bool { return l.ID == id }); d.Selector == "" {
			s.Slices = append(s.Slices, d.slice())
			slices.SortFunc(s.Slices, func(a, b scenario.Slice) int { return a.ID - b.ID })
		}
	}
}

// replace deletes a Service, and creates it again under the same name with changed settings.
func replace(id int, settings ...setting) step {
	return put(id, append(settings, func(d *draft) { d.Incarnation++ })...)
}

// remove deletes a Service. Its EndpointSlice stays, so that a proxy which misses the deletion still forwards.
func remove(id int) step {
	return func(b *builder) {
		b.state().Services = slices.DeleteFunc(b.state().Services, func(v scenario.Service) bool { return v.ID == id })
	}
}

func join(b *builder)        { b.state().Node.Absent = false }
func leave(b *builder)       { b.state().Node.Absent = true }
func restart(b *builder)     { b.state().Node.Restart = true }
func changeZone(b *builder)  { b.state().Node.Moved = !b.state().Node.Moved }
func gainAddress(b *builder) { b.state().Node.SecondAddress = true }
func loseAddress(b *builder) { b.state().Node.SecondAddress = false }

// idle is as long as the longest wait of any other check in a default run, so that the run gets no longer.
func idle(b *builder) { b.state().IdleSeconds = 200 }

func (d *draft) slice() scenario.Slice {
	l := scenario.Slice{ID: d.ID, Service: d.ID, Family: 4}
	for _, p := range d.Ports {
		if p.Name != idlePort.Name {
			l.Ports = append(l.Ports, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: scenario.BackendPort})
		}
	}
	for _, pod := range d.pods {
		e := scenario.Endpoint{Pod: pod, Ready: new(true), Serving: new(true), Terminating: new(false)}
		if d.Distribution != "" {
			e.Zones = []int{pod % scenario.Nodes}
		}
		l.Endpoints = append(l.Endpoints, e)
	}
	return l
}

func pods(numbers ...int) setting { return func(d *draft) { d.pods = numbers } }

func clusterIP(number int) setting { return func(d *draft) { d.Address = number } }

// port sets the number of all ports. With 0, it is one that no other Service has.
func port(number int32) setting {
	return func(d *draft) {
		for i := range d.Ports {
			d.Ports[i].Number = number
		}
	}
}

// idlePort has no endpoints.
var idlePort = scenario.Port{Name: "idle", Protocol: corev1.ProtocolTCP, Number: secondPort + 1}

func idlePortFirst(d *draft) { d.Ports = slices.Insert(d.Ports, 0, idlePort) }

func only(protocol corev1.Protocol) setting {
	return func(d *draft) {
		d.Ports = slices.DeleteFunc(d.Ports, func(p scenario.Port) bool { return p.Protocol != protocol })
	}
}

// nodePorts requests a node port for each port. Equal numbers stand for the same ones.
func nodePorts(number int) setting {
	return func(d *draft) {
		if !d.Supports(spec.ProxyNodePortReachable) {
			return
		}
		if d.Type == "" {
			d.Type = corev1.ServiceTypeNodePort
		}
		for i := range d.Ports {
			d.Ports[i].NodePort = number + i*nodePortSets
		}
	}
}

// nodePortSets is the highest number that nodePorts takes. With one more than there are Services, one is always free.
const nodePortSets = scenario.MaxServices + 1

func externalIP(number int) setting {
	return func(d *draft) {
		if d.Supports(spec.ProxyExternalIPReachable) {
			d.External = []int{number}
		}
	}
}

// ingress makes a LoadBalancer Service whose status has these addresses.
func ingress(numbers ...int) setting {
	return func(d *draft) {
		if !d.Supports(spec.ProxyLoadBalancerReachable) {
			return
		}
		d.Type, d.Ingress = corev1.ServiceTypeLoadBalancer, nil
		for _, number := range numbers {
			d.Ingress = append(d.Ingress, scenario.Ingress{Address: number})
		}
	}
}

func local(on bool) setting {
	return func(d *draft) { d.ExternalLocal = on && d.Supports(spec.ProxyExternalLocalNodeEndpoints) }
}

func affinity(on bool) setting {
	return func(d *draft) { d.Affinity = on && d.Supports(spec.ProxyAffinityClientIP) }
}

// hinted gives each endpoint a hint for its own zone.
func hinted(d *draft) { d.Distribution = corev1.ServiceTrafficDistributionPreferClose }

// provisioned leaves the load balancer to the implementation. Not all of them serve UDP, or two Services on one port number.
func provisioned(d *draft) {
	d.Type, d.Provisioned = corev1.ServiceTypeLoadBalancer, true
	only(corev1.ProtocolTCP)(d)
	port(0)(d)
}

// requesting sets loadBalancerIP to the address that another Service got first.
func requesting(id int) setting { return func(d *draft) { d.Requests = &id } }

func singleAddressPool(d *draft) { d.SingleAddressPool = true }

func pending(on bool) setting { return func(d *draft) { d.Pending = on } }
