package allocation

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

type specIDs = []spec.ID

// documentedCIDRSizes lists Service CIDRs with their expected sizes and bands: the three examples of the Kubernetes page "Service ClusterIP
// allocation", and one CIDR for each step of that page's formula for the size of the lower band, min(max(16, size/16), 256).
var documentedCIDRSizes = []ranges.Numbers{
	{CIDR: "10.96.0.0/30", Usable: 2, OfSize: specIDs{spec.AllocRangeIPv430}},
	{CIDR: "10.96.0.0/29", Usable: 6, OfSize: specIDs{spec.AllocRangeIPv429}},
	{CIDR: "10.96.0.0/28", Usable: 14, OfSize: specIDs{spec.AllocRangeIPv428}},
	{CIDR: "10.96.0.0/27", Usable: 30, Lower: 16, LowerEnd: "10.96.0.16",
		OfSize: specIDs{spec.AllocRangeIPv427}, OfBands: specIDs{spec.AllocBandOffsetMinimum, spec.AllocRangeIPv427}},
	{CIDR: "10.96.0.0/24", Usable: 254, Lower: 16, LowerEnd: "10.96.0.16", Last: "10.96.0.254",
		OfSize: specIDs{spec.AllocExample24Size}, OfLast: specIDs{spec.AllocExample24RangeEnd},
		OfBands: specIDs{spec.AllocExample24Offset, spec.AllocExample24StaticEnd, spec.AllocExample24StaticCount, spec.AllocExample24DynamicCount}},
	{CIDR: "10.96.0.0/23", Usable: 510, Lower: 32, LowerEnd: "10.96.0.32", OfBands: specIDs{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
	{CIDR: "10.96.0.0/22", Usable: 1022, Lower: 64, LowerEnd: "10.96.0.64", OfBands: specIDs{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
	{CIDR: "10.96.0.0/21", Usable: 2046, Lower: 128, LowerEnd: "10.96.0.128", OfBands: specIDs{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
	{CIDR: "10.96.0.0/20", Usable: 4094, Lower: 256, LowerEnd: "10.96.1.0", Last: "10.96.15.254",
		OfSize: specIDs{spec.AllocExample20Size}, OfLast: specIDs{spec.AllocExample20RangeEnd},
		OfBands: specIDs{spec.AllocExample20Offset, spec.AllocExample20StaticEnd, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount}},
	{CIDR: "10.96.0.0/19", Usable: 8190, Lower: 256, LowerEnd: "10.96.1.0", OfBands: specIDs{spec.AllocBandOffsetMaximum}},
	{CIDR: "10.96.0.0/16", Usable: 65534, Lower: 256, LowerEnd: "10.96.1.0", Last: "10.96.255.254",
		OfSize: specIDs{spec.AllocExample16Size}, OfLast: specIDs{spec.AllocExample16RangeEnd},
		OfBands: specIDs{spec.AllocExample16Offset, spec.AllocExample16StaticEnd, spec.AllocExample16StaticCount, spec.AllocExample16DynamicCount, spec.AllocBandOffsetMaximum}},
	{CIDR: "fd00:10:96::/124", Usable: 15, OfSize: specIDs{spec.AllocRangeIPv6124}},
	{CIDR: "fd00:10:96::/123", Usable: 31, Lower: 16, LowerEnd: "fd00:10:96::10",
		OfSize: specIDs{spec.AllocRangeIPv6123}, OfBands: specIDs{spec.AllocBandOffsetMinimum, spec.AllocRangeIPv6123}},
	{CIDR: "fd00:10:96::/119", Usable: 511, Lower: 32, LowerEnd: "fd00:10:96::20", OfBands: specIDs{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
}

func declareCIDRExhaustionCheck(want ranges.Numbers) {
	id, title := spec.AllocUpperBandFirst, "allocates the upper band of "+want.CIDR+", then the lower band, each of the expected size"
	if want.Lower == 0 {
		id, title = want.OfSize[0], "allocates every usable address of "+want.CIDR+", then rejects further Services"
	}
	check.It(id, title, want.Filling(), func(ctx context.Context, cp *check.ControlPlane) {
		got := ranges.Fill(ctx, cp)
		got.ExpectNumbers(want)
		got.ExpectExhausted(ctx, cp)
	})
}

// The slowest check has its own Describe so that it can start first. Ginkgo can reorder only whole containers.
var _ = ginkgo.Describe("the longest fill", func() {
	declareCIDRExhaustionCheck(documentedCIDRSizes[slices.IndexFunc(documentedCIDRSizes, ranges.Numbers.StartsEarly)])
})

var _ = ginkgo.Describe("bands", func() {
	declareBandEdgeCheck() // declared in this container so that it can share API servers with the checks below, which use the same CIDRs
	for _, want := range documentedCIDRSizes {
		if !want.StartsEarly() {
			declareCIDRExhaustionCheck(want)
		}
	}

	check.It(spec.AllocUpperBandFirst, "allocates the whole upper band, then the whole lower band, then rejects further Services", ranges.FillingOthers(isDocumentedCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			if len(cp.CIDRs()) == 1 && isDocumentedCIDR(cp.CIDR().String()) {
				check.DoesNotBind("another check fills %s, to test its documented band sizes", cp.CIDR())
			}
			got := ranges.Fill(ctx, cp)
			got.ExpectFormula()
			got.ExpectExhausted(ctx, cp)
		})
})

func documentedSizesOf(cidr string) (n ranges.Numbers) {
	if i := slices.IndexFunc(documentedCIDRSizes, func(n ranges.Numbers) bool { return n.CIDR == cidr }); i >= 0 {
		n = documentedCIDRSizes[i]
	}
	return n
}

func isDocumentedCIDR(cidr string) bool { return documentedSizesOf(cidr).CIDR != "" }
