package allocator

import (
	"net/netip"

	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/spec"
)

// Function types of rules. A "number" is the offset of an address or port within its range.
type (
	// offsetRule returns the size of the lower band, given the range's total size and its count of usable numbers.
	offsetRule = func(size, usable uint64) (offset uint64)
	// admitRule reports whether a client may request a number.
	admitRule = func(b *bands, n uint64) bool
	// allocateRule allocates a number dynamically. It returns false if the range is full.
	allocateRule = func(b *bands) (n uint64, ok bool)
	// nextBandRule returns the band that the next number comes from, or nil if the range is full.
	nextBandRule = func(b *bands) *pool
	// drawRule takes a free number from a band that is not full, and returns its position in the band.
	drawRule = func(b *bands, p *pool) (place uint64)
)

// bandRules are the rules for a range that is split into a lower and an upper band.
type bandRules struct {
	pure   rule.Pure
	offset rule.Rule[offsetRule]
	admits rule.Rule[admitRule]
	gives  rule.Rule[allocateRule]
	next   rule.Rule[nextBandRule]
	draw   rule.Rule[drawRule]
}

// addressBook holds the rules for a Service CIDR. It is read-only once in use.
type addressBook struct {
	bandRules
	usable  rule.Rule[func(prefix netip.Prefix, size uint64) (first netip.Addr, n uint64)]
	atStart rule.Rule[func(b *bands)]
	inRange rule.Rule[func(a *addresses, n uint64) netip.Addr]
}

// portBook holds the rules for a node port range. It is read-only once in use.
type portBook struct{ bandRules }

func newAddressBook() *addressBook {
	return &addressBook{
		bandRules: bandRules{pure: pureKinds, offset: addressOffset, admits: addressAdmitted, gives: dynamicAddress, next: addressUpperBandFirst, draw: addressRandom},
		usable:    usableAddresses,
		atStart:   allFreeAtStart,
		inRange:   addressInRange,
	}
}

func newPortBook() *portBook {
	return &portBook{bandRules{pure: pureKinds, offset: portOffset, admits: portAdmitted, gives: dynamicPort, next: portUpperBandFirst, draw: portRandom}}
}

// Book returns the rules of both allocators with the requirements that they implement, sorted by name.
func Book() []rule.Entry {
	return rule.Entries(struct {
		addressBook
		portBook
	}{*newAddressBook(), *newPortBook()})
}

// Rules for Service ranges (document "Service ClusterIP allocation" and KEP-3070).
var (
	usableAddresses = rule.New("allocator-usable-addresses", func(prefix netip.Prefix, size uint64) (first netip.Addr, n uint64) {
		return prefix.Addr().Next(), usable(prefix, size)
	}, spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocStaticNetworkOrBroadcast, spec.AllocRangeIPv43132, spec.AllocRangeIPv6124)

	// No address is reserved, not even the conventional address of the DNS Service.
	allFreeAtStart = rule.New("allocator-all-free-at-start", func(*bands) {}, spec.AllocDNSAddressNotReserved)

	addressInRange = rule.New("allocator-dynamic-in-range", (*addresses).address, spec.AllocDynamicInRange)

	// The size counts the network address and the broadcast address, too.
	addressOffset = rule.New("allocator-band-offset", func(size, _ uint64) uint64 {
		return bandOffset(size, 16, 16, 256)
	}, spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum, spec.AllocBandOffsetMaximum, spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize)

	// A client may request any address in the range.
	addressAdmitted = rule.New("allocator-static-any-band", anyNumber, spec.AllocStaticWholeLowerBand, spec.AllocStaticUpperBand)

	dynamicAddress = rule.New("allocator-dynamic-free", freeNumber, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic, spec.AllocExhaustedRefused)

	addressUpperBandFirst = rule.New("allocator-upper-band-first", upperBandFirst,
		spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocUpperBandAgain)

	addressRandom = rule.New("allocator-dynamic-random", randomNumber, spec.AllocDynamicRandom)
)

// Rules for node ports (KEP-3668).
var (
	portOffset = rule.New("allocator-node-port-band-offset", func(size, _ uint64) uint64 {
		return bandOffset(size, 16, 32, 128)
	}, spec.AllocNodePortBandOffset)

	portAdmitted = rule.New("allocator-node-port-static-any-band", anyNumber, spec.AllocNodePortStaticAnyBand)

	dynamicPort = rule.New("allocator-node-port-dynamic-free", freeNumber, spec.AllocNodePortConcurrentDynamic, spec.AllocNodePortExhaustedRefused)

	portUpperBandFirst = rule.New("allocator-node-port-upper-band-first", upperBandFirst,
		spec.AllocNodePortUpperBandFirst, spec.AllocNodePortLowerBandAfterUpper)

	portRandom = rule.New("allocator-node-port-random", randomNumber, spec.AllocNodePortRandom)
)
