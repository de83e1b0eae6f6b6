// Package ranges fills and samples Service CIDRs and node port ranges, and compares what the server allocated with the bands.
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

// Filled is what dynamic allocation allocated until it rejected to go on.
type Filled struct {
	cidr  netip.Prefix
	bands check.Bands
	// before are the addresses that were in use already, and reserved those that the check itself keeps from Services (reserveInside).
	before, reserved map[netip.Addr]bool
	// bulk was allocated to several clients at a time, while the upper band had room for all of them. rest was handed
	// out to one client, in this order.
	bulk, rest []netip.Addr
	// overtaken counts, for each index of bulk, the addresses that other clients received during that request.
	overtaken map[int]int
	// refusal is the response to the create after the last address, early one to a create while the upper band had room.
	refusal, early check.Response
}

const (
	// LargestFill bounds what a check fills when a run replaces its ranges (--service-cidr).
	LargestFill = 1 << 16
	// quickFill is what a check fills unless the run asks for slow checks: a /20.
	quickFill = 1 << 12
	// quickReserved is the same where most addresses can be reserved: a /19, the smallest range whose band offset is capped.
	quickReserved = 1 << 13
	// plainFill is the largest range of which a run without slow checks gives every address to a Service, if it can reserve
	// addresses instead: a /23, which has addresses that end in .0 and .255.
	plainFill   = 1 << 9
	fillClients = 8
	// orderedTail is how many addresses of the upper band are left for the one client whose order is observed.
	orderedTail = 16
)

// largestPlain is the largest range of which this run gives every address to a Service, if it can reserve addresses instead.
func largestPlain() int64 {
	if check.SlowAsked() {
		return quickFill
	}
	return plainFill
}

// Fill creates Services, each with a dynamic address, until the range is exhausted. Up to the last addresses of
// the upper band several clients do so at a time. As long as addresses of the upper band are left, the order does not
// matter.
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

// abortIfShared ends the check as unknown where somebody else's Service has taken an address since the fill began: the numbers mean nothing then.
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

// All is everything that was allocated, in a slice of its own.
func (f *Filled) All() []netip.Addr { return slices.Concat(f.bulk, f.rest) }
