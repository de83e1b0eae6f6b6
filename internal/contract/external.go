package contract

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/service-conformance/conformance/internal/environment"
)

// ExternalAddresses allocates the addresses that DataPlane.ExternalAddresses returns, in every environment. They come from the ranges for
// benchmarks and documentation (RFC 2544, RFC 3849), so no real host has them. The zero value is ready, and safe for concurrent use.
type ExternalAddresses struct {
	shard     environment.Shard
	nextIndex atomic.Uint32
}

// externalPoolSize is the number of addresses in each IP family. It is so large that a check has long ended before its addresses are reused.
const externalPoolSize = 60000

// Among restricts allocation to the part of the address pool that belongs to shard s. Allocation starts at a random address,
// because other runs may be using the same cluster. Call it before the first Take.
func (e *ExternalAddresses) Among(s environment.Shard) {
	e.shard = s
	_, size := s.Share(externalPoolSize)
	e.nextIndex.Store(rand.Uint32N(uint32(size)))
}

var externalRanges = []netip.Prefix{netip.MustParsePrefix("198.19.0.0/16"), netip.MustParsePrefix("2001:db8:51::/112")}

// Witness returns an address for testing the route to external IPs. It is in the external ranges, but Take never returns it. Nodes that are created for a run
// have a local route for it, so an external client that gets no response from it cannot reach the nodes at all (Description.Witnesses).
func Witness(ipv6 bool) netip.Addr {
	if ipv6 {
		return netip.MustParseAddr("2001:db8:51::ffff")
	}
	return netip.MustParseAddr("198.19.255.254")
}

// IsExternal reports whether an address is in the ranges of ExternalAddresses.
func IsExternal(a netip.Addr) bool {
	return slices.ContainsFunc(externalRanges, func(r netip.Prefix) bool { return r.Contains(a) })
}

// externalPerLease is how many addresses of each IP family one check gets: enough for a generated check to test 24 scenarios at once.
const externalPerLease = 96

// Take returns the addresses for one lease, of both IP families.
func (e *ExternalAddresses) Take() []netip.Addr {
	first := e.nextIndex.Add(externalPerLease) - externalPerLease
	from, size := e.shard.Share(externalPoolSize)
	var out []netip.Addr
	for i := range uint32(externalPerLease) {
		for _, r := range externalRanges {
			b := r.Addr().AsSlice()
			n := 1 + from + int((first+i)%uint32(size))
			b[len(b)-2], b[len(b)-1] = byte(n>>8), byte(n)
			a, _ := netip.AddrFromSlice(b)
			out = append(out, a)
		}
	}
	return out
}
