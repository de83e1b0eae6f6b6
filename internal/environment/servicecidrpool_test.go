package environment

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestServiceCIDRPool(t *testing.T) {
	for text, want := range map[string]string{ // want is an error, or the IPv4 ranges, the IPv6 ranges and whether 10.97.0.0/28 is allowed
		"":                          "[198.18.0.0/16 100.127.0.0/16] [2001:db8:52::/110] true",
		"none":                      "[] [] false",
		"172.21.0.0/18 fd00:5::/64": "[172.21.0.0/18] [fd00:5::/64] false",
		"10.97.0.0/16":              "[10.97.0.0/16] [] true",
		"none 10.97.0.0/16":         `"none" is not a CIDR`,
		"::ffff:10.97.0.0/112":      "is not a CIDR",
		"10.97.0.1/16":              "use 10.97.0.0/16",
		"10.97.0.0/19":              "at least a /18",
		"fd00::/115":                "at least a /114",
	} {
		pool, err := ParseServiceCIDRPool(strings.Fields(text))
		got := fmt.Sprint(pool.Ranges(false), pool.Ranges(true), pool.Allows(netip.MustParsePrefix("10.97.0.0/28")))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
