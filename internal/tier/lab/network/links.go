//go:build linux

package network

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// inside is the name of the uplink interface in every namespace.
const inside = "eth0"

// connect creates a veth pair, called name in n and eth0 in peer, and brings both ends up. The MAC addresses are fixed
// to allow static neighbor entries: resolving them takes time and, with IPv6, duplicate address detection.
func (n *Namespace) connect(name string, mac net.HardwareAddr, peer *Namespace, peerMAC net.HardwareAddr) (here, there netlink.Link, err error) {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.HardwareAddr = name, mac
	veth := &netlink.Veth{LinkAttrs: attrs, PeerName: inside, PeerHardwareAddr: peerMAC, PeerNamespace: netlink.NsFd(peer.handle)}
	if err := n.addLink(veth); err != nil {
		return nil, nil, fmt.Errorf("create interface %s: %w", name, err)
	}
	for ns, end := range map[*Namespace]string{n: name, peer: inside} {
		if err := ns.Do(func() error { return withoutOffload(end) }); err != nil {
			return nil, nil, fmt.Errorf("configure checksums on interface %s: %w", end, err)
		}
		if err := ns.up(end); err != nil {
			return nil, nil, err
		}
	}
	if here, err = n.linkByName(name); err != nil {
		return nil, nil, err
	}
	there, err = peer.linkByName(inside)
	return here, there, err
}

func (n *Namespace) address(l netlink.Link, a netip.Prefix) error {
	addr := &netlink.Addr{IPNet: ipNet(a)}
	if a.Addr().Is6() {
		addr.Flags = unix.IFA_F_NODAD
	}
	if err := n.netlink(func(h *netlink.Handle) error { return h.AddrAdd(l, addr) }); err != nil {
		return fmt.Errorf("add address %s to %s: %w", a, l.Attrs().Name, err)
	}
	return nil
}

// route sends traffic for to through a gateway on the interface's link, or, without a gateway, straight to the link.
func (n *Namespace) route(l netlink.Link, to netip.Prefix, gateway netip.Addr) error {
	return n.routeWithMTU(0, l, to, gateway)
}

// routeWithMTU is route with an MTU, unless mtu is 0. The sender of a larger packet gets an ICMP error.
func (n *Namespace) routeWithMTU(mtu int, l netlink.Link, to netip.Prefix, gateway netip.Addr) error {
	r := &netlink.Route{LinkIndex: l.Attrs().Index, Dst: ipNet(to), MTU: mtu}
	if gateway.IsValid() {
		r.Gw = net.IP(gateway.AsSlice())
		r.SetFlag(netlink.FLAG_ONLINK)
	} else {
		r.Scope = netlink.SCOPE_LINK
	}
	if err := n.netlink(func(h *netlink.Handle) error { return h.RouteReplace(r) }); err != nil {
		return fmt.Errorf("route %s through %s: %w", to, l.Attrs().Name, err)
	}
	return nil
}

func (n *Namespace) block(to netip.Prefix) error {
	if err := n.netlink(func(h *netlink.Handle) error {
		return h.RouteReplace(&netlink.Route{Type: unix.RTN_BLACKHOLE, Dst: ipNet(to)})
	}); err != nil {
		return fmt.Errorf("block %s: %w", to, err)
	}
	return nil
}

// unroute removes the route for a prefix, ignoring errors such as a missing route.
func (n *Namespace) unroute(to netip.Prefix) {
	_ = n.netlink(func(h *netlink.Handle) error { return h.RouteDel(&netlink.Route{Dst: ipNet(to)}) })
}

// neighbour adds a permanent neighbor entry.
func (n *Namespace) neighbour(l netlink.Link, a netip.Addr, mac net.HardwareAddr) error {
	family := unix.AF_INET
	if a.Is6() {
		family = unix.AF_INET6
	}
	entry := &netlink.Neigh{LinkIndex: l.Attrs().Index, Family: family, State: netlink.NUD_PERMANENT, IP: net.IP(a.AsSlice()), HardwareAddr: mac}
	if err := n.netlink(func(h *netlink.Handle) error { return h.NeighSet(entry) }); err != nil {
		return fmt.Errorf("add neighbor entry %s: %w", a, err)
	}
	return nil
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: net.IP(p.Addr().AsSlice()), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

// mac makes a locally administered hardware address of a kind and a number.
func mac(kind byte, number uint32) net.HardwareAddr {
	return net.HardwareAddr{0x02, kind, byte(number >> 24), byte(number >> 16), byte(number >> 8), byte(number)}
}
