package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestACheckReportsEachBugAndNothingElse(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, c := range []struct {
		faults, focus string
		want          []spec.ID
		evidence      []string
	}{
		{"port-443-unserved,middle-endpoint-lost", "*every entry of lists*", []spec.ID{spec.ProxyEndpointAdded, spec.ProxyEveryWay}, []string{"same cause"}},
		// The scenario that shows the second fault uses session affinity, so it also triggers the first fault. Both must be reported.
		{"no-affinity,internal-local-ignored", "*pairs of field values* 1", []spec.ID{spec.ProxyAffinityClientIP, spec.ProxyInternalLocalNodeEndpoints}, nil},
		// These faults also show with a few Services, so the basic endpoint requirement must fail, not the requirement about many Services.
		{"added-endpoint-ignored", "proxy-many-services-1", []spec.ID{spec.ProxyEndpointAdded}, nil},
		{"removed-endpoint-kept", "proxy-many-services-1", []spec.ID{spec.ProxyEndpointRemoved}, nil},
	} {
		dir := t.TempDir()
		stdout, stderr, _ := runConformance(t, dir, "run", "--seed", "1", "--slow", "--fault", c.faults, "--focus", c.focus, "--report-dir", "out")
		r, err := report.Open(filepath.Join(dir, "out"))
		if err != nil {
			t.Fatalf("%s: %v\n%s%s", c.faults, err, stdout, stderr)
		}
		var failed []spec.ID
		for _, q := range r.Requirements {
			if q.Verdict == result.NonConformant {
				failed = append(failed, q.ID)
			}
		}
		slices.Sort(failed)
		if !slices.Equal(failed, c.want) {
			t.Errorf("%s: %v failed, want %v", c.faults, failed, c.want)
		}
		for _, name := range c.evidence {
			if !slices.ContainsFunc(r.Checks[0].Evidence, func(e result.Evidence) bool { return e.Name == name }) {
				t.Errorf("%s: no evidence is named %q: %v", c.faults, name, r.Checks[0].Evidence)
			}
		}
	}
}

func TestAFailureThatNeedsOnePortNumberNamesIt(t *testing.T) {
	t.Parallel()
	stdout, _, _ := runConformance(t, t.TempDir(), "run", "--seed", "1", "--fault", "port-443-unserved", "--focus", "*every entry of lists*")
	if !strings.Contains(stdout, "it passes without port: 443") {
		t.Error(stdout)
	}
}

func TestAFailedControlNamesItsOwnRequirement(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]spec.ID{"hints-not-close": spec.ProxyTrafficDistributionSameZone, "hints-field-first": spec.ProxyTopologyModeFirst} {
		r, _ := runOnReference(t, "--fault", fault, "--focus", "proxy-topology-mode-first-1")
		if failed := violatedRequirements(r); len(failed) != 1 || failed[0] != want {
			t.Errorf("%s: %v failed, want %s", fault, failed, want)
		}
	}
}
