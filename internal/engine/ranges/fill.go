// Package ranges fills and samples Service CIDRs and node port ranges, and compares what the server allocated with the
// bands. Start at Fill for a range that can be exhausted, and at SampleClusterIPs for one that cannot.
package ranges

import (
	"context"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Filled records the addresses that dynamic allocation returned until the Service CIDR was exhausted.
type Filled struct {
	cidr  netip.Prefix
	bands check.Bands
	// before holds the addresses that were already in use, and reserved those that the check reserved with IPAddress objects.
	before, reserved map[netip.Addr]bool
	// bulk was allocated to concurrent clients, while the upper band had room for all of them. rest was then allocated to
	// a single client, in this order.
	bulk, rest []netip.Addr
	// overtaken counts, for each index of bulk, the addresses that other clients received during that request.
	overtaken map[int]int
	// refusal is the response to the create after the last address. early is a rejection while the upper band had room, if any.
	refusal, early check.Response
}

const (
	// LargestFill is the size of the largest CIDR that a check fills. It matters when --service-cidr replaces the default CIDRs.
	LargestFill = 1 << 16
	// quickFill is the size of the largest CIDR that a run without slow checks fills: a /20.
	quickFill = 1 << 12
	// quickReserved replaces quickFill if most addresses can be reserved: a /19, the smallest range whose band offset is capped.
	quickReserved = 1 << 13
	// plainFill is the size of the largest CIDR that a run without slow checks fills with Services alone, although it
	// could reserve addresses: a /23, which has addresses that end in .0 and .255.
	plainFill   = 1 << 9
	fillClients = 8
	// orderedTail is how many addresses of the upper band are left for the one client whose order is observed.
	orderedTail = 16
)

// largestPlain returns the size of the largest CIDR that this run fills with Services alone, although it could reserve addresses.
func largestPlain() int64 {
	if check.SlowAsked() {
		return quickFill
	}
	return plainFill
}

// Fill creates Services with dynamic cluster IPs until the Service CIDR is exhausted. Several clients do so
// concurrently until the upper band is nearly full, because the order within that band does not matter. A single client
// creates the rest.
func Fill(ctx context.Context, cp *check.ControlPlane) *Filled {
	ginkgo.GinkgoHelper()
	f := &Filled{cidr: cp.CIDR(), bands: check.BandsOf(cp.CIDR()), before: cp.AddressesInUse(ctx, cp.CIDR())}
	switch {
	case f.bands.Usable.Cmp(big.NewInt(LargestFill)) > 0:
		check.NeedOtherServiceCIDR("of at most a /20", "Service CIDR %s is too large to fill", f.cidr)
	case f.bands.Usable.Int64() > quickReserved, f.bands.Usable.Int64() > quickFill && (!cp.Has(spec.ManageServiceCIDRs) || dualWrites(cp)):
		check.NeedSlow("filling Service CIDR %s takes minutes on a real server, unlike a /20", f.cidr)
	}
	if usable := f.bands.Usable.Int64(); cp.Has(spec.ManageServiceCIDRs) && (usable > largestPlain() && usable <= quickReserved && f.canReserve(ctx, cp) || usable > quickReserved) {
		f.reserveInside(ctx, cp)
	}
	f.fillConcurrently(ctx, cp, f.FreeIn(check.Upper)-orderedTail)
	most := int(f.bands.Usable.Int64()) - len(f.reserved) + 1
	for len(f.bulk)+len(f.rest) <= most {
		a := cp.Create(ctx, check.Service(cp.Name("fill"), check.Unserved(), cp.InBulk(ctx)))
		if !a.Accepted() {
			f.refusal = a
			break
		}
		f.rest = append(f.rest, ClusterIP(a))
		check.Progress(len(f.rest), most-1-len(f.before)-len(f.bulk), "last addresses")
	}
	f.abortIfShared(ctx, cp)
	f.abortIfReserved()
	words := fmt.Sprintf("%d in total; the last %d, in order: %v", len(f.bulk)+len(f.rest), min(len(f.rest), 2*orderedTail), f.rest[max(0, len(f.rest)-2*orderedTail):])
	if f.refusal.Code != 0 {
		words += "; then " + f.refusal.String()
	}
	check.RecordAddresses("addresses handed out", words, f.cidr, slices.Concat(f.bulk, f.rest), len(f.bulk))
	return f
}

// abortIfShared ends the check as unknown if an unrelated Service took an address during the fill, which invalidates the counts.
func (f *Filled) abortIfShared(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	own := map[netip.Addr]bool{}
	for _, addr := range f.All() {
		own[addr] = true
	}
	for addr, owner := range cp.AddressOwners(ctx, f.cidr) {
		if !own[addr] && !f.before[addr] && !strings.HasPrefix(owner, cp.Namespace()+"/") {
			check.Abort("unrelated Service %s was allocated %s while the check was filling %s", owner, addr, f.cidr)
		}
	}
}

func (f *Filled) fillConcurrently(ctx context.Context, cp *check.ControlPlane, n int) {
	var next atomic.Int64
	var mu sync.Mutex
	var refused check.Response
	f.overtaken = map[int]int{}
	check.Concurrently(fillClients, func(int) {
		for int(next.Add(1)) <= n {
			mu.Lock()
			received := len(f.bulk)
			mu.Unlock()
			a := cp.Create(ctx, check.Service(cp.Name("fill"), check.Unserved(), cp.InBulk(ctx)))
			mu.Lock()
			if a.Accepted() {
				f.overtaken[len(f.bulk)] = len(f.bulk) - received
				f.bulk = append(f.bulk, ClusterIP(a))
				check.Progress(len(f.bulk), n, "addresses")
			} else {
				refused = a
			}
			mu.Unlock()
			if !a.Accepted() {
				return
			}
		}
	})
	f.early = refused
}

// FreeIn is the number of addresses of a band that were free before the fill.
func (f *Filled) FreeIn(band check.Band) int {
	in, size := f.bands.InStatic, f.bands.Offset
	if band == check.Upper {
		in, size = f.bands.InDynamic, int(f.bands.DynamicCount().Int64())
	}
	for _, taken := range []map[netip.Addr]bool{f.before, f.reserved} {
		for addr := range taken {
			if in(addr) {
				size--
			}
		}
	}
	return size
}

// All returns every allocated address, in a new slice.
func (f *Filled) All() []netip.Addr { return slices.Concat(f.bulk, f.rest) }
