package coverage

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// The affinity timeouts for Ladder, in seconds. A run watches the short ones expire and the long ones last. 0 is the default.
var (
	shortTimeouts = []int32{10, 20, 30, 60, 90, 120, 180}
	longTimeouts  = []int32{0, 300, 600, 900, 1800, 3600, 7200, 86400, wrappingTimeout}
)

// wrappingTimeout is the shortest timeout that overflows 16 bits.
const wrappingTimeout = 1 << 16

// ladderSessions is the number of sessions for each timeout and kind of path. The longest timeouts elapse only once,
// and three quarters of the sessions then choose among six backends. The chance that all keep their backend is 1e-14.
const ladderSessions = 24

// Ladder returns Services with the affinity timeouts that people commonly set, on every kind of path.
func (l *Lifecycle) Ladder(supported func(needs []spec.ID) bool) (all []scenario.Scenario) {
	// add creates a Service with as many of the circumstances as are supported, and returns its number of sessions.
	add := func(timeout int32, external int, optional ...string) int {
		s, _ := setting{}.add(clientIP, everyBackend)
		state, ok := s.withAny(supported, append(optional, bothFamilies)...).state(supported)
		if !ok {
			return 0
		}
		state.Services[0].AffinityTimeout = timeout
		state.Probes = l.sessions(&state, external)
		all = append(all, scenario.Scenario{States: []scenario.State{state}})
		return len(state.Probes)
	}
	protocols := []string{"spec.ports=TCP", "spec.ports=UDP"}
	for i, timeout := range shortTimeouts {
		for k, sessions := 0, 0; sessions < ladderSessions && k < ladderSessions; k++ {
			sessions += add(timeout, 0, protocols[k%2])
		}
		add(timeout, ladderSessions, asNodePort, protocols[(i+1)%2])
		add(timeout, ladderSessions, oneIngress, oneExternalIP, protocols[i%2])
	}
	add(0, 0)
	for i, timeout := range longTimeouts {
		add(timeout, ladderSessions/4, oneIngress, asNodePort, oneExternalIP, protocols[(i+1)%2])
	}
	return all
}
