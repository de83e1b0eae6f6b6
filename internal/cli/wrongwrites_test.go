package cli

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestAProxyIsNotBlamedForWhatTheAPIServerStored(t *testing.T) {
	t.Parallel()
	for fault, focus := range map[string]string{
		"patched-ports-by-number":       "proxy-every-way-26,proxy-externalname-stops-proxying-1,proxy-finalizer-keeps-traffic-1",
		"balancer-class-dropped":        "proxy-loadbalancer-class-ignored: *",
		"internal-policy-default-local": "proxy-captures-protocol-1",
		"ip-mode-default-proxy":         "proxy-loadbalancer-reachable-1",
		"port-name-always":              "proxy-health-check-port-follows: *",
		"merge-patch-nulls":             "proxy-service-proxy-name: *",
	} {
		r, _ := runOnReference(t, "--suite", "proxy", "--fault", fault, "--focus", focus)
		if failed := violatedRequirements(r); len(failed) > 0 || r.ExitCode() != report.ExitUnknown {
			t.Errorf("%s: exit code %d, and failed requirements %v", fault, r.ExitCode(), failed)
		}
		for _, c := range r.Checks {
			if slices.ContainsFunc(c.Outcomes, func(o verdict.Outcome) bool { return o.Reason == verdict.Panicked }) {
				t.Errorf("%s: %s panicked", fault, c.DisplayName())
			}
		}
	}
}

func TestAWrongWriteCostsOnlyTheFailuresThatFollowIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		faults, focus string
		exitCode      int
	}{
		{"internal-policy-default-local", "proxy-internal-local-drops-1", report.ExitConformant},
		{"patched-ports-by-number,protocol-ignored", "proxy-captures-protocol-1", report.ExitNonConformant},
		{"node-port-not-cleared", "proxy-clusterip-cluster-internal: *", report.ExitUnknown},
	} {
		if r, _ := runOnReference(t, "--suite", "proxy", "--fault", c.faults, "--focus", c.focus); r.ExitCode() != c.exitCode {
			t.Errorf("%+v: exit code %d", c, r.ExitCode())
		}
	}
}

func TestLeakedNodePortsFailOnlyTheRequirementsAboutTheirRelease(t *testing.T) {
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "delete-keeps-node-ports", "--focus", "alloc-unique: *", "--focus", "alloc-dry-run-create-keeps-nothing: *")
	if got := violatedRequirements(r); !slices.Equal(got, []spec.ID{spec.AllocNodePortDeleteReleases}) {
		t.Errorf("the failed requirements are %v", got)
	}
}
