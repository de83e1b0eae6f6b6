package schedule

import (
	"iter"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Placed yields each check and the Service CIDR shown in its result. If matrix is true, a check that needs no specific CIDR gets its cluster's CIDR.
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
