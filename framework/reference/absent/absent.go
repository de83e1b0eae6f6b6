// Package absent names the optional features that the reference can be without.
package absent

import "github.com/service-conformance/conformance/internal/tier/reference/absent"

// Set is the value of reference.Options.Absent. With the zero Set, the reference has every feature.
type Set = absent.Set

// Parse returns the features with the given names, which are those of `conformance run --without`.
func Parse(names ...string) (Set, error) { return absent.Parse(names...) }
