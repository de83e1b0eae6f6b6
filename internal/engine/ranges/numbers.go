package ranges

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Numbers are the documented sizes and bounds of a Service CIDR. They are literals, so that they do not depend on this suite's own band formula.
type Numbers struct {
	CIDR string
	// Usable is the number of usable addresses. Lower is the size of the lower band, which is 0 if there are no bands.
	Usable, Lower int
	// LowerEnd is the last address of the lower band, and Last the last usable address of the CIDR.
	LowerEnd, Last string
	// OfSize lists the requirements that document Usable. OfLast lists those for Last, and OfBands those for Lower and LowerEnd.
	OfSize, OfLast, OfBands []spec.ID
}

// These timeouts let a slow server allocate every address of a Service CIDR.
const (
	// FillTimeout is enough for 4094 creates at 5 per second.
	FillTimeout = 15 * time.Minute
	// SlowFillTimeout is enough for 65534 creates at 37 per second.
	SlowFillTimeout = 30 * time.Minute
)

// DeepensFormula lets a run skip a check that only tests the band offset formula on one more CIDR size. The /27, /23 and /19 suffice for a verdict.
var DeepensFormula = check.Deepens(spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum, spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize,
	spec.AllocBandOffsetMaximum, spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocUnique, spec.AllocExhaustedRefused)

func combineOptions(all ...check.Option) check.Option {
	return func(d *check.Declaration) {
		for _, o := range all {
			o(d)
		}
	}
}

// commonFillOptions holds the options that Filling and FillingOthers always return. bandedFillOptions adds those for a CIDR with bands.
var (
	commonFillOptions = combineOptions(check.Exclusive(), check.Timeout(FillTimeout),
		check.Also(spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocDynamicInRange, spec.AllocDynamicFree, spec.AllocUnique, spec.AllocExhaustedRefused),
		check.Aside(spec.AllocExhaustedOthersUnaffected))
	bandedFillOptions = combineOptions(check.Also(spec.AllocLowerBandAfterUpper, spec.AllocBandOffsetFormula), commonFillOptions)
)

// Filling returns the options for the check that fills n.CIDR: the requirements that it tests, and which runs may skip it.
func (n Numbers) Filling() check.Option {
	if n.Lower == 0 {
		return combineOptions(commonFillOptions, check.OnServiceCIDR(n.CIDR), check.Deepens(spec.AllocUnique, spec.AllocDynamicFree, spec.AllocExhaustedRefused))
	}
	stated := slices.Compact(slices.Sorted(slices.Values(slices.Concat(n.sizeRequirements(), n.OfLast, n.OfBands))))
	Filled := combineOptions(bandedFillOptions, check.OnServiceCIDR(n.CIDR), check.Also(stated...))
	switch {
	// A run may skip this slow check, because its band sizes follow from the offset formula and its cap, which other checks test.
	case slices.Contains(check.ServiceCIDRMatrix(check.FillSlow), n.CIDR):
		return combineOptions(Filled, check.Slow(), check.Needs(spec.SmallServiceCIDR), check.Timeout(SlowFillTimeout), check.Deepens(slices.Concat([]spec.ID{
			spec.AllocBandOffsetFormula, spec.AllocBandOffsetMaximum, spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocUnique, spec.AllocExhaustedRefused,
		}, n.OfSize, n.OfLast)...))
	case n.StartsEarly():
		return combineOptions(Filled, check.Long())
	case n.Usable > maxPlainFillSize:
		return combineOptions(Filled, DeepensFormula)
	}
	return Filled
}

// StartsEarly reports whether n.CIDR is the largest CIDR that every run fills. That check takes long, so it is started early.
func (n Numbers) StartsEarly() bool {
	return maxQuickFillSize < n.Usable && n.Usable <= maxQuickFillSizeIfReserving
}

// FillingOthers is like Filling, for the Service CIDRs under test (built in, or from --service-cidr) that have no documented Numbers.
func FillingOthers(documented func(cidr string) bool) check.Option {
	return combineOptions(bandedFillOptions, check.Also(spec.AllocDynamicSkipsStatic), check.Deepens(), check.Needs(spec.SmallServiceCIDR),
		check.OnEachServiceCIDR(slices.DeleteFunc(check.ServiceCIDRMatrix(check.Fill), documented)...))
}

func (n Numbers) sizeRequirements() []spec.ID {
	if len(n.OfSize) == 0 { // if no size is documented, the count proves only that the server skipped no address
		return []spec.ID{spec.AllocDynamicSkipsStatic}
	}
	return n.OfSize
}

// ExpectNumbers asserts that the fill allocated the upper band before the lower band, and that the sizes and bounds match n.
func (f *Filled) ExpectNumbers(n Numbers) {
	ginkgo.GinkgoHelper()
	if n.Lower == 0 {
		f.expectValidAddresses()
		check.Deciding(func() { f.ExpectComplete(); f.expectSize(n) }, n.OfSize...)
		return
	}
	f.expectBandOrder(n.OfBands...)
	check.Deciding(func() { f.expectCompleteIn(check.Upper); f.expectSize(n) }, n.sizeRequirements()...)
	if len(n.OfLast) > 0 {
		check.Deciding(func() { f.expectLastAddress(n) }, n.OfLast...)
	}
	check.Deciding(func() { f.expectBandSizes(n) }, n.OfBands...)
}

// ExpectFormula is like ExpectNumbers, but for a CIDR without documented numbers. It compares the fill with the offset formula.
func (f *Filled) ExpectFormula() {
	ginkgo.GinkgoHelper()
	f.expectBandOrder()
	check.Deciding(func() { f.expectCompleteIn(check.Upper) }, spec.AllocDynamicSkipsStatic)
}

func (f *Filled) expectSize(n Numbers) {
	ginkgo.GinkgoHelper()
	Expect(len(f.All())+len(f.alreadyInUse)+len(f.reservedAddrs), check.As("usable addresses in %s (%s)", f.cidr, f.describeUsedAndReserved()).After(AfterFill)).To(Equal(n.Usable), "usable addresses in %s (%s)", f.cidr, f.describeUsedAndReserved())
}

func (f *Filled) expectLastAddress(n Numbers) {
	ginkgo.GinkgoHelper()
	Expect(slices.MaxFunc(slices.AppendSeq(f.All(), maps.Keys(f.alreadyInUse)), netip.Addr.Compare), check.As("the highest address allocated from %s", f.cidr).After(AfterFill)).To(Equal(netip.MustParseAddr(n.Last)), "the highest address allocated from %s", f.cidr)
}

func (f *Filled) expectBandSizes(n Numbers) {
	ginkgo.GinkgoHelper()
	all, end := f.All(), netip.MustParseAddr(n.LowerEnd)
	inStatic := func(addr netip.Addr) bool { return addr.Compare(end) <= 0 }
	dynamic := slices.IndexFunc(all, inStatic)
	Expect(dynamic, check.As("addresses allocated before the first one from the lower band of %s, which ends at %s", f.cidr, end).After(AfterFill)).To(BeNumerically(">", 0), "addresses allocated before the first one from the lower band, which ends at %s", end)
	upperBefore := slices.DeleteFunc(slices.Collect(maps.Keys(f.alreadyInUse)), inStatic)
	upper := slices.Concat(all[:dynamic], upperBefore)
	Expect(len(upper)+len(f.reservedAddrs), check.As("addresses of %s above %s that were in use or reserved at the first allocation from the lower band", f.cidr, end).After(AfterFill)).To(Equal(n.Usable-n.Lower), "addresses above %s that were in use or reserved at the first allocation from the lower band", end)
	Expect(slices.MinFunc(upper, netip.Addr.Compare), check.As("the lowest address of the upper band of %s", f.cidr).After(AfterFill)).To(Equal(end.Next()), "the lowest address allocated from the upper band")
	Expect(len(all)+len(f.alreadyInUse)-len(upper), check.As("addresses in the lower band of %s", f.cidr).After(AfterFill)).To(Equal(n.Lower), "addresses in the lower band")
}
