package ranges

import (
	"context"
	"math"
	"math/big"
	"net/netip"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
)

// Room holds the number of free addresses or node ports in each band of a range.
type Room struct {
	rangeName          string
	freeInLower, Upper int
}

// RoomIn counts the free addresses in each band of cidr. It ends the check as not applicable if cidr has no bands.
func RoomIn(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix) Room {
	ginkgo.GinkgoHelper()
	b := check.BandsOf(cidr)
	if b.Offset == 0 {
		check.DoesNotBind("the Service CIDR %s is too small to be split into bands", cidr)
	}
	free := Room{rangeName: "Service CIDR " + cidr.String(), freeInLower: b.Offset, Upper: math.MaxInt32}
	if b.DynamicCount().Cmp(big.NewInt(math.MaxInt32)) < 0 { // larger counts stay capped at MaxInt32, which does not affect the sample size
		free.Upper = int(b.DynamicCount().Int64())
	}
	for addr := range cp.AddressesInUse(ctx, cidr) {
		switch {
		case b.InStatic(addr):
			free.freeInLower--
		case b.InDynamic(addr):
			free.Upper--
		}
	}
	return free
}

// Need ends the check as not tested if the upper band is nearly full, because the server is then allowed to use the lower band.
func (f Room) Need() {
	ginkgo.GinkgoHelper()
	if f.Upper < 3*nodePortsPerService {
		check.LeaveUnjudged(check.ByFreeRange, "only %d values are free in the upper band of the %s, but the check needs up to %d at once", max(0, f.Upper), f.rangeName, nodePortsPerService)
	}
}

// sampleSize returns how many allocations it takes until a server without bands almost certainly picks a lower-band
// value. The size is capped for ranges larger than a /16, which widens the bounds on the band offset.
func (f Room) sampleSize() int {
	ginkgo.GinkgoHelper()
	f.Need()
	if f.freeInLower <= 0 {
		check.LeaveUnjudged(check.ByFreeRange, "the lower band of the %s is full", f.rangeName)
	}
	n := check.TrialsUntil(float64(f.freeInLower) / (float64(f.freeInLower) + float64(f.Upper)))
	return max(min(n, maxSampleSize), check.OrderedBy())
}

// LastRequestable returns the last usable address of b. For a CIDR larger than a /16, which another requirement covers, it returns the zero Addr.
func LastRequestable(b check.Bands) netip.Addr {
	if b.Usable.Cmp(big.NewInt(LargestFill)) < 0 {
		return b.Last
	}
	return netip.Addr{}
}

// Primary returns the primary Service CIDR. It ends the check as not tested if the CIDR is unknown.
func Primary(cp *check.ControlPlane) netip.Prefix {
	if !cp.CIDR().IsValid() {
		check.LeaveUnjudged("--service-cidr set to the cluster's Service CIDR", "the Service CIDR is unknown")
	}
	return cp.CIDR()
}
