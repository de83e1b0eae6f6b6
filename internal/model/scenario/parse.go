package scenario

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Parse reads and validates a scenario in JSON. An unknown field is an error.
func Parse(data []byte) (Scenario, error) {
	var s Scenario
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&s); err != nil {
		return s, err
	}
	if len(s.States) == 0 {
		return s, errors.New("a scenario needs at least one state")
	}
	previous := &State{}
	for i := range s.States {
		state := &s.States[i]
		for _, slice := range state.Slices {
			for k := range slice.Endpoints {
				e := &slice.Endpoints[k]
				e.Pod, e.Address = cmp.Or(e.Pod, e.Address), 0
			}
		}
		if err := cmp.Or(state.validateServices(), state.validateSlices(), state.validateProbesAndQuestions(previous)); err != nil {
			return s, fmt.Errorf("state %d: %w", i, err)
		}
		previous = state
	}
	return s, nil
}

func inRange(limit int, numbers ...int) bool {
	return !slices.ContainsFunc(numbers, func(n int) bool { return n < 0 || n >= limit })
}

func isFamily(n int) bool { return n == 4 || n == 6 }

func (s *State) validateServices() error {
	for i := range s.Services {
		v := &s.Services[i]
		addresses := slices.Clone(v.External)
		for _, in := range v.Ingress {
			addresses = append(addresses, in.Address)
		}
		switch {
		case !inRange(MaxServices, v.ID) || s.Service(v.ID) != v:
			return fmt.Errorf("service %d: the id must be unique and below %d", v.ID, MaxServices)
		case !slices.Contains([]Kind{"", Virtual, Headless, ExternalName}, v.Kind):
			return fmt.Errorf("service %d: unknown kind %q", v.ID, v.Kind)
		case slices.Contains([]string{"4", "6", "46", "64"}, v.Families) == (v.Kind == ExternalName):
			return fmt.Errorf("service %d: families must be 4, 6, 46 or 64, or absent for kind %s", v.ID, ExternalName)
		case len(v.Ports) > MaxPorts:
			return fmt.Errorf("service %d: it has more than %d ports", v.ID, MaxPorts)
		case slices.ContainsFunc(v.Ports[min(maxUnnumberedPorts, len(v.Ports)):], func(p Port) bool { return p.Number == 0 }):
			return fmt.Errorf("service %d: only the first %d ports may be without a number", v.ID, maxUnnumberedPorts)
		case !inRange(MaxServices+1, v.Address):
			return fmt.Errorf("service %d: the address must be from 0 to %d", v.ID, MaxServices)
		case !inRange(Externals, addresses...):
			return fmt.Errorf("service %d: external addresses must be below %d", v.ID, Externals)
		}
	}
	return nil
}

func (s *State) validateSlices() error {
	for i, slice := range s.Slices {
		if !inRange(MaxServices, slice.Service) || !isFamily(slice.Family) || slices.ContainsFunc(s.Slices[:i], func(o Slice) bool { return o.ID == slice.ID }) {
			return fmt.Errorf("slice %d: it needs a unique id, a service below %d and the family 4 or 6", slice.ID, MaxServices)
		}
		for _, e := range slice.Endpoints {
			if !inRange(AllPods, e.Pod) || !inRange(Elsewhere+1, slices.Concat(e.Zones, e.Nodes)...) || slice.inHostNetwork() && e.Pod < Backends {
				return fmt.Errorf("slice %d: pods must be below %d and of one kind, and hints at most %d", slice.ID, AllPods, Elsewhere)
			}
		}
	}
	return nil
}

func (s *State) validateProbesAndQuestions(previous *State) error {
	for _, p := range s.Probes {
		if p.Former && !previous.Has(p) || !p.Former && !s.Has(p) {
			return fmt.Errorf("probe %s: no such client or address", p)
		}
	}
	for _, q := range s.Questions {
		if !inRange(MaxServices, q.Service) || !inRange(Backends, q.Address) || q.Type == "" || q.Of != OfName && !isFamily(q.Family) {
			return fmt.Errorf("question %s: no such name or address", q)
		}
	}
	return nil
}

// Has reports whether the client, Service, port and address that a probe refers to by number exist.
func (s *State) Has(p Probe) bool {
	v := s.Service(p.Service)
	return v != nil && inRange(len(v.Ports), p.Port) && inRange(Nodes, p.Node) && inRange(candidate.OutsideBackend-1, p.Address) && inRange(v.addressCount(p.To), p.At) && isFamily(p.Family) &&
		slices.Contains([]From{FromPod, FromBackend, FromHost, FromOutside, FromOutsideOther, FromBalancer}, p.From)
}

// addressCount returns the number of valid values of Probe.At for the given kind of address.
func (v *Service) addressCount(to To) int {
	switch {
	case to == ToClusterIP, to == ToNodePort, to == ToHealth:
		return Nodes
	case to == ToExternal:
		return len(v.External)
	case to == ToIngress && v.Provisioned:
		return 1
	case to == ToIngress:
		return len(v.Ingress)
	}
	return 0
}
