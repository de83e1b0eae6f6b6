package cli

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// A profile that is claimed alone passes on the reference, and a MUST whose checks need more than the claim is not tested.
func TestAProfileAloneTestsEachOfItsMustsOrSaysSo(t *testing.T) {
	t.Parallel()
	for _, profile := range effort.Cases([]spec.Profile{spec.FeatureSourceRanges, spec.FeatureHealthCheckNodePort, spec.FeatureServiceDNS}) {
		r, _ := runOnReference(t, "--seed", "1", "--suite", "proxy", "--profile", string(profile))
		if r.ExitCode() != 0 {
			t.Errorf("%s: exit code %d", profile, r.ExitCode())
		}
		for _, c := range r.Checks {
			for _, o := range c.Outcomes {
				if q := r.ByID()[o.Requirement]; o.Reason == verdict.UsesUnclaimed && q.Profile == profile && q.Verdict == result.NotApplicable {
					t.Errorf("%s is not applicable: %s", q.ID, o.Evidence)
				}
			}
		}
	}
}

func TestCertifyRefusesAClaimWhoseRequestsWouldBeBlocked(t *testing.T) {
	t.Parallel()
	dir, s := t.TempDir(), startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"})
	mustWriteFile(t, dir+"/i.yaml", testSubmitterYAML+"suites: [apischema]\n")
	expectExitAndOutput(t, dir, 2, "the claim cannot be completed", slices.Concat(s.arguments("certify"), []string{"--implementation", "i.yaml"})...)
}
