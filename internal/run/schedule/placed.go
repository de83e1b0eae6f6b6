package schedule

import (
	"iter"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Placed yields each check with the Service CIDR that labels its result. If matrix is true, a check without one gets that of its cluster.
func Placed(units []Unit, matrix bool) iter.Seq2[*check.Declaration, string] {
	return func(yield func(*check.Declaration, string) bool) {
		for _, u := range units {
			for _, item := range u.Items {
				cidr := item.ServiceCIDR
				if cidr == "" && matrix {
					cidr = spec.ServiceCIDRs(u.Cluster.ServiceCIDRs).String()
				}
				if !yield(item.Declaration, cidr) {
					return
				}
			}
		}
	}
}
