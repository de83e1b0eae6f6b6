// Package fault names the deliberate bugs that the reference can have. `conformance selftest --list` lists them.
package fault

import (
	_ "github.com/service-conformance/conformance/internal/tier/reference" // declares the faults
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Set is the value of reference.Options.Faults. The zero Set has no fault.
type Set = fault.Set

// Parse returns the faults with the given names, such as "lower-band-first".
func Parse(names ...string) (Set, error) { return fault.Parse(names...) }
