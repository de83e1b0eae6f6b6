package state

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
)

func TestAWrongWriteExcusesOnlyTheDataPlane(t *testing.T) {
	r := &running{declared: &harness.Declaration{Traffic: true}, ctx: t.Context()}
	current = r
	defer func() {
		current = nil
		if recover() == nil || r.unknown == "" || len(r.failures) != 1 || r.failures[0].Requirement != spec.AllocUnique {
			t.Errorf("the check is inconclusive for %q, with the failures %+v", r.unknown, r.failures)
		}
	}()
	NoteWrongWrite("a", "a port is missing")
	FailWith(false, Finding{Requirement: spec.ProxyHairpin}, Finding{Requirement: spec.AllocUnique})
}
