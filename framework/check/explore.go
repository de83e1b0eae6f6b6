package check

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/result"
)

// Exploring marks a check that searches for bugs at random, for the duration in Setup.Explore. Such checks run only if that field is set,
// and then no other checks run. Exploring checks are not in the catalogue, so other runs and certificates do not count them as missing.
func Exploring() Option { return func(d *Declaration) { d.Exploring = true } }

// Explore calls the callback, once per round, until it returns false or Setup.Explore has elapsed. Each round must delete its Services.
func (cp *ControlPlane) Explore(round func() (goOn bool)) {
	for start := time.Now(); round() && time.Since(start) < harness.Active.Explore; {
		progress.Count(int(time.Since(start).Seconds()), int(harness.Active.Explore.Seconds()), "s of exploring")
		cp.invariants.resetTracking()
		dropRepeatedEvidence()
	}
}

// dropRepeatedEvidence removes duplicate evidence. Each round records the same entries, which would bloat the report of a long search.
func dropRepeatedEvidence() {
	note(func(*ledger) {
		seen := map[[2]string]bool{}
		current.result.Evidence = slices.DeleteFunc(current.result.Evidence, func(e result.Evidence) bool {
			key := [2]string{e.Name, e.Value}
			repeated := seen[key]
			seen[key] = true
			return repeated
		})
	})
}

// resetTracking clears the tracked Services and allocations. Otherwise a long check would soon count every value of a range as
// possibly taken, and stop verifying that the upper band is used first.
func (m *invariants) resetTracking() {
	m.mu.Lock()
	clear(m.services)
	clear(m.holders)
	m.mu.Unlock()
	m.bands.mu.Lock()
	defer m.bands.mu.Unlock()
	m.bands.maxPendingAllocations.Store(0)
	for _, p := range m.bands.pools {
		clear(p.takenValues)
	}
}
