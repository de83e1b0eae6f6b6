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

// releasedUpper is how many addresses of a full upper band are released, so that a server which holds back the latest still has one.
const releasedUpper = 8

// largestUpperFirst returns the largest added ServiceCIDR that began with its upper band and has used it up, or nil. A wrong offset in
// another one must not hide a wrong order.
func largestUpperFirst(fills []*Filled) *Filled {
	for _, f := range slices.Backward(fills) {
		if len(f.rest) > unreserved && !slices.ContainsFunc(f.rest[:releasedUpper], f.bands.InStatic) {
			return f
		}
	}
	return nil
}

// lowerAfterRelease releases addresses in the full upper band of an added ServiceCIDR. If the server then keeps allocating from the
// lower band for ReuseLag, although it grants a released address on request, it returns the last such address.
func (f *Filled) lowerAfterRelease(ctx context.Context, cp *check.ControlPlane) (lower netip.Addr) {
	ginkgo.GinkgoHelper()
	owners := cp.AddressOwners(ctx, f.cidr)
	release := func(addrs []netip.Addr) {
		for _, addr := range addrs {
			cp.Delete(ctx, path.Base(owners[addr]))
		}
	}
	// The lower band may be full too. It gets room again, and serves the last allocation before the release.
	release(f.rest[max(unreserved, len(f.rest)-releasedUpper):])
	f.allocateOnce(ctx, cp)
	release(f.rest[:releasedUpper])
	lag := ReuseLag
	if cp.Simulated() {
		lag /= 100
	}
	for late, deadline := 0, time.Now().Add(lag); late < releasedUpper; {
		if time.Now().After(deadline) {
			late++
		}
		if lower = f.allocateOnce(ctx, cp); !lower.IsValid() || !f.bands.InStatic(lower) {
			return netip.Addr{}
		}
	}
	if !cp.Create(ctx, check.Service(cp.Name("control"), check.Unserved(), check.WithClusterIP(f.rest[0].String()))).Accepted() {
		return netip.Addr{} // it was not released, which is another requirement
	}
	return lower
}

// allocateOnce creates and deletes Services until one has an address of the added ServiceCIDR. The result is invalid if none has.
func (f *Filled) allocateOnce(ctx context.Context, cp *check.ControlPlane) netip.Addr {
	ginkgo.GinkgoHelper()
	for range check.TrialsUntil(leastShare) {
		a := cp.Create(ctx, check.Service(cp.Name("again"), check.Unserved()))
		if !a.Accepted() {
			break
		}
		if cp.Delete(ctx, a.Service.Name); f.cidr.Contains(ClusterIP(a)) {
			return ClusterIP(a)
		}
	}
	return netip.Addr{}
}

func (f *Filled) expectUpperAgain(lower netip.Addr) {
	ginkgo.GinkgoHelper()
	subject := check.As("a cluster IP allocated from the added ServiceCIDR %s", f.cidr).After("filled the upper band, then deleted %d of its Services", releasedUpper)
	Expect(lower.IsValid(), subject.Expected("an address of the upper band, such as %s", f.rest[0]).Observed("%s, in the lower band", lower)).
		To(BeFalse(), "%s was allocated although the upper band had room again", lower)
}
