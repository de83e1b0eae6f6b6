// Package quick defines the checks and the cluster of `run --quick`.
package quick

import (
	"fmt"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/check/harness"
)

// ServiceCIDR returns the comma-separated Service CIDRs of the one kind cluster that a quick run creates.
func ServiceCIDR() string { return "10.96.0.0/16,fd00:10:96::/112" }

// Checks returns the names of the checks that --quick runs. Only the suites that the program imports are included.
func Checks() (names []string) {
	for _, d := range harness.All() {
		if id := checkid.Of(d.Name); isQuickCheck(&d) || slices.Contains(breadth().Smoke, id) || slices.Contains(breadth().Quick, id) {
			names = append(names, d.Name)
		}
	}
	return names
}

// breadth returns the IDs in fixtures/fastchecks.yaml.
var breadth = sync.OnceValue(func() (lists struct{ Smoke, Quick []string }) {
	if err := yaml.UnmarshalStrict(fixtures.Read("fastchecks.yaml"), &lists); err != nil {
		panic(fmt.Sprintf("embedded fastchecks.yaml: %v", err))
	}
	return lists
})

// WidensSmoke reports whether --smoke runs the check with this name for its breadth, whatever it adds to the six behaviors.
func WidensSmoke(name string) bool { return slices.Contains(breadth().Smoke, checkid.Of(name)) }

// isQuickCheck reports whether --quick runs d for its depth. It runs the fast apischema checks, and the checks of a sixbehaviors.Behavior (a requirement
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
