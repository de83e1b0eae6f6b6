package check

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
)

// maxAddressChanges is how many times ExpectAtPublished switches to new addresses. After that, the last addresses must work.
const maxAddressChanges = 5

// ExpectAtPublished is like ExpectWithin, for addresses that the implementation may replace, such as those of a load balancer. While the cases fail,
// it calls published(). If that returns a different, non-empty list, it updates *addresses, builds new cases with casesAt, and starts over.
func (n *Network) ExpectAtPublished(ctx context.Context, what string, within time.Duration, addresses *[]netip.Addr, published func() []netip.Addr,
	casesAt func([]netip.Addr) []Case,
) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	for restarts := 0; ; restarts++ {
		cases, replaced := casesAt(*addresses), false
		for i := range cases {
			cases[i].superseded = func() bool {
				now := published()
				replaced = restarts < maxAddressChanges && len(now) > 0 && !slices.Equal(now, *addresses)
				if replaced {
					Record("published addresses", "%s: %v replaced %v", what, now, *addresses)
					*addresses = now
				}
				return replaced
			}
		}
		if outcomes := n.ExpectWithin(ctx, what, within, cases...); !replaced {
			return outcomes
		}
	}
}
