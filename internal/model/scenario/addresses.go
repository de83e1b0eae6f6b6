package scenario

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
)

// maxCandidates limits how many free addresses SimilarAddresses considers.
const maxCandidates = 4096

// SimilarAddresses returns MaxServices addresses from first to last that are not used. If the range allows, the text of the
// first is a prefix of the others, as with 10.96.0.21 and 10.96.0.210. It returns fewer if the range is nearly full.
func SimilarAddresses(first, last netip.Addr, used map[netip.Addr]bool, random *rand.Rand) []netip.Addr {
	var free []netip.Addr
	for a := first; a.IsValid() && a.Compare(last) <= 0 && len(free) < maxCandidates; a = a.Next() {
		if !used[a] {
			free = append(free, a)
		}
	}
	random.Shuffle(len(free), func(i, k int) { free[i], free[k] = free[k], free[i] })
	for _, short := range free {
		similar := []netip.Addr{short}
		for digit := range 10 {
			a, err := netip.ParseAddr(fmt.Sprint(short.String(), digit))
			if err != nil || used[a] || a.Compare(first) < 0 || a.Compare(last) > 0 {
				continue
			}
			similar = append(similar, a)
			if len(similar) == MaxServices {
				return similar
			}
		}
	}
	return free[:min(len(free), MaxServices)]
}

// requestedAddress returns the cluster IP that a Service requests, or "".
func (p *Placement) requestedAddress(v *Service) string {
	if v.Address == 0 || p.env.FreeClusterIPs == nil {
		return ""
	}
	if p.addresses == nil {
		p.addresses = p.env.FreeClusterIPs()
	}
	if v.Address > len(p.addresses) {
		return ""
	}
	return p.addresses[v.Address-1].String()
}
