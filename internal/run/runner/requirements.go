package runner

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
)

// ChecksByRequirement returns the declared checks of each requirement.
func ChecksByRequirement() map[spec.ID][]harness.Declaration {
	byID := map[spec.ID][]harness.Declaration{}
	for _, d := range harness.All() {
		for _, id := range d.Requirements {
			byID[id] = append(byID[id], d)
		}
	}
	return byID
}

// Specification returns the catalogue as Markdown, with the checks of each requirement.
func Specification() string {
	checks := ChecksByRequirement()
	return spec.Default().Markdown(func(id spec.ID) []string {
		var names []string
		for _, d := range checks[id] {
			names = append(names, d.Name)
		}
		return names
	})
}
