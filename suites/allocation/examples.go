package allocation

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// numbers are what a document states of a range. They are not computed: the checks compare them with what the control plane does.
type numbers struct {
	usable              int
	offset              int // 0: no bands
	staticEnd, rangeEnd string
	dynamic             int
}

// stated are the numbers of a range and the requirements that say so, which a fill decides. They are how many addresses
// it has, what the last one is, and where its bands lie and how large they are.
type stated struct {
	cidr string
	numbers
	sizes, ends, bands []spec.ID
}

// workedExample is one of the three examples of the allocation document.
type workedExample struct {
	stated
	staticStart string
	start       spec.ID   // the static band starts at staticStart, which is taken before a fill
	end         spec.ID   // the static band ends at staticEnd; empty where a few addresses do not decide it
	rangeEnds   []spec.ID // what naming the address at the end of the range, and the one after it, decides
}

var workedExamples = []workedExample{
	{
		stated: stated{"10.96.0.0/24", numbers{254, 16, "10.96.0.16", "10.96.0.254", 238}, []spec.ID{spec.AllocExample24Size}, []spec.ID{spec.AllocExample24RangeEnd}, []spec.ID{
			spec.AllocExample24Offset, spec.AllocExample24StaticEnd, spec.AllocExample24StaticCount, spec.AllocExample24DynamicCount,
		}},
		staticStart: "10.96.0.1", start: spec.AllocExample24StaticStart,
		end: spec.AllocExample24StaticEnd, rangeEnds: []spec.ID{spec.AllocExample24RangeEnd},
	},
	{
		stated: stated{"10.96.0.0/20", numbers{4094, 256, "10.96.1.0", "10.96.15.254", 3838}, []spec.ID{spec.AllocExample20Size}, []spec.ID{spec.AllocExample20RangeEnd}, []spec.ID{
			spec.AllocExample20Offset, spec.AllocExample20StaticEnd, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount,
		}},
		staticStart: "10.96.0.1", start: spec.AllocExample20StaticStart,
		end: spec.AllocExample20StaticEnd, rangeEnds: []spec.ID{spec.AllocExample20RangeEnd, spec.AllocExample20Size},
	},
	{
		stated: stated{"10.96.0.0/16", numbers{65534, 256, "10.96.1.0", "10.96.255.254", 65278}, []spec.ID{spec.AllocExample16Size}, []spec.ID{spec.AllocExample16RangeEnd}, []spec.ID{
			spec.AllocExample16Offset, spec.AllocExample16StaticEnd, spec.AllocExample16StaticCount, spec.AllocExample16DynamicCount, spec.AllocBandOffsetMaximum,
		}},
		staticStart: "10.96.0.1", start: spec.AllocExample16StaticStart,
		rangeEnds: []spec.ID{spec.AllocExample16RangeEnd, spec.AllocExample16Size},
	},
}

// derived are further ranges, with the numbers that follow from the formula.
var derived = []stated{
	{"10.96.0.0/30", numbers{usable: 2, rangeEnd: "10.96.0.2", dynamic: 2}, []spec.ID{spec.AllocRangeIPv430}, nil, nil},
	{"10.96.0.0/29", numbers{usable: 6, rangeEnd: "10.96.0.6", dynamic: 6}, []spec.ID{spec.AllocRangeIPv429}, nil, nil},
	{"10.96.0.0/28", numbers{usable: 14, rangeEnd: "10.96.0.14", dynamic: 14}, []spec.ID{spec.AllocRangeIPv428}, nil, nil},
	{"10.96.0.0/27", numbers{30, 16, "10.96.0.16", "10.96.0.30", 14}, []spec.ID{spec.AllocRangeIPv427}, nil, []spec.ID{spec.AllocBandOffsetMinimum, spec.AllocRangeIPv427}},
	{"10.96.0.0/23", numbers{510, 32, "10.96.0.32", "10.96.1.254", 478}, nil, nil, []spec.ID{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
	{"10.96.0.0/22", numbers{1022, 64, "10.96.0.64", "10.96.3.254", 958}, nil, nil, []spec.ID{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
	{"10.96.0.0/21", numbers{2046, 128, "10.96.0.128", "10.96.7.254", 1918}, nil, nil, []spec.ID{spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize}},
	{"10.96.0.0/19", numbers{8190, 256, "10.96.1.0", "10.96.31.254", 7934}, nil, nil, []spec.ID{spec.AllocBandOffsetMaximum}},
	{"fd00:10:96::/124", numbers{usable: 15, rangeEnd: "fd00:10:96::f", dynamic: 15}, []spec.ID{spec.AllocRangeIPv6124}, nil, nil},
	{"fd00:10:96::/123", numbers{31, 16, "fd00:10:96::10", "fd00:10:96::1f", 15}, []spec.ID{spec.AllocRangeIPv6123}, nil, []spec.ID{spec.AllocBandOffsetMinimum, spec.AllocRangeIPv6123}},
}

// statedOf returns what is stated of a range, nil if nothing is.
func statedOf(cidr string) *stated {
	for i := range workedExamples {
		if workedExamples[i].cidr == cidr {
			return &workedExamples[i].stated
		}
	}
	if i := slices.IndexFunc(derived, func(s stated) bool { return s.cidr == cidr }); i >= 0 {
		return &derived[i]
	}
	return nil
}

// fillTimeout is enough for 4094 creates at 5 per second: a server that is slow, and goes on, is none that hangs.
const fillTimeout = 15 * time.Minute

// slowFillTimeout is enough for 65534 creates at 36 per second.
const slowFillTimeout = 30 * time.Minute

var _ = ginkgo.Describe("worked examples", func() {
	for i := range workedExamples {
		e := &workedExamples[i]
		title := "treats " + e.staticStart + " to " + e.staticEnd + " as the static band of " + e.cidr + ", which ends at " + e.rangeEnd
		if e.end == "" {
			title = "treats " + e.staticStart + " as the first and " + e.rangeEnd + " as the last usable address of " + e.cidr
		}
		args := []any{check.PreferExclusive(), check.Also(e.boundaries()...), check.OnServiceCIDR(e.cidr)}
		if e.start == spec.AllocExample20StaticStart { // it lies between the other two
			args = append(args, deepensFormula)
		}
		check.It(e.start, title, append(args, e.haveBoundaries)...)
	}
	check.It(spec.AllocBandOffsetMaximum, "allocates a sample of 10.96.0.0/16 above 10.96.1.0, partly from what an uncapped static band would cover", check.PreferExclusive(),
		check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			beAboveStaticBand(ctx, cp, netip.MustParseAddr("10.96.1.0"))
		})
})

// boundaries are the requirements beside the start that naming a few addresses decides.
func (e *workedExample) boundaries() []spec.ID {
	if e.end == "" {
		return e.rangeEnds
	}
	return append([]spec.ID{e.end}, e.rangeEnds...)
}

// haveBoundaries: the last address can be named, but not the one after it. Both addresses at the end of the static band can be
// named, and a dynamic one lies above it. The Service "kubernetes" has the first address, and the one before it is none of the range.
func (e *workedExample) haveBoundaries(ctx context.Context, cp *check.ControlPlane) {
	end, last, start := netip.MustParseAddr(e.staticEnd), netip.MustParseAddr(e.rangeEnd), netip.MustParseAddr(e.staticStart)
	check.Deciding(func() {
		beAllocatable(ctx, cp, last) // before there is a dynamic Service, which could have it
		refuseAddress(ctx, cp, last.Next())
	}, e.rangeEnds...)
	if e.end != "" {
		check.Deciding(func() {
			beAllocatable(ctx, cp, end)
			beAllocatable(ctx, cp, end.Next())
			a := cp.Create(ctx, check.Service("dynamic"))
			if !end.Less(clusterIP(a)) {
				freeAddresses(ctx, cp, cp.CIDR()).haveRoom() // others may have filled the dynamic band
			}
			Expect(end.Less(clusterIP(a)), check.As("spec.clusterIP").Got(a).Expected("an address above %s, where the lower band of %s ends", end, cp.CIDR()).Observed("%s", clusterIP(a))).To(BeTrue(), "a dynamically allocated cluster IP is above the static band: %s", a)
		}, e.end)
	}
	check.Deciding(func() {
		own, err := cp.Client().CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
		check.Must(err)
		Expect(check.Field(own, "spec.clusterIP")).To(Equal(e.staticStart))
		refuseTaken(ctx, cp, e.staticStart)
		refuseAddress(ctx, cp, start.Prev())
	}, e.start)
}

// haveSize demands the number of addresses that is stated of a full range.
func (f *fill) haveSize(n numbers) {
	ginkgo.GinkgoHelper()
	Expect(len(f.all())+len(f.before)+len(f.reserved), check.As("usable addresses in %s (%s)", f.cidr, f.takenBefore()).After(filled)).To(Equal(n.usable), "usable addresses in %s (%s)", f.cidr, f.takenBefore())
}

// haveEnd demands the last address that is stated.
func (f *fill) haveEnd(n numbers) {
	ginkgo.GinkgoHelper()
	Expect(slices.MaxFunc(slices.AppendSeq(f.all(), maps.Keys(f.before)), netip.Addr.Compare), check.As("the highest address allocated from %s", f.cidr).After(filled)).To(Equal(netip.MustParseAddr(n.rangeEnd)), "the highest address allocated from %s", f.cidr)
}

// haveBands demands the bands that are stated, if there are any.
func (f *fill) haveBands(n numbers) {
	ginkgo.GinkgoHelper()
	if n.offset == 0 {
		return
	}
	all, end := f.all(), netip.MustParseAddr(n.staticEnd)
	inStatic := func(addr netip.Addr) bool { return addr.Compare(end) <= 0 }
	dynamic := slices.IndexFunc(all, inStatic)
	Expect(dynamic, check.As("addresses allocated before the first one from the lower band of %s, which ends at %s", f.cidr, end).After(filled)).To(BeNumerically(">", 0), "addresses allocated before the first one from the static band, which ends at %s", end)
	upperBefore := slices.DeleteFunc(slices.Collect(maps.Keys(f.before)), inStatic)
	upper := slices.Concat(all[:dynamic], upperBefore)
	Expect(len(upper)+len(f.reserved), check.As("addresses of %s above %s that were in use or reserved at the first allocation from the lower band", f.cidr, end).After(filled)).To(Equal(n.dynamic), "addresses above %s that were in use or reserved at the first allocation from the static band", end)
	Expect(slices.MinFunc(upper, netip.Addr.Compare), check.As("the lowest address of the upper band of %s", f.cidr).After(filled)).To(Equal(end.Next()), "the lowest address allocated from the dynamic band")
	Expect(len(all)+len(f.before)-len(upper), check.As("addresses in the lower band of %s", f.cidr).After(filled)).To(Equal(n.offset), "addresses in the static band")
}

// beAboveStaticBand asserts of a Service CIDR larger than a /20 that a sample stays above the static band, and reaches
// addresses that a band of one sixteenth of the CIDR would cover.
func beAboveStaticBand(ctx context.Context, cp *check.ControlPlane, staticEnd netip.Addr) {
	ginkgo.GinkgoHelper()
	size := float64(int(1) << (cp.CIDR().Addr().BitLen() - cp.CIDR().Bits()))
	excess := size/16 - 256
	// Others may have allocated much of what the sample is to reach.
	b, limit := check.BandsOf(cp.CIDR()), check.AddressPlus(staticEnd, big.NewInt(int64(excess)))
	below := func(addr netip.Addr) bool { return addr.Compare(limit) <= 0 }
	for addr := range cp.AddressesInUse(ctx, cp.CIDR()) {
		if b.InDynamic(addr) && below(addr) {
			excess--
		}
	}
	if excess < 256 {
		check.LeaveUnjudged(check.ByFreeRange, "only %.0f addresses are free between %s and %s", excess, staticEnd, limit)
	}
	addrs := sample(ctx, cp, check.TrialsUntil(excess/(size-256)))
	check.InPart(fmt.Sprintf("a sample shows only that the static band ends below %s", slices.MinFunc(addrs, netip.Addr.Compare)), spec.AllocBandOffsetMaximum)
	for _, addr := range addrs {
		Expect(staticEnd.Less(addr), check.As("a cluster IP allocated from %s", cp.CIDR()).After(createdDynamic, len(addrs)).Expected("an address above %s, where the lower band ends", staticEnd).Observed("%s", addr)).To(BeTrue(), "dynamically allocated address %s is above the static band, which ends at %s", addr, staticEnd)
	}
	Expect(slices.ContainsFunc(addrs, below), check.As("cluster IPs between %s, where the lower band of %s ends, and %s, where it would end without the cap of 256", staticEnd, cp.CIDR(), limit).After(createdDynamic, len(addrs)).Expected("at least 1").Observed("0")).To(BeTrue(), "at least one of %d dynamically allocated addresses is between %s, where the static band ends, and %s, where it would end if its size were not capped", len(addrs), staticEnd, limit)
}
