package schedule

import (
	"iter"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
)

// Placed yields each check and the Service CIDR shown in its result. If matrix is true, a check that needs no specific CIDR gets its cluster's CIDR.
func Placed(units []Unit, matrix bool) iter.Seq2[*harness.Declaration, string] {
	return func(yield func(*harness.Declaration, string) bool) {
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
