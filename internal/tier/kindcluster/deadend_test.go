package kindcluster

import (
	"net/netip"
	"strings"
	"testing"
)

// A bridge drops a frame for the port that it came from (should_deliver in Linux's net/bridge/br_forward.c).
func TestTheDeadEndIsAUnicastAddressThatABridgeDrops(t *testing.T) {
	script := deadEndScript([]netip.Prefix{netip.MustParsePrefix("198.19.0.0/16")})
	for _, hop := range []string{deadEndIPv4, deadEndIPv6} {
		if want := "ip neigh replace " + hop + ` lladdr "$(cat /sys/class/net/eth0/address)" `; !strings.Contains(script, want) {
			t.Errorf("no %q in\n%s", want, script)
		}
	}
}
