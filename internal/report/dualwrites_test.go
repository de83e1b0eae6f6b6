package report

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

func TestDualWritesKeepOnlyTheAllocationDeviationsOfTheReleaseBefore(t *testing.T) {
	for _, row := range []struct {
		id              spec.ID
		versions        string
		dualWrite, want bool
	}{
		{spec.AllocUnique, ">=1.33 <1.34", true, true}, {spec.AllocUnique, ">=1.34", true, true}, {spec.AllocUnique, "<1.33", true, false},
		{spec.AllocUnique, ">=1.33 <1.34", false, false}, {spec.ProxyAffinityBackendAdded, "<1.34", true, false},
	} {
		x := Expectation{Requirement: row.id, Versions: row.versions}
		if got := x.AppliesTo(&candidate.Description{Version: "v1.34.3", AllocatorDualWrite: row.dualWrite}); got != row.want {
			t.Errorf("%+v: got %t", row, got)
		}
	}
}
