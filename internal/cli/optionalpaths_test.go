package cli

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestAnOptionalPathCostsOnlyItsShouldAndHidesNoBug(t *testing.T) {
	t.Parallel()
	const pod, node = spec.ProxyExternalIPFromPod, spec.ProxyExternalIPFromNode
	const reachable, generated = "proxy-external-ip-reachable: routes*", "proxy-external-ip-reachable: generated: serves*"
	for _, c := range effort.Cases([]struct {
		faults, focus string
		want          []spec.ID
	}{
		{"pod-external-ips,host-external-ips", "proxy-external-ip-*: *", []spec.ID{node, pod}},
		{"pod-external-ips,host-external-ips", "proxy-every-way*: routes*", nil},
		{"pod-external-ips,host-external-ips", generated, nil},
		{"pod-external-ips,third-external-ip-unserved", generated, []spec.ID{spec.ProxyExternalIPReachable}},
		{"pod-external-ips,far-external-ip", reachable, []spec.ID{node, pod, spec.ProxyExternalIPReachable}}, // the SHOULDs are not reached
		// Pods reach the external IP of a plain Service, so they must with a Local policy too.
		{"host-external-ips,local-pod-external-ip", "proxy-external-local-from-cluster: *", []spec.ID{spec.ProxyExternalLocalFromCluster}},
	}) {
		r, _ := verdictsOf(t, "--parallel", "1", "--fault", c.faults, "--focus", c.focus)
		var got []spec.ID
		for _, result := range r.Checks {
			for _, id := range result.Requirements {
				if v := result.Result.VerdictOn(id); v == check.NonConformant || v == check.Unknown {
					got = append(got, id)
				}
			}
		}
		slices.Sort(got)
		if got = slices.Compact(got); len(r.Checks) == 0 || !slices.Equal(got, c.want) {
			t.Errorf("with %s, the %d checks of %q fail %v, want %v", c.faults, len(r.Checks), c.focus, got, c.want)
		}
	}
}
