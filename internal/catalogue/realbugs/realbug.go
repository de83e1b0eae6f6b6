// Package realbugs has the public bug reports, and the requirements that they break.
package realbugs

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
)

// BugClass says how well the checks cover a public bug report. The classes are model-labelled; docs/contributing/public-bugs.md defines them.
type BugClass string

// The classes of a public bug report. The last two are left out of every count of bugs.
const (
	BugReproduced     BugClass = "reproduced"
	BugSameTrigger    BugClass = "same-trigger"
	BugRelated        BugClass = "related"
	BugNotCovered     BugClass = "not-covered"
	BugDuplicate      BugClass = "duplicate"
	BugNotAServiceBug BugClass = "not-a-service-bug"
)

// IsCaught reports whether the checks catch the bugs of this class.
func (c BugClass) IsCaught() bool { return c == BugReproduced || c == BugSameTrigger }

// Counted reports whether a report of this class is a distinct Service bug.
func (c BugClass) Counted() bool { return c != BugDuplicate && c != BugNotAServiceBug }

// BugBasis says which text was read to assign a bug report its BugClass.
type BugBasis string

// The texts that a BugClass can be based on.
const (
	// BasisReport is an excerpt of the upstream report.
	BasisReport BugBasis = "report"
	// BasisSummary is an earlier one-line summary of the report. It is too little evidence to assign BugSameTrigger.
	BasisSummary BugBasis = "summary"
)

// RealBug is a public bug report against a real implementation.
type RealBug struct {
	// Issue is where it was reported, as "kubernetes/kubernetes#109927".
	Issue string `yaml:"issue"`
	About string `yaml:"about"`
	// Requirements are the requirements that the bug violates.
	Requirements []spec.ID `yaml:"requirements"`
	// Fault names the most similar injectable bug of the reference implementation, if any. The two match only if Class is BugSameTrigger.
	Fault string   `yaml:"fault"`
	Class BugClass `yaml:"class"`
	// DuplicateOf is the Issue of the original report, if Class is BugDuplicate.
	DuplicateOf string `yaml:"duplicateOf"`
	// Evidence is the file in this repository that shows a check failing on the real component, if Class is BugReproduced.
	Evidence string   `yaml:"evidence"`
	Basis    BugBasis `yaml:"basis"`
	// Note explains why the bug does not count as caught.
	Note string `yaml:"note"`
}

// URL is the address of the report.
func (b *RealBug) URL() string {
	repository, number, _ := strings.Cut(b.Issue, "#")
	return "https://github.com/" + repository + "/issues/" + number
}

// RealBugs returns the distinct Service bugs that violate requirement id, whether or not a check catches them. Safe for concurrent use.
func RealBugs(id spec.ID) (found []RealBug) {
	for _, b := range All() {
		if b.Class.Counted() && slices.Contains(b.Requirements, id) {
			found = append(found, b)
		}
	}
	return found
}

// All returns all public bug reports, in file order. Callers must not modify them. Safe for concurrent use.
func All() []RealBug { return embeddedRealBugs() }

var embeddedRealBugs = sync.OnceValue(func() (all []RealBug) {
	if err := yaml.UnmarshalStrict(fixtures.Read("realbugs.yaml"), &all); err != nil {
		panic(fmt.Sprintf("embedded bugs: %v", err))
	}
	return all
})
