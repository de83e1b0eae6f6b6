// Package harness lists the declared checks, decides which of them a run selects and can run, and hands them to Ginkgo.
// Start with Declaration and Setup.
package harness

import (
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Declaration is what is known of a check before it runs.
type Declaration struct {
	Suite        string        `json:"suite"`
	Name         string        `json:"name"`  // identifies the check, see checkid.Name
	Title        string        `json:"title"` // says what it tests
	Requirements []spec.ID     `json:"requirements"`
	ServiceCIDRs []string      `json:"serviceCIDRs,omitempty"`
	Slow         bool          `json:"slow,omitempty"`
	Location     string        `json:"location"`
	Timeout      time.Duration `json:"-"`
	Runs         int           `json:"-"` // how often the configured run runs it: once per range, 0 if it is not selected

	// OtherRanges is set when the configured run leaves the check out, because it is about other ranges than those that were asked for.
	OtherRanges bool `json:"-"`

	Traffic bool `json:"traffic,omitempty"` // it sends traffic, and so needs a data plane

	// The options of package check set these, and say what they mean.
	Alone         bool              `json:"-"`
	AloneUnless   spec.Capability   `json:"-"`
	Long          bool              `json:"-"`
	Search        string            `json:"-"`
	Needs         []spec.Capability `json:"-"`
	Claiming      []string          `json:"-"`
	Aside         []spec.ID         `json:"-"`
	MayFail       []spec.ID         `json:"-"`
	Versions      []string          `json:"-"`
	Deepens       []spec.ID         `json:"-"`
	Exclusive     bool              `json:"-"`
	WithoutDNS    bool              `json:"-"`
	Backends      int               `json:"-"`
	DualStack     bool              `json:"-"`
	DeclaredNodes int               `json:"-"`
	FixedRange    bool              `json:"-"`
	NodePorts     string            `json:"-"`
	Timeline      bool              `json:"-"`
	Disruptive    string            `json:"-"`
	// Hazard says why a cluster in use blocks one of its requests. Only a forecast needs to know that beforehand.
	Hazard        string `json:"-"`
	LoadBalancers int    `json:"-"`
}

// CanFail returns the requirements that the check tests, and those of MayFail.
func (d *Declaration) CanFail() []spec.ID { return slices.Concat(d.Requirements, d.MayFail) }

// Conditions returns the sorted Kubernetes version constraints and capabilities that the check and its requirements need.
func (d *Declaration) Conditions() (versions []string, needs []spec.Capability) {
	versions = slices.DeleteFunc(slices.Sorted(slices.Values(d.Versions)), func(v string) bool { return v == "" })
	return slices.Compact(versions), slices.Compact(slices.Sorted(slices.Values(d.Needs)))
}

// Ranges reports whether the check's Service CIDRs are fixed, so that --service-cidr does not replace them, and returns its node port range.
func (d *Declaration) Ranges() (fixedCIDRs bool, nodePorts string) {
	return len(d.ServiceCIDRs) > 0 && (d.FixedRange || d.DualStack), d.NodePorts
}

// alsoIfClaimed returns spec.Requirement.AlsoIfClaimed of the check's main requirement.
func (d *Declaration) alsoIfClaimed() spec.Profile {
	return spec.Default().Get(d.Requirements[0]).AlsoIfClaimed
}

// BuiltIn reports whether the check is in one of this module's suites. Other checks may use assertions that cannot be counted.
func (d *Declaration) BuiltIn() bool { return strings.HasPrefix(d.Location, "suites/") }

// IsExpectedToFail reports whether a known deviation expects the check to fail.
func (d *Declaration) IsExpectedToFail() bool {
	return slices.ContainsFunc(Active.KnownBugs, func(k bug.Known) bool { return k.ExpectedIn(d.Name, d.Requirements) })
}

// TestsFeature reports whether one of the requirements of d belongs to the feature.
func TestsFeature(d *Declaration, feature string) bool {
	return d != nil && slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return spec.Default().Get(id).Feature == feature })
}
