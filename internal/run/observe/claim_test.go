package observe

import (
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
)

func TestAFeatureWithABugIsClaimedAndTheProxyIsNamed(t *testing.T) {
	r := &report.Report{}
	r.Candidate.Capabilities, r.Candidate.DataPlane = []spec.Capability{spec.DataPlane}, candidate.Implementation{Name: "my-proxy", Version: "1.20"}
	add := func(id spec.ID, v check.Verdict) {
		result := check.Result{Check: string(id) + ": " + string(v), Requirements: []spec.ID{id}, Verdict: v}
		if v == check.NonConformant {
			result.Failure = &check.Failure{Message: "no answer"}
		}
		r.Checks = append(r.Checks, report.CheckVerdict{Result: result})
	}
	add(spec.ProxyLoadBalancerReachable, check.Conformant)
	add(spec.ProxyHealthCheckLocalEndpoints, check.Conformant)
	add(spec.ProxyHealthCheckLocalEndpoints, check.NonConformant)
	add(spec.ProxyExternalIPReachable, check.NonConformant)
	var got struct {
		Profiles  []string
		DataPlane candidate.Implementation
	}
	text := Read(r).File(nil)
	if err := yaml.Unmarshal(text, &got); err != nil || got.DataPlane != r.Candidate.DataPlane ||
		!slices.Equal(got.Profiles, []string{"core", "HealthCheckNodePort", "LoadBalancer"}) {
		t.Errorf("error %v, file:\n%s", err, text)
	}
}

func TestWhatWorksIsClaimedUnlessItWouldCostTheCertificate(t *testing.T) {
	r := &report.Report{}
	r.Candidate.Capabilities, r.Candidate.ProxyMode = []spec.Capability{spec.KubeProxy}, "nftables"
	for id, v := range map[spec.ID]check.Verdict{
		spec.ProxyLoadBalancerReachable: check.NotJudged, spec.ProxyLoadBalancerFromCluster: check.Conformant, spec.ProxyUDPForwarded: check.Conformant,
	} {
		r.Checks = append(r.Checks, report.CheckVerdict{Result: check.Result{Check: string(id) + ": a", Requirements: []spec.ID{id}, Verdict: v}})
	}
	f := Read(r)
	if want := []spec.Profile{spec.ProfileProxy, spec.ProfileNFTables, spec.FeatureLoadBalancer, spec.FeatureUDP}; !slices.Equal(f.Working, want) {
		t.Errorf("got %v, want %v", f.Working, want)
	}
	f.KeepCertifiable(func([]spec.Profile) map[spec.Profile]string {
		return map[spec.Profile]string{spec.ProfileNFTables: "a gap", spec.FeatureUDP: "a gap"}
	})
	if slices.Contains(f.Profiles(), spec.ProfileNFTables) || !slices.Contains(f.Profiles(), spec.FeatureUDP) ||
		!slices.Contains(f.LeftOut(), "kube-proxy-nftables: its basic checks pass, but a claim by name needs all of them, and a gap") {
		t.Errorf("claims %v, and leaves out %q", f.Profiles(), f.LeftOut())
	}
}
