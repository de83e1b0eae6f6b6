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
	"github.com/service-conformance/conformance/internal/check/progress"
)

// The Service CIDR of most clusters is too large to fill. So the check adds a ServiceCIDR, which the same formula splits into a lower (static) and an
// upper (dynamic) band. With most of the upper band reserved by IPAddress objects, a few dozen allocations reveal the exact boundary between the bands.

// requirementsByHostBits maps the host bits of each added CIDR (6 for an IPv4 /26) to the requirements that state the size of its lower band.
var requirementsByHostBits = map[int][]spec.ID{
	6:  {spec.AllocBandOffsetMinimum},
	9:  {spec.AllocBandOffsetSteps},
	10: {spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize},
	11: {spec.AllocBandOffsetSteps},
	13: {spec.AllocBandOffsetMaximum},
}

const (
	// unreservedCount is how many addresses stay free at the start of each upper band. It equals the size of the upper band of an IPv4 /26.
	unreservedCount = 46
	// minCIDRShare is the smallest share of all allocations that a ServiceCIDR in use is assumed to get. kube-apiserver iterates over a Go
	// map (AllocateNextService in ipallocator/cidrallocator.go, v1.37.1), and that iteration starts at a random one of at least eight slots.
	minCIDRShare = 1. / 16
	// maxAmbiguityProbability bounds the chance (about 2/16 + 2/46) that a random allocation order also fits a wrong band offset.
	maxAmbiguityProbability = 0.2

	fillableCIDRSizeText = "of at most a /20"
)

// FillAddedCIDRs adds ServiceCIDRs of several sizes, and tests the boundary between the lower and upper band of each.
func FillAddedCIDRs(ctx context.Context, cp *check.ControlPlane) {
	if cp.Has(spec.ChosenServiceCIDR) && !cp.Has(spec.VirtualClock) {
		check.NeedSlow("other checks fill Service CIDRs of their own, which is faster")
	}
	sizes := slices.Sorted(maps.Keys(requirementsByHostBits))
	for attempt := 1; len(sizes) > 0; attempt++ {
		fills, remove := addReservedCIDRs(ctx, cp, sizes)
		allocateFromAddedCIDRs(ctx, cp, fills)
		var lower netip.Addr
		largest := largestFillInBandOrder(fills)
		cp.Unlisted(func() {
			if largest != nil {
				lower = largest.lowerAddressAfterRelease(ctx, cp)
			}
			remove()
		})
		if lower.IsValid() {
			check.Separately(func() { largest.expectUpperBandReused(lower) }, spec.AllocUpperBandFirst)
		}
		sizes = assertAddedBands(fills, attempt == check.TrialsUntil(1-maxAmbiguityProbability))
	}
}

// allocateFromAddedCIDRs creates Services until a long run of them gets no address from an added CIDR that still needs sampling.
// The smallest CIDR is then full, and the server has had many chances to allocate one of its addresses twice.
func allocateFromAddedCIDRs(ctx context.Context, cp *check.ControlPlane, fills []*Filled) {
	ginkgo.GinkgoHelper()
	elsewhere, needed := 0, 0
	for idle := 0; idle < check.TrialsUntil(minCIDRShare); idle++ {
		progress.Count(needed+idle, len(fills)*(unreservedCount+minBandSize)+check.TrialsUntil(minCIDRShare), "allocations")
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
		f.sequentialAddrs = append(f.sequentialAddrs, ClusterIP(a))
		if len(f.sequentialAddrs) <= unreservedCount+minBandSize {
			idle = 0
			needed++
		}
	}
	check.Record("other allocations", "%d from the cluster's own Service CIDR", elsewhere)
	for _, f := range fills {
		f.abortIfCIDRIsShared(ctx, cp)
		check.RecordAddresses("added ServiceCIDR "+f.cidr.String(), fmt.Sprintf("%d allocations, with %d addresses of the upper band reserved", len(f.sequentialAddrs), len(f.reservedAddrs)), f.cidr, f.sequentialAddrs, 0)
	}
}

// assertAddedBands asserts that each added ServiceCIDR used its upper band first, and has the right boundary
// between its bands. It returns the CIDR sizes whose result was ambiguous and needs a retry.
func assertAddedBands(fills []*Filled, lastAttempt bool) (again []int) {
	ginkgo.GinkgoHelper()
	for _, f := range fills {
		check.Deciding(f.expectUsableAddresses, spec.AllocDynamicNotNetworkOrBroadcast)
		check.Deciding(f.expectDistinctAddresses, spec.AllocUnique, spec.AllocDynamicFree)
	}
	for _, f := range fills {
		f.abortIfReservationIgnored()
		about := append([]spec.ID{spec.AllocBandOffsetFormula}, requirementsByHostBits[hostBits(f.cidr)]...)
		// The smallest CIDR is tested first. If it did not allocate high addresses before low ones at any boundary, blame the band order, not the offset.
		if divided, _ := f.splitsHighThenLow(); f.bands.Offset == minBandSize && !divided {
			check.Deciding(f.expectUpperBandFirst, spec.AllocUpperBandFirst)
		}
		check.Deciding(f.expectUpperBandFirst, about...)
	}
	for _, f := range fills {
		about := append([]spec.ID{spec.AllocBandOffsetFormula}, requirementsByHostBits[hostBits(f.cidr)]...)
		switch {
		case len(f.sequentialAddrs) < unreservedCount:
			check.NeedOtherServiceCIDR(fillableCIDRSizeText, "the API server allocated only %d addresses from the added ServiceCIDR %s, and no document says which ServiceCIDR it has to use", len(f.sequentialAddrs), f.cidr)
		case len(f.sequentialAddrs) < unreservedCount+minBandSize:
			// This is inconclusive, and so prevents certification. It is no failure, because the server may prefer another ServiceCIDR's upper band.
			check.Abort("the API server allocated the whole upper band of the added ServiceCIDR %s, but only %d addresses of its lower band; a cluster with a Service CIDR of at most a /20 decides whether it ever uses that band",
				f.cidr, len(f.sequentialAddrs)-unreservedCount)
		case !f.fitsAnotherOffset():
		case lastAttempt, slices.IsSortedFunc(f.sequentialAddrs[unreservedCount:], func(a, b netip.Addr) int { return b.Compare(a) }):
			check.InPart("the order of allocations from "+f.cidr.String()+" fits the band offset, but others too", about...)
		default:
			again = append(again, hostBits(f.cidr))
		}
	}
	check.Shown(spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper)
	return again
}

// fitsAnotherOffset reports whether the allocation order is also consistent with a different band boundary. That is so if, at some
// other point in the fill, the allocated addresses were exactly the highest free ones.
func (f *Filled) fitsAnotherOffset() bool {
	lowest := check.AddressPlus(f.bands.DynamicFirst, big.NewInt(unreservedCount))
	boundary := lowest
	for _, addr := range f.sequentialAddrs {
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
