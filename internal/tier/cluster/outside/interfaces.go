package outside

import (
	"net"
	"net/netip"
)

// Interfaces returns this machine's network interfaces.
func Interfaces() ([]Interface, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	all := make([]Interface, len(links))
	for i, link := range links {
		addresses, err := link.Addrs()
		if err != nil {
			return nil, err
		}
		all[i].Name = link.Name
		for _, a := range addresses {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				all[i].Addresses = append(all[i].Addresses, p)
			}
		}
	}
	return all, nil
}
