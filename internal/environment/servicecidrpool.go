package environment

import (
	"fmt"
	"net/netip"
	"slices"
)

// ServiceCIDRPool is the address ranges from which checks may add ServiceCIDRs to a cluster. The zero value allows any range.
type ServiceCIDRPool struct {
	// None forbids adding any ServiceCIDR.
	None  bool           `json:"none,omitempty"`
	CIDRs []netip.Prefix `json:"cidrs,omitempty"`
}

// defaultServiceCIDRRanges lists ranges that the internet does not route: for benchmarks, carrier-grade NAT and documentation (RFC 2544, 6598, 3849).
var defaultServiceCIDRRanges = []netip.Prefix{netip.MustParsePrefix("198.18.0.0/16"), netip.MustParsePrefix("100.127.0.0/16"), netip.MustParsePrefix("2001:db8:52::/110")}

// minPoolHostBits is the fewest host bits that a range in the pool needs to hold all the ServiceCIDRs that a check adds at once.
const minPoolHostBits = 14

// ParseServiceCIDRPool parses a list of CIDRs, or the single word "none".
func ParseServiceCIDRPool(values []string) (pool ServiceCIDRPool, err error) {
	if slices.Equal(values, []string{"none"}) {
		return ServiceCIDRPool{None: true}, nil
	}
	for _, value := range values {
		cidr, err := netip.ParsePrefix(value)
		switch {
		case err != nil || cidr.Addr().Is4In6():
			return pool, fmt.Errorf(`%q is not a CIDR; list CIDRs such as 172.21.0.0/18, or only "none"`, value)
		case cidr != cidr.Masked():
			return pool, fmt.Errorf("%s has host bits set; use %s", cidr, cidr.Masked())
		case cidr.Addr().BitLen()-cidr.Bits() < minPoolHostBits:
			return pool, fmt.Errorf("%s is too small; use at least a /%d", cidr, cidr.Addr().BitLen()-minPoolHostBits)
		}
		pool.CIDRs = append(pool.CIDRs, cidr)
	}
	return pool, nil
}

// Ranges returns the ranges of one IP family, in order of preference.
func (p ServiceCIDRPool) Ranges(ipv6 bool) []netip.Prefix {
	all := p.CIDRs
	if len(all) == 0 && !p.None {
		all = defaultServiceCIDRRanges
	}
	return slices.DeleteFunc(slices.Clone(all), func(r netip.Prefix) bool { return r.Addr().Is6() != ipv6 })
}

// Allows reports whether a check may add this particular CIDR.
func (p ServiceCIDRPool) Allows(cidr netip.Prefix) bool {
	within := func(r netip.Prefix) bool { return r.Bits() <= cidr.Bits() && r.Contains(cidr.Addr()) }
	return !p.None && (len(p.CIDRs) == 0 || slices.ContainsFunc(p.CIDRs, within))
}
