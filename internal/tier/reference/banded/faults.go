package banded

import (
	"math"
	"net/netip"
	"sync/atomic"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Faults is the set of enabled faults (deliberate bugs).
type Faults = fault.Set

func (o *Options) addressBook() *addressBook {
	return fault.Apply(newAddressBook(), addressFaults, o.Faults)
}

func (o *Options) portBook() *portBook { return fault.Apply(newPortBook(), portFaults, o.Faults) }

// These types pair a fault with the change that it makes to the rules for cluster IPs or for node ports.
type (
	addressFaultEdit fault.Edit[addressBook]
	portFaultEdit    fault.Edit[portBook]
)

// addressFault and portFault define a fault that edits the band rules for Service CIDRs or for the node port range, respectively.
func addressFault(f *fault.Fault, edit func(*bandRules)) addressFaultEdit {
	return addressFaultEdit{f, func(b *addressBook) { edit(&b.bandRules) }}
}

func portFault(f *fault.Fault, edit func(*bandRules)) portFaultEdit {
	return portFaultEdit{f, func(b *portBook) { edit(&b.bandRules) }}
}

// Each Service CIDR gets a separate copy of the rules, so any state that a fault keeps is per CIDR.
var addressFaults = []addressFaultEdit{
	// Faults in the size of the lower band.
	addressFault(fault.New("band-offset-one-less", "The lower band is counted from the network address and ends one address early.",
		spec.AllocBandOffsetFormula, spec.AllocExample24Offset, spec.AllocExample24StaticEnd, spec.AllocExample24StaticCount,
		spec.AllocExample24DynamicCount, spec.AllocRangeIPv427, spec.AllocRangeIPv6123),
		changeLowerBandSize(func(offset, _, _ uint64) uint64 { return offset - min(offset, 1) })),
	addressFault(fault.New("band-offset-255", "The lower band has at most 255 addresses.",
		spec.AllocBandOffsetFormula, spec.AllocExample20Offset, spec.AllocExample20StaticEnd, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount), changeLowerBandSize(func(offset, _, _ uint64) uint64 { return min(offset, 255) })),
	addressFault(fault.New("band-offset-coarse", "The lower band has 16, 64 or 256 addresses.",
		spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize, spec.AllocBandOffsetFormula, spec.AllocUpperBandFirst),
		changeLowerBandSize(func(offset, _, _ uint64) uint64 {
			switch {
			case offset < 64:
				return min(offset, 16)
			case offset < 256:
				return 64
			}
			return offset
		})),
	addressFault(fault.New("band-offset-of-ipv6-16", "The lower band of an IPv6 Service CIDR never has more than 16 addresses.",
		spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize, spec.AllocBandOffsetFormula, spec.AllocBandOffsetMaximum, spec.AllocUpperBandFirst),
		changeLowerBandSize(func(offset, size, usable uint64) uint64 {
			if size-usable == 1 { // IPv6: only the network address is unusable, as there is no broadcast address
				return min(offset, 16)
			}
			return offset
		})),
	addressFault(fault.New("band-offset-from-usable", "The band offset is calculated from the number of usable addresses instead of the CIDR size.",
		spec.AllocBandOffsetCIDRSize, spec.AllocBandOffsetSteps, spec.AllocBandOffsetFormula, spec.AllocUpperBandFirst, spec.AllocExample20Offset,
		spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount), changeLowerBandSize(func(_, _, usable uint64) uint64 { return bandOffset(usable, 16, 16, 256) })),
	addressFault(fault.New("band-offset-no-minimum", "The lower band is one sixteenth of the Service CIDR, with no minimum.",
		spec.AllocBandOffsetMinimum, spec.AllocBandOffsetFormula, spec.AllocRangeIPv427, spec.AllocRangeIPv6123),
		changeLowerBandSize(func(_, size, _ uint64) uint64 { return min(size/16, 256) })),
	addressFault(fault.New("band-offset-no-maximum", "The lower band is one sixteenth of the Service CIDR, with no maximum.",
		spec.AllocBandOffsetMaximum, spec.AllocBandOffsetFormula, spec.AllocExample16Offset, spec.AllocExample16StaticCount, spec.AllocExample16DynamicCount, spec.AllocExample16StaticEnd,
		spec.AllocExample16Size), changeLowerBandSize(func(_, size, _ uint64) uint64 { return bandOffset(size, 16, 16, math.MaxUint64) })),
	addressFault(fault.New("one-pool", "The Service CIDR is not split into bands.",
		spec.AllocUpperBandFirst, spec.AllocBandOffsetFormula, spec.AllocExample20Offset, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount,
		spec.AllocRangeIPv427, spec.AllocRangeIPv6123, spec.AllocLowerBandAfterUpper, spec.AllocBandOffsetMinimum, spec.AllocDualStackEachFamily), changeLowerBandSize(zeroLowerBandSize)),

	// Faults in the choice of band.
	addressFault(fault.New("lower-band-first", "Dynamic allocation uses the lower band before the upper band.",
		spec.AllocUpperBandFirst, spec.AllocUpperBandAgain, spec.AllocDNSAddressDynamic, spec.AllocDNSAddressNotReserved, spec.AllocDualStackEachFamily,
		spec.AllocLowerBandAfterUpper), useLowerBandFirst),
	addressFault(fault.New("lower-band-unused", "Dynamic allocation reports a full Service CIDR as soon as the upper band is full.",
		spec.AllocLowerBandAfterUpper, spec.AllocDNSAddressDynamic, spec.AllocExample24Size), neverUseLowerBand),
	addressFault(fault.New("lower-band-recycled", "Dynamic allocation prefers a requested address of the lower band that has been released.",
		spec.AllocUpperBandFirst), reuseReleasedLowerBandEntry),
	addressFault(fault.New("lower-band-kept", "Dynamic allocation never returns to the upper band after falling back to the lower band.",
		spec.AllocUpperBandAgain, spec.AllocUpperBandFirst), func(r *bandRules) {
		inLower := false // the previous address came from the lower band
		r.next.Wrap(func(right nextBandRule) nextBandRule {
			return func(b *bands) *pool {
				if inLower && b.lower.free > 0 {
					return &b.lower
				}
				p := right(b)
				inLower = p == &b.lower
				return p
			}
		})
	}),

	// Faults in dynamic allocation within a band.
	addressFault(fault.New("dynamic-ascending", "Dynamic allocation picks the first free address of a band.",
		spec.AllocDynamicRandom, spec.APIClusterIPRandom, spec.AllocRangeIPv664), allocateInAscendingOrder),
	addressFault(fault.New("cluster-ips-in-order", "Cluster IPs are allocated sequentially.",
		spec.APIClusterIPRandom, spec.AllocDynamicRandom, spec.AllocRangeIPv664), allocateInAscendingOrder),
	addressFault(fault.New("dynamic-ignores-taken", "Dynamic allocation picks any address in the upper band, even an allocated one.",
		spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic, spec.AllocUnique), allocateIgnoringUsage(func(b *bands, n uint64) bool {
		b.take(n)
		return true
	})),
	addressFault(fault.New("dynamic-stops-at-taken", "Dynamic allocation fails if the first address that it tries is already allocated.",
		spec.AllocDynamicSkipsStatic, spec.AllocLowerBandAfterUpper), allocateIgnoringUsage((*bands).take)),
	addressFault(fault.New("exhausted-gives-taken", "An exhausted Service CIDR allocates addresses that are already in use.",
		spec.AllocExhaustedRefused, spec.AllocConcurrentLastAddress, spec.AllocExhaustedOthersUnaffected, spec.AllocUnique, spec.AllocDynamicFree,
		spec.AllocDynamicSkipsStatic), allocateDuplicateWhenFull),
	addressFault(fault.New("exhausted-forever", "Once exhausted, a Service CIDR stays exhausted.", spec.AllocExhaustedRefused), func(r *bandRules) {
		full := false
		r.gives.Wrap(func(right allocateRule) allocateRule {
			return func(b *bands) (n uint64, ok bool) {
				if !full {
					n, ok = right(b)
					full = !ok
				}
				return n, ok
			}
		})
	}),
	addressFault(fault.New("dynamic-repeated", "Every eighth dynamically allocated cluster IP repeats the previous one.",
		spec.AllocConcurrentDynamic, spec.AllocDynamicFree, spec.AllocUnique), repeatEveryEighthAllocation),
	{fault.New("dynamic-out-of-range", "Dynamically allocated cluster IPs come from the CIDR that follows the configured one.",
		spec.AllocDynamicInRange), func(b *addressBook) {
		b.inRange.Replace(func(a *addresses, n uint64) netip.Addr { return a.address(n + a.usable + 2) })
	}},

	// Faults in the allocation of a requested address.
	addressFault(fault.New("static-only-lower-band", "Only cluster IPs in the lower band can be requested.",
		spec.AllocStaticExact, spec.AllocStaticUpperBand, spec.AllocWellKnownStays, spec.AllocExample24RangeEnd, spec.AllocExample20RangeEnd,
		spec.AllocExample16RangeEnd, spec.APIClusterIPChosen), func(r *bandRules) {
		r.admits.Replace(func(b *bands, n uint64) bool { return b.offset == 0 || n < b.offset })
	}),
	addressFault(fault.New("static-only-upper-band", "Cluster IPs in the lower band cannot be requested.",
		spec.AllocStaticWholeLowerBand, spec.AllocStaticExact, spec.AllocExample24StaticEnd, spec.AllocExample20StaticEnd, spec.AllocExample16StaticEnd,
		spec.AllocDNSManifest, spec.APIClusterIPChosen), func(r *bandRules) {
		r.admits.Replace(func(b *bands, n uint64) bool { return n >= b.offset || n == 0 })
	}),
	{fault.New("tenth-address-reserved", "The 10th address of a Service CIDR is reserved for DNS and never allocated.",
		spec.AllocDNSAddressNotReserved, spec.AllocDNSManifest, spec.AllocDNSAddressDynamic, spec.AllocStaticWholeLowerBand, spec.AllocLowerBandAfterUpper,
		spec.AllocRangeIPv6123), func(b *addressBook) {
		b.atStart.Replace(func(b *bands) {
			if b.free() >= 10 {
				b.take(9)
			}
		})
	}},

	// Faults that change the set of allocatable addresses in a CIDR.
	changeUsableAddresses(fault.New("tiny-range-usable", "Addresses are allocated from CIDRs that contain only one or two addresses.",
		spec.AllocRangeIPv43132), func(prefix netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64) {
		if hasNoUsableAddress(prefix) {
			return prefix.Addr(), uint64(33 - prefix.Bits())
		}
		return first, n
	}),
	changeUsableAddresses(fault.New("last-address-unused", "The last usable address of a Service CIDR is never allocated.",
		spec.AllocStaticExact, spec.AllocExample24Size, spec.AllocExample24RangeEnd, spec.AllocExample20Size, spec.AllocExample20RangeEnd,
		spec.AllocExample16Size, spec.AllocExample16RangeEnd, spec.AllocRangeIPv428, spec.AllocRangeIPv429, spec.AllocRangeIPv430, spec.AllocRangeIPv6112108,
		spec.AllocRangeIPv664, spec.AllocRangeIPv6123), withoutLastAddress),
	changeUsableAddresses(fault.New("ipv6-last-reserved", "The last address of an IPv6 Service CIDR is treated as a broadcast address.",
		spec.AllocRangeIPv6124, spec.AllocRangeIPv6123), func(prefix netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64) {
		if prefix.Addr().Is4() {
			return first, n
		}
		return withoutLastAddress(prefix, first, n)
	}),
	changeUsableAddresses(fault.New("broadcast-usable", "The broadcast address of an IPv4 Service CIDR can be allocated.",
		spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocStaticNetworkOrBroadcast, spec.AllocExample24RangeEnd, spec.AllocExample20RangeEnd,
		spec.AllocExample16RangeEnd, spec.AllocRangeIPv430), func(prefix netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64) {
		if prefix.Addr().Is4() && !hasNoUsableAddress(prefix) {
			n++
		}
		return first, n
	}),
	changeUsableAddresses(fault.New("network-usable", "The network address of a Service CIDR can be allocated.",
		spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocStaticNetworkOrBroadcast, spec.AllocExample24StaticStart, spec.AllocExample20StaticStart,
		spec.AllocExample16StaticStart), func(prefix netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64) {
		if hasNoUsableAddress(prefix) {
			return first, n
		}
		return prefix.Addr(), n + 1
	}),
	changeUsableAddresses(fault.New("range-limited", "Only the first 65536 addresses of a Service CIDR are used.",
		spec.AllocRangeIPv6112108, spec.AllocRangeIPv664, spec.AllocRangeIPv4Large),
		func(_ netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64) { return first, min(n, 1<<16) }),
}

var portFaults = []portFaultEdit{
	portFault(fault.New("node-port-one-pool", "The node port range is not split into bands.",
		spec.AllocNodePortBandOffset, spec.AllocNodePortUpperBandFirst), changeLowerBandSize(zeroLowerBandSize)),
	portFault(fault.New("node-port-band-too-large", "The lower band is one eighth of the node port range, with no maximum.", spec.AllocNodePortBandOffset),
		changeLowerBandSize(func(offset, size, _ uint64) uint64 { return max(offset, size/8) })),
	portFault(fault.New("node-port-band-no-maximum", "The lower band of the node port range has no maximum.", spec.AllocNodePortBandOffset),
		changeLowerBandSize(func(offset, size, _ uint64) uint64 { return max(offset, size/32) })),
	portFault(fault.New("node-port-lower-band-first", "Dynamic node port allocation uses the lower band before the upper band.",
		spec.AllocNodePortUpperBandFirst), useLowerBandFirst),
	portFault(fault.New("node-port-lower-band-unused", "The node port range is reported as full as soon as the upper band is full.",
		spec.AllocNodePortLowerBandAfterUpper), neverUseLowerBand),
	portFault(fault.New("node-port-lower-band-recycled", "Dynamic allocation prefers a requested node port of the lower band that has been released.",
		spec.AllocNodePortUpperBandFirst), reuseReleasedLowerBandEntry),
	portFault(fault.New("node-port-ascending", "Dynamic allocation picks the first free node port of a band.", spec.AllocNodePortRandom), allocateInAscendingOrder),
	portFault(fault.New("node-port-exhausted-gives-taken", "An exhausted node port range allocates ports that are already in use.",
		spec.AllocNodePortExhaustedRefused), allocateDuplicateWhenFull),
	portFault(fault.New("node-port-given-twice", "Every eighth dynamically allocated node port or health check node port repeats the previous one, and is not reserved.",
		spec.AllocNodePortConcurrentDynamic, spec.APIHealthCheckNodePortAssigned), repeatEveryEighthAllocation),
	portFault(fault.New("last-node-port-refused", "The last port of the node port range cannot be requested.",
		spec.AllocNodePortStaticAnyBand, spec.APINodePortChosen), func(r *bandRules) {
		r.admits.Replace(func(b *bands, n uint64) bool { return n+1 < b.lower.size+b.upper.size })
	}),
	portFault(fault.New("node-port-static-only-upper-band", "Node ports in the lower band cannot be requested.",
		spec.AllocNodePortStaticAnyBand, spec.APINodePortChosen), func(r *bandRules) {
		r.admits.Replace(func(b *bands, n uint64) bool { return n >= b.offset })
	}),
}

func changeLowerBandSize(change func(offset, size, usable uint64) uint64) func(*bandRules) {
	return func(r *bandRules) {
		r.offset.Wrap(func(right lowerBandSizeRule) lowerBandSizeRule {
			return func(size, usable uint64) uint64 { return change(right(size, usable), size, usable) }
		})
	}
}

func zeroLowerBandSize(_, _, _ uint64) uint64 { return 0 }

func useLowerBandFirst(r *bandRules) {
	r.next.Wrap(func(right nextBandRule) nextBandRule {
		return func(b *bands) *pool {
			if b.lower.free > 0 {
				return &b.lower
			}
			return right(b)
		}
	})
}

func neverUseLowerBand(r *bandRules) {
	r.next.Wrap(func(right nextBandRule) nextBandRule {
		return func(b *bands) *pool {
			if p := right(b); p != &b.lower {
				return p
			}
			return nil
		}
	})
}

func allocateInAscendingOrder(r *bandRules) {
	r.draw.Replace(func(_ *bands, p *pool) uint64 {
		place := uint64(0)
		for p.taken(place) {
			place++
		}
		p.take(place)
		return place
	})
}

// allocateIgnoringUsage returns an edit that allocates a random address or port of the upper band, even if it is in use.
// The allocation fails if the callback, suits, returns false for the chosen offset.
func allocateIgnoringUsage(suits func(b *bands, n uint64) bool) func(*bandRules) {
	return func(r *bandRules) {
		r.gives.Wrap(func(right allocateRule) allocateRule {
			return func(b *bands) (uint64, bool) {
				if b.upper.size == 0 {
					return right(b)
				}
				n := b.randomUpperBandOffset()
				return n, suits(b, n)
			}
		})
	}
}

func allocateDuplicateWhenFull(r *bandRules) {
	r.gives.Wrap(func(right allocateRule) allocateRule {
		return func(b *bands) (uint64, bool) {
			n, ok := right(b)
			if !ok && b.upper.size > 0 {
				return b.randomUpperBandOffset(), true
			}
			return n, ok
		}
	})
}

// randomUpperBandOffset returns the offset of a random address or port in the upper band, whether or not it is free.
func (b *bands) randomUpperBandOffset() uint64 { return b.offset + b.random.Uint64N(b.upper.size) }

// repeatEveryEighthAllocation makes every eighth allocation return the same address or port as the previous allocation.
func repeatEveryEighthAllocation(r *bandRules) {
	count, last := 0, uint64(0)
	r.gives.Wrap(func(right allocateRule) allocateRule {
		return func(b *bands) (uint64, bool) {
			count++
			if count%8 == 0 {
				return last, true
			}
			n, ok := right(b)
			if ok {
				last = n
			}
			return n, ok
		}
	})
}

// changeUsableAddresses returns a fault that changes which addresses of a range are usable.
func changeUsableAddresses(f *fault.Fault, change func(prefix netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64)) addressFaultEdit {
	return addressFaultEdit{f, func(b *addressBook) {
		b.usable.Wrap(func(right func(netip.Prefix, uint64) (netip.Addr, uint64)) func(netip.Prefix, uint64) (netip.Addr, uint64) {
			return func(prefix netip.Prefix, size uint64) (netip.Addr, uint64) {
				first, n := right(prefix, size)
				return change(prefix, first, n)
			}
		})
	}}
}

func hasNoUsableAddress(prefix netip.Prefix) bool { return prefix.Addr().Is4() && prefix.Bits() > 30 }

func withoutLastAddress(_ netip.Prefix, first netip.Addr, n uint64) (netip.Addr, uint64) {
	return first, n - min(n, 1)
}

// reuseReleasedLowerBandEntry remembers the last lower-band address or port that a client requested. Dynamic allocation prefers it once it is free.
func reuseReleasedLowerBandEntry(r *bandRules) {
	var requested atomic.Pointer[uint64] // atomic, because r.admits is called without the allocator's lock
	r.admits.Wrap(func(right canRequestRule) canRequestRule {
		return func(b *bands, n uint64) bool {
			if n < b.offset {
				requested.Store(&n)
			}
			return right(b, n)
		}
	})
	r.gives.Wrap(func(right allocateRule) allocateRule {
		return func(b *bands) (uint64, bool) {
			n := requested.Load()
			if n == nil || !b.take(*n) {
				return right(b)
			}
			requested.CompareAndSwap(n, nil)
			return *n, true
		}
	})
}
