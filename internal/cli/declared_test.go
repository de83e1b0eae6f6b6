package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestWeakDeclarationsStillCatchFaults(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, c := range []struct {
		declared, fault string
		broken          spec.ID
	}{
		{"udp-flows: stay", "udp-socket-pinned-silently", spec.ProxyUDPFlowFollowsEndpoints},
		{"udp-flows: stay", "udp-flow-outlives-service", spec.ProxyUDPFlowEndsWithService},
		{"load-balancers: another-way", "load-balancer-outlives-service", spec.ProxyLoadBalancerCleanupDeletion},
		{"load-balancers: none", "load-balancers-of-any-class", spec.ProxyLoadBalancerClassIgnored},
		{"hairpin: not-served", "backends-shut-out", spec.ProxyClusterIPReachable},
		{"host-access: not-served", "host-services-told-apart-by-port-only", spec.ProxyEqualPortsSeparate},
		{"node-port-loopback: not-served, host-access: served", "node-port-loopback-on-one-node", spec.ProxyNodePortLoopbackDeclared},
		{"proxy-health: none", "drain-stops-serving", spec.ProxyNodeDrainHealth},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "i.yaml"), []byte("declarations: {"+c.declared+"}"), 0o600); err != nil {
				t.Fatal(err)
			}
			stdout, stderr, _ := runConformance(t, dir, "run", "--implementation", "i.yaml", "--fault", c.fault, "--focus", string(c.broken), "--skip", "*generated:*", "--report-dir", "out")
			r, err := report.Open(filepath.Join(dir, "out"))
			if err != nil {
				t.Fatalf("%v\n%s", err, stderr)
			}
			if !slices.ContainsFunc(r.Checks, func(v report.CheckVerdict) bool { return v.Violates(c.broken) }) {
				t.Errorf("%s hides the fault:\n%s", c.declared, stdout)
			}
		})
	}
}
