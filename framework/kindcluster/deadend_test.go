package kindcluster

import (
	"net/netip"
	"strings"
	"testing"
)

// A bridge floods frames for any other unused address to all nodes (br_handle_frame in Linux's net/bridge/br_input.c).
func TestTheDeadEndIsAnAddressThatABridgeDrops(t *testing.T) {
	script := deadEndScript([]netip.Prefix{netip.MustParsePrefix("198.19.0.0/16")})
	for _, hop := range []string{deadEndIPv4, deadEndIPv6} {
		if want := "ip neigh replace " + hop + " lladdr 01:80:c2:00:00:01 "; !strings.Contains(script, want) {
			t.Errorf("no %q in\n%s", want, script)
		}
	}
}
