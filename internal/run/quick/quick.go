// Package quick defines the checks and the cluster of `run --quick`.
package quick

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/check/harness"
)

// ServiceCIDR returns the comma-separated Service CIDRs of the one kind cluster that a quick run creates.
func ServiceCIDR() string { return "10.96.0.0/16,fd00:10:96::/112" }

// Checks returns the names of the checks that --quick runs. Only the suites that the program imports are included.
func Checks() (names []string) {
	for _, d := range harness.All() {
		if isQuickCheck(&d) {
			names = append(names, d.Name)
		}
	}
	return names
}

// isQuickCheck reports whether --quick runs d. It runs the fast apischema checks, and the checks of a sixbehaviors.Behavior (a requirement
// group in the summary) that need no node of their own. A check that only adds cases to requirements that other checks test
// (Deepened) is included only if its main requirement belongs to a behavior, and it needs no extra node or API server.
func isQuickCheck(d *harness.Declaration) bool {
	if len(d.Deepens) > 0 {
		fixedCIDR, nodePorts := d.Ranges()
		return OfBehavior(d.Requirements[0]) && d.OwnNodes() == 0 && !fixedCIDR && nodePorts == ""
	}
	return d.Suite == string(spec.APISchema) || slices.ContainsFunc(d.Requirements, OfBehavior) && d.OwnNodes() == 0
}

// OfBehavior reports whether a requirement belongs to one of sixbehaviors.All, the groups of requirements that a run's summary lists.
func OfBehavior(id spec.ID) bool { return sixbehaviors.Of(id) != "" }
