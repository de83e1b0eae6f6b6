package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
)

// meant returns a " (did you mean ...?)" hint for a misspelled behavior name or requirement ID, or "" if no known name is similar.
func meant(id string) string {
	if strings.ContainsAny(id, "*?") {
		return ""
	}
	if slices.Contains(spec.Default().ClaimableProfiles(), spec.Profile(id)) {
		return fmt.Sprintf(" (did you mean --profile %s?)", id)
	}
	id, _, _ = strings.Cut(id, ":")
	type suggestion struct {
		id       string
		distance int
	}
	var found []suggestion
	for _, b := range sixbehaviors.All() {
		if d := levenshtein.ComputeDistance(id, b.Name); d <= 3 {
			found = append(found, suggestion{b.Name, d})
		}
	}
	for _, r := range spec.Default().Requirements {
		if d := levenshtein.ComputeDistance(id, string(r.ID)); d <= max(2, len(id)/5) {
			found = append(found, suggestion{string(r.ID), d})
		}
	}
	slices.SortStableFunc(found, func(a, b suggestion) int { return cmp.Compare(a.distance, b.distance) })
	var names []string
	for _, n := range found[:min(len(found), 3)] {
		names = append(names, n.id)
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" (did you mean %s?)", strings.Join(names, ", "))
}
