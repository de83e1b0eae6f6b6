package scenario

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
)

// maxFreeAddresses limits how many free addresses SimilarAddresses considers.
const maxFreeAddresses = 4096

// SimilarAddresses returns MaxServices unused addresses between first and last, or fewer if the range is nearly full. Where possible, the first
// address is a string prefix of the others, as with 10.96.0.21 and 10.96.0.210.
func SimilarAddresses(first, last netip.Addr, used map[netip.Addr]bool, random *rand.Rand) []netip.Addr {
	var free []netip.Addr
	for a := first; a.IsValid() && a.Compare(last) <= 0 && len(free) < maxFreeAddresses; a = a.Next() {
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
func (p *Applier) requestedAddress(v *Service) string {
	if v.Address == 0 || p.env.FreeClusterIPs == nil {
		return ""
	}
	if p.freeClusterIPs == nil {
		p.freeClusterIPs = p.env.FreeClusterIPs()
	}
	if v.Address > len(p.freeClusterIPs) {
		return ""
	}
	return p.freeClusterIPs[v.Address-1].String()
}
