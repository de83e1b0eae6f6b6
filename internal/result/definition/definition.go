// Package definition describes a check as plain data, in Check, for code that reads results without running checks.
package definition

import "github.com/service-conformance/conformance/framework/spec"

// Check says what a check tests and when it applies.
type Check struct {
	Name         string            `json:"name"`
	Stable       string            `json:"stable"` // see spec.CheckNames
	Suite        string            `json:"suite"`
	Requirements []spec.ID         `json:"requirements"`
	ServiceCIDRs []string          `json:"serviceCIDRs,omitempty"`
	Versions     []string          `json:"versions,omitempty"`
	Needs        []spec.Capability `json:"needs,omitempty"`
	// FixedCIDRs means that a cluster's own Service CIDR cannot stand in for ServiceCIDRs.
	FixedCIDRs bool `json:"fixedCIDRs,omitempty"`
	// NodePorts is the node port range that the check needs, if any.
	NodePorts string `json:"nodePorts,omitempty"`
	// Deepens are the requirements that other checks must decide before a run may leave this one out to save time.
	Deepens []spec.ID `json:"deepens,omitempty"`
}
