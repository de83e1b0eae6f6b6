package dns

import (
	"fmt"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"

	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/random"
)

// These limit the size of generated scenarios.
const (
	maxServices, addressesPerService = scenario.MaxServices, 5
	maxStates                        = 3
	maxSlices, maxEndpoints          = 2, 3
	questionsPerState                = 12
)

var hostnames = []string{"web-0", "web-1", "9"}

// Random generates a scenario with DNS queries.
func Random(r *rand.Rand) scenario.Scenario {
	var z scenario.Scenario
	state := randomState(r)
	nextSliceID := len(state.Slices) // IDs are never reused
	z.States = append(z.States, state)
	for n := r.IntN(maxStates); n > 0; n-- {
		next := scenario.Clone(state)
		changeState(r, &next, &nextSliceID)
		next.Questions = randomQuestions(r, &next)
		z.States = append(z.States, next)
		state = next
	}
	return z
}

func randomState(r *rand.Rand) scenario.State {
	var s scenario.State
	for id := range 1 + r.IntN(maxServices) {
		s.Services = append(s.Services, randomService(r, id))
	}
	for range r.IntN(maxSlices*len(s.Services) + 1) {
		s.Slices = append(s.Slices, randomSlice(r, &s, len(s.Slices)))
	}
	s.Questions = randomQuestions(r, &s)
	return s
}

func randomService(r *rand.Rand, id int) scenario.Service {
	v := scenario.Service{ID: id, Kind: random.Pick(r, scenario.Virtual, scenario.Virtual, scenario.Headless, scenario.Headless, scenario.Headless, scenario.ExternalName), Digit: random.One(r, 6)}
	web := scenario.Port{Name: "web", Protocol: corev1.ProtocolTCP, Number: 80}
	switch r.IntN(5) {
	case 0:
		v.Ports = []scenario.Port{web, {Name: random.Pick(r, "log", "9p"), Protocol: random.Pick(r, corev1.ProtocolTCP, corev1.ProtocolUDP), Number: 514}}
	case 1:
		v.Ports = []scenario.Port{{Protocol: corev1.ProtocolTCP, Number: 80}}
	case 2:
		v.Ports = []scenario.Port{web, {Name: "web-udp", Protocol: corev1.ProtocolUDP, Number: 80}}
	case 3:
		if v.Kind == scenario.Virtual {
			v.Ports = []scenario.Port{web}
		}
	default:
		v.Ports = []scenario.Port{web}
	}
	if v.Kind == scenario.ExternalName {
		v.Target = random.Pick(r, "www.example.com", "www.example.com.", fmt.Sprintf("service %d", r.IntN(maxServices)), "missing.default.svc.cluster.local")
		return v
	}
	v.Families = random.Pick(r, "4", "4", "6", "46", "64")
	return v
}

func randomSlice(r *rand.Rand, s *scenario.State, id int) scenario.Slice {
	v := random.Pick(r, s.Services...)
	l := scenario.Slice{ID: id, Service: v.ID, Family: random.Pick(r, 4, 6)}
	if v.Families != "" && !random.One(r, 10) { // sometimes the slice gets an IP family that its Service lacks
		l.Family = int(v.Families[r.IntN(len(v.Families))] - '0')
	}
	for i, p := range v.Ports {
		if random.One(r, 8) {
			continue
		}
		port := scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: int32(random.Pick(r, 8080, int(p.Number)))}
		if random.One(r, 10) {
			port.Name = new(fmt.Sprintf("other-%d", i))
		}
		l.Ports = append(l.Ports, port)
	}
	for range r.IntN(maxEndpoints + 1) {
		l.Endpoints = append(l.Endpoints, randomEndpoint(r))
	}
	return l
}

func randomEndpoint(r *rand.Rand) scenario.Endpoint {
	e := scenario.Endpoint{Pod: r.IntN(addressesPerService), Hostname: random.Pick(r, append([]string{"", ""}, hostnames...)...)}
	condition := func() *bool { return random.Pick(r, nil, new(true), new(true), new(false)) }
	switch r.IntN(3) {
	case 0: // any combination of conditions
		e.Ready, e.Serving, e.Terminating = condition(), condition(), condition()
	case 1:
		e.Ready, e.Serving, e.Terminating = new(true), new(true), new(false)
	}
	return e
}

// randomQuestions generates queries for Services, their ports and endpoints, and reverse lookups.
func randomQuestions(r *rand.Rand, s *scenario.State) (all []scenario.Question) {
	for range questionsPerState {
		q := scenario.Question{Service: r.IntN(maxServices), Capital: random.One(r, 6)} // the Service may not exist
		v := s.Service(q.Service)
		switch r.IntN(6) {
		case 0, 1:
			q.Type = random.Pick(r, candidate.A, candidate.AAAA, candidate.A, candidate.CNAME)
		case 2, 3:
			q.Type, q.Below = candidate.SRV, fmt.Sprintf("_%s._%s", random.Pick(r, "web", "log", "9p", "web-udp", "80", "other-0"), random.Pick(r, "tcp", "tcp", "udp"))
		case 4:
			q.Type, q.Below = random.Pick(r, candidate.A, candidate.AAAA), random.Pick(r, append([]string{"missing", "a.b"}, hostnames...)...)
		default:
			q.Type = candidate.A
			if v != nil && v.Kind != scenario.ExternalName {
				q = randomPTRQuestion(r, s, v)
			}
		}
		all = append(all, q)
	}
	return all
}

// randomPTRQuestion generates a PTR query for a cluster IP or a ready endpoint of v. The response for other addresses is unspecified.
func randomPTRQuestion(r *rand.Rand, s *scenario.State, v *scenario.Service) scenario.Question {
	q := scenario.Question{Service: v.ID, Type: candidate.PTR, Of: scenario.OfService, Family: int(v.Families[r.IntN(len(v.Families))] - '0')}
	if v.Kind == scenario.Virtual {
		return q
	}
	var found []scenario.Question
	for _, l := range s.Slices {
		for _, e := range l.Endpoints {
			if l.Service == v.ID && (e.Ready == nil || *e.Ready) {
				found = append(found, scenario.Question{Service: v.ID, Type: candidate.PTR, Of: scenario.OfEndpoint, Address: e.Pod, Family: l.Family})
			}
		}
	}
	if len(found) == 0 {
		return scenario.Question{Service: v.ID, Type: candidate.A}
	}
	return random.Pick(r, found...)
}

func changeState(r *rand.Rand, s *scenario.State, nextSliceID *int) {
	for range 1 + r.IntN(3) {
		switch r.IntN(7) {
		case 0: // delete a Service, or replace it with a different one of the same name
			i := r.IntN(len(s.Services))
			if id := s.Services[i].ID; len(s.Services) > 1 && random.One(r, 2) {
				s.Services = slices.Delete(s.Services, i, i+1)
				s.Slices = slices.DeleteFunc(s.Slices, func(l scenario.Slice) bool { return l.Service == id })
			} else {
				s.Services[i] = randomService(r, id)
			}
		case 1:
			v := &s.Services[r.IntN(len(s.Services))]
			if v.Kind == scenario.ExternalName {
				v.Target = random.Pick(r, "www.example.com", "other.example.com")
			} else if len(v.Ports) > 0 {
				v.Ports[0].Number = random.Pick[int32](r, 80, 81)
			}
		case 2:
			s.Slices = append(s.Slices, randomSlice(r, s, *nextSliceID))
			*nextSliceID++
		case 3:
			if len(s.Slices) > 0 {
				i := r.IntN(len(s.Slices))
				s.Slices = slices.Delete(s.Slices, i, i+1)
			}
		default:
			if len(s.Slices) == 0 {
				continue
			}
			l := &s.Slices[r.IntN(len(s.Slices))]
			if len(l.Endpoints) == 0 || random.One(r, 3) {
				l.Endpoints = append(l.Endpoints, randomEndpoint(r))
			} else if i := r.IntN(len(l.Endpoints)); random.One(r, 3) {
				l.Endpoints = slices.Delete(l.Endpoints, i, i+1)
			} else {
				l.Endpoints[i] = randomEndpoint(r)
			}
		}
	}
}
