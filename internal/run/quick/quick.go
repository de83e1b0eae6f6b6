// Package quick defines the checks and the cluster of `run --quick`.
package quick

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// ServiceCIDR returns the Service CIDRs of the cluster of the default matrix that a quick run creates, joined by a comma.
func ServiceCIDR() string { return "10.96.0.0/16,fd00:10:96::/112" }

// Checks returns the names of the checks of a quick run, among those of the suites that the program imports.
func Checks() (names []string) {
	for _, d := range check.All() {
		if selects(&d) {
			names = append(names, d.Name)
		}
	}
	return names
}

// selects reports whether --quick runs a check: the API schema checks, which are fast, and the checks of the six behaviors that
// need no spare node. A check that only adds depth is omitted if it is mainly about something else or needs its own API server.
func selects(d *check.Declaration) bool {
	if len(d.Deepened()) > 0 {
		fixedCIDR, nodePorts := d.Ranges()
		return OfBehavior(d.Requirements[0]) && d.OwnNodes() == 0 && !fixedCIDR && nodePorts == ""
	}
	return d.Suite == string(spec.APISchema) || slices.ContainsFunc(d.Requirements, OfBehavior) && d.OwnNodes() == 0
}

// OfBehavior reports whether a requirement belongs to one of the six behaviors.
func OfBehavior(id spec.ID) bool { return spec.BehaviorOf(id) != "" }
