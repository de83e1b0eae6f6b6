package observe

import (
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

func TestAFeatureWithABugIsClaimedAndTheProxyIsNamed(t *testing.T) {
	r := &report.Report{}
	r.Candidate.Capabilities, r.Candidate.DataPlane = []spec.Capability{spec.DataPlane}, candidate.Implementation{Name: "my-proxy", Version: "1.20"}
	add := func(id spec.ID, v result.Verdict) {
		res := result.Result{Check: string(id) + ": " + string(v), Requirements: []spec.ID{id}, Verdict: v}
		if v == result.NonConformant {
			res.Failure = &result.Failure{Message: "no answer"}
		}
		r.Checks = append(r.Checks, report.CheckVerdict{Result: res})
	}
	add(spec.ProxyLoadBalancerReachable, result.Conformant)
	add(spec.ProxyHealthCheckLocalEndpoints, result.Conformant)
	add(spec.ProxyHealthCheckLocalEndpoints, result.NonConformant)
	add(spec.ProxyExternalIPReachable, result.NonConformant)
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
	for id, v := range map[spec.ID]result.Verdict{
		spec.ProxyLoadBalancerReachable: result.NotJudged, spec.ProxyLoadBalancerFromCluster: result.Conformant, spec.ProxyUDPForwarded: result.Conformant,
	} {
		r.Checks = append(r.Checks, report.CheckVerdict{Result: result.Result{Check: string(id) + ": a", Requirements: []spec.ID{id}, Verdict: v}})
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
