package selftest

import (
	"maps"
	"sync/atomic"
	"testing"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestEveryCheckGetsAFaultOrIsNamed(t *testing.T) {
	faults := fault.All()[:11]
	want := map[string]*fault.Fault{"first": faults[0], "middle": faults[4], "last": faults[10], "never": nil, "unreached": nil}
	open, tries := []candidateFaults{{check: &harness.Declaration{Name: "unreached"}}}, map[string]*atomic.Int32{}
	for _, name := range []string{"first", "middle", "last", "never"} {
		open, tries[name] = append(open, candidateFaults{&harness.Declaration{Name: name}, faults}), &atomic.Int32{}
	}
	got := map[string]*fault.Fault{}
	tryFaultsInRounds(t.Context(), open, func(f *fault.Fault, names []string) []string {
		return filter(names, func(name string) bool {
			tries[name].Add(1)
			return want[name] == f
		})
	}, func(c candidateFaults, f *fault.Fault) {
		if _, again := got[c.check.Name]; again {
			t.Errorf("%s was settled twice", c.check.Name)
		}
		got[c.check.Name] = f
	})
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if first, never := tries["first"].Load(), tries["never"].Load(); first != 1 || int(never) != len(faults) {
		t.Errorf("a check that fails at once got %d faults, and one that never fails %d of %d", first, never, len(faults))
	}
}
