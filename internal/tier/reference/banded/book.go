package banded

import (
	"net/netip"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// Function types of rules. They identify an IP address or node port by its offset within the range. A range is split into a lower
// band, preferred for values that clients request, and an upper band, preferred for dynamic allocation.
type (
	// lowerBandSizeRule returns the size of the lower band. Its arguments are the total size and the allocatable size of the range.
	lowerBandSizeRule = func(size, usable uint64) (offset uint64)
	// canRequestRule reports whether a client may request the address or port at offset n.
	canRequestRule = func(b *bands, n uint64) bool
	// allocateRule allocates any free address or port, and returns its offset. ok is false if the range is full.
	allocateRule = func(b *bands) (n uint64, ok bool)
	// nextBandRule returns the band (lower or upper) to allocate from next, or nil if the range is full.
	nextBandRule = func(b *bands) *pool
	// takeFromBandRule allocates a free entry of band p, which must not be full, and returns its offset within p.
	takeFromBandRule = func(b *bands, p *pool) (place uint64)
)

// bandRules are the rules for a range that is split into a lower and an upper band.
type bandRules struct {
	pure   rule.Pure
	offset rule.Rule[lowerBandSizeRule] // returns the size of the lower band
	admits rule.Rule[canRequestRule]    // reports whether a client may request a given address or port
	gives  rule.Rule[allocateRule]      // allocates any free address or port
	next   rule.Rule[nextBandRule]      // chooses the band to allocate from
	draw   rule.Rule[takeFromBandRule]  // allocates a free entry of the chosen band
}

// addressBook holds the rules for a Service CIDR. It is read-only once in use.
type addressBook struct {
	bandRules
	usable  rule.Rule[func(prefix netip.Prefix, size uint64) (first netip.Addr, n uint64)] // returns the first allocatable address and the count
	atStart rule.Rule[func(b *bands)]                                                      // runs once, when the allocator is created
	inRange rule.Rule[func(a *addresses, n uint64) netip.Addr]                             // converts an offset in the CIDR to an address
}

// portBook holds the rules for a node port range. It is read-only once in use.
type portBook struct{ bandRules }

func newAddressBook() *addressBook {
	return &addressBook{
		bandRules: bandRules{pure: pureRuleTypes, offset: addressOffset, admits: canRequestAddress, gives: allocateFreeAddress, next: chooseAddressBand, draw: pickRandomAddress},
		usable:    usableAddressRange,
		atStart:   reserveNothingAtStart,
		inRange:   addressAtOffset,
	}
}

func newPortBook() *portBook {
	return &portBook{bandRules{pure: pureRuleTypes, offset: portOffset, admits: canRequestPort, gives: allocateFreePort, next: choosePortBand, draw: pickRandomPort}}
}

// Book returns the rules of both allocators with the requirements that they implement, sorted by name.
func Book() []rule.Entry {
	return rule.Entries(struct {
		addressBook
		portBook
	}{*newAddressBook(), *newPortBook()})
}

// Rules for Service CIDRs (Kubernetes docs, "Service ClusterIP allocation"; KEP-3070).
var (
	usableAddressRange = rule.New("allocator-usable-addresses", func(prefix netip.Prefix, size uint64) (first netip.Addr, n uint64) {
		return prefix.Addr().Next(), usable(prefix, size)
	}, spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocStaticNetworkOrBroadcast, spec.AllocRangeIPv43132, spec.AllocRangeIPv6124)

	// No address is reserved, not even the conventional address of the DNS Service.
	reserveNothingAtStart = rule.New("allocator-all-free-at-start", func(*bands) {}, spec.AllocDNSAddressNotReserved)

	addressAtOffset = rule.New("allocator-dynamic-in-range", (*addresses).address, spec.AllocDynamicInRange)

	// addressOffset returns the size of the lower band: 1/16 of the CIDR's size, but between 16 and 256 addresses.
	// That size includes the network and broadcast addresses. A CIDR of 16 or fewer addresses has no lower band.
	addressOffset = rule.New("allocator-band-offset", func(size, _ uint64) uint64 {
		return bandOffset(size, 16, 16, 256)
	}, spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum, spec.AllocBandOffsetMaximum, spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize)

	// A client may request any address in the range.
	canRequestAddress = rule.New("allocator-static-any-band", anyNumber, spec.AllocStaticWholeLowerBand, spec.AllocStaticUpperBand)

	allocateFreeAddress = rule.New("allocator-dynamic-free", freeNumber, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic, spec.AllocExhaustedRefused)

	chooseAddressBand = rule.New("allocator-upper-band-first", upperBandFirst,
		spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocUpperBandAgain)

	pickRandomAddress = rule.New("allocator-dynamic-random", randomNumber, spec.AllocDynamicRandom)
)

// Rules for node ports (KEP-3668).
var (
	// portOffset returns the size of the lower band: 1/32 of the range, but between 16 and 128 ports (0 for a range of 16 or fewer).
	portOffset = rule.New("allocator-node-port-band-offset", func(size, _ uint64) uint64 {
		return bandOffset(size, 16, 32, 128)
	}, spec.AllocNodePortBandOffset)

	canRequestPort = rule.New("allocator-node-port-static-any-band", anyNumber, spec.AllocNodePortStaticAnyBand)

	allocateFreePort = rule.New("allocator-node-port-dynamic-free", freeNumber, spec.AllocNodePortConcurrentDynamic, spec.AllocNodePortExhaustedRefused)

	choosePortBand = rule.New("allocator-node-port-upper-band-first", upperBandFirst,
		spec.AllocNodePortUpperBandFirst, spec.AllocNodePortLowerBandAfterUpper)

	pickRandomPort = rule.New("allocator-node-port-random", randomNumber, spec.AllocNodePortRandom)
)
