package check

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// LoadBalancers declares that the check has at most n Services at a time for which the implementation provisions a real load balancer.
func LoadBalancers(n int) Option { return func(d *Declaration) { d.loadBalancers = n } }

// LoadBalancersOn returns how many real load balancers the check has at a time. It returns 0 if the run may not provision any
// (what.Careful), if the implementation has no provider, or if a traffic check of load balancers is skipped because no provider is declared.
func (d *Declaration) LoadBalancersOn(what *candidate.Description) int {
	provider := what.Declarations[spec.LoadBalancers]
	if d.loadBalancers == 0 || what.Careful || provider == "none" || provider == "" && d.Traffic && testsFeature(d, spec.FeatureLoadBalancer) {
		return 0
	}
	return d.loadBalancers
}

// Effects lists how running the check could disrupt other workloads. The load balancers that the check provisions are counted by LoadBalancersOn
// instead. The result is nil for a cluster with real workloads, because there the suite skips disruptive checks and blocks unsafe requests.
func (d *Declaration) Effects(what *candidate.Description, serviceCIDR string) (all []string) {
	if inUse(what) {
		return nil
	}
	add := func(applies bool, format string, args ...any) {
		if applies {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	add(true, "it may store objects that could crash a faulty proxy or capture traffic, and use any node port")
	add(what.Disposable, "it deletes proxy, DNS and controller pods that crash")
	add(d.disruptive != "", "%s", d.disruptive)
	add(d.LoadBalancersOn(what) > 0 && d.AloneWith(what), "it excludes a node from all load balancers for a while")
	if d.exclusive && what.Shared.Meant(serviceCIDR, d.nodePorts) {
		add(d.nodePorts != "", "it may exhaust the node ports %s, so that no other Service gets one", d.nodePorts)
		add(d.nodePorts == "" && (what.Has(spec.SmallServiceCIDR) || d.fixedRange && d.Slow), "it may fill the Service CIDR %s, so that no other Service gets a cluster IP", what.Shared.ServiceCIDRs)
		add(d.nodePorts == "" && what.Has(spec.ManageServiceCIDRs) && !what.Admission.Restricts(candidate.NoServiceCIDRs), "it may add temporary ServiceCIDRs and IPAddresses (see --service-cidr-pool)")
		add(slices.Contains(d.Requirements, spec.AllocServiceCIDRDefaultEdited), "it tries to edit the default ServiceCIDR")
		add(slices.Contains(d.Requirements, spec.AllocNoRangeNoAddress), "it deletes the default ServiceCIDR")
		add(!d.isExclusiveAndKeepsDNS(serviceCIDR) && !what.Admission.Restricts(candidate.ManagedDNS), "it deletes the DNS Service and restores it; pods cannot resolve names meanwhile")
	}
	return all
}

// isExclusiveAndKeepsDNS reports whether a check that has the Service CIDR to itself leaves the cluster's DNS Service in place. A check of a fixed CIDR smaller than
// a /24 needs every address, so it deletes that Service. The result is false for checks that share the CIDR, although they never delete the Service.
func (d *Declaration) isExclusiveAndKeepsDNS(serviceCIDR string) bool {
	if !d.exclusive || d.withoutDNS {
		return false
	}
	ranges, _ := spec.ParseServiceCIDRs(serviceCIDR) // the error is ignored here, because running the check reports an invalid CIDR
	return !d.fixedRange || len(ranges) > 0 && ranges[0].Addr().BitLen()-ranges[0].Bits() >= 8
}
