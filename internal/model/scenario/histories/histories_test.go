package histories

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

const seedCount = 20

func newWorld(supported, inherit bool) *World {
	return &World{
		Lifecycle: &coverage.Lifecycle{
			Cluster: &oracle.Cluster{Zones: [...]string{"a", "b", "a"}}, Inherit: inherit, CanSend: func(scenario.Probe, *oracle.Outcome) bool { return true },
		},
		Supports: func(...spec.ID) bool { return supported }, Machines: supported,
	}
}

func newRandom(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

func TestEveryStepIsValidAndProbesEveryService(t *testing.T) {
	all := newWorld(true, true).Races()
	for seed := range uint64(seedCount) {
		w := newWorld(seed%4 != 0, seed%3 != 0)
		all = slices.Concat(all, w.Colliding(newRandom(seed)), w.NodeEvents(newRandom(seed)))
	}
	for _, s := range all {
		data, _ := json.Marshal(s)
		if _, err := scenario.Parse(data); err != nil {
			t.Fatalf("%v: %s", err, data)
		}
		for i, state := range s.States {
			if oracle.Contested(&state) {
				t.Fatalf("state %d has an address twice: %s", i, data)
			}
			for _, v := range state.Services {
				probed := slices.ContainsFunc(state.Probes, func(p scenario.Probe) bool { return p.Service == v.ID && !p.Former })
				if !probed && !v.Pending && v.Distribution == "" && !state.Node.Absent {
					t.Fatalf("state %d does not probe Service %d: %s", i, v.ID, data)
				}
			}
		}
	}
}

func TestTheSeedDecidesTheHistories(t *testing.T) {
	w := newWorld(true, true)
	if one := w.Colliding(newRandom(1)); !reflect.DeepEqual(one, w.Colliding(newRandom(1))) || reflect.DeepEqual(one, w.Colliding(newRandom(2))) {
		t.Error("want the same histories for the same seed, and others for another")
	}
}

// handOverKinds returns the set of "<kind of address> <requirement>" for the addresses that pass from one Service to another in the scenarios.
func handOverKinds(all []scenario.Scenario) map[string]bool {
	kinds := map[string]bool{}
	for _, s := range all {
		for i := 1; i < len(s.States); i++ {
			for _, p := range s.States[i].Probes {
				if why := oracle.HandOver(&s.States[i-1], &s.States[i], p); why != "" && !p.Former {
					kinds[string(p.To)+" "+string(why)] = true
				}
			}
		}
	}
	return kinds
}

func TestEveryRunHandsOverClusterIPsAndNodePorts(t *testing.T) {
	for seed := range uint64(seedCount) {
		kinds := handOverKinds(newWorld(true, true).Colliding(newRandom(seed)))
		for _, want := range []string{"clusterIP proxy-service-removed", "nodePort proxy-service-removed", "nodePort proxy-address-withdrawn"} {
			if !kinds[want] {
				t.Errorf("seed %d: no %s among %v", seed, want, kinds)
			}
		}
	}
}

func TestAClusterInUseGetsNoRequestForAReleasedAddress(t *testing.T) {
	for seed := range uint64(seedCount) {
		kinds := handOverKinds(newWorld(true, false).Colliding(newRandom(seed)))
		if kinds["clusterIP proxy-service-removed"] || kinds["nodePort proxy-service-removed"] || kinds["nodePort proxy-address-withdrawn"] {
			t.Errorf("seed %d: %v", seed, kinds)
		}
	}
}

func TestHistoriesSideBySideHaveTheSameNodeEvents(t *testing.T) {
	for seed := range uint64(seedCount) {
		all := newWorld(true, true).NodeEvents(newRandom(seed))
		if len(all) != 3 || slices.ContainsFunc(all, func(s scenario.Scenario) bool { return !s.SameNodeEvents(all[0]) }) {
			t.Errorf("seed %d: want three histories with the same events, got %v", seed, all)
		}
	}
}

// docs/contributing/generated-checks.md states this number, and derives from it the probability of missing a race.
func TestRacesHave96HandOvers(t *testing.T) {
	n := 0
	for _, s := range newWorld(true, true).Races() {
		for i := range s.States {
			n += HandOvers(s, i)
		}
	}
	if n != 96 {
		t.Errorf("got %d", n)
	}
}

func TestAFailureIsNamedAfterWhatItNeeds(t *testing.T) {
	two := AtOnce(putService(0, RequestsNodePorts(1), withEndpoints(0)), putService(1, withEndpoints(1)))
	onNode := scenario.Probe{From: scenario.FromPod, Node: scenario.ChangingNode, To: scenario.ToClusterIP, Family: 4}
	nodePort := scenario.Probe{From: scenario.FromPod, Node: scenario.ChangingNode, To: scenario.ToNodePort, At: scenario.ChangingNode, Family: 4}
	for name, c := range map[string]struct {
		steps        []Change
		probe        scenario.Probe
		minimal      bool
		broken, want spec.ID
	}{
		"another Service changes":  {[]Change{two, deleteService(1)}, onNode, false, spec.ProxyClusterIPReachable, spec.ProxyServicesIndependent},
		"recreated beside another": {[]Change{two, AtOnce(deleteService(1), recreateService(0))}, onNode, true, spec.ProxyServiceRecreated, spec.ProxyServicesIndependent},
		"its own change":           {[]Change{two, putService(0, withEndpoints(2))}, onNode, false, spec.ProxyEndpointRemoved, spec.ProxyEndpointRemoved},
		"its first endpoint":       {[]Change{putService(0), putService(0, withEndpoints(2))}, onNode, true, spec.ProxyClusterIPReachable, spec.ProxyEndpointAdded},
		"one port number":          {[]Change{two}, onNode, true, spec.ProxyEndpointRemoved, spec.ProxyEqualPortsSeparate},
		"a second address":         {[]Change{two, NodeGainsAddress}, nodePort, false, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode},
		"an earlier event, needed": {[]Change{two, NodeGainsAddress, noChange}, nodePort, true, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode},
		"an earlier event, maybe":  {[]Change{two, NodeGainsAddress, noChange}, nodePort, false, spec.ProxyNodePortReachable, spec.ProxyNodePortReachable},
		"a join":                   {[]Change{AtOnce(two, NodeLeaves), NodeJoins}, onNode, true, spec.ProxyClusterIPReachable, spec.ProxyClusterIPOnEveryNode},
		"a restart":                {[]Change{two, ProxyRestarts}, onNode, true, spec.ProxyClusterIPReachable, spec.ProxyGapFollowed},
		"a zone":                   {[]Change{putService(0, withZoneHints), NodeChangesZone}, onNode, true, spec.ProxyTopologyHintsUsed, spec.ProxyNodeZoneFollowed},
	} {
		b := newWorld(true, true).newHistory(c.steps...)
		b.State().Probes = []scenario.Probe{c.probe}
		f := naming.Failure{Scenario: b.Scenario, Broken: c.broken, Reduction: naming.Partial}
		if c.minimal {
			f.Reduction = naming.Minimal
		}
		check := naming.Check{History: true, CanTest: func(spec.ID) bool { return true }}
		if got := check.Name(f); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
