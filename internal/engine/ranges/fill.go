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
	"github.com/service-conformance/conformance/internal/check/progress"
)

// Filled records the addresses that dynamic allocation returned until the Service CIDR was exhausted.
type Filled struct {
	cidr  netip.Prefix
	bands check.Bands
	// alreadyInUse holds the addresses in use before the fill. reservedAddrs holds those that the check reserved with IPAddress objects.
	alreadyInUse, reservedAddrs map[netip.Addr]bool
	// concurrentAddrs holds the addresses allocated to concurrent clients while the upper band had room. sequentialAddrs holds those that a single
	// client got afterward, in order.
	concurrentAddrs, sequentialAddrs []netip.Addr
	// overtakenCounts maps each index of concurrentAddrs to the number of addresses that other clients received during that request.
	overtakenCounts map[int]int
	// finalRejection is the response to the create that found the CIDR full. earlyRejection is any rejection while the upper band had room.
	finalRejection, earlyRejection check.Response
}

const (
	// LargestFill is the size of the largest CIDR that a check fills. It matters when --service-cidr replaces the default CIDRs.
	LargestFill = 1 << 16
	// maxQuickFillSize is the size of the largest CIDR that a run without slow checks fills: a /20.
	maxQuickFillSize = 1 << 12
	// maxQuickFillSizeIfReserving is the higher limit that applies if IPAddress objects, which are faster to create than Services, can
	// reserve most of the CIDR. It is the size of a /19, the smallest CIDR whose lower band is limited by the cap of 256 addresses.
	maxQuickFillSizeIfReserving = 1 << 13
	// maxPlainFillSize is the largest CIDR size that a run without slow checks fills entirely with Services. Larger CIDRs are partly reserved
	// with IPAddress objects. It is a /23, so that the fill includes addresses that end in .0 and .255.
	maxPlainFillSize = 1 << 9
	fillClientCount  = 8
	// sequentialTailSize is how many upper-band addresses are left for a single client, so that their allocation order can be observed.
	sequentialTailSize = 16
)

// largestPlainFill returns the largest CIDR size that this run fills entirely with Services, instead of reserving part of it.
func largestPlainFill() int64 {
	if check.SlowAsked() {
		return maxQuickFillSize
	}
	return maxPlainFillSize
}

// Fill creates Services with dynamic cluster IPs until the Service CIDR is exhausted. Several clients do so concurrently until
// the upper band is nearly full, because the order within that band does not matter. A single client creates the rest.
func Fill(ctx context.Context, cp *check.ControlPlane) *Filled {
	ginkgo.GinkgoHelper()
	f := &Filled{cidr: cp.CIDR(), bands: check.BandsOf(cp.CIDR()), alreadyInUse: cp.AddressesInUse(ctx, cp.CIDR())}
	switch {
	case f.bands.Usable.Cmp(big.NewInt(LargestFill)) > 0:
		check.NeedOtherServiceCIDR("of at most a /20", "Service CIDR %s is too large to fill", f.cidr)
	case f.bands.Usable.Int64() > maxQuickFillSizeIfReserving,
		f.bands.Usable.Int64() > maxQuickFillSize && (!cp.Has(spec.ManageServiceCIDRs) || usesBitmapAndIPAddress(cp)):
		check.NeedSlow("filling Service CIDR %s takes minutes on a real server, unlike a /20", f.cidr)
	}
	if usable := f.bands.Usable.Int64(); cp.Has(spec.ManageServiceCIDRs) &&
		(usable > largestPlainFill() && usable <= maxQuickFillSizeIfReserving && f.canReserve(ctx, cp) || usable > maxQuickFillSizeIfReserving) {
		f.reserveMostOfUpperBand(ctx, cp)
	}
	f.fillConcurrently(ctx, cp, f.FreeIn(check.Upper)-sequentialTailSize)
	most := int(f.bands.Usable.Int64()) - len(f.reservedAddrs) + 1
	for len(f.concurrentAddrs)+len(f.sequentialAddrs) <= most {
		a := cp.Create(ctx, check.Service(cp.Name("fill"), check.Unserved(), cp.InBulk(ctx)))
		if !a.Accepted() {
			f.finalRejection = a
			break
		}
		f.sequentialAddrs = append(f.sequentialAddrs, ClusterIP(a))
		progress.Count(len(f.sequentialAddrs), most-1-len(f.alreadyInUse)-len(f.concurrentAddrs), "last addresses")
	}
	f.abortIfCIDRIsShared(ctx, cp)
	f.abortIfReservationIgnored()
	words := fmt.Sprintf("%d in total; the last %d, in order: %v", len(f.concurrentAddrs)+len(f.sequentialAddrs), min(len(f.sequentialAddrs), 2*sequentialTailSize), f.sequentialAddrs[max(0, len(f.sequentialAddrs)-2*sequentialTailSize):])
	if f.finalRejection.Code != 0 {
		words += "; then " + f.finalRejection.String()
	}
	check.RecordAddresses("addresses handed out", words, f.cidr, slices.Concat(f.concurrentAddrs, f.sequentialAddrs), len(f.concurrentAddrs))
	return f
}

// abortIfCIDRIsShared ends the check as unknown if an unrelated Service took an address during the fill, which invalidates the counts.
func (f *Filled) abortIfCIDRIsShared(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	own := map[netip.Addr]bool{}
	for _, addr := range f.All() {
		own[addr] = true
	}
	for addr, owner := range cp.AddressOwners(ctx, f.cidr) {
		if !own[addr] && !f.alreadyInUse[addr] && !strings.HasPrefix(owner, cp.Namespace()+"/") {
			check.Abort("unrelated Service %s was allocated %s while the check was filling %s", owner, addr, f.cidr)
		}
	}
}

func (f *Filled) fillConcurrently(ctx context.Context, cp *check.ControlPlane, n int) {
	var next atomic.Int64
	var mu sync.Mutex
	var refused check.Response
	f.overtakenCounts = map[int]int{}
	check.Concurrently(fillClientCount, func(int) {
		for int(next.Add(1)) <= n {
			mu.Lock()
			received := len(f.concurrentAddrs)
			mu.Unlock()
			a := cp.Create(ctx, check.Service(cp.Name("fill"), check.Unserved(), cp.InBulk(ctx)))
			mu.Lock()
			if a.Accepted() {
				f.overtakenCounts[len(f.concurrentAddrs)] = len(f.concurrentAddrs) - received
				f.concurrentAddrs = append(f.concurrentAddrs, ClusterIP(a))
				progress.Count(len(f.concurrentAddrs), n, "addresses")
			} else {
				refused = a
			}
			mu.Unlock()
			if !a.Accepted() {
				return
			}
		}
	})
	f.earlyRejection = refused
}

// FreeIn returns how many addresses of a band the fill could allocate: those that were neither in use beforehand nor reserved by the check.
func (f *Filled) FreeIn(band check.Band) int {
	in, size := f.bands.InStatic, f.bands.Offset
	if band == check.Upper {
		in, size = f.bands.InDynamic, int(f.bands.DynamicCount().Int64())
	}
	for _, taken := range []map[netip.Addr]bool{f.alreadyInUse, f.reservedAddrs} {
		for addr := range taken {
			if in(addr) {
				size--
			}
		}
	}
	return size
}

// All returns every allocated address, in a new slice.
func (f *Filled) All() []netip.Addr { return slices.Concat(f.concurrentAddrs, f.sequentialAddrs) }
