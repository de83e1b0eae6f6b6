package parity

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

// sampleMapping returns a mapping with one valid spec of each class.
func sampleMapping() *Mapping {
	hairpin := []spec.ID{spec.ProxyHairpin}
	return &Mapping{Release: "v1.2.3", Files: []File{{Name: "a.go", Specs: []Spec{
		{Line: 1, About: "One", Conformance: true, Requirements: hairpin},
		{Line: 2, About: "Two", Requirements: hairpin, Gap: "No UDP."},
		{Line: 3, About: "Three", Gap: "It needs root."},
		{Line: 4, About: "Four", Unrelated: "It tests Nodes."},
	}}}}
}

func TestThePageCountsEachClassAndGivesReasons(t *testing.T) {
	page := sampleMapping().Markdown()
	for _, want := range []string{
		"model-labelled",
		"same steps. | 1 | 1 |\n", "leave out. | 1 | 0 |\n", "tests it. | 1 | 0 |\n", "the spec tests. | 1 | 0 |\n",
		"/blob/v1.2.3/test/e2e/network/a.go#L2) | Two | In part | [`proxy-hairpin`](../reference/specification.md#proxy-hairpin) | No UDP. |\n",
		"| Three | Not covered |  | It needs root. |\n",
		"| Four | Not about Services |  | It tests Nodes. |\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}

func TestValidateRejectsDanglingAndUnexplainedEntries(t *testing.T) {
	hasCheck := func(id spec.ID) bool { return id == spec.ProxyHairpin }
	if err := sampleMapping().Validate(hasCheck); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		want  string
		spoil func(s []Spec)
	}{
		{"a.go:1: unknown requirement", func(s []Spec) { s[0].Requirements = []spec.ID{"nothing"} }},
		{"has no check", func(s []Spec) { s[0].Requirements = []spec.ID{spec.ProxyScale} }},
		{"list each spec once", func(s []Spec) { s[1].Line = 1 }},
		{"about must be set", func(s []Spec) { s[1].About = "" }},
		{"set requirements, gap or both", func(s []Spec) { s[2].Gap = "" }},
		{"or else only unrelated", func(s []Spec) { s[0].Unrelated = "It tests Nodes." }},
	} {
		m := sampleMapping()
		c.spoil(m.Files[0].Specs)
		if err := m.Validate(hasCheck); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}
