package spec

import (
	"fmt"
	"net/netip"
)

// ParseUsableServiceCIDRs is like ParseServiceCIDRs, but rejects CIDRs that no cluster can use for Services.
func ParseUsableServiceCIDRs(text string) (ServiceCIDRs, error) {
	ranges, err := ParseServiceCIDRs(text)
	if err != nil {
		return nil, err
	}
	for _, p := range ranges {
		if err := checkServiceCIDR(p); err != nil {
			return nil, err
		}
	}
	return ranges, nil
}

// minHostBits is the fewest host bits that leave an address for a Service, apart from the first and last address of the CIDR.
const minHostBits = 2

// reservedRanges are the address blocks that no network forwards, by purpose (RFC 6890).
var reservedRanges = []struct {
	purpose string
	ranges  []netip.Prefix
}{
	{"this network", []netip.Prefix{netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("::/128")}},
	{"loopback", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}},
	{"link-local", []netip.Prefix{netip.MustParsePrefix("169.254.0.0/16"), netip.MustParsePrefix("fe80::/10")}},
	{"multicast", []netip.Prefix{netip.MustParsePrefix("224.0.0.0/4"), netip.MustParsePrefix("ff00::/8")}},
	{"reserved", []netip.Prefix{netip.MustParsePrefix("240.0.0.0/4")}},
	{"IPv4-mapped", []netip.Prefix{netip.MustParsePrefix("::ffff:0:0/96")}},
}

func checkServiceCIDR(p netip.Prefix) error {
	if p.Addr().BitLen()-p.Bits() < minHostBits {
		return fmt.Errorf("%s is too small: it has no address left for a Service; use a /%d or larger", p, p.Addr().BitLen()-minHostBits)
	}
	for _, r := range reservedRanges {
		for _, addresses := range r.ranges {
			// netip treats IPv4-mapped addresses as IPv6, so they overlap only with ::ffff:0:0/96 and not with the IPv4 blocks.
			if p.Overlaps(addresses) {
				return fmt.Errorf("%s contains addresses that cannot be cluster IPs: %s (%s)", p, addresses, r.purpose)
			}
		}
	}
	return nil
}
