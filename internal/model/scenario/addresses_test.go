package scenario

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
)

func TestSimilarAddresses(t *testing.T) {
	for _, c := range []struct {
		first, last string
		count       int
		prefix      bool
	}{
		{"10.96.1.1", "10.96.255.254", MaxServices, true},
		{"10.96.0.17", "10.96.0.254", MaxServices, true},
		{"fd00:10:96::101", "fd00:10:96::ffff", MaxServices, true},
		{"10.96.0.17", "10.96.0.30", MaxServices, false},
		{"10.96.0.17", "10.96.0.18", 1, false},
	} {
		first, last := netip.MustParseAddr(c.first), netip.MustParseAddr(c.last)
		used := map[netip.Addr]bool{first: true}
		got := SimilarAddresses(first, last, used, rand.New(rand.NewPCG(1, 1)))
		if len(got) != c.count {
			t.Errorf("from %s: got %v, want %d addresses", first, got, c.count)
		}
		for _, a := range got {
			if used[a] || a.Less(first) || last.Less(a) || c.prefix && !strings.HasPrefix(a.String(), got[0].String()) {
				t.Errorf("from %s: %s of %v is used, out of range or not similar", first, a, got)
			}
			used[a] = true
		}
	}
}
