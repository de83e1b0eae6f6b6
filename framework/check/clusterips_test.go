package check

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/workspace"
)

type leaseWithCIDR struct{ candidate.ControlPlane }

func (leaseWithCIDR) ServiceCIDRs() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/24")}
}

func TestRaceRepairLoopTriesTheLowerBandAndThenDynamicAllocation(t *testing.T) {
	defer func(old harness.Setup) { harness.Active = old }(harness.Active)
	harness.Configure(harness.Setup{})
	empty := statusCodeTransport(func(string) int { return http.StatusOK })
	client, err := apiclient.New(&rest.Config{Host: "http://server", QPS: -1, Transport: empty})
	if err != nil {
		t.Fatal(err)
	}
	cp := &ControlPlane{workspace: &workspace.Workspace{Lease: leaseWithCIDR{}, Client: client}, session: &state.Session{}, random: harness.Seeded("race")}
	var calls [][]string
	cp.RaceRepairLoop(t.Context(), corev1.IPv4Protocol, 50, func(ctx context.Context, requests []string) {
		calls = append(calls, requests)
		if invariant.MayDelay(ctx) {
			t.Error("the updates are delayed, so they cannot race")
		}
	})
	// The lower band has 16 addresses, of which the first, the tenth and the last are reserved.
	if len(calls) != 2 || len(calls[0]) != 13 || !slices.Equal(calls[1], make([]string, 37)) {
		t.Fatalf("requests %q, want 13 addresses and then 37 dynamic allocations", calls)
	}
	for _, ip := range calls[0] {
		if netip.MustParseAddr(ip).As4()[3] > 16 {
			t.Errorf("%s is in the upper band", ip)
		}
	}
}
