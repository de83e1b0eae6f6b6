package proxy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// New returns the rules with the enabled faults applied. Each cluster needs its own Rules, because some faults keep state.
func New(faults fault.Set) *Rules { return NewBehaving(nil, faults) }

// NewBehaving is like New, but overrides the proxy's defaults where implementations may differ. An example of a behavior is "unused-port: drop".
func NewBehaving(behaviors map[spec.Declarable]string, faults fault.Set) *Rules {
	b := registry.NewBook()
	for d, value := range behaviors {
		if edit := editsByDeclaredBehavior[d][value]; edit != nil {
			edit(b)
		}
	}
	return &Rules{fault.Apply(b, allFaults, faults)}
}

// faultEdit pairs a fault with the change that it makes to the rules.
type faultEdit fault.Edit[book]

var allFaults = slices.Concat(
	serviceFaults, exposedAddressFaults, healthCheckPortFaults, endpointFaults,
	packetMatchingFaults, nodePortFaults, policyFaults, eligibilityFaults, hintFaults, affinityFaults, cornerCaseFaults, schedulerFaults, sourceAddressFaults, udpFlowFaults,
	statefulFaults, updateFaults, lifecycleFaults, collisionFaults, startupFaults, syncFaults, healthCheckFaults, proxyHealthFaults, specialValueFaults,
)
