package topology

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
)

// AddressOf returns the first address of the given IP family, or the zero Addr if there is none.
func AddressOf(addresses []netip.Addr, family corev1.IPFamily) netip.Addr {
	for _, a := range addresses {
		if a.Is4() == (family == corev1.IPv4Protocol) {
			return a
		}
	}
	return netip.Addr{}
}

// FamilyOf returns the IP family of an address.
func FamilyOf(a netip.Addr) corev1.IPFamily {
	if a.Is6() {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}
