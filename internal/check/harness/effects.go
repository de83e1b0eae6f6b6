package harness

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// LoadBalancersOn returns how many real load balancers the check has at a time. It returns 0 if the run may not provision any
// (what.Careful), if the implementation has no provider, or if a traffic check of load balancers is skipped because no provider is declared.
func (d *Declaration) LoadBalancersOn(what *candidate.Description) int {
	provider := what.Declarations[spec.LoadBalancers]
	if d.LoadBalancers == 0 || what.Careful || provider == "none" || provider == "" && d.Traffic && TestsFeature(d, spec.FeatureLoadBalancer) {
		return 0
	}
	return d.LoadBalancers
}

// Effects lists how running the check could disrupt other workloads. The load balancers that the check provisions are counted by LoadBalancersOn
// instead. The result is nil for a cluster with real workloads, because there the suite skips disruptive checks and blocks unsafe requests.
func (d *Declaration) Effects(what *candidate.Description, serviceCIDR string) (all []string) {
	if InUse(what) {
		return nil
	}
	add := func(applies bool, format string, args ...any) {
		if applies {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	add(true, "it may store objects that could crash a faulty proxy or capture traffic, and use any node port")
	add(what.Disposable, "it deletes proxy, DNS and controller pods that crash")
	add(d.Disruptive != "", "%s", d.Disruptive)
	add(d.LoadBalancersOn(what) > 0 && d.AloneWith(what), "it excludes a node from all load balancers for a while")
	if d.Exclusive && what.Shared.Meant(serviceCIDR, d.NodePorts) {
		add(d.NodePorts != "", "it may exhaust the node ports %s, so that no other Service gets one", d.NodePorts)
		add(d.NodePorts == "" && (what.Has(spec.SmallServiceCIDR) || d.FixedRange && d.Slow), "it may fill the Service CIDR %s, so that no other Service gets a cluster IP", what.Shared.ServiceCIDRs)
		add(d.NodePorts == "" && what.Has(spec.ManageServiceCIDRs) && !what.Admission.Restricts(environment.NoServiceCIDRs), "it may add temporary ServiceCIDRs and IPAddresses (see --service-cidr-pool)")
		add(slices.Contains(d.Requirements, spec.AllocServiceCIDRDefaultEdited), "it tries to edit the default ServiceCIDR")
		add(slices.Contains(d.Requirements, spec.AllocNoRangeNoAddress), "it deletes the default ServiceCIDR")
		add(!d.IsExclusiveAndKeepsDNS(serviceCIDR) && !what.Admission.Restricts(environment.ManagedDNS), "it deletes the DNS Service and restores it; pods cannot resolve names meanwhile")
	}
	return all
}

// IsExclusiveAndKeepsDNS reports whether a check that has the Service CIDR to itself leaves the cluster's DNS Service in place. A check of a fixed CIDR smaller than
// a /24 needs every address, so it deletes that Service. The result is false for checks that share the CIDR, although they never delete the Service.
func (d *Declaration) IsExclusiveAndKeepsDNS(serviceCIDR string) bool {
	if !d.Exclusive || d.WithoutDNS {
		return false
	}
	ranges, _ := spec.ParseServiceCIDRs(serviceCIDR) // the error is ignored here, because running the check reports an invalid CIDR
	return !d.FixedRange || len(ranges) > 0 && ranges[0].Addr().BitLen()-ranges[0].Bits() >= 8
}

// InUse reports whether the cluster has real workloads: others use it, and it is not marked as disposable.
func InUse(what *candidate.Description) bool { return what.Careful && !what.Disposable }

// Guarded reports whether writes that could provision a real load balancer must be blocked on this cluster.
func Guarded(what *candidate.Description) bool {
	return InUse(what) || what.Careful && (what.Declarations[spec.LoadBalancers] != "none" || what.Admission.Restricts(environment.DefaultClass))
}

// ByDisposable is the advice on how to run a check that could affect other workloads.
const ByDisposable = "--allow-disruptive, or --disposable for a test cluster"

// ProvisionsLoadBalancerReason says why a check that needs a load balancer is left out on a cluster in use.
const ProvisionsLoadBalancerReason = "it provisions a load balancer, which may cost money and affect other workloads"

// WithheldBecause words the reason for leaving out a disruptive check.
func WithheldBecause(reason string) string { return reason + ", which could affect other workloads" }

// BlockedAsUnsafeOutcome is the outcome of a check whose request was not sent, because it could harm a cluster in use.
func BlockedAsUnsafeOutcome(reason string) result.Outcome {
	if reason == hazard.LoadBalancer {
		return result.Outcome{State: verdict.LeftOut, Reason: verdict.NeedsLoadBalancer, Evidence: ProvisionsLoadBalancerReason, TestedBy: result.ByDisruptive}
	}
	return result.Outcome{State: verdict.LeftOut, Evidence: WithheldBecause(reason), TestedBy: ByDisposable}
}
