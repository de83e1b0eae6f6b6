package ranges

import (
	"context"
	"math"
	"math/big"
	"net/netip"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
)

// Room is how many addresses or node ports of each band nobody has.
type Room struct {
	what         string
	lower, Upper int
}

// RoomIn counts those of an address range.
func RoomIn(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix) Room {
	ginkgo.GinkgoHelper()
	b := check.BandsOf(cidr)
	if b.Offset == 0 {
		check.DoesNotBind("the Service CIDR %s is too small to be split into bands", cidr)
	}
	free := Room{what: "Service CIDR " + cidr.String(), lower: b.Offset, Upper: math.MaxInt32}
	if b.DynamicCount().Cmp(big.NewInt(math.MaxInt32)) < 0 { // more makes no difference to a sample
		free.Upper = int(b.DynamicCount().Int64())
	}
	for addr := range cp.AddressesInUse(ctx, cidr) {
		switch {
		case b.InStatic(addr):
			free.lower--
		case b.InDynamic(addr):
			free.Upper--
		}
	}
	return free
}

// Need ends the check as not tested where others leave too little of the upper band: the lower one may be used then.
func (f Room) Need() {
	ginkgo.GinkgoHelper()
	if f.Upper < 3*samplePorts {
		check.LeaveUnjudged(check.ByFreeRange, "only %d values are free in the upper band of the %s, but the check needs up to %d at once", max(0, f.Upper), f.what, samplePorts)
	}
}

// sampleSize is how many have to be allocated until one of the lower band is among them, if there are no bands. Beyond a /16
// that takes too long, and the bounds of the band offset are wider.
func (f Room) sampleSize() int {
	ginkgo.GinkgoHelper()
	f.Need()
	if f.lower <= 0 {
		check.LeaveUnjudged(check.ByFreeRange, "the lower band of the %s is full", f.what)
	}
	n := check.TrialsUntil(float64(f.lower) / (float64(f.lower) + float64(f.Upper)))
	return max(min(n, largestSample), check.OrderedBy())
}

// LastRequestable is the last address of a range. In ranges larger than a /16, whether it can be named is a requirement of its own.
func LastRequestable(b check.Bands) netip.Addr {
	if b.Usable.Cmp(big.NewInt(LargestFill)) < 0 {
		return b.Last
	}
	return netip.Addr{}
}

// Primary is the Service range of the control plane. A check that has to name addresses is not tested where it is not known.
func Primary(cp *check.ControlPlane) netip.Prefix {
	if !cp.CIDR().IsValid() {
		check.LeaveUnjudged("--service-cidr set to the cluster's Service CIDR", "the Service CIDR is unknown")
	}
	return cp.CIDR()
}
