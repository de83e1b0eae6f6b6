package environment

import (
	"slices"
)

// Residue is the result of the search for leftovers after a run.
type Residue struct {
	// Looked lists the kinds of resource that were searched for, such as "namespaces" or "processes".
	Looked []string `json:"looked"`
	// Left describes each leftover resource, such as "Namespace foo".
	Left []string `json:"left,omitempty"`
}

// And returns the union of r and other.
func (r Residue) And(other Residue) Residue {
	return Residue{Looked: slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Looked, other.Looked)))), Left: slices.Concat(r.Left, other.Left)}
}
