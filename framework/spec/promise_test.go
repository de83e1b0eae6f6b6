package spec

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryMustRestsOnADocument(t *testing.T) {
	isDocument := func(source string) bool {
		document, _, _ := strings.Cut(source, "#")
		return document != "upstream"
	}
	for _, r := range Default().Requirements {
		switch {
		case r.Level != Must:
		case (r.PromisedBy == "") == (r.InferredFrom == ""):
			t.Errorf("%s: a MUST needs exactly one of promisedBy and inferredFrom", r.ID)
		case r.PromisedBy != "" && !slices.Contains(r.Sources, r.PromisedBy):
			t.Errorf("%s: promisedBy %s is not one of its sources", r.ID, r.PromisedBy)
		case !isDocument(r.PromisedBy) || !slices.ContainsFunc(r.Sources, isDocument):
			t.Errorf("%s: the source of Kubernetes promises nothing; cite a document or lower the level", r.ID)
		}
	}
}

func TestEveryDeviationHasAClassAndOnlyBugsWaitForAFix(t *testing.T) {
	for _, r := range Default().Requirements {
		for _, d := range r.Deviations {
			if !slices.Contains(DeviationClasses, d.Class) {
				t.Errorf("%s: the deviation of %s has the class %q, want one of %v", r.ID, d.Implementation, d.Class, DeviationClasses)
			}
			if d.Class != DeviationBug && (d.WaitsFor != "" || d.Expires != "") {
				t.Errorf("%s: the deviation of %s is not a bug; remove waitsFor and expires", r.ID, d.Implementation)
			}
		}
	}
}
