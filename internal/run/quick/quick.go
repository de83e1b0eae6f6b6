// Package quick says what `run --quick` selects.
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

// selects is true of the API schema checks, which take little time, and of the checks of the six behaviors that need no spare node. Of those that
// only add depth, it leaves out the ones that are mainly about something else or need an API server of their own.
func selects(d *check.Declaration) bool {
	if len(d.Deepened()) > 0 {
		fixedCIDR, nodePorts := d.Ranges()
		return OfBehavior(d.Requirements[0]) && d.OwnNodes() == 0 && !fixedCIDR && nodePorts == ""
	}
	return d.Suite == string(spec.APISchema) || slices.ContainsFunc(d.Requirements, OfBehavior) && d.OwnNodes() == 0
}

// OfBehavior reports whether a requirement belongs to one of the six behaviors.
func OfBehavior(id spec.ID) bool { return spec.BehaviorOf(id) != "" }
