package publicbugs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
)

// sampleBugs returns one valid entry of each class.
func sampleBugs() []realbugs.RealBug {
	bugs := []realbugs.RealBug{
		{Issue: "a/b#0", Class: realbugs.BugReproduced, Basis: realbugs.BasisSummary, Fault: "f", Evidence: "reports/r.md"},
		{Issue: "a/b#1", Class: realbugs.BugSameTrigger, Basis: realbugs.BasisReport, Fault: "f"},
		{Issue: "a/b#2", Class: realbugs.BugRelated, Basis: realbugs.BasisSummary, Fault: "f"},
		{Issue: "a/b#3", Class: realbugs.BugNotCovered, Basis: realbugs.BasisReport, Note: "No check does this."},
		{Issue: "a/b#4", Class: realbugs.BugDuplicate, Basis: realbugs.BasisReport, DuplicateOf: "a/b#1"},
		{Issue: "a/b#5", Class: realbugs.BugNotAServiceBug, Basis: realbugs.BasisReport, Note: "A question."},
	}
	for i := range bugs {
		bugs[i].About, bugs[i].Requirements = "It broke", []spec.ID{spec.ProxyHairpin}
	}
	return bugs
}

func TestOnlyTwoClassesAreCaughtAndDuplicatesCountOnce(t *testing.T) {
	page := Markdown(sampleBugs())
	for _, want := range []string{
		"**2 of 4** distinct Service bugs from 6 public reports",
		"model-labelled",
		"The real bug may pass. | 1 | 1 |\n",
		"| summary | [`reports/r.md`](../../reports/r.md) |\n",
		"| [a/b#3](https://github.com/a/b/issues/3) | It broke | report | No check does this. |\n",
		"| [a/b#4](https://github.com/a/b/issues/4) | It broke | report | [a/b#1](https://github.com/a/b/issues/1) |\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}

func TestValidateRejectsUnsupportedClaims(t *testing.T) {
	if err := Validate(sampleBugs()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		want  string
		spoil func(b []realbugs.RealBug)
	}{
		{"listed twice", func(b []realbugs.RealBug) { b[2].Issue = b[1].Issue }},
		{"must have the form", func(b []realbugs.RealBug) { b[2].Issue = "2" }},
		{"about and requirements", func(b []realbugs.RealBug) { b[2].About = "" }},
		{"unknown class", func(b []realbugs.RealBug) { b[2].Class = "" }},
		{"basis must be", func(b []realbugs.RealBug) { b[2].Basis = "" }},
		{"evidence must be set", func(b []realbugs.RealBug) { b[0].Evidence = "" }},
		{"duplicateOf must be set", func(b []realbugs.RealBug) { b[1].DuplicateOf = b[0].Issue }},
		{"but names a/b#9", func(b []realbugs.RealBug) { b[4].DuplicateOf = "a/b#9" }},
		{"but names a/b#4", func(b []realbugs.RealBug) { b[4].DuplicateOf = b[4].Issue }},
		{"a summary cannot establish", func(b []realbugs.RealBug) { b[1].Basis = realbugs.BasisSummary }},
		{"must name its fault", func(b []realbugs.RealBug) { b[1].Fault = "" }},
		{"needs a note", func(b []realbugs.RealBug) { b[3].Note = "" }},
		{"unknown requirement", func(b []realbugs.RealBug) { b[3].Requirements = []spec.ID{"nothing"} }},
		{"has no check", func(b []realbugs.RealBug) { b[1].Requirements = []spec.ID{"api-strategic-merge-other-protocol"} }},
	} {
		bugs := sampleBugs()
		c.spoil(bugs)
		if err := Validate(bugs); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}

func TestTheListIsValidAndItsEvidenceNamesABrokenRequirement(t *testing.T) {
	if err := Validate(realbugs.All()); err != nil {
		t.Error(err)
	}
	for _, b := range realbugs.All() {
		if b.Evidence == "" {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../../..", b.Evidence))
		if err != nil {
			t.Errorf("%s: %v", b.Issue, err)
		} else if !slices.ContainsFunc(b.Requirements, func(id spec.ID) bool { return strings.Contains(string(text), string(id)) }) {
			t.Errorf("%s: %s names none of %v", b.Issue, b.Evidence, b.Requirements)
		}
	}
}
