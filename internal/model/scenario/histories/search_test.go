package histories

import (
	"encoding/json"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/novelty"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

func TestASearchDrawsValidHistoriesOfEveryBehavior(t *testing.T) {
	search, twin := newWorld(true, true).NewSearch(newRandom(1), &novelty.Seen{}), newWorld(true, true).NewSearch(newRandom(1), &novelty.Seen{})
	drawn := map[string]bool{}
	note := func(what string, is bool) { drawn[what] = drawn[what] || is }
	for range 60 {
		s := search.Traffic()
		data, _ := json.Marshal(s)
		if _, err := scenario.Parse(data); err != nil || !reflect.DeepEqual(s, twin.Traffic()) {
			t.Fatalf("it is invalid (%v), or the seed does not repeat it: %s", err, data)
		}
		for i, state := range s.States {
			note("a change that is undone twice", i > 2 && state.SameObjects(&s.States[i-2]) && s.States[i-1].SameObjects(&s.States[i-3]))
			for _, v := range state.Services {
				note("affinity", v.Affinity)
				note("a timeout", v.AffinityTimeout != 0)
				note("internal Local", v.InternalLocal)
				note("external Local", v.ExternalLocal)
				note("both families", len(v.Families) == 2)
			}
			for _, l := range state.Slices {
				for _, e := range l.Endpoints {
					note("an unready endpoint", e.Ready != nil && !*e.Ready)
					note("a terminating endpoint", e.Terminating != nil && *e.Terminating)
				}
			}
			for _, p := range state.Probes {
				note("a health check", p.To == scenario.ToHealth)
				note("a probe of a third address", isListed(p) && p.At == 2)
			}
		}
	}
	for what, is := range drawn {
		if !is {
			t.Errorf("no history has %s", what)
		}
	}
}

func TestPortsThatSharedANodePortNeverGetOneProtocol(t *testing.T) {
	withSecond := func(number int32, protocol corev1.Protocol) scenario.State {
		ports := []scenario.Port{{Name: "a", Number: 80, Protocol: corev1.ProtocolTCP}, {Name: "b", Number: number, Protocol: protocol}}
		return scenario.State{Services: []scenario.Service{{Type: corev1.ServiceTypeNodePort, Families: "4", Ports: ports}}}
	}
	shared, apart, alike := withSecond(80, corev1.ProtocolUDP), withSecond(81, corev1.ProtocolUDP), withSecond(81, corev1.ProtocolTCP)
	if canFollow([]scenario.State{shared, apart}, &alike) || !canFollow([]scenario.State{shared}, &apart) || !canFollow([]scenario.State{apart}, &alike) {
		t.Error("only the update that repeats a node port must be left out")
	}
}
