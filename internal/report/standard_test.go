package report

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// failureCoveredBy returns a failed result that a built-in entry covers.
func failureCoveredBy(x *Expectation) result.Result {
	r := resultOf(x.Requirement, "a", result.NonConformant)
	if x.Check != "" {
		r.Check = strings.NewReplacer("*", "x", "?", "x").Replace(x.Check)
	}
	return r
}

func TestCertificatesExcuseTheSameFailuresForEverybody(t *testing.T) {
	kubeProxy := func(mode string) candidate.Description {
		return candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", DataPlane: candidate.Implementation{Name: "kube-proxy", Version: "v1.37.1"}, ProxyMode: mode}
	}
	upstream, ipvs := kubeProxy(environment.DefaultProxyMode), kubeProxy(environment.IPVS)
	other := candidate.Description{Implementation: "my-distribution", Version: "v1.37.1", DataPlane: candidate.Implementation{Name: "my-proxy", Version: "0.1.0"}}
	excused := func(list func(*candidate.Description) (Expectations, error), what candidate.Description) func(result.Result) bool {
		expectations, err := list(&what)
		if err != nil {
			t.Fatal(err)
		}
		for i := range expectations.Deviations {
			expectations.Deviations[i].Pattern = bug.Pattern{} // the test is only about which entries apply
		}
		return func(r result.Result) bool {
			c := NewLive(Run{Candidate: what, Expectations: expectations}).Judge(r)
			return c.KnownDeviation != nil
		}
	}
	byDefault, inIPVSMode, inIPVSRun := excused(PublishedExpectations, upstream), excused(PublishedExpectations, ipvs), excused(RunExpectations, ipvs)
	alike := map[string]func(result.Result) bool{
		"a certificate of Kubernetes": excused(CertificateExpectations, upstream), "a certificate of IPVS mode": excused(CertificateExpectations, ipvs),
		"a certificate of another product": excused(CertificateExpectations, other), "a run of another product": excused(RunExpectations, other),
	}
	all, _ := PublishedExpectations(&upstream)
	seen := map[bool]int{}
	for i := range all.Deviations {
		r := failureCoveredBy(&all.Deviations[i])
		seen[byDefault(r)]++
		for name, excuses := range alike {
			if excuses(r) != byDefault(r) {
				t.Errorf("%s: excused in %s: %t, but on Kubernetes by default: %t", r.Check, name, excuses(r), byDefault(r))
			}
		}
		if inIPVSMode(r) && !inIPVSRun(r) {
			t.Errorf("%s fails a run of kube-proxy in IPVS mode", r.Check)
		}
	}
	if seen[true] == 0 || seen[false] == 0 {
		t.Errorf("entries by whether Kubernetes has them by default: %v", seen)
	}
}

func TestPassingWhatKubernetesFailsIsNotUnexpected(t *testing.T) {
	list := Expectations{FailOnUnexpectedPass: true, Deviations: []Expectation{{Requirement: spec.AllocUnique, Reason: "r", Universal: true}}}
	r := Build(Run{Expectations: list}, []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant)})
	if r.Verdict != result.Conformant || len(r.ExpectationNotes) > 0 {
		t.Errorf("%s, notes %q", r.Verdict, r.ExpectationNotes)
	}
}
