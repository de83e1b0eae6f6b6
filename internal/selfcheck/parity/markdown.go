package parity

import (
	"fmt"
	"strings"
)

// coverage is how much of an upstream e2e test the checks cover. It is an index into coverageLabels.
type coverage int

const (
	covered coverage = iota
	partlyCovered
	notCovered
	unrelated
)

var coverageLabels = [...]struct{ title, meaning string }{
	covered:       {"Covered", "The checks test the same behavior, though not with the same steps."},
	partlyCovered: {"In part", "The note says what the checks leave out."},
	notCovered:    {"Not covered", "The spec is about Services, and the note says why no check tests it."},
	unrelated:     {"Not about Services", "The note says what the spec tests."},
}

func (s *Spec) coverage() coverage {
	switch {
	case s.Unrelated != "":
		return unrelated
	case len(s.Requirements) == 0:
		return notCovered
	case s.Gap != "":
		return partlyCovered
	}
	return covered
}

const introductionFormat = `<!-- Generated from fixtures/e2e.yaml by "make generate". Do not edit. -->

# Parity with Kubernetes' e2e tests

This page maps the specs in ` + "`test/e2e/network`" + ` of Kubernetes %s to the requirements whose checks test the same behavior.
It leaves out %s, which are not about Services.

The mapping is model-labelled. A model compared the titles of specs and checks, and read the code of some. A [comparison](../reference/evidence.md#comparison-with-the-e2e-tests)
runs both suites against the same bugs. This suite does not replace the tests that Kubernetes certification requires.

Each requirement links to its checks and to what they need, and ` + "`--focus`" + ` takes its ID. Some need more than a kubeconfig, such as
an [external client](../reference/external-client.md) or a disposable cluster: ` + "`conformance doctor`" + ` counts those that can run on yours.

| Class | Meaning | Specs | Of those, ` + "`[Conformance]`" + ` |
|---|---|--:|--:|
`

// Markdown returns the content of docs/contributing/e2e-parity.md.
func (m *Mapping) Markdown() string {
	var overview, tables strings.Builder
	var specs, conformance [len(coverageLabels)]int
	for _, f := range m.Files {
		fmt.Fprintf(&tables, "\n## %s\n\n| Line | Spec | Class | Requirements | Note |\n|--:|---|---|---|---|\n", f.Name)
		for i := range f.Specs {
			s := &f.Specs[i]
			specs[s.coverage()]++
			about := s.About
			if s.Conformance {
				conformance[s.coverage()]++
				about += " `[Conformance]`"
			}
			links := make([]string, len(s.Requirements))
			for k, id := range s.Requirements {
				links[k] = fmt.Sprintf("[`%s`](../reference/specification.md#%[1]s)", id)
			}
			url := fmt.Sprintf("https://github.com/kubernetes/kubernetes/blob/%s/test/e2e/network/%s#L%d", m.Release, f.Name, s.Line)
			fmt.Fprintf(&tables, "| [%d](%s) | %s | %s | %s | %s |\n", s.Line, url, about, coverageLabels[s.coverage()].title, strings.Join(links, ", "), s.Gap+s.Unrelated)
		}
	}
	for i, c := range coverageLabels {
		fmt.Fprintf(&overview, "| %s | %s | %d | %d |\n", c.title, c.meaning, specs[i], conformance[i])
	}
	return fmt.Sprintf(introductionFormat, m.Release, m.OtherFiles) + overview.String() + tables.String()
}
