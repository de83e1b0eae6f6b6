package traffic

import (
	"fmt"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/random"
)

// These limit the size of generated scenarios. Backends are spread evenly over the nodes. Every test environment has this many nodes and external IPs.
const (
	nodeCount, backendCount, externalIPCount = scenario.Nodes, scenario.Backends, scenario.Externals
	maxServices                              = scenario.MaxServices
	maxStates                                = 3
	maxSlices, maxEndpoints                  = 3, 4
	probesPerState                           = 12
)

// These are the two ports that backends listen on, and a port on which nothing listens.
const firstBackendPort, secondBackendPort, closedPort = scenario.BackendPort, scenario.SecondBackendPort, 8081

// Random generates a scenario with probes.
func Random(r *rand.Rand) scenario.Scenario {
	var t scenario.Scenario
	state := randomState(r)
	nextSliceID := len(state.Slices) // IDs are never reused
	t.States = append(t.States, state)
	for n := r.IntN(maxStates); n > 0; n-- {
		next := scenario.Clone(state)
		changeState(r, &next, &nextSliceID)
		t.States = append(t.States, next)
		state = next
	}
	return t
}

func randomState(r *rand.Rand) scenario.State {
	var s scenario.State
	for id := range 1 + r.IntN(maxServices) {
		s.Services = append(s.Services, randomService(r, id))
	}
	for id := range 1 + r.IntN(maxSlices*len(s.Services)) {
		s.Slices = append(s.Slices, randomSlice(r, &s, id))
	}
	dropAmbiguousDuplicates(&s)
	s.Probes = randomProbes(r, &s)
	return s
}

// isRunning reports whether an endpoint is not terminating, and isDraining whether it is terminating and explicitly not ready.
func isRunning(e *scenario.Endpoint) bool  { return e.Terminating == nil || !*e.Terminating }
func isDraining(e *scenario.Endpoint) bool { return !isRunning(e) && e.Ready != nil && !*e.Ready }

// dropAmbiguousDuplicates removes duplicate endpoints, as it is unspecified which wins. A running copy may coexist with a terminating, unready one.
func dropAmbiguousDuplicates(s *scenario.State) {
	type address struct{ service, family, pod int }
	first, pairs := map[address]scenario.Endpoint{}, map[address]bool{}
	for i := range s.Slices {
		l := &s.Slices[i]
		l.Endpoints = slices.DeleteFunc(l.Endpoints, func(e scenario.Endpoint) bool {
			at := address{l.Service, l.Family, e.Pod}
			before, known := first[at]
			if !known {
				first[at] = e
				return false
			}
			pair := !pairs[at] && (isRunning(&before) && isDraining(&e) || isDraining(&before) && isRunning(&e))
			pairs[at] = pairs[at] || pair
			return !pair
		})
	}
}

func randomService(r *rand.Rand, id int) scenario.Service {
	v := scenario.Service{
		ID: id, Type: random.Pick(r, corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer), Families: random.Pick(r, "4", "4", "4", "6", "46", "64"),
		InternalLocal: random.One(r, 4), Affinity: random.One(r, 6), PublishNotReady: random.One(r, 8),
	}
	switch r.IntN(4) {
	case 0:
		v.Ports = []scenario.Port{{Name: "a", Protocol: corev1.ProtocolTCP}, {Name: "b", Protocol: random.Pick(r, corev1.ProtocolTCP, corev1.ProtocolUDP)}}
	case 1:
		v.Ports = []scenario.Port{{Protocol: corev1.ProtocolUDP}}
	case 2:
		v.Ports = []scenario.Port{{Name: "a", Protocol: corev1.ProtocolTCP}}
	default:
		v.Ports = []scenario.Port{{Protocol: corev1.ProtocolTCP}}
	}
	if random.One(r, 5) {
		v.Distribution = random.Pick(r, corev1.ServiceTrafficDistributionPreferClose, corev1.ServiceTrafficDistributionPreferSameZone, corev1.ServiceTrafficDistributionPreferSameNode)
	}
	if random.One(r, 3) {
		v.External = []int{r.IntN(externalIPCount / 2)}
	}
	if v.Type != corev1.ServiceTypeClusterIP || len(v.External) > 0 {
		v.ExternalLocal = random.One(r, 2)
	}
	if v.Type == corev1.ServiceTypeLoadBalancer {
		for n := r.IntN(3); n > 0; n-- { // zero stands for a load balancer that is not provisioned yet
			v.Ingress = append(v.Ingress, scenario.Ingress{Address: externalIPCount/2 + n - 1, Mode: random.Pick(r, "", "", corev1.LoadBalancerIPModeVIP, corev1.LoadBalancerIPModeProxy)})
		}
		if random.One(r, 3) {
			v.Sources = random.Pick(r, []scenario.Source{scenario.Everybody}, []scenario.Source{scenario.Nobody}, []scenario.Source{scenario.FirstPod}, []scenario.Source{scenario.FirstNode}, []scenario.Source{scenario.FirstNode, scenario.FirstPod})
		}
		v.NoBalancerPorts = random.One(r, 4)
	}
	return v
}

func randomSlice(r *rand.Rand, s *scenario.State, id int) scenario.Slice {
	v := random.Pick(r, s.Services...)
	l := scenario.Slice{ID: id, Service: v.ID, Family: random.Pick(r, v.IPFamilies()...)}
	if random.One(r, 12) {
		l.Family = 10 - l.Family // swap 4 and 6, although the Service may lack that family
	}
	for i, p := range v.Ports {
		if random.One(r, 8) {
			continue // leave this Service port out of the slice
		}
		port := scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: random.Pick[int32](r, firstBackendPort, firstBackendPort, firstBackendPort, secondBackendPort)}
		switch r.IntN(12) {
		case 0:
			port.Name = new(fmt.Sprintf("other-%d", i))
		case 1:
			if p.Name == "" {
				port.Name = nil
			}
		case 2:
			port.Number = closedPort
		}
		l.Ports = append(l.Ports, port)
	}
	for range r.IntN(maxEndpoints + 1) {
		l.Endpoints = append(l.Endpoints, randomEndpoint(r))
	}
	return l
}

func randomEndpoint(r *rand.Rand) scenario.Endpoint {
	e := scenario.Endpoint{Pod: r.IntN(backendCount), Node: random.Pick(r, scenario.OwnNode, scenario.OwnNode, scenario.OwnNode, scenario.OwnNode, scenario.OwnNode, scenario.NoNode, scenario.OtherNode, scenario.UnknownNode)}
	condition := func() *bool { return random.Pick(r, nil, new(true), new(true), new(false)) }
	switch r.IntN(4) {
	case 0: // any combination of conditions
		e.Ready, e.Serving, e.Terminating = condition(), condition(), condition()
	case 1: // the conditions that controllers set on a terminating endpoint
		e.Ready, e.Serving, e.Terminating = new(false), new(random.One(r, 2)), new(true)
	case 2:
		e.Ready, e.Serving, e.Terminating = new(true), new(true), new(false)
	}
	switch r.IntN(5) {
	case 0:
		for range 1 + r.IntN(2) {
			e.Zones = append(e.Zones, r.IntN(nodeCount))
		}
	case 1:
		e.Nodes = []int{r.IntN(nodeCount)}
		e.Zones = []int{r.IntN(nodeCount)}
	}
	return e
}

func randomProbes(r *rand.Rand, s *scenario.State) (probes []scenario.Probe) {
	for range probesPerState {
		v := random.Pick(r, s.Services...)
		p := scenario.Probe{From: random.Pick(r, scenario.FromPod, scenario.FromPod, scenario.FromBackend, scenario.FromHost, scenario.FromOutside, scenario.FromOutside), Node: r.IntN(nodeCount), Service: v.ID, Port: r.IntN(len(v.Ports)), Family: random.Pick(r, v.IPFamilies()...)}
		to := []scenario.To{scenario.ToClusterIP}
		if v.Type != corev1.ServiceTypeClusterIP {
			to = append(to, scenario.ToNodePort)
		}
		if len(v.External) > 0 {
			to = append(to, scenario.ToExternal)
		}
		if len(v.Ingress) > 0 {
			to = append(to, scenario.ToIngress, scenario.ToIngress)
		}
		if v.Type == corev1.ServiceTypeLoadBalancer && v.ExternalLocal {
			to = append(to, scenario.ToHealth)
		}
		p.To = random.Pick(r, to...)
		switch p.To {
		case scenario.ToClusterIP:
			if p.From == scenario.FromOutside { // external access to a cluster IP is unspecified
				p.From = scenario.FromPod
			}
		case scenario.ToNodePort, scenario.ToHealth:
			if v.ExternalLocal && p.To == scenario.ToNodePort { // send from outside, because the API lets either traffic policy apply to an internal client
				p.From = scenario.FromOutside
			}
			p.At = r.IntN(nodeCount)
			if p.From == scenario.FromOutside {
				p.At = p.Node
			}
		case scenario.ToExternal:
			p.At = r.IntN(len(v.External))
		case scenario.ToIngress:
			p.At = r.IntN(len(v.Ingress))
			if p.From == scenario.FromHost && slices.Contains(v.Sources, scenario.FirstNode) { // send from a pod instead, because the source address that a node uses is unspecified
				p.From = scenario.FromPod
			}
		}
		probes = append(probes, p)
	}
	return probes
}

func changeState(r *rand.Rand, s *scenario.State, nextSliceID *int) {
	for range 1 + r.IntN(3) {
		switch r.IntN(8) {
		case 0:
			i := r.IntN(len(s.Services))
			old := s.Services[i]
			s.Services[i] = randomService(r, old.ID)
			s.Services[i].Families, s.Services[i].Ports = old.Families, old.Ports // keep these: the primary IP family is immutable, and EndpointSlices use the port names
		case 1:
			v := &s.Services[r.IntN(len(s.Services))]
			v.InternalLocal = !v.InternalLocal
			if v.Type != corev1.ServiceTypeClusterIP || len(v.External) > 0 {
				v.ExternalLocal = !v.ExternalLocal
			}
		case 2:
			s.Slices = append(s.Slices, randomSlice(r, s, *nextSliceID))
			*nextSliceID++
		case 3:
			if len(s.Slices) > 0 {
				i := r.IntN(len(s.Slices))
				s.Slices = append(s.Slices[:i:i], s.Slices[i+1:]...)
			}
		default:
			if len(s.Slices) == 0 {
				continue
			}
			l := &s.Slices[r.IntN(len(s.Slices))]
			switch {
			case len(l.Endpoints) == 0 || random.One(r, 4):
				l.Endpoints = append(l.Endpoints, randomEndpoint(r))
			case random.One(r, 3):
				i := r.IntN(len(l.Endpoints))
				l.Endpoints = append(l.Endpoints[:i:i], l.Endpoints[i+1:]...)
			default:
				e := &l.Endpoints[r.IntN(len(l.Endpoints))]
				pod := e.Pod
				*e = randomEndpoint(r)
				e.Pod = pod
			}
		}
	}
	dropAmbiguousDuplicates(s)
	s.Probes = randomProbes(r, s)
}
