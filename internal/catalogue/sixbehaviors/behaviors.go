// Package sixbehaviors has the groups of requirements that every summary reports on.
package sixbehaviors

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// Behavior is a named group of requirements, such as those on session affinity, for which the summary of a run shows a single result.
type Behavior struct {
	Name string `json:"name"`
	// DefinedBy lists the requirements that must all have a conclusive result for the behavior to pass.
	DefinedBy []spec.ID `json:"definedBy"`
	// Requirements are globs for further requirements that count toward the behavior.
	Requirements []string `json:"requirements"`
	// Except are globs for requirements that match Requirements, but count toward another behavior.
	Except []string `json:"except,omitempty"`
	// FailedByRefusalOf are globs for requirements outside the behavior. The behavior fails if one of them fails by rejecting a valid request.
	FailedByRefusalOf []string `json:"failedByRefusalOf,omitempty"`
}

// FailedByRefusal reports whether the behavior fails when the checks of requirement id see a valid request rejected.
func (b *Behavior) FailedByRefusal(id spec.ID) bool {
	return slices.ContainsFunc(b.FailedByRefusalOf, func(pattern string) bool { return glob.Compile(pattern)(string(id)) })
}

// Includes reports whether a requirement counts toward the behavior.
func (b *Behavior) Includes(id spec.ID) bool {
	matches := func(pattern string) bool {
		prefix, _, _ := strings.Cut(pattern, "*")
		return strings.HasPrefix(string(id), prefix) && glob.Compile(pattern)(string(id))
	}
	return slices.Contains(b.DefinedBy, id) || slices.ContainsFunc(b.Requirements, matches) && !slices.ContainsFunc(b.Except, matches)
}

// Of returns the name of the behavior that a requirement counts toward, or "".
func Of(id spec.ID) string {
	for _, b := range All() {
		if b.Includes(id) {
			return b.Name
		}
	}
	return ""
}

// All returns the behaviors of fixtures/behaviors.yaml. Callers must not modify them.
func All() []Behavior { return embeddedBehaviors() }

var embeddedBehaviors = sync.OnceValue(func() (all []Behavior) {
	if err := yaml.UnmarshalStrict(fixtures.Read("behaviors.yaml"), &all); err != nil {
		panic(fmt.Sprintf("embedded behaviors.yaml: %v", err))
	}
	return all
})

// Named returns the behavior with the given name, or nil. The name may have spaces instead of hyphens, as summaries print it.
func Named(name string) *Behavior {
	name = strings.ReplaceAll(name, " ", "-")
	for i, b := range All() {
		if name == b.Name {
			return &All()[i]
		}
	}
	return nil
}
