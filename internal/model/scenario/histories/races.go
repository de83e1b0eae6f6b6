package histories

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// raceStepCount is the number of steps in each scenario from Races. In each step, two cluster IPs pass from deleted Services to new ones.
const raceStepCount = 6

// Races returns multi-step scenarios that provoke races in a proxy. Each step deletes two Services, and at once reuses their cluster IPs for new Services
// with other backends. One of the new Services also reuses the name of a deleted Service.
func (w *World) Races() (all []scenario.Scenario) {
	for variant := range coverage.GroupSize {
		at := func(address, round int) Setting {
			// Use only TCP, because a proxy has to clean up conntrack flows for each removed UDP port.
			return All(RequestsClusterIP(address), withEndpoints((address+round)%scenario.Nodes), OnlyProtocol(corev1.ProtocolTCP))
		}
		b := w.newHistory(AtOnce(putService(0, at(1, 0)), putService(1, at(2, 0))))
		for round := 1; round <= raceStepCount; round++ {
			id := func(offset int) int { return (round + offset) % scenario.MaxServices }
			b.appendSteps(AtOnce(deleteService(id(-1)), recreateService(id(0), at(1, round)), putService(id(1), at(2, round))))
		}
		s := b.withProbes(variant, allNodeNumbers...)
		for _, state := range s.States {
			for i := range state.Probes {
				state.Probes[i].Brief = true // each address has only one backend, so a few requests are enough
			}
		}
		all = append(all, s)
	}
	return all
}

// HandOvers counts the cluster IPs that pass from one Service to another in s.States[index].
func HandOvers(s scenario.Scenario, index int) (n int) {
	for _, v := range s.States[index].Services {
		if index > 0 && oracle.HandOver(&s.States[index-1], &s.States[index], scenario.Probe{Service: v.ID, To: scenario.ToClusterIP, Family: 4}) != "" {
			n++
		}
	}
	return n
}

// Shorter reports whether the variant has fewer states or Services than s. A race takes many runs to reproduce, so nothing else is worth shrinking.
func Shorter(variant, s scenario.Scenario) bool {
	size := func(s scenario.Scenario) (n int) {
		for _, state := range s.States {
			n += 1 + len(state.Services)
		}
		return n
	}
	return size(variant) < size(s)
}
