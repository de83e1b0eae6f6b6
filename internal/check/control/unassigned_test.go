package control

import (
	"net/netip"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestFreeBeside(t *testing.T) {
	a := netip.MustParseAddr
	full := map[netip.Addr]bool{}
	for ip, i := a("10.96.0.1"), 0; i <= freeAddressSearchLimit; ip, i = ip.Next(), i+1 {
		full[ip] = true
	}
	for name, c := range map[string]struct {
		at    string
		inUse map[netip.Addr]bool
		want  netip.Addr
	}{
		"the next one":     {"10.96.0.1", map[netip.Addr]bool{a("10.96.0.1"): true}, a("10.96.0.2")},
		"behind others":    {"10.96.0.1", map[netip.Addr]bool{a("10.96.0.1"): true, a("10.96.0.2"): true}, a("10.96.0.3")},
		"of the family":    {"fd00::1", map[netip.Addr]bool{a("fd00::1"): true}, a("fd00::2")},
		"no cluster IP":    {"192.0.2.1", map[netip.Addr]bool{a("10.96.0.1"): true}, netip.Addr{}},
		"all are in use":   {"10.96.0.1", full, netip.Addr{}},
		"the last address": {"255.255.255.255", map[netip.Addr]bool{a("255.255.255.255"): true}, netip.Addr{}},
	} {
		if got := nextFreeAddress(a(c.at), c.inUse); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestARejectedConnectCallIsNotTheNetworksError(t *testing.T) {
	icmp := candidate.Outcome{Result: candidate.Unreachable, Error: "no route to host"}
	atConnect := icmp
	atConnect.AtConnect = true
	for _, unused := range []candidate.Outcome{icmp, atConnect} {
		for _, service := range []candidate.Outcome{icmp, atConnect} {
			p, k := candidate.Probe{From: candidate.Client{Node: "node"}}, &Controls{}
			k.unassignedAddressErrors.Store(clientAndIPFamily{from: p.From}, unreachableErrorText(&unused))
			if got := k.MarkRouterErrors(t.Context(), p, []candidate.Outcome{service})[0].Result == candidate.Unreachable; got != (unused != service) {
				t.Errorf("unused address %+v, Service %+v: refused is %t", unused, service, got)
			}
		}
	}
}
