package spec

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/catalogue/deviation"
)

func TestEveryMustRestsOnAnAdoptedDocument(t *testing.T) {
	if err := Default().CheckPromises(); err != nil {
		t.Error(err)
	}
	const draft, api = "service-proxy#cluster-ips", "service-v1#spec.type"
	for want, r := range map[string]Requirement{
		"cannot rest on a draft": {Sources: []string{draft}, PromisedBy: draft},
		"lower the level":        {Sources: []string{api, draft}, InferredFrom: "The draft says so."},
		"exactly one of":         {Sources: []string{api}},
		"not one of its sources": {Sources: []string{api}, PromisedBy: "virtual-ips#overview"},
		"promises nothing":       {Sources: []string{api, "upstream#a.go"}, PromisedBy: "upstream#a.go"},
	} {
		r.Level = Must
		c := Catalogue{Documents: Default().Documents, Requirements: []Requirement{r}}
		if err := c.CheckPromises(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want an error with %q", r.Sources, err, want)
		}
		c.Requirements[0].Level = Should
		if err := c.CheckPromises(); err != nil {
			t.Errorf("as a SHOULD: %v", err)
		}
	}
}

func TestEveryDeviationHasAClassAndOnlyBugsWaitForAFix(t *testing.T) {
	for _, r := range Default().Requirements {
		for _, d := range r.Deviations {
			if !slices.Contains(deviation.Classes, d.Class) {
				t.Errorf("%s: the deviation of %s has the class %q, want one of %v", r.ID, d.Implementation, d.Class, deviation.Classes)
			}
			if d.Class != deviation.Bug && (d.WaitsFor != "" || d.Expires != "") {
				t.Errorf("%s: the deviation of %s is not a bug; remove waitsFor and expires", r.ID, d.Implementation)
			}
		}
	}
}
