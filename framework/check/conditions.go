package check

import (
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// Conditions returns the sorted Kubernetes version constraints and capabilities that the check and its requirements need.
func (d *Declaration) Conditions() (versions []string, needs []spec.Capability) {
	versions = slices.DeleteFunc(slices.Sorted(slices.Values(d.versions)), func(v string) bool { return v == "" })
	return slices.Compact(versions), slices.Compact(slices.Sorted(slices.Values(d.needs)))
}

// Ranges reports whether the check's Service CIDRs are fixed, so that --service-cidr does not replace them, and returns its node port range.
func (d *Declaration) Ranges() (fixedCIDRs bool, nodePorts string) {
	return len(d.ServiceCIDRs) > 0 && (d.fixedRange || d.dualStack), d.nodePorts
}

// missingCapabilities returns what check d needs and the implementation lacks. A claim can stand in for being kube-proxy.
func (s *Setup) missingCapabilities(what *candidate.Description, d *Declaration) []spec.Capability {
	return slices.DeleteFunc(slices.Clone(d.needs), func(n spec.Capability) bool {
		return what.Has(n) || n == spec.KubeProxy && d.alsoIfClaimed() != "" && (s.claim().Names(d.alsoIfClaimed()) || s.claim().Names(spec.ProfileProxy))
	})
}

// alsoIfClaimed returns spec.Requirement.AlsoIfClaimed of the check's main requirement.
func (d *Declaration) alsoIfClaimed() spec.Profile {
	return spec.Default().Get(d.Requirements[0]).AlsoIfClaimed
}
