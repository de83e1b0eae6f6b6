package proxy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
)

// New returns the rules with the enabled faults applied. Each cluster needs its own Rules, because some faults keep state.
func New(faults fault.Set) *Rules { return NewBehaving(nil, faults) }

// NewBehaving is like New, for a proxy that makes the given choices where the specification leaves one.
func NewBehaving(behaviors map[spec.Declarable]string, faults fault.Set) *Rules {
	b := registry.NewBook()
	for d, value := range behaviors {
		if edit := alternatives[d][value]; edit != nil {
			edit(b)
		}
	}
	return &Rules{fault.Apply(b, allFaults, faults)}
}

// faultEdit pairs a fault with its change to the book of rules.
type faultEdit fault.Edit[book]

var allFaults = slices.Concat(
	serviceFaults, exposeFaults, healthPortFaults, endpointFaults,
	decideFaults, nodePortFaults, policyFaults, selectFaults, hintFaults, affinityFaults, circumstanceFaults, scheduleFaults, sourceAddressFaults, flowFaults,
	statefulFaults, updateFaults, lifecycleFaults, collisionFaults, startFaults, syncFaults, healthCheckFaults, healthFaults, shapeFaults,
)
