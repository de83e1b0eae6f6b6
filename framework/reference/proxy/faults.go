package proxy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
)

// New makes the rules with the deliberate bugs that are switched on. A book with faults is of one cluster: what a fault
// remembers, it remembers of that cluster.
func New(faults fault.Set) *Rules { return NewBehaving(nil, faults) }

// NewBehaving is like New, for a proxy that makes the given choices where the specification leaves one.
func NewBehaving(behaviors map[spec.Declarable]string, faults fault.Set) *Rules {
	b := registry.NewBook()
	for d, value := range behaviors {
		if edit := alternatives[d][value]; edit != nil {
			edit(b)
		}
	}
	return &Rules{fault.Apply(b, wrongs, faults)}
}

// wrong is a fault and what it changes in the book of rules.
type wrong fault.Edit[book]

// wrongs are all faults of this package.
var wrongs = slices.Concat(
	serviceFaults, announceFaults, healthPortFaults, endpointFaults,
	decideFaults, nodePortFaults, policyFaults, selectFaults, hintFaults, affinityFaults, circumstanceFaults, scheduleFaults, seenFaults, flowFaults,
	rememberedFaults, updateFaults, lifecycleFaults, collisionFaults, startFaults, syncFaults, healthCheckFaults, healthFaults, shapeFaults,
)
