package coverage

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Session affinity timeouts, in seconds (0 is the default). The check waits for the short timeouts to expire, but not for the long ones.
var (
	shortTimeouts = []int32{10, 20, 30, 60, 90, 120, 180}
	longTimeouts  = []int32{0, 300, 600, 900, 1800, 3600, 7200, 86400, overflowingTimeout}
)

// overflowingTimeout is the shortest affinity timeout, in seconds, that does not fit in 16 bits.
const overflowingTimeout = 1 << 16

// sessionsPerTimeout is the number of affinity sessions per timeout and kind of address. It is large because the longest of shortTimeouts expires only once
// in a run. Three in four sessions (18) are left to expire, and the chance that all pick the same one of six backends as before is 1e-14.
const sessionsPerTimeout = 24

// Ladder returns scenarios that test a series of commonly used session affinity timeouts, on every kind of Service address.
func (l *Lifecycle) Ladder(supported func(needs []spec.ID) bool) (all []scenario.Scenario) {
	// add appends a scenario whose Service has each optional "dimension=value" that is supported, and returns its number of sessions.
	add := func(timeout int32, external int, optional ...string) int {
		s, _ := serviceConfig{}.add(clientIPAffinity, allSixBackends)
		state, ok := s.addSupported(supported, append(optional, bothFamilies)...).buildState(supported)
		if !ok {
			return 0
		}
		state.Services[0].AffinityTimeout = timeout
		state.Probes = l.SessionProbes(&state, external)
		all = append(all, scenario.Scenario{States: []scenario.State{state}})
		return len(state.Probes)
	}
	protocols := []string{"spec.ports=TCP", "spec.ports=UDP"}
	for i, timeout := range shortTimeouts {
		for k, sessions := 0, 0; sessions < sessionsPerTimeout && k < sessionsPerTimeout; k++ {
			sessions += add(timeout, 0, protocols[k%2])
		}
		add(timeout, sessionsPerTimeout, nodePortType, protocols[(i+1)%2])
		add(timeout, sessionsPerTimeout, oneIngress, oneExternalIP, protocols[i%2])
	}
	add(0, 0)
	for i, timeout := range longTimeouts {
		add(timeout, sessionsPerTimeout/4, oneIngress, nodePortType, oneExternalIP, protocols[(i+1)%2])
	}
	return all
}
