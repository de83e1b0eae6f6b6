package ranges

import (
	"cmp"
	"context"
	"math/big"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func (f *Filled) expectInRange() {
	ginkgo.GinkgoHelper()
	for _, addr := range f.All() {
		Expect(f.cidr.Contains(addr), InCIDR(addr, f.cidr)).To(BeTrue(), "allocated address %s is in Service CIDR %s", addr, f.cidr)
	}
}

// expectUsableAddresses asserts that no allocated address is the network address, or the broadcast address of an IPv4 range.
func (f *Filled) expectUsableAddresses() {
	ginkgo.GinkgoHelper()
	for _, addr := range f.All() {
		Expect(addr, check.As("a dynamically allocated cluster IP").After(AfterFill)).To(check.BeInRange(f.cidr))
	}
}

// ExpectFree asserts that no allocated address was in use before the fill.
func (f *Filled) ExpectFree() {
	ginkgo.GinkgoHelper()
	for _, addr := range f.All() {
		Expect(f.alreadyInUse[addr], HeldTwice("cluster IP", addr, "an earlier Service", "a new one")).To(BeFalse(), "%s was allocated although it was already in use", addr)
	}
}

func (f *Filled) expectDistinctAddresses() {
	ginkgo.GinkgoHelper()
	seen := map[netip.Addr]bool{}
	for _, addr := range f.All() {
		Expect(seen[addr], HeldTwice("cluster IP", addr, "an earlier Service", "a new one")).To(BeFalse(), "%s was allocated twice", addr)
		seen[addr] = true
	}
}

func (f *Filled) expectUpperBandFirst() {
	ginkgo.GinkgoHelper()
	upper := f.FreeIn(check.Upper)
	addrs := f.All()[:min(upper, len(f.All()))]
	subject := cmp.Or(f.wrongOffsetSubject(), bandSubject(check.Upper, f.cidr, addrs, 0))
	for i, addr := range addrs {
		Expect(addr, subject).To(check.BeInBand(check.Upper, f.cidr), "after allocating %d of the %d free addresses in the upper band", i, upper)
	}
}

// wrongOffsetSubject returns a failure description with the observed size of the lower band, if the order of allocations fits
// exactly one size and that size is not the documented one. Otherwise it returns nil.
func (f *Filled) wrongOffsetSubject() *check.Subject {
	all, boundaries := f.All(), []netip.Addr{}
	descending := slices.SortedFunc(slices.Values(all), func(a, b netip.Addr) int { return b.Compare(a) })
	var lowest netip.Addr
	for i, addr := range all[:max(0, len(all)-minBandSize/2)] { // ignore both ends, where a few addresses can be in order by chance
		if i == 0 || addr.Less(lowest) {
			lowest = addr
		}
		if lowest == descending[i] && i >= minBandSize/2 && descending[i-1].Prev() == lowest {
			boundaries = append(boundaries, lowest)
		}
	}
	if len(boundaries) != 1 || boundaries[0] == f.bands.DynamicFirst {
		return nil
	}
	size := new(big.Int).SetBytes(boundaries[0].AsSlice())
	size.Sub(size, new(big.Int).SetBytes(f.bands.First.AsSlice()))
	return check.As("the lower band of a /%d (%s)", f.cidr.Bits(), f.cidr).After(dynamicCreatesFormat, len(all)).Expected("%d addresses", f.bands.Offset).Observed("%d", size)
}

// expectLowerBandNext asserts that all addresses allocated after the upper band are in the lower band.
func (f *Filled) expectLowerBandNext() {
	ginkgo.GinkgoHelper()
	upper := f.FreeIn(check.Upper)
	addrs := f.All()[min(upper, len(f.All())):]
	subject := bandSubject(check.Lower, f.cidr, addrs, upper)
	for _, addr := range addrs {
		Expect(addr, subject).To(check.BeInBand(check.Lower, f.cidr), "after allocating all %d free addresses in the upper band", upper)
	}
}

// splitsHighThenLow reports whether all addresses above some boundary were allocated before all those below it. overlapping is true if that holds only
// after reordering concurrent requests. To rule out chance, an overlapping split needs more addresses on each side than there are concurrent clients.
func (f *Filled) splitsHighThenLow() (divided, overlapping bool) {
	all := f.All()
	order := make([]int, len(all)) // indexes of all, from the highest address to the lowest
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return all[b].Compare(all[a]) })
	firstLower := slices.Clone(order)
	for i := len(all) - 2; i >= 0; i-- {
		firstLower[i] = min(firstLower[i], firstLower[i+1])
	}
	lastReceived, lastSent := 0, 0 // among the higher addresses, the position in allocation order of the last response and of the last request
	for size := 1; size < len(all); size++ {
		i := order[size-1]
		lastReceived, lastSent = max(lastReceived, i), max(lastSent, i-f.overtakenCounts[i])
		switch {
		case all[i] == all[order[size]]:
		case lastReceived < firstLower[size]:
			return true, false
		case lastSent <= firstLower[size] && min(size, len(all)-size) > fillClientCount:
			overlapping = true
		}
	}
	return overlapping, overlapping
}

// expectCompleteIn asserts that every free address of a band was allocated, and that no create was rejected early.
func (f *Filled) expectCompleteIn(band check.Band) {
	ginkgo.GinkgoHelper()
	in := f.bands.InStatic
	if band == check.Upper {
		Expect(f.earlyRejection.Code, check.As("a create while the upper band of %s still had free addresses", f.cidr).Got(f.earlyRejection).Expected("the request to be accepted")).To(BeZero(), "a create was rejected while the upper band of %s still had free addresses: %s", f.cidr, f.earlyRejection)
		in = f.bands.InDynamic
	}
	allocated := slices.DeleteFunc(f.All(), func(addr netip.Addr) bool { return !in(addr) })
	Expect(allocated, check.As("addresses allocated from the %s band of %s (%s)", band, f.cidr, f.describeUsedAndReserved()).After(AfterFill).Expected("%d", f.FreeIn(band)).Observed("%d", len(allocated))).To(HaveLen(f.FreeIn(band)), "addresses allocated from the %s band of %s (the Service CIDR has %s usable addresses, %s)", band, f.cidr, f.bands.Usable, f.describeUsedAndReserved())
}

// ExpectComplete asserts that every free address of both bands was allocated.
func (f *Filled) ExpectComplete() {
	ginkgo.GinkgoHelper()
	f.expectCompleteIn(check.Upper)
	f.expectCompleteIn(check.Lower)
}

// expectBandOrder asserts that the fill allocated the whole upper band and then the whole lower band. boundsIDs are the
// requirements that state where the bands lie and how large they are.
func (f *Filled) expectBandOrder(boundsIDs ...spec.ID) {
	ginkgo.GinkgoHelper()
	f.expectValidAddresses()
	divided, overlapping := f.splitsHighThenLow()
	if overlapping {
		check.Record("overlap between the bands", "only concurrent requests got a lower address before the last of the higher ones")
	}
	if boundsIDs := append(slices.Clone(boundsIDs), spec.AllocBandOffsetFormula); divided { // the high addresses came first, so only the boundary can be wrong
		check.Deciding(func() { f.expectUpperBandFirst(); f.expectLowerBandNext() }, boundsIDs...)
		check.Shown(spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper) // both order requirements hold, because the boundary assertions above passed
	} else {
		check.Deciding(f.expectUpperBandFirst, spec.AllocUpperBandFirst)
		check.Deciding(f.expectLowerBandNext, spec.AllocLowerBandAfterUpper)
		if len(f.All()) >= f.FreeIn(check.Upper) { // a fill that stopped within the upper band says nothing about the boundary between the bands
			check.Shown(boundsIDs...)
		}
	}
	check.Deciding(func() { f.expectCompleteIn(check.Lower) }, spec.AllocLowerBandAfterUpper)
}

// expectValidAddresses asserts that every allocated address is a usable address of the CIDR, was free, and went to only one Service.
func (f *Filled) expectValidAddresses() {
	ginkgo.GinkgoHelper()
	check.Deciding(f.expectInRange, spec.AllocDynamicInRange)
	check.Deciding(f.expectUsableAddresses, spec.AllocDynamicNotNetworkOrBroadcast)
	check.Deciding(f.ExpectFree, spec.AllocDynamicFree)
	check.Deciding(f.expectDistinctAddresses, spec.AllocUnique)
}

// ExpectExhausted asserts that a create was rejected once the CIDR was full, and that a headless Service is still accepted.
func (f *Filled) ExpectExhausted(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	check.Deciding(func() { Expect(f.finalRejection).To(check.BeExhausted()) }, spec.AllocExhaustedRefused)
	if cp.Claims(spec.FeatureHeadlessService) {
		check.Deciding(func() {
			Expect(cp.Create(ctx, check.Service("headless", check.Unserved(), check.Headless()))).To(check.BeAccepted(), "while %s is exhausted", f.cidr)
		}, spec.AllocExhaustedOthersUnaffected)
	}
}
