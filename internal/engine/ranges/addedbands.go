package ranges

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// The Service CIDR of most clusters is too large to fill. An added ServiceCIDR has bands by the same formula, and with most of its
// upper band reserved, a few dozen allocations show exactly where they meet.

// addedSizes maps the host bits of each added CIDR to the requirements that state its band offset.
var addedSizes = map[int][]spec.ID{
	6:  {spec.AllocBandOffsetMinimum},
	9:  {spec.AllocBandOffsetSteps},
	10: {spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize},
	11: {spec.AllocBandOffsetSteps},
	13: {spec.AllocBandOffsetMaximum},
}

const (
	// unreserved is how many addresses stay free at the start of each upper band. It is the whole upper band of an IPv4 /26.
	unreserved = 46
	// minCIDRShare is the smallest share of allocations from which a ServiceCIDR counts as being used. kube-apiserver iterates over
	// a Go map (AllocateNextService in ipallocator/cidrallocator.go, v1.37.1), which starts at one of at least eight slots.
	minCIDRShare = 1. / 16
	// maxAmbiguity bounds the probability that random allocations also fit another offset: about 2/16 + 2/46.
	maxAmbiguity = 0.2

	smallCIDR = "of at most a /20"
)

// FillAddedCIDRs adds ServiceCIDRs of several sizes, and finds where their bands meet.
func FillAddedCIDRs(ctx context.Context, cp *check.ControlPlane) {
	if cp.Has(spec.ChosenServiceCIDR) && !cp.Has(spec.VirtualClock) {
		check.NeedSlow("other checks fill Service CIDRs of their own, which is faster")
	}
	sizes := slices.Sorted(maps.Keys(addedSizes))
	for attempt := 1; len(sizes) > 0; attempt++ {
		fills, remove := addReservedCIDRs(ctx, cp, sizes)
		fillAdded(ctx, cp, fills)
		var lower netip.Addr
		largest := largestUpperFirst(fills)
		cp.Unlisted(func() {
			if largest != nil {
				lower = largest.lowerAfterRelease(ctx, cp)
			}
			remove()
		})
		if lower.IsValid() {
			check.Separately(func() { largest.expectUpperAgain(lower) }, spec.AllocUpperBandFirst)
		}
		sizes = assertAdded(fills, attempt == check.TrialsUntil(1-maxAmbiguity))
	}
}

// fillAdded creates Services until the added CIDRs stop getting allocations, ignoring CIDRs whose lower band has been sampled
// enough. The smallest CIDR is then full, and the server has had many chances to allocate one of its addresses twice.
func fillAdded(ctx context.Context, cp *check.ControlPlane, fills []*Filled) {
	ginkgo.GinkgoHelper()
	elsewhere, needed := 0, 0
	for idle := 0; idle < check.TrialsUntil(minCIDRShare); idle++ {
		check.Progress(needed+idle, len(fills)*(unreserved+smallestBand)+check.TrialsUntil(minCIDRShare), "allocations")
		a := cp.Create(ctx, check.Service(cp.Name("fill"), check.Unserved(), cp.InBulk(ctx)))
		if !a.Accepted() {
			check.Abort("a Service was rejected although several ServiceCIDRs have free addresses: %s", a)
		}
		i := slices.IndexFunc(fills, func(f *Filled) bool { return f.cidr.Contains(ClusterIP(a)) })
		if i < 0 {
			elsewhere++
			cp.Unlisted(func() { cp.Delete(ctx, a.Service.Name) })
			continue
		}
		f := fills[i]
		f.rest = append(f.rest, ClusterIP(a))
		if len(f.rest) <= unreserved+smallestBand {
			idle = 0
			needed++
		}
	}
	check.Record("other allocations", "%d from the cluster's own Service CIDR", elsewhere)
	for _, f := range fills {
		f.abortIfShared(ctx, cp)
		check.RecordAddresses("added ServiceCIDR "+f.cidr.String(), fmt.Sprintf("%d allocations, with %d addresses of the upper band reserved", len(f.rest), len(f.reserved)), f.cidr, f.rest, 0)
	}
}

// assertAdded asserts the band order and offset of each fill. It returns the sizes to retry because their order fits several offsets.
func assertAdded(fills []*Filled, lastAttempt bool) (again []int) {
	ginkgo.GinkgoHelper()
	for _, f := range fills {
		check.Deciding(f.expectUsable, spec.AllocDynamicNotNetworkOrBroadcast)
		check.Deciding(f.expectDistinct, spec.AllocUnique, spec.AllocDynamicFree)
	}
	for _, f := range fills {
		f.abortIfReserved()
		about := append([]spec.ID{spec.AllocBandOffsetFormula}, addedSizes[hostBits(f.cidr)]...)
		// The smallest CIDR comes first. If its higher addresses did not come first at any offset, the order is wrong, not the offset.
		if divided, _ := f.division(); f.bands.Offset == smallestBand && !divided {
			check.Deciding(f.expectUpperFirst, spec.AllocUpperBandFirst)
		}
		check.Deciding(f.expectUpperFirst, about...)
	}
	for _, f := range fills {
		about := append([]spec.ID{spec.AllocBandOffsetFormula}, addedSizes[hostBits(f.cidr)]...)
		switch {
		case len(f.rest) < unreserved:
			check.NeedOtherServiceCIDR(smallCIDR, "the API server allocated only %d addresses from the added ServiceCIDR %s, and no document says which ServiceCIDR it has to use", len(f.rest), f.cidr)
		case len(f.rest) < unreserved+smallestBand:
			// This withholds a certificate, but is no failure: the server may prefer the upper band of any other ServiceCIDR.
			check.Abort("the API server allocated the whole upper band of the added ServiceCIDR %s, but only %d addresses of its lower band; a cluster with a Service CIDR of at most a /20 decides whether it ever uses that band",
				f.cidr, len(f.rest)-unreserved)
		case !f.fitsAnotherOffset():
		case lastAttempt, slices.IsSortedFunc(f.rest[unreserved:], func(a, b netip.Addr) int { return b.Compare(a) }):
			check.InPart("the order of allocations from "+f.cidr.String()+" fits the band offset, but others too", about...)
		default:
			again = append(again, hostBits(f.cidr))
		}
	}
	check.Shown(spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper)
	return again
}

// fitsAnotherOffset reports whether the allocations could also come from bands that meet elsewhere: at some other moment, exactly
// the highest free addresses had been allocated.
func (f *Filled) fitsAnotherOffset() bool {
	lowest := check.AddressPlus(f.bands.DynamicFirst, big.NewInt(unreserved))
	boundary := lowest
	for _, addr := range f.rest {
		boundary = boundary.Prev()
		if addr.Less(lowest) {
			lowest = addr
		}
		if lowest == boundary && boundary != f.bands.DynamicFirst && boundary != f.bands.First {
			return true
		}
	}
	return false
}

func hostBits(p netip.Prefix) int { return p.Addr().BitLen() - p.Bits() }
