package schedule

import (
	"iter"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Placed yields the checks of the units, each with the Service CIDR that its result has. In a matrix, a check without one takes its cluster's.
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
