package coverage

import (
	"slices"
	"testing"
)

func TestEachPolicyFollowsTheShutdownOfANodeInEveryCombination(t *testing.T) {
	for rule, combinations := range map[*Rule]int{InternalLocalRule: 3, ExternalLocalRule: 2} {
		for _, twoNodes := range []bool{false, true} {
			p := plannerOf(rule, twoNodes)
			if got := len(p.endpointSelectionScenarios()); got != combinations {
				t.Errorf("%s: %d combinations, want %d", rule.enablingValue, got, combinations)
			}
			for _, s := range p.endpointSelectionScenarios() {
				var backends []int
				for i := range s.States {
					for _, probe := range s.States[i].Probes {
						if out, _ := p.Cluster.Expect(s, i, probe); probe.To == rule.effects[0].to {
							backends = append(backends, out.Backends.Len())
						}
					}
				}
				if want := []int{3, 2, 1, 1, 1, 0, 1, 3}; !slices.Equal(backends, want) {
					t.Errorf("%s: %v backends may answer, want %v", rule.enablingValue, backends, want)
				}
			}
		}
	}
}
