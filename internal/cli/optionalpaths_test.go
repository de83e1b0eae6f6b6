package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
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
		{"pod-external-ips,far-external-ip", reachable, []spec.ID{spec.ProxyExternalIPReachable}},
		// Pods reach the external IP of an ordinary Service here, but not with externalTrafficPolicy Local.
		{"host-external-ips,local-pod-external-ip", "proxy-external-local-from-cluster: *", []spec.ID{pod}},
	}) {
		r, _ := runOnReference(t, "--parallel", "1", "--fault", c.faults, "--focus", c.focus)
		var got []spec.ID
		for _, res := range r.Checks {
			for _, id := range res.Requirements {
				if v := res.Result.VerdictOn(id); v == result.NonConformant || v == result.Unknown {
					got = append(got, id)
				}
			}
		}
		slices.Sort(got)
		got = slices.Compact(got)
		if len(r.Checks) == 0 || !slices.Equal(got, c.want) {
			t.Errorf("with %s, the %d checks of %q fail %v, want %v", c.faults, len(r.Checks), c.focus, got, c.want)
		}
	}
}

func TestABugInAnOptionalFeatureFailsItsOwnRequirementAndHidesNoOther(t *testing.T) {
	t.Parallel()
	const external, dualStack = spec.ProxyExternalIPReachable, spec.ProxyDualStackAddresses
	const allFeatures, plan = "proxy-every-way: honors each field*", "proxy-internal-local-node-endpoints: generated: applies*whatever*"
	for _, c := range effort.Cases([]struct {
		faults, focus string
		want          []spec.ID
	}{
		{"far-external-ip", "proxy-external-cluster-all-endpoints: spreads*", []spec.ID{external}},
		{"far-external-ip", "proxy-external-local-node-endpoints: applies an update*", []spec.ID{external}},
		{"far-external-ip,external-local-ignored", "proxy-external-local-node-endpoints: applies an update*", []spec.ID{external, spec.ProxyExternalLocalNodeEndpoints}},
		{"dual-stack-ignored", allFeatures, []spec.ID{dualStack}},
		{"dual-stack-ignored,no-affinity", allFeatures, []spec.ID{spec.ProxyAffinityClientIP, dualStack}},
		{"dual-stack-ignored", plan, []spec.ID{dualStack}},
		{"dual-stack-ignored,internal-local-falls-back", plan, []spec.ID{dualStack, spec.ProxyInternalLocalDrops}},
		{"drain-stops-serving", "proxy-healthz: fails /healthz only*", []spec.ID{spec.ProxyNodeDrainHealth}},
	}) {
		r, _ := runOnReference(t, "--parallel", "1", "--seed", "1", "--fault", c.faults, "--focus", c.focus)
		var got []spec.ID
		for _, result := range r.Checks {
			got = append(got, slices.DeleteFunc(slices.Clone(result.Requirements), func(id spec.ID) bool { return !result.Violates(id) })...)
		}
		slices.Sort(got)
		got = slices.Compact(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("with %s, the checks of %q fail %v, want %v", c.faults, c.focus, got, c.want)
		}
	}
}

func TestAnEntryThatNamesAFeatureCoversOnlyThatFeature(t *testing.T) {
	t.Parallel()
	baseline, err := filepath.Abs("testdata/released/38256140/baselines/far-external-ip.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for faults, want := range map[string]int{"far-external-ip": 0, "far-external-ip,load-balancer-not-served": 1} {
		out, _, code := runConformance(t, t.TempDir(), "run", "--parallel", "1", "--fault", faults, "--expectations", baseline, "--focus", "proxy-external-cluster-all-endpoints: *")
		if code != want || code == 0 && strings.Contains(out, "matches nothing") {
			t.Errorf("with %s: exit code %d, want %d and no note about the entry:\n%s", faults, code, want, out)
		}
	}
}
