package coverage

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// A probe without a documented outcome is not sent, so its path would silently go untested.
func TestEveryWireIsProbedAndEveryProbeHasAnOutcome(t *testing.T) {
	sent := map[scenario.Probe]bool{}
	for _, c := range WireChecks {
		scenarios, err := c.Scenarios(func([]spec.ID) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range scenarios {
			for _, p := range s.States[0].Probes {
				out, ok := plannedCluster.Expect(s, 0, p)
				if !ok || out.Backends.Len() != 1 || !slices.Contains(out.Requirements(), oracle.WireRequirements[p.Wire]) {
					t.Errorf("%s: %+v, specified: %t", p, out, ok)
				}
				sent[scenario.Probe{Wire: p.Wire}] = true
			}
		}
	}
	for wire := range oracle.WireRequirements {
		if !sent[scenario.Probe{Wire: wire}] {
			t.Errorf("no check sends %s", wire)
		}
	}
}
