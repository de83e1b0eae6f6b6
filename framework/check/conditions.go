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

// Ranges reports whether the check keeps its own Service CIDRs whatever a run names, and returns its node port range, if any.
func (d *Declaration) Ranges() (fixedCIDRs bool, nodePorts string) {
	return len(d.ServiceCIDRs) > 0 && (d.fixedRange || d.dualStack), d.nodePorts
}

// NotApplicableWithout reports whether lacking a capability makes a check not applicable, as opposed to not tested.
func NotApplicableWithout(what *candidate.Description, c spec.Capability) bool {
	_, binds := byCapability[c]
	// kube-proxy's metrics do not apply to another proxy, and nobody can write objects that the API server does not serve.
	return !binds || c == spec.ProxyMetrics && !what.Has(spec.KubeProxy) || c == spec.ManageServiceCIDRs && !what.Has(spec.ServiceCIDRAPI)
}
