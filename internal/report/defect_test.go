package report

import (
	"errors"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func TestADefectIsToldToItsMaintainers(t *testing.T) {
	r := &Report{Candidate: candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", Tier: "lab", DataPlane: candidate.Implementation{Name: "kube-proxy", Version: "v1.37.1"}, ProxyMode: "nftables",
		Components: map[string]string{"etcd": "3.7.0"}}, Seed: 7, Checks: []CheckVerdict{
		{Result: result.Result{Check: "proxy-hairpin: reaches itself", Requirements: []spec.ID{spec.ProxyHairpin}, Verdict: result.NonConformant, Failure: &result.Failure{
			Message: "not met\n  ```\x1b[31m",
		}}, KnownDeviation: &Expectation{Reason: "It is dropped.", Source: "proxier.go 12", Link: "https://example.org/1"}},
		{Result: result.Result{Check: "is served", Requirements: []spec.ID{spec.ProxyClusterIPReachable}, Verdict: result.Conformant}},
	}}
	text, err := r.Defect(spec.ProxyHairpin, []byte("echo '```'\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"# kube-proxy v1.37.1 in nftables mode: The proxy does not reach itself.",
		"](https://", "reaches itself", "It is dropped.", "Source: proxier.go 12", "https://example.org/1",
		"\n````bash\necho '```'\n````\n", "--focus 'proxy-hairpin:?reaches itself'", "- etcd: 3.7.0", "- seed: 7",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("there is no %q in\n%s", want, text)
		}
	}
	if n := strings.Count(string(text), "\n```"); n%2 != 0 {
		t.Errorf("a code block is left open:\n%s", text)
	}
	if strings.Contains(string(text), "\x1b") {
		t.Errorf("the text moves a terminal:\n%s", text)
	}
	if _, err := r.Defect(spec.ProxyClusterIPReachable, nil); !errors.Is(err, ErrNoDefect) {
		t.Errorf("a requirement that is met: %v", err)
	}
	if _, err := r.Defect("nonsense", nil); err == nil {
		t.Error("there is no requirement nonsense")
	}
}

func TestADefectIsToldToThoseWhoseItIs(t *testing.T) {
	r := &Report{Candidate: candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", DataPlane: candidate.Implementation{Name: "cilium", Version: "v1"}, Components: map[string]string{"coredns": "1.14.6"}}}
	for id, want := range map[spec.ID]string{
		spec.ProxyHairpin: "cilium v1", spec.ProxySelectorAllLabels: "kubernetes v1.37.1", spec.ProxyDNSHeadless: "CoreDNS v1.14.6", spec.AllocDuplicateRefused: "kubernetes v1.37.1",
	} {
		if got := r.Accused(id); got != want {
			t.Errorf("%s: %s, want %s", id, got, want)
		}
	}
	r.Submitter = &Submitter{Project: "metallb", Version: "v0.16.2"}
	if got := r.Accused(spec.ProxyLoadBalancerLocal); got != "cilium v1" {
		t.Errorf("nobody says what makes load balancers: %s", got)
	}
	r.Candidate.Declarations = map[spec.Declarable]string{spec.LoadBalancers: "another-way"}
	if got := r.Accused(spec.ProxyLoadBalancerLocal); got != "metallb v0.16.2" {
		t.Errorf("a maker of load balancers beside a proxy: %s", got)
	}
	r.Submitter, r.Candidate.Components = nil, nil
	if got := r.Accused(spec.ProxyDNSHeadless); got != "kubernetes v1.37.1" {
		t.Errorf("the DNS of nobody knows whom: %s", got)
	}
}
