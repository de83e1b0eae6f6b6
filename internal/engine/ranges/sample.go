package ranges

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
	"github.com/service-conformance/conformance/internal/check/progress"
)

// sampleAddresses creates at least n Services and returns their cluster IPs, the first ones in allocation order. It deletes each
// Service at once if the Service CIDR is small or shared with other clients.
func sampleAddresses(ctx context.Context, cp *check.ControlPlane, n int) (addrs []netip.Addr) {
	ginkgo.GinkgoHelper()
	if b := check.BandsOf(cp.CIDR()); !cp.Has(spec.ExhaustibleRange) || b.DynamicCount().Cmp(big.NewInt(int64(4*n))) < 0 {
		addrs = sampleByCreateAndDelete(ctx, cp, n, sampleClientCount)
	}
	for len(addrs) < n {
		a := cp.Create(ctx, check.Service(cp.Name("sample"), check.Unserved(), cp.InBulk(ctx)))
		Expect(a).To(check.BeAccepted())
		addrs = append(addrs, ClusterIP(a))
		progress.Count(len(addrs), n, "addresses")
	}
	check.RecordAddresses("sample", fmt.Sprintf("%d dynamically allocated addresses, starting with %v", len(addrs), addrs[:min(n, 8)]), cp.CIDR(), distinctAddresses(addrs), 0)
	return addrs
}

// ExpectRandom asserts that dynamic addresses lie in the upper band of the CIDR, reach every quarter of it, and come in
// no fixed order. An address outside the band fails the first list of requirements, and a non-random sample fails the second list.
func ExpectRandom(ctx context.Context, cp *check.ControlPlane, band []spec.ID, spread ...spec.ID) {
	b := check.BandsOf(cp.CIDR())
	missed := math.Log(check.FalseAlarm/4) / math.Log(3./4) // the sample size at which a uniform allocator almost certainly reaches every quarter of the band
	n := max(int(math.Ceil(missed)), check.OrderedBy())
	if b.DynamicCount().Cmp(big.NewInt(int64(3*n))) < 0 {
		check.NeedOtherServiceCIDR("of at least a /24", "Service CIDR %s is too small to sample", cp.CIDR())
	}
	var addrs []netip.Addr
	check.Deciding(func() {
		addrs = sampleAddresses(ctx, cp, n)
		Expect(slices.Contains(addrs, netip.Addr{}), check.As("spec.clusterIP").Expected("an allocated address").Observed("none")).To(BeFalse(), "a Service got no cluster IP")
	}, spec.AllocDynamicAssigned)
	check.InPart(fmt.Sprintf("a sample of %d covers little of %s", n, cp.CIDR()), spec.AllocUpperBandFirst)
	check.Separately(func() {
		for _, addr := range addrs {
			Expect(cp.CIDR().Contains(addr), InCIDR(addr, cp.CIDR())).To(BeTrue(), "cluster IP %s is in Service CIDR %s", addr, cp.CIDR())
		}
	}, spec.AllocDynamicInRange)
	addrs = slices.DeleteFunc(addrs, func(a netip.Addr) bool { return !cp.CIDR().Contains(a) })
	check.Deciding(func() {
		subject := bandSubject(check.Upper, cp.CIDR(), addrs, 0)
		for _, addr := range addrs {
			Expect(addr, subject).To(check.BeInBand(check.Upper, cp.CIDR()))
		}
	}, band...)
	check.Deciding(func() {
		if len(addrs) >= n {
			expectUnorderedAddresses(addrs)
			expectSpreadOverBand(cp.CIDR(), addrs)
			check.Shown(spec.AllocDynamicRandom)
		}
	}, spread...)
}

func expectSpreadOverBand(cidr netip.Prefix, addrs []netip.Addr) {
	ginkgo.GinkgoHelper()
	b := check.BandsOf(cidr)
	quarter := new(big.Int).Div(b.DynamicCount(), big.NewInt(4))
	for i := range int64(4) {
		from := check.AddressPlus(b.DynamicFirst, new(big.Int).Mul(quarter, big.NewInt(i)))
		to := check.AddressPlus(from, quarter)
		in := func(addr netip.Addr) bool { return !addr.Less(from) && (i == 3 || addr.Less(to)) }
		Expect(slices.ContainsFunc(addrs, in), check.As("cluster IPs in quarter %d of the upper band of %s, from %s", i+1, cidr, from).After(dynamicCreatesFormat, len(addrs)).Expected("at least 1").Observed("0")).To(BeTrue(), "at least one of %d dynamically allocated addresses is in quarter %d of the upper band, which starts at %s", len(addrs), i+1, from)
	}
}

func expectUnorderedAddresses(addrs []netip.Addr) {
	ginkgo.GinkgoHelper()
	descending := func(a, b netip.Addr) int { return b.Compare(a) }
	Expect(slices.IsSortedFunc(addrs, netip.Addr.Compare), InOrder("cluster IPs", "ascending", addrs)).To(BeFalse(), "%d addresses were dynamically allocated in ascending order: %v", len(addrs), addrs)
	Expect(slices.IsSortedFunc(addrs, descending), InOrder("cluster IPs", "descending", addrs)).To(BeFalse(), "%d addresses were dynamically allocated in descending order: %v", len(addrs), addrs)
}

// ExpectAboveLowerBand asserts that a sample of a Service CIDR larger than a /20 stays above the static band, and
// reaches addresses that an uncapped band, one sixteenth of the CIDR, would cover.
func ExpectAboveLowerBand(ctx context.Context, cp *check.ControlPlane, staticEnd netip.Addr) {
	ginkgo.GinkgoHelper()
	size := float64(int(1) << (cp.CIDR().Addr().BitLen() - cp.CIDR().Bits()))
	excess := size/16 - 256
	// Other Services may already have many of the addresses that the sample has to reach.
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
	addrs := sampleAddresses(ctx, cp, check.TrialsUntil(excess/(size-256)))
	check.InPart(fmt.Sprintf("a sample shows only that the lower band ends below %s", slices.MinFunc(addrs, netip.Addr.Compare)), spec.AllocBandOffsetMaximum)
	for _, addr := range addrs {
		Expect(staticEnd.Less(addr), check.As("a cluster IP allocated from %s", cp.CIDR()).After(dynamicCreatesFormat, len(addrs)).Expected("an address above %s, where the lower band ends", staticEnd).Observed("%s", addr)).To(BeTrue(), "dynamically allocated address %s is above the lower band, which ends at %s", addr, staticEnd)
	}
	Expect(slices.ContainsFunc(addrs, below), check.As("cluster IPs between %s, where the lower band of %s ends, and %s, where it would end without the cap of 256", staticEnd, cp.CIDR(), limit).After(dynamicCreatesFormat, len(addrs)).Expected("at least 1").Observed("0")).To(BeTrue(), "at least one of %d dynamically allocated addresses is between %s, where the lower band ends, and %s, where it would end if its size were not capped", len(addrs), staticEnd, limit)
}

func distinctAddresses(addrs []netip.Addr) (different []netip.Addr) {
	seen := map[netip.Addr]bool{}
	for _, addr := range addrs {
		if !seen[addr] {
			seen[addr] = true
			different = append(different, addr)
		}
	}
	return different
}

// ExpectCappedNodePortBand tests that the lower band has a maximum size. It allocates node ports until it gets one that an uncapped band would include.
func ExpectCappedNodePortBand(ctx context.Context, cp *check.ControlPlane) {
	first, last := cp.NodePorts()
	size, lower := last-first+1, check.NodePortBand(first, last)
	var ports []int
	for n := check.TrialsUntil(float64(size/32-lower) / float64(2*size)); len(ports) == 0 || slices.Min(ports) >= first+size/32 && len(ports) < n; {
		ports = append(ports, NodePorts(cp.Arrange(ctx, check.Service(cp.Name("sample"), check.Unserved(), WithNodePorts(nodePortsPerService))))...)
	}
	bounds := newPortSample(fmt.Sprintf("node port range %d-%d", first, last), first, last, ports, nil)
	check.InPart(bounds.recordBounds(), spec.AllocNodePortBandOffset)
	bounds.expectReachesStaticBand()
	check.Asserted() // package check has asserted on every response that no node port is in the lower band
}
