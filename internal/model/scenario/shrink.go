package scenario

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/util/shrink"
)

// Shrink minimizes the failing scenario s. It returns the smallest variant that it finds to fail in the same way, and that variant's failure.
//
// The callback try runs at most `width` scenarios side by side and returns the failure of each, or nil for one that passes.
// If try returns no results, Shrink stops early. Only variants for which the callback admit returns true are tried, and all of them
// keep the probes and questions of the last state.
func Shrink[F any](s Scenario, failure F, width int, admit func(current, smaller Scenario) bool, try func([]Scenario) []*F) (Scenario, F) {
	// attempt tries up to width edits: separately or, if cumulative, each on top of the previous one. It returns the edits that it has not tried yet
	// (rest), and the edits that kept the failure (harmless). ok is false if shrinking must stop.
	attempt := func(edits []edit, cumulative bool) (rest, harmless []edit, ok bool) {
		var candidates []Scenario
		var tried []edit
		for base := s; len(edits) > 0 && len(candidates) < width; edits = edits[1:] {
			if smaller, valid := edits[0].apply(base); valid && admit(base, smaller) {
				candidates, tried = append(candidates, smaller), append(tried, edits[0])
				if cumulative {
					base = smaller
				}
			}
		}
		if len(candidates) == 0 {
			return nil, nil, true
		}
		failures := try(candidates)
		for i, f := range failures {
			if f == nil {
				continue
			}
			if cumulative || harmless == nil {
				s, failure = candidates[i], *f
			}
			harmless = append(harmless, tried[i])
		}
		return edits, harmless, len(failures) > 0
	}
	for edits := []edit{keepLastStates(1), keepLastStates(2), keepLastStates(3)}; len(s.States) > 2 && len(edits) > 0; { // drop early states first, because they slow down every other edit
		var ok bool
		edits, _, ok = attempt(edits, false)
		if !ok {
			return s, failure
		}
	}
	for pass, progress := 0, true; progress; pass++ {
		edits := removalEdits(s)
		progress = false
		if pass < 2 { // simplify only in the first two passes: a removal can undo a simplification, so they could alternate forever
			edits = slices.Concat(serviceRemovalEdits(), simplifyingEdits, edits)
		}
		for len(edits) > 0 {
			rest, harmless, ok := attempt(edits, false)
			if ok && len(harmless) > 1 {
				_, _, ok = attempt(harmless[1:], true)
			}
			if !ok {
				return s, failure
			}
			edits, progress = rest, progress || harmless != nil
		}
	}
	return s, failure
}

// An edit returns a simpler version of a scenario, either as a Scenario or as decoded JSON.
type edit func(Scenario) any

// simplifyingEdits make the simplifications that clearing a field cannot make, such as changing UDP to TCP, or a dual-stack Service to single-stack.
var simplifyingEdits = []edit{
	inEveryState(func(s *State) {
		for _, v := range s.Services {
			for i := range v.Ports {
				v.Ports[i].Name = strings.TrimLeft(v.Ports[i].Name, Padding)
			}
		}
		for _, l := range s.Slices {
			for _, port := range l.Ports {
				if port.Name != nil {
					*port.Name = strings.TrimLeft(*port.Name, Padding)
				}
			}
		}
	}),
	inEveryState(func(s *State) { // move the backends to the pod network
		for i := range s.Services {
			if s.Services[i].Selector == HostNetwork {
				s.Services[i].Selector = FrontHalf
			}
		}
		for _, l := range s.Slices {
			for i := range l.Endpoints {
				l.Endpoints[i].Pod %= Backends
			}
		}
	}),
	inEveryState(func(s *State) {
		for _, l := range s.Slices {
			for i := range l.Endpoints {
				e := &l.Endpoints[i]
				e.Ready, e.Serving, e.Terminating = cmp.Or(e.Ready, new(true)), cmp.Or(e.Serving, new(true)), cmp.Or(e.Terminating, new(false))
			}
		}
	}),
	inEveryState(func(s *State) {
		for _, l := range s.Slices {
			for i := range l.Endpoints {
				e := &l.Endpoints[i]
				e.Ready, e.Serving, e.Terminating, e.Node = new(true), new(true), new(false), OwnNode
			}
		}
	}),
	inEveryState(func(s *State) {
		for i := range s.Probes {
			s.Probes[i].From, s.Probes[i].To, s.Probes[i].At = FromPod, ToClusterIP, 0
		}
	}),
	inEveryState(func(s *State) { // probe a node port instead, to see whether the failure needs an external IP
		for i := range s.Probes {
			if p, v := &s.Probes[i], s.Service(s.Probes[i].Service); v != nil && p.To == ToExternal && p.From.External() {
				v.Type, p.To, p.At = cmp.Or(v.Type, corev1.ServiceTypeNodePort), ToNodePort, p.Node
			}
		}
	}),
	inEveryState(func(s *State) {
		for i := range s.Probes {
			if p := &s.Probes[i]; p.To != ToExternal || !p.From.External() { // keep an external client of an external IP, because a proxy need not serve that IP to pods
				p.From = FromPod
			}
		}
	}),
	inEveryState(func(s *State) { // move the probed port to the front, so that the other ports can be removed
		for i := range s.Probes {
			if p, v := &s.Probes[i], s.Service(s.Probes[i].Service); v != nil && p.Port < len(v.Ports) {
				v.Ports[0], v.Ports[p.Port], p.Port = v.Ports[p.Port], v.Ports[0], 0
			}
		}
	}),
	inEveryState(func(s *State) {
		for _, v := range s.Services {
			for i := range v.Ports {
				v.Ports[i].Protocol = corev1.ProtocolTCP
			}
		}
		for _, l := range s.Slices {
			for i := range l.Ports {
				l.Ports[i].Protocol = corev1.ProtocolTCP
			}
		}
	}),
	inEveryState(func(s *State) {
		if slices.ContainsFunc(s.Slices, func(l Slice) bool { return l.Family == 4 }) {
			s.Slices = slices.DeleteFunc(s.Slices, func(l Slice) bool { return l.Family == 6 })
		}
		for i := range s.Slices {
			s.Slices[i].Family = 4
		}
		for i := range s.Services {
			s.Services[i].Families = "4"
		}
		for i := range s.Probes {
			s.Probes[i].Family = 4
		}
	}),
}

func serviceRemovalEdits() (edits []edit) {
	for id := range MaxServices {
		edits = append(edits, inEveryState(func(s *State) {
			s.Services = slices.DeleteFunc(s.Services, func(v Service) bool { return v.ID == id })
			s.Slices = slices.DeleteFunc(s.Slices, func(l Slice) bool { return l.Service == id })
		}))
	}
	return edits
}

func keepLastStates(n int) edit {
	return func(s Scenario) any { return Scenario{States: s.States[max(0, len(s.States)-n):]} }
}

func inEveryState(change func(*State)) edit {
	return func(s Scenario) any {
		s = Clone(s)
		for i := range s.States {
			change(&s.States[i])
		}
		return s
	}
}

// removalEdits returns edits that each delete one part of s, largest first: earlier states, then a part of every state, then a part of one state.
func removalEdits(s Scenario) (edits []edit) {
	var all []shrink.Path
	states := toJSONTree(s)["states"].([]any)
	for i := len(states) - 2; i >= 0; i-- {
		all = append(all, shrink.Path{"states", i})
	}
	var single []shrink.Path
	for i, state := range slices.Backward(states) {
		for _, path := range shrink.Paths(state, "id", "service", "protocol", "epilogue") { // keep these keys: they identify objects, ports and states
			shared := append(shrink.Path{"states", shrink.Every{}}, path...)
			if !slices.ContainsFunc(all, func(r shrink.Path) bool { return slices.Equal(r, shared) }) {
				all = append(all, shared)
			}
			if len(states) > 1 {
				single = append(single, append(shrink.Path{"states", i}, path...))
			}
		}
	}
	slices.SortStableFunc(all, func(a, b shrink.Path) int { return len(a) - len(b) })
	for _, r := range append(all, single...) {
		edits = append(edits, func(s Scenario) any { return r.Remove(toJSONTree(s)) })
	}
	return edits
}

// apply returns the edited scenario. It returns false if the result is invalid, equals s, has lost a probe or DNS query of the last state, or has
// more differences between consecutive states than s.
func (e edit) apply(s Scenario) (Scenario, bool) {
	edited, _ := json.Marshal(e(s)) // scenarios always encode
	smaller, err := Parse(edited)
	if err != nil || countLastProbesAndQuestions(smaller) != countLastProbesAndQuestions(s) {
		return s, false
	}
	before, _ := json.Marshal(s)
	after, _ := json.Marshal(smaller)
	if string(before) == string(after) || len(smaller.States) > 1 && countChanges(smaller) > countChanges(s) { // countChanges is slow, so it is evaluated last
		return s, false
	}
	return smaller, true
}

func countLastProbesAndQuestions(s Scenario) int {
	last := s.States[len(s.States)-1]
	return len(last.Probes) + len(last.Questions)
}

// countChanges counts the field values that differ between the objects of consecutive states.
func countChanges(s Scenario) (n int) {
	var previous map[string]bool
	for i, state := range s.States {
		state.Probes, state.Questions, state.Epilogue = nil, nil, false
		values := map[string]bool{}
		collectLeafValues("", toJSONTree(Scenario{States: []State{state}}), values)
		if i > 0 {
			n += len(values) + len(previous)
		}
		for value := range values {
			if previous[value] {
				n -= 2
			}
		}
		previous = values
	}
	return n
}

func collectLeafValues(path string, node any, values map[string]bool) {
	switch node := node.(type) {
	case map[string]any:
		for key, child := range node {
			collectLeafValues(path+"."+key, child, values)
		}
	case []any:
		for i, child := range node {
			collectLeafValues(fmt.Sprint(path, ".", shrink.KeyOf(i, child)), child, values)
		}
	case nil:
	default:
		values[fmt.Sprint(path, "=", node)] = true
	}
}

func toJSONTree(s Scenario) (root map[string]any) {
	data, _ := json.Marshal(s)
	_ = json.Unmarshal(data, &root)
	return root
}

// Focus returns the states up to and including index, keeping only the Probe or Question that is passed as the parameter test. It is kept in earlier
// states too, because its outcome can depend on earlier traffic. For the same reason, earlier states keep the probes that may have used the same
// source port or started the same affinity session.
func (s Scenario) Focus(index int, test any) Scenario {
	s = Clone(Scenario{States: s.States[:index+1]})
	focused, _ := test.(Probe)
	for i := range s.States {
		state := &s.States[i]
		state.Probes = slices.Compact(slices.DeleteFunc(state.Probes, func(p Probe) bool {
			v := state.Service(p.Service)
			session := i < index && p.SamePath(focused) && v != nil && v.Affinity
			return p != test && !session && !(i < index && p.SamePort && focused.SamePort && p.From == focused.From && p.Node == focused.Node)
		}))
		state.Questions = slices.Compact(slices.DeleteFunc(state.Questions, func(q Question) bool { return q != test }))
	}
	return s
}

// LosesEndpoints reports whether the variant renames a Service port of s without renaming it in the EndpointSlices. The port then has no endpoints,
// so a passing variant would not prove that the port name caused the failure.
func LosesEndpoints(s, variant Scenario) bool {
	was, is := s.States[len(s.States)-1], variant.States[len(variant.States)-1]
	return len(is.Slices) > 0 && reflect.DeepEqual(was.Slices, is.Slices) && slices.ContainsFunc(is.Services, func(v Service) bool {
		old := was.Service(v.ID)
		return old != nil && len(old.Ports) == len(v.Ports) && !slices.EqualFunc(old.Ports, v.Ports, func(a, b Port) bool { return a.Name == b.Name })
	})
}
