package cli

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// On a large Service CIDR, this check runs alone for minutes. If the time estimate assumed that it ran in parallel, the cluster would seem slow.
func TestAnEstimateKnowsWhichChecksRunAloneOnALargeServiceCIDR(t *testing.T) {
	items := durations.Items(runner.Selection{
		Focus: []string{"alloc-upper-band-first: *repeatedly created and deleted"}, ServiceCIDRs: []string{"10.96.0.0/12"}, Slow: true,
	})
	if len(items) != 1 {
		t.Fatalf("%d checks are selected", len(items))
	}
	large, small := candidate.Description{}, candidate.Description{Capabilities: []spec.Capability{spec.SmallServiceCIDR}}
	if item := items[0]; !item.AloneWith(&large) || item.AloneWith(&small) || item.Alone <= item.Time {
		t.Errorf("alone on a large range: %t, on a small one: %t; it takes %s and adds %s", item.AloneWith(&large), item.AloneWith(&small), item.Alone, item.Time)
	}
}
