package check

import (
	"slices"
	"time"
)

// Exploring marks a check that searches for bugs at random, for as long as Setup.Explore says. Such checks run only if that is
// set, and then no others do. They are in no catalogue, so no other run or certificate lacks their results.
func Exploring() Option { return func(d *Declaration) { d.exploring = true } }

// Explore calls round until the time for exploring is up, or until round returns false. Each round must delete its Services.
func (cp *ControlPlane) Explore(round func() (goOn bool)) {
	for start := time.Now(); round() && time.Since(start) < setup.Explore; {
		Progress(int(time.Since(start).Seconds()), int(setup.Explore.Seconds()), "s of exploring")
		cp.invariants.forget()
		dropRepeatedEvidence()
	}
}

// dropRepeatedEvidence keeps the report of a long search short, although each round records the same controls.
func dropRepeatedEvidence() {
	note(func(*ledger) {
		seen := map[[2]string]bool{}
		current.result.Evidence = slices.DeleteFunc(current.result.Evidence, func(e Evidence) bool {
			key := [2]string{e.Name, e.Value}
			repeated := seen[key]
			seen[key] = true
			return repeated
		})
	})
}

// forget drops what the invariants know about earlier Services. Otherwise a long check would soon count every value of a range
// as possibly taken, and stop testing the bands.
func (m *invariants) forget() {
	m.mu.Lock()
	clear(m.services)
	m.mu.Unlock()
	m.bands.mu.Lock()
	defer m.bands.mu.Unlock()
	m.bands.unaccounted.Store(0)
	for _, p := range m.bands.pools {
		clear(p.taken)
	}
}
