package report

import (
	"maps"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAMergedReportNamesEveryBinaryThatWasTested(t *testing.T) {
	var parts []Part
	for _, digests := range []map[string][]string{
		{"kube-apiserver": {"sha256:b"}, "kube-proxy": nil},
		{"kube-apiserver": {"sha256:a"}, "kube-proxy": {"sha256:c", "sha256:c"}},
	} {
		what := candidate.Description{Implementation: "kubernetes"}
		what.AddDigests(digests)
		parts = append(parts, Part{Report: Build(Run{Candidate: what}, nil)})
	}
	want := map[string]string{"kube-apiserver binary": "sha256:a sha256:b", "kube-proxy binary": "sha256:c"}
	if got := Described(parts).Components; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if first := parts[0].Report.Candidate.Components; len(first) != 1 {
		t.Errorf("the first part has become %v", first)
	}
}
