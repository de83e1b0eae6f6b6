// Package definition provides the type Check, which describes a check as plain data for code that reads results without running checks.
package definition

import "github.com/service-conformance/conformance/framework/spec"

// Check says what a check tests and when it applies.
type Check struct {
	Name         string            `json:"name"`
	Stable       string            `json:"stable"` // an identifier that stays the same if the check is renamed; see checkid.List
	Suite        string            `json:"suite"`
	Requirements []spec.ID         `json:"requirements"`
	ServiceCIDRs []string          `json:"serviceCIDRs,omitempty"`
	Versions     []string          `json:"versions,omitempty"`
	Needs        []spec.Capability `json:"needs,omitempty"`
	// FixedCIDRs is set if the check must run on exactly ServiceCIDRs, and cannot use the cluster's Service CIDR instead.
	FixedCIDRs bool `json:"fixedCIDRs,omitempty"`
	// NodePorts is the node port range that the check needs, if any.
	NodePorts string `json:"nodePorts,omitempty"`
	// Deepens lists requirements that this check only tests in more depth. A run may skip the check if other checks give them all a verdict.
	Deepens []spec.ID `json:"deepens,omitempty"`

	// The index of a catalogue does not store these. CanFail has the requirements, and those that the check may find broken in passing.
	CanFail         []spec.ID `json:"-"`
	Slow, Exploring bool      `json:"-"`
}

// Declared returns the checks of the suites that the program imports. Package check replaces it when it is linked.
var Declared = func() []Check { return nil }
