package histories

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// raceSteps is the number of steps in a history from Races. Each step hands over two cluster IPs.
const raceSteps = 6

// Races returns histories in which two cluster IPs keep passing from a deleted Service to a new one with another backend.
// In each step, one of the new Services also has the name of a deleted one.
func (w *World) Races() (all []scenario.Scenario) {
	for variant := range coverage.GroupSize {
		at := func(address, round int) Setting {
			// TCP only, because each removed UDP port makes a proxy clean up its flows.
			return All(RequestsClusterIP(address), pods((address+round)%scenario.Nodes), OnlyProtocol(corev1.ProtocolTCP))
		}
		b := w.history(AtOnce(put(0, at(1, 0)), put(1, at(2, 0))))
		for round := 1; round <= raceSteps; round++ {
			id := func(offset int) int { return (round + offset) % scenario.MaxServices }
			b.then(AtOnce(remove(id(-1)), replace(id(0), at(1, round)), put(id(1), at(2, round))))
		}
		s := b.probed(variant, everyNode...)
		for _, state := range s.States {
			for i := range state.Probes {
				state.Probes[i].Brief = true // each address has one backend
			}
		}
		all = append(all, s)
	}
	return all
}

// HandOvers counts the cluster IPs that pass from one Service to another in the state with an index.
func HandOvers(s scenario.Scenario, index int) (n int) {
	for _, v := range s.States[index].Services {
		if index > 0 && oracle.HandOver(&s.States[index-1], &s.States[index], scenario.Probe{Service: v.ID, To: scenario.ToClusterIP, Family: 4}) != "" {
			n++
		}
	}
	return n
}

// Shorter reports whether a variant of a history has fewer steps or Services. Nothing else is worth the many runs that it takes to
// shrink a race.
func Shorter(variant, s scenario.Scenario) bool {
	size := func(s scenario.Scenario) (n int) {
		for _, state := range s.States {
			n += 1 + len(state.Services)
		}
		return n
	}
	return size(variant) < size(s)
}
