package coverage

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

var permissiveLifecycle = Lifecycle{Cluster: &plannedCluster, Inherit: true, CanSend: func(scenario.Probe, *oracle.Outcome) bool { return true }}

func checkScenarioParses(t *testing.T, name string, s scenario.Scenario) {
	t.Helper()
	data, _ := json.Marshal(s)
	if _, err := scenario.Parse(data); err != nil {
		t.Errorf("%s: %v", name, err)
	}
}

// blamedRequirements returns the requirements that would be reported if a wrong pod (backend 5) answered every probe in the Epilogue states of s.
func blamedRequirements(t *testing.T, s scenario.Scenario) (ids []spec.ID) {
	t.Helper()
	for i, state := range s.States {
		for _, p := range state.Probes {
			if out, ok := plannedCluster.Expect(s, i, p); ok && state.Epilogue {
				ids = append(ids, out.Violation([]oracle.Answer{{Backend: scenario.Backends - 1}}, false))
			}
			if state.Service(p.Service) == nil {
				p.Former = false
				if !slices.Contains(s.States[i-1].Probes, p) {
					t.Errorf("%s is never seen to work before the deletion", p)
				}
			}
		}
	}
	return ids
}

func TestEveryValueOfThePairsIsDeletedAndRecreated(t *testing.T) {
	tested := map[spec.ID]map[uint8]bool{spec.ProxyServiceRemoved: {}, spec.ProxyServiceRecreated: {}}
	for _, g := range Plan() {
		for i, r := range rowsOf(t, &g) {
			s, _ := r.Scenario(func([]spec.ID) bool { return true })
			s = permissiveLifecycle.Extend(s, i, g.Epilogue(i, &r)...)
			checkScenarioParses(t, r.String(), s)
			for _, id := range blamedRequirements(t, s) {
				for dimension, chosen := range r.values {
					if tested[id] != nil && g.Kind != Triples {
						tested[id][valueFeature(dimension, chosen)] = true
					}
				}
			}
		}
	}
	// These values are exempt, because no backend responds with them, or a failure is reported under a SHOULD requirement.
	exempt := []string{"metadata.labels.service-proxy-name=other", "endpoints.addresses=none"}
	slicesDimension := dimensionIndex("slices") // the next line exempts mirrored Services, which are never recreated (see Group.Epilogue)
	tested[spec.ProxyServiceRecreated][valueFeature(slicesDimension, Dimensions[slicesDimension].valueNumber("mirrored"))] = true
	for id, features := range tested {
		for dimension, d := range Dimensions {
			for i := range d.values {
				chosen := uint8(i + 1)
				if name := (chosenValues{}).with(dimension, chosen).String(); isUsedInPairs(&d.values[i]) && !features[valueFeature(dimension, chosen)] && !slices.Contains(exempt, name) {
					t.Errorf("%s is not tested with %s", id, name)
				}
			}
		}
	}
}

func TestEveryStateOfAClassHasAnAnsweredProbe(t *testing.T) {
	named := map[string]scenario.Scenario{}
	for _, c := range slices.Concat(ExternalIPLists, Lists, Oddities, Recreations, Intruders) {
		named[c.Name] = WithSamePort(c.Scenario())
	}
	for i, s := range BackendsChangingHands() {
		named[string(rune('0'+i))] = s
	}
	for name, s := range named {
		checkScenarioParses(t, name, s)
		for i, state := range s.States {
			if !slices.ContainsFunc(state.Probes, func(p scenario.Probe) bool {
				out, ok := plannedCluster.Expect(s, i, p)
				return ok && out.Backends != 0
			}) {
				t.Errorf("%s: state %d has none", name, i)
			}
		}
	}
}

func TestNoAddressIsRequestedUnlessThatIsAllowed(t *testing.T) {
	careful := permissiveLifecycle
	careful.Inherit = false
	s := careful.Extend(Recreations[2].Scenario(), 0, ReplaceInPlace, HandOver)
	if len(s.States) != 3 || len(lastState(s).Services) != 2 {
		t.Fatalf("%+v", s)
	}
	for _, state := range s.States {
		if slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.Inherits != nil }) {
			t.Errorf("%+v", state.Services)
		}
	}
}

// An update can make a proxy lose track of its forwarding rules. The leaked rules show only if the Service is then deleted while its endpoints remain.
func TestEveryUpdatedServiceThatAnswersIsDeleted(t *testing.T) {
	for _, g := range Plan() {
		for i, r := range rowsOf(t, &g) {
			s, _ := r.Scenario(func([]spec.ID) bool { return true })
			if g.Kind != Update || !slices.ContainsFunc(permissiveLifecycle.probePerAddressKind(lastState(s), 0, i), func(p scenario.Probe) bool { return p.To != scenario.ToHealth }) {
				continue
			}
			states := permissiveLifecycle.Extend(s, i, g.Epilogue(i, &r)...).States
			k := slices.IndexFunc(states, func(state scenario.State) bool { return state.Epilogue && state.Service(0) == nil })
			if k < 0 || !reflect.DeepEqual(cloneObjects(&states[k-1]), cloneObjects(lastState(s))) || len(states[k].Slices) != len(lastState(s).Slices) {
				t.Errorf("%s: the updated Service is not deleted with its EndpointSlices in place", r.String())
			}
		}
	}
}
