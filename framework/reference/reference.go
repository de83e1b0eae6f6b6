// Package reference is the built-in implementation of Kubernetes Services, which runs in the test's own process.
package reference

import "github.com/service-conformance/conformance/internal/tier/reference"

type (
	// Options configure the reference. The zero value is a correct implementation with every feature.
	Options = reference.Options
	// Reference is a candidate.Candidate. Close it after the run.
	Reference = reference.Reference
)

// New returns a reference, which starts its control planes when checks ask for them. It fails only if the options are invalid.
func New(o Options) (*Reference, error) { return reference.New(o) }
