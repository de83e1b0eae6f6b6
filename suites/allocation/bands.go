package allocation

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// smallestCapped is the smallest Service CIDR that shows the maximum of the band offset.
const smallestCapped = "10.96.0.0/19"

// deepensFormula marks a further point of the formula, whose minimum, slope and maximum the /27, the /23 and the /19 decide.
var deepensFormula = check.Deepens(spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum, spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize,
	spec.AllocBandOffsetMaximum, spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocUnique, spec.AllocExhaustedRefused)

// These have a container of their own, because check.Long moves all of it to the start of the run.
var _ = ginkgo.Describe("the longest fills", func() {
	declareStatedFill(smallestCapped, check.Long(), check.Timeout(fillTimeout))
	check.It(spec.AllocNodePortBandOffset, "allocates the 86 lowest ports of the default node port range last, then rejects only Services that need a node port", check.NodePorts(defaultPorts),
		check.Aside(spec.AllocNodePortLowerBandAfterUpper, spec.AllocNodePortExhaustedRefused, spec.AllocNodePortExhaustedOthersUnaffected, spec.AllocNodePortRefusedCreateLeaksNothing),
		check.Long(), check.Timeout(slowFillTimeout), fillDefaultPorts)
})

var _ = ginkgo.Describe("bands", func() {
	declareBandEdges()  // next to the fills, which reuse its API servers
	var others []string // ranges of which no numbers are stated
	for _, cidr := range check.ServiceCIDRMatrix(check.Fill) {
		switch size := check.BandsOf(netip.MustParsePrefix(cidr)).Usable.Int64(); {
		case statedOf(cidr) == nil:
			others = append(others, cidr)
		case size <= plainFill:
			declareStatedFill(cidr, check.Timeout(fillTimeout))
		case cidr != smallestCapped:
			declareStatedFill(cidr, check.Timeout(fillTimeout), deepensFormula)
		}
	}
	check.It(spec.AllocUpperBandFirst, "allocates the whole upper band, then the whole lower band, then rejects further Services", check.Exclusive(), decidedByFill, decidedByAny,
		check.Also(spec.AllocDynamicSkipsStatic), check.Deepens(), check.Needs(spec.SmallServiceCIDR), check.OnEachServiceCIDR(others...), check.Timeout(fillTimeout),
		func(ctx context.Context, cp *check.ControlPlane) {
			if len(cp.CIDRs()) == 1 && statedOf(cp.CIDR().String()) != nil { // --service-cidr has put it in the place of the others
				check.DoesNotBind("another check fills %s, to test its documented band sizes", cp.CIDR())
			}
			f := fillRange(ctx, cp)
			f.followBands()
			check.Deciding(func() { f.beCompleteIn(check.Upper) }, spec.AllocDynamicSkipsStatic)
			f.beRefused(ctx, cp)
		})
	for _, cidr := range check.ServiceCIDRMatrix(check.FillSlow) {
		// The numbers of the worked example follow from the formula and its maximum.
		deepens := check.Deepens(spec.AllocBandOffsetFormula, spec.AllocBandOffsetMaximum, spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper,
			spec.AllocUnique, spec.AllocExhaustedRefused, spec.AllocExample16Size, spec.AllocExample16RangeEnd)
		declareStatedFill(cidr, check.Slow(), deepens, check.Needs(spec.SmallServiceCIDR), check.Timeout(slowFillTimeout))
	}

	check.It(spec.AllocBandOffsetMaximum, "allocates IPv6 cluster IPs dynamically only above the first 256 addresses of a /112", check.PreferExclusive(), check.OnServiceCIDR("fd00:10:96::/112"),
		func(ctx context.Context, cp *check.ControlPlane) {
			beAboveStaticBand(ctx, cp, netip.MustParseAddr("fd00:10:96::100"))
		})

	for _, large := range []struct {
		cidr string
		id   spec.ID
		band spec.ID // that dynamic addresses lie in the upper band
	}{
		{"10.96.0.0/12", spec.AllocRangeIPv4Large, spec.AllocUpperBandFirst}, {"fd00:10:96::/112", spec.AllocRangeIPv6112108, spec.AllocRangeIPv6112108},
		{"fd00:10:96::/108", spec.AllocRangeIPv6112108, spec.AllocRangeIPv6112108}, {"fd00:10:96::/64", spec.AllocRangeIPv664, spec.AllocRangeIPv664},
	} {
		also := []spec.ID{spec.AllocDynamicRandom, spec.AllocDynamicInRange}
		if large.band != large.id {
			also = append(also, large.band)
		}
		check.It(large.id, "assigns the last address of "+large.cidr+" on request and allocates across its upper band", check.PreferExclusive(), check.OnServiceCIDR(large.cidr),
			check.Also(also...), check.Deepens(spec.AllocUpperBandFirst, spec.AllocDynamicRandom),
			func(ctx context.Context, cp *check.ControlPlane) {
				check.Deciding(func() { beAllocatable(ctx, cp, check.BandsOf(cp.CIDR()).Last) }, large.id)
				spread := spec.AllocDynamicRandom
				if large.id == spec.AllocRangeIPv664 { // that they come from all over the range is what is said of a /64 itself
					spread = large.id
				}
				beRandom(ctx, cp, []spec.ID{large.band}, spread)
				check.Shown(spec.AllocDynamicRandom)
			})
	}
	check.It(spec.AllocDynamicRandom, "allocates cluster IPs of a large Service CIDR at random, from across the upper band only", check.Exclusive(),
		check.Also(spec.AllocUpperBandFirst, spec.AllocDynamicInRange), check.OnEachServiceCIDR(check.ServiceCIDRMatrix(check.FillSlow)...),
		func(ctx context.Context, cp *check.ControlPlane) {
			beRandom(ctx, cp, []spec.ID{spec.AllocUpperBandFirst}, spec.AllocDynamicRandom)
		})
})

// beRandom demands that dynamic addresses lie in the range and come in no order, from every quarter of the upper band
// and from no other. band is the requirement that they lie in the upper band, and spread that they lie all over it.
func beRandom(ctx context.Context, cp *check.ControlPlane, band []spec.ID, spread ...spec.ID) {
	b := check.BandsOf(cp.CIDR())
	missed := math.Log(check.FalseAlarm/4) / math.Log(3./4) // of so many none is in one of the four quarters
	n := max(int(math.Ceil(missed)), check.OrderedBy())
	if b.DynamicCount().Cmp(big.NewInt(int64(3*n))) < 0 {
		check.NeedOtherServiceCIDR("of at least a /24", "Service CIDR %s is too small to sample", cp.CIDR())
	}
	addrs := sample(ctx, cp, n)
	check.InPart(fmt.Sprintf("a sample of %d covers little of %s", n, cp.CIDR()), spec.AllocUpperBandFirst)
	check.Deciding(func() {
		for _, addr := range addrs {
			Expect(cp.CIDR().Contains(addr), inCIDR(addr, cp.CIDR())).To(BeTrue(), "cluster IP %s is in Service CIDR %s", addr, cp.CIDR())
		}
	}, spec.AllocDynamicInRange)
	check.Deciding(func() {
		subject := allInBand(check.Upper, cp.CIDR(), addrs, 0)
		for _, addr := range addrs {
			Expect(addr, subject).To(check.BeInBand(check.Upper, cp.CIDR()))
		}
	}, band...)
	check.Deciding(func() {
		beSpread(cp.CIDR(), addrs)
		beInNoOrder(addrs)
	}, spread...)
}

// What every fill decides at once, each with a message of its own: of a range that has bands, and of any.
var (
	decidedByFill = check.Also(spec.AllocLowerBandAfterUpper, spec.AllocBandOffsetFormula)
	decidedByAny  = check.Option(func(d *check.Declaration) {
		check.Also(spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocDynamicInRange, spec.AllocDynamicFree, spec.AllocUnique, spec.AllocExhaustedRefused)(d)
		check.Aside(spec.AllocExhaustedOthersUnaffected)(d)
	})
)

// declareUndividedFill declares the check that fills a range which is too small for bands: it tells nothing of these.
func declareUndividedFill(stated *stated, options ...check.Option) {
	ginkgo.GinkgoHelper()
	args := []any{check.Exclusive(), decidedByAny, check.Deepens(spec.AllocUnique, spec.AllocDynamicFree, spec.AllocExhaustedRefused), check.OnServiceCIDR(stated.cidr)}
	for _, o := range options {
		args = append(args, o)
	}
	check.It(stated.sizes[0], "allocates every usable address of "+stated.cidr+", then rejects further Services",
		append(args, func(ctx context.Context, cp *check.ControlPlane) {
			f := fillRange(ctx, cp)
			f.beSound()
			check.Deciding(func() { f.beComplete(); f.haveSize(stated.numbers) }, stated.sizes...)
			f.beRefused(ctx, cp)
		})...)
}

// declareStatedFill declares the check that fills a range of which numbers are stated.
func declareStatedFill(cidr string, options ...check.Option) {
	ginkgo.GinkgoHelper()
	stated := statedOf(cidr)
	if stated == nil {
		panic("no numbers are stated of " + cidr + ", which the matrix fills slowly")
	}
	if stated.offset == 0 {
		declareUndividedFill(stated, options...)
		return
	}
	sizes := stated.sizes
	if len(sizes) == 0 { // nothing is said of the size itself
		sizes = []spec.ID{spec.AllocDynamicSkipsStatic}
	}
	decides := slices.Concat(sizes, stated.ends, stated.bands)
	slices.Sort(decides)
	args := []any{check.Exclusive(), decidedByFill, decidedByAny, check.Also(slices.Compact(decides)...), check.OnServiceCIDR(cidr)}
	for _, o := range options {
		args = append(args, o)
	}
	check.It(spec.AllocUpperBandFirst, "allocates the upper band of "+cidr+", then the lower band, each of the expected size",
		append(args, func(ctx context.Context, cp *check.ControlPlane) {
			f := fillRange(ctx, cp)
			f.followBands(stated.bands...)
			check.Deciding(func() { f.beCompleteIn(check.Upper); f.haveSize(stated.numbers) }, sizes...)
			if len(stated.ends) > 0 {
				check.Deciding(func() { f.haveEnd(stated.numbers) }, stated.ends...)
			}
			if len(stated.bands) > 0 {
				check.Deciding(func() { f.haveBands(stated.numbers) }, stated.bands...)
			}
			f.beRefused(ctx, cp)
		})...)
}

// followBands demands of a full range what the division into bands means for dynamic allocation. places are the requirements
// that state where the bands lie and how large they are.
func (f *fill) followBands(places ...spec.ID) {
	ginkgo.GinkgoHelper()
	f.beSound()
	if places := append(slices.Clone(places), spec.AllocBandOffsetFormula); f.isDivided() { // in the right order, so what may be wrong is the place
		check.Deciding(func() { f.beUpperFirst(); f.beLowerAfterUpper() }, places...)
		check.Shown(spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper) // are met where the place is right
	} else {
		check.Deciding(f.beUpperFirst, spec.AllocUpperBandFirst)
		check.Deciding(f.beLowerAfterUpper, spec.AllocLowerBandAfterUpper)
		check.Shown(places...)
	}
	check.Deciding(func() { f.beCompleteIn(check.Lower) }, spec.AllocLowerBandAfterUpper)
}

// beSound demands that every address that was handed out is a usable one of the range, was free, and was given to one Service.
func (f *fill) beSound() {
	ginkgo.GinkgoHelper()
	check.Deciding(f.beInRange, spec.AllocDynamicInRange)
	check.Deciding(f.beUsable, spec.AllocDynamicNotNetworkOrBroadcast)
	check.Deciding(f.beFree, spec.AllocDynamicFree)
	check.Deciding(f.beDistinct, spec.AllocUnique)
}

// beRefused asserts that the create after the last address was rejected, and that a Service without a cluster IP is not.
func (f *fill) beRefused(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	check.Deciding(func() { Expect(f.refusal).To(check.BeExhausted()) }, spec.AllocExhaustedRefused)
	if cp.Claims(spec.FeatureHeadlessService) {
		check.Deciding(func() {
			Expect(cp.Create(ctx, check.Service("headless", check.Unserved(), check.Headless()))).To(check.BeAccepted(), "while %s is exhausted", f.cidr)
		}, spec.AllocExhaustedOthersUnaffected)
	}
}

// sample returns the addresses of at least n Services, the first of them in order of allocation. It deletes each at once where
// keeping them would crowd the Service CIDR or other clients.
func sample(ctx context.Context, cp *check.ControlPlane, n int) (addrs []netip.Addr) {
	ginkgo.GinkgoHelper()
	if b := check.BandsOf(cp.CIDR()); !cp.Has(spec.ExhaustibleRange) || b.DynamicCount().Cmp(big.NewInt(int64(4*n))) < 0 {
		addrs = churnAddresses(ctx, cp, n, sampleClients)
	}
	for len(addrs) < n {
		a := cp.Create(ctx, check.Service(cp.Name("sample"), check.Unserved()))
		Expect(a).To(check.BeAccepted())
		addrs = append(addrs, clusterIP(a))
	}
	check.RecordAddresses("sample", fmt.Sprintf("%d dynamically allocated addresses, starting with %v", len(addrs), addrs[:min(n, 8)]), cp.CIDR(), distinct(addrs), 0)
	return addrs
}

// beSpread demands that some addresses lie in each quarter of the upper band.
func beSpread(cidr netip.Prefix, addrs []netip.Addr) {
	ginkgo.GinkgoHelper()
	b := check.BandsOf(cidr)
	quarter := new(big.Int).Div(b.DynamicCount(), big.NewInt(4))
	for i := range int64(4) {
		from := check.AddressPlus(b.DynamicFirst, new(big.Int).Mul(quarter, big.NewInt(i)))
		to := check.AddressPlus(from, quarter)
		in := func(addr netip.Addr) bool { return !addr.Less(from) && (i == 3 || addr.Less(to)) }
		Expect(slices.ContainsFunc(addrs, in), check.As("cluster IPs in quarter %d of the upper band of %s, from %s", i+1, cidr, from).After(createdDynamic, len(addrs)).Expected("at least 1").Observed("0")).To(BeTrue(), "at least one of %d dynamically allocated addresses is in quarter %d of the upper band, which starts at %s", len(addrs), i+1, from)
	}
}

// beInNoOrder demands that addresses are neither ascending nor descending.
func beInNoOrder(addrs []netip.Addr) {
	ginkgo.GinkgoHelper()
	descending := func(a, b netip.Addr) int { return b.Compare(a) }
	Expect(slices.IsSortedFunc(addrs, netip.Addr.Compare), inOrder("cluster IPs", "ascending", addrs)).To(BeFalse(), "%d addresses were dynamically allocated in ascending order: %v", len(addrs), addrs)
	Expect(slices.IsSortedFunc(addrs, descending), inOrder("cluster IPs", "descending", addrs)).To(BeFalse(), "%d addresses were dynamically allocated in descending order: %v", len(addrs), addrs)
}
