package observe

import (
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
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
