// Package quick defines the checks and the cluster of `run --quick` and `run --smoke`.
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

// lists is the content of fixtures/fastchecks.yaml.
type lists struct {
	// Smoke and Quick hold check IDs. --quick runs both.
	Smoke, Quick []string
	// NotInSmoke maps each requirement of a proxy that has no check in Smoke to the reason.
	NotInSmoke map[spec.ID]string
}

var listed = sync.OnceValue(func() (l lists) {
	if err := yaml.UnmarshalStrict(fixtures.Read("fastchecks.yaml"), &l); err != nil {
		panic(fmt.Sprintf("embedded fastchecks.yaml: %v", err))
	}
	return l
})

// Checks returns the names of the checks that --quick runs. Only the suites that the program imports are included.
func Checks() []string { return namesOf(slices.Concat(listed().Smoke, listed().Quick)) }

// SmokeChecks is like Checks, for --smoke. Longer runs start with these checks.
func SmokeChecks() []string { return namesOf(listed().Smoke) }

func namesOf(ids []string) (names []string) {
	for _, d := range harness.All() {
		if slices.Contains(ids, checkid.Of(d.Name)) {
			names = append(names, d.Name)
		}
	}
	return names
}

// OfBehavior reports whether a requirement belongs to one of sixbehaviors.All, the groups of requirements that a run's summary lists.
func OfBehavior(id spec.ID) bool { return sixbehaviors.Of(id) != "" }
