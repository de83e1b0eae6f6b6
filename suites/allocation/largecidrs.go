package allocation

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// These Service CIDRs are too large to fill, so the checks take samples.
var _ = ginkgo.Describe("large Service CIDRs", func() {
	check.It(spec.AllocBandOffsetMaximum, "allocates IPv6 cluster IPs dynamically only above the first 256 addresses of a /112", check.PreferExclusive(), check.OnServiceCIDR("fd00:10:96::/112"),
		func(ctx context.Context, cp *check.ControlPlane) {
			ranges.ExpectAboveLowerBand(ctx, cp, netip.MustParseAddr("fd00:10:96::100"))
		})

	for _, large := range []struct {
		cidr string
		id   spec.ID
		band spec.ID // the requirement that dynamically allocated addresses lie in the upper band
	}{
		{"10.96.0.0/12", spec.AllocRangeIPv4Large, spec.AllocUpperBandFirst}, {"fd00:10:96::/112", spec.AllocRangeIPv6112108, spec.AllocRangeIPv6112108},
		{"fd00:10:96::/108", spec.AllocRangeIPv6112108, spec.AllocRangeIPv6112108}, {"fd00:10:96::/64", spec.AllocRangeIPv664, spec.AllocRangeIPv664},
	} {
		also := []spec.ID{spec.AllocDynamicRandom, spec.AllocDynamicInRange}
		if large.band != large.id {
			also = append(also, large.band)
		}
		check.It(large.id, "assigns the last address of "+large.cidr+" on request and allocates across its upper band", check.PreferExclusive(), check.OnServiceCIDR(large.cidr),
			check.Also(also...), check.Aside(spec.AllocDynamicAssigned), check.Deepens(spec.AllocUpperBandFirst, spec.AllocDynamicRandom),
			func(ctx context.Context, cp *check.ControlPlane) {
				check.Separately(func() { expectIPAllocatable(ctx, cp, check.BandsOf(cp.CIDR()).Last) }, large.id)
				spread := spec.AllocDynamicRandom
				if large.id == spec.AllocRangeIPv664 { // a /64 has its own requirement for spreading addresses, so report a failure under that one
					spread = large.id
				}
				ranges.ExpectRandom(ctx, cp, []spec.ID{large.band}, spread)
			})
	}
	check.It(spec.AllocDynamicRandom, "allocates cluster IPs of a large Service CIDR at random, from across the upper band only", check.Exclusive(),
		check.Also(spec.AllocUpperBandFirst, spec.AllocDynamicInRange), check.OnEachServiceCIDR(check.ServiceCIDRMatrix(check.FillSlow)...),
		func(ctx context.Context, cp *check.ControlPlane) {
			ranges.ExpectRandom(ctx, cp, []spec.ID{spec.AllocUpperBandFirst}, spec.AllocDynamicRandom)
		})

	check.It(spec.AllocBandOffsetFormula, "divides added ServiceCIDRs exactly at the band offset, and allocates each address once, the upper band first",
		check.Also(spec.AllocBandOffsetMinimum, spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize, spec.AllocBandOffsetMaximum,
			spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocUnique, spec.AllocDynamicFree, spec.AllocDynamicNotNetworkOrBroadcast),
		check.Deepens(), check.Exclusive(), check.Needs(spec.ManageServiceCIDRs), check.Timeout(ranges.FillTimeout),
		ranges.FillAddedCIDRs)
})
