package kindcluster

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestASpareNodeHasASecondAddressInEachNetworkWithRoom(t *testing.T) {
	const printed = `7: eth0    inet 172.18.0.5/16 brd 172.18.255.255 scope global eth0\       valid_lft forever preferred_lft forever
7: eth0    inet6 fc00:f853:ccd:e793::5/64 scope global nodad \       valid_lft forever preferred_lft forever
7: eth0    inet 172.18.254.5/32 scope global eth0\       valid_lft forever preferred_lft forever
7: eth0    inet 192.168.7.5/24 brd 192.168.7.255 scope global eth0\       valid_lft forever preferred_lft forever
7: eth0    inet 10.89.0.129/24 scope global eth0
7: eth0    inet 10.89.1.3/24 scope global eth0
7: eth0    inet 10.89.2.3/28 scope global eth0
`
	taken := func() []string { return []string{"10.89.1.129"} }
	if got, want := fmt.Sprint(secondaryAddresses(printed, taken)), "[172.18.254.5 fc00:f853:ccd:e793::fe05 192.168.7.131 10.89.0.2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPodsOfASpareNodeHaveARouteByItInEachFamilyThatItHas(t *testing.T) {
	pods := []netip.Prefix{netip.MustParsePrefix("10.244.5.0/24"), netip.MustParsePrefix("fd00:10:244:5::/64")}
	const four = "ip -4 route replace 10.244.5.0/24 via 172.18.0.7 metric 40000\n"
	node := []netip.Addr{netip.MustParseAddr("172.18.0.7"), netip.MustParseAddr("fc00::7")}
	if got := fallbackRoutesScript(pods, node[:1]); got != four {
		t.Errorf("one family: got %q, want %q", got, four)
	}
	both := four + "ip -6 route replace fd00:10:244:5::/64 via fc00::7 metric 40000\n"
	if got := fallbackRoutesScript(pods, node); got != both {
		t.Errorf("two families: got %q, want %q", got, both)
	}
}
