package ranges

import (
	"context"
	"net/netip"
	"path"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
)

// upperReleaseCount is how many upper-band addresses are released: several, because a server may delay reuse of the latest ones.
const upperReleaseCount = 8

// largestFillInBandOrder returns the largest added ServiceCIDR whose first allocations came from the upper band, and that had more allocations
// than fit there, or nil. Skipping the other ServiceCIDRs keeps a wrong band offset in one of them from preventing the test of the band order.
func largestFillInBandOrder(fills []*Filled) *Filled {
	for _, f := range slices.Backward(fills) {
		if len(f.sequentialAddrs) > unreservedCount && !slices.ContainsFunc(f.sequentialAddrs[:upperReleaseCount], f.bands.InStatic) {
			return f
		}
	}
	return nil
}

// lowerAddressAfterRelease frees addresses in the full upper band of an added ServiceCIDR, and watches whether the server
// returns to that band. A valid result shows a bug: the server still allocated that lower-band address after ReuseLag, although
// it granted an explicit request for a freed address. In all other cases, the result is the zero Addr.
func (f *Filled) lowerAddressAfterRelease(ctx context.Context, cp *check.ControlPlane) (lower netip.Addr) {
	ginkgo.GinkgoHelper()
	owners := cp.AddressOwners(ctx, f.cidr)
	release := func(addrs []netip.Addr) {
		for _, addr := range addrs {
			cp.Delete(ctx, path.Base(owners[addr]))
		}
	}
	// The lower band may be full too, so free some of its addresses. Then have the server allocate one of them, just before the upper band gets room.
	release(f.sequentialAddrs[max(unreservedCount, len(f.sequentialAddrs)-upperReleaseCount):])
	f.allocateOneAddress(ctx, cp)
	release(f.sequentialAddrs[:upperReleaseCount])
	lag := ReuseLag
	if cp.Simulated() {
		lag /= 100
	}
	timedOut := check.BeginWait()
	for late, deadline := 0, time.Now().Add(lag); late < upperReleaseCount; {
		if time.Now().After(deadline) {
			late++
		}
		lower = f.allocateOneAddress(ctx, cp)
		if !lower.IsValid() || !f.bands.InStatic(lower) {
			return netip.Addr{}
		}
	}
	timedOut("dynamic allocation did not notice released addresses")
	if !cp.Create(ctx, check.Service(cp.Name("control"), check.Unserved(), check.WithClusterIP(f.sequentialAddrs[0].String()))).Accepted() {
		return netip.Addr{} // the address was not released, which another requirement covers
	}
	return lower
}

// allocateOneAddress creates and deletes Services until one gets an address of the added ServiceCIDR. It returns that address, or the zero Addr.
func (f *Filled) allocateOneAddress(ctx context.Context, cp *check.ControlPlane) netip.Addr {
	ginkgo.GinkgoHelper()
	for range check.TrialsUntil(minCIDRShare) {
		a := cp.Create(ctx, check.Service(cp.Name("again"), check.Unserved()))
		if !a.Accepted() {
			break
		}
		cp.Delete(ctx, a.Service.Name)
		if f.cidr.Contains(ClusterIP(a)) {
			return ClusterIP(a)
		}
	}
	return netip.Addr{}
}

func (f *Filled) expectUpperBandReused(lower netip.Addr) {
	ginkgo.GinkgoHelper()
	subject := check.As("a cluster IP allocated from the added ServiceCIDR %s", f.cidr).After("filled the upper band, then deleted %d of its Services", upperReleaseCount)
	Expect(lower.IsValid(), subject.Expected("an address of the upper band, such as %s", f.sequentialAddrs[0]).Observed("%s, in the lower band", lower)).
		To(BeFalse(), "%s was allocated although the upper band had room again", lower)
}
