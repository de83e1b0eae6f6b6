// Package control sends the positive and negative controls of traffic checks. They bypass Services, and so tell a broken network from a broken proxy.
package control

import (
	"net/netip"

	"github.com/service-conformance/conformance/framework/candidate"
)

// UnassignedIPv4 and unassignedIPv6 are addresses for documentation (RFC 5737, RFC 3849), which no host has.
var (
	UnassignedIPv4 = netip.MustParseAddr("203.0.113.113")
	unassignedIPv6 = netip.MustParseAddr("2001:db8:dead::113")
)

// UnassignedAddress returns an unused address in the IP family of the given address. It prefers the cluster's networks, so that probes do not leave them.
func UnassignedAddress(what *candidate.Description, like netip.Addr) netip.Addr {
	for _, a := range what.Nobody {
		if a.Is6() == like.Is6() {
			return a
		}
	}
	if like.Is6() {
		return unassignedIPv6
	}
	return UnassignedIPv4
}
