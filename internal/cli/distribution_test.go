package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/quick"
)

func TestADistributionCoversEveryMustOfTheSixBehaviors(t *testing.T) {
	for _, q := range spec.Default().Requirements {
		if q.Level == spec.Must && quick.OfBehavior(q.ID) && !spec.ProfileDistribution.Covers(&q) {
			t.Errorf("%s is left out", q.ID)
		}
	}
}

func TestADistributionAnswersForWhatItServes(t *testing.T) {
	t.Parallel()
	// Claim every feature explicitly. Otherwise --without would also remove the feature from the claimed features.
	ignores := "--feature " + strings.Join(spec.Default().FeaturesWithout(), ",") + " --without proxy:"
	const (
		external = " --focus proxy-external-local-cluster-ip-type-1,proxy-internal-local-drops-1"
		health   = " --focus proxy-health-check-local-endpoints-1"
		slow     = " --slow --essential --focus proxy-many-services-1,proxy-change-latency-1"
	)
	for name, c := range map[string]struct {
		flags    string
		code     int
		wantText string
	}{
		"a bug in an unclaimed feature":              {"--fault health-check-always-ok" + health, 1, "traffic policies failed"},
		"that bug without load balancer IPs":         {ignores + "LoadBalancer --fault health-check-always-ok" + health, 1, "traffic policies failed"},
		"hairpin declared as not served":             {"--without hairpin --focus proxy-hairpin-4", 1, "FAILED proxy-hairpin (MUST)"},
		"a feature that is not served":               {ignores + "ExternalIPs" + external, 0, "not tested: ExternalIPs)"},
		"that feature claimed by name":               {ignores + "ExternalIPs --profile ExternalIPs --focus proxy-external-ip-reachable-1", 1, "FAILED proxy-external-ip-reachable"},
		"that feature served wrongly":                {"--fault external-local-ignored" + external, 1, "traffic policies failed"},
		"that feature excluded":                      {"--feature=-ExternalIPs" + external, 0, "not tested: ExternalIPs)"},
		"a slow MUST, but no SHOULD that runs alone": {slow, 2, "needs --slow: proxy-change-latency requirements 1 passed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stdout, stderr, code := runConformance(t, t.TempDir(), strings.Fields("run --seed 1 --parallel 1 --profile distribution "+c.flags)...)
			if code != c.code || !strings.Contains(strings.Join(strings.Fields(stdout), " "), c.wantText) {
				t.Errorf("exit code %d, want %d and %q\n%s%s", code, c.code, c.wantText, stdout, stderr)
			}
		})
	}
}

func TestOnlyAnImpliedFeatureCanBeUnserved(t *testing.T) {
	for feature, valid := range map[string]bool{
		spec.FeatureExternalIPs: true, string(spec.HostAccess): true,
		spec.FeatureSCTP: false, spec.FeatureHealthCheckNodePort: false, spec.FeatureSourceRanges: false,
	} {
		run := report.Run{Selection: &report.Selection{Profiles: []spec.Profile{spec.ProfileDistribution, spec.FeatureSCTP}, Focus: []string{"none"}}}
		run.Candidate.Unserved = []string{feature}
		findings, _ := bundle.VerifyResults(report.Build(run, nil))
		if valid == slices.ContainsFunc(findings, func(f string) bool { return strings.Contains(f, feature) }) {
			t.Errorf("%s: findings %q", feature, findings)
		}
	}
}
