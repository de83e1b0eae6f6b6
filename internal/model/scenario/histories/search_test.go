package histories

import (
	"encoding/json"
	"reflect"
	"testing"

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
		for _, state := range s.States {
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
			}
		}
	}
	for what, is := range drawn {
		if !is {
			t.Errorf("no history has %s", what)
		}
	}
}
