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
	for _, addr := range slices.Concat(f.rest[:releasedUpper], f.rest[len(f.rest)-1:]) { // the last one, in case the lower band is full too
		cp.Delete(ctx, path.Base(owners[addr]))
	}
	lag := ReuseLag
	if cp.Simulated() {
		lag /= 100
	}
	for late, elsewhere, deadline := 0, 0, time.Now().Add(lag); late < releasedUpper; elsewhere++ {
		overdue := time.Now().After(deadline)
		a := cp.Create(ctx, check.Service(cp.Name("again"), check.Unserved()))
		if !a.Accepted() || f.bands.InDynamic(ClusterIP(a)) || elsewhere > check.TrialsUntil(leastShare) {
			return netip.Addr{}
		}
		if cp.Delete(ctx, a.Service.Name); f.bands.InStatic(ClusterIP(a)) {
			if lower, elsewhere = ClusterIP(a), 0; overdue {
				late++
			}
		}
	}
	if !cp.Create(ctx, check.Service(cp.Name("control"), check.Unserved(), check.WithClusterIP(f.rest[0].String()))).Accepted() {
		return netip.Addr{} // it was not released, which is another requirement
	}
	return lower
}

func (f *Filled) expectUpperAgain(lower netip.Addr) {
	ginkgo.GinkgoHelper()
	subject := check.As("a cluster IP allocated from the added ServiceCIDR %s", f.cidr).After("filled the upper band, then deleted %d of its Services", releasedUpper)
	Expect(lower.IsValid(), subject.Expected("an address of the upper band, such as %s", f.rest[0]).Observed("%s, in the lower band", lower)).
		To(BeFalse(), "%s was allocated although the upper band had room again", lower)
}
