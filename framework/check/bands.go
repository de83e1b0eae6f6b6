package check

import (
	"math/big"
	"net/netip"

	"github.com/service-conformance/conformance/internal/model/bands"
)

// Bands divides the usable addresses of a Service CIDR into a static (lower) and a dynamic (upper) band.
type Bands = bands.Bands

// BandsOf computes the bands of a Service CIDR. The static band has min(max(16, size/16), 256) addresses.
func BandsOf(cidr netip.Prefix) Bands { return bands.Of(cidr) }

// NodePortBand returns the size of a node port range's lower band (KEP-3668): min(max(16, size/32), 128), or 0 for at most 16 ports.
func NodePortBand(first, last int) int { return bands.OfNodePorts(first, last) }

// AddressPlus returns the address n after addr. It must not leave the address family.
func AddressPlus(addr netip.Addr, n *big.Int) netip.Addr { return bands.AddressPlus(addr, n) }
