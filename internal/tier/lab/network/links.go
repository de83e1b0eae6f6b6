//go:build linux

package network

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const uplinkName = "eth0"

// addVethPair connects n and peer with a veth pair, and brings both ends up. The end in n gets the given name, and the other end is eth0.
// Fixed MAC addresses allow static neighbor entries, which avoid the delays of neighbor discovery and IPv6 duplicate address detection.
func (n *Namespace) addVethPair(name string, mac net.HardwareAddr, peer *Namespace, peerMAC net.HardwareAddr) (here, there netlink.Link, err error) {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.HardwareAddr = name, mac
	veth := &netlink.Veth{LinkAttrs: attrs, PeerName: uplinkName, PeerHardwareAddr: peerMAC, PeerNamespace: netlink.NsFd(peer.handle)}
	if err := n.addLink(veth); err != nil {
		return nil, nil, fmt.Errorf("create interface %s: %w", name, err)
	}
	for ns, end := range map[*Namespace]string{n: name, peer: uplinkName} {
		if err := ns.Do(func() error { return disableChecksumOffload(end) }); err != nil {
			return nil, nil, fmt.Errorf("configure checksums on interface %s: %w", end, err)
		}
		if err := ns.setLinkUp(end); err != nil {
			return nil, nil, err
		}
	}
	if here, err = n.linkByName(name); err != nil {
		return nil, nil, err
	}
	there, err = peer.linkByName(uplinkName)
	return here, there, err
}

func (n *Namespace) addAddress(l netlink.Link, a netip.Prefix) error {
	addr := &netlink.Addr{IPNet: ipNet(a)}
	if a.Addr().Is6() {
		addr.Flags = unix.IFA_F_NODAD
	}
	if err := n.withNetlink(func(h *netlink.Handle) error { return h.AddrAdd(l, addr) }); err != nil {
		return fmt.Errorf("add address %s to %s: %w", a, l.Attrs().Name, err)
	}
	return nil
}

// addRoute adds a route to the given prefix on interface l, through gateway. If gateway is the zero value, the destination is directly on the link.
func (n *Namespace) addRoute(l netlink.Link, to netip.Prefix, gateway netip.Addr) error {
	return n.addRouteWithMTU(0, l, to, gateway)
}

// addRouteWithMTU is like addRoute, but also sets the route's MTU, unless mtu is 0. The sender of a larger packet gets an ICMP error.
func (n *Namespace) addRouteWithMTU(mtu int, l netlink.Link, to netip.Prefix, gateway netip.Addr) error {
	r := &netlink.Route{LinkIndex: l.Attrs().Index, Dst: ipNet(to), MTU: mtu}
	if gateway.IsValid() {
		r.Gw = net.IP(gateway.AsSlice())
		r.SetFlag(netlink.FLAG_ONLINK)
	} else {
		r.Scope = netlink.SCOPE_LINK
	}
	if err := n.withNetlink(func(h *netlink.Handle) error { return h.RouteReplace(r) }); err != nil {
		return fmt.Errorf("route %s through %s: %w", to, l.Attrs().Name, err)
	}
	return nil
}

func (n *Namespace) addBlackholeRoute(to netip.Prefix) error {
	if err := n.withNetlink(func(h *netlink.Handle) error {
		return h.RouteReplace(&netlink.Route{Type: unix.RTN_BLACKHOLE, Dst: ipNet(to)})
	}); err != nil {
		return fmt.Errorf("block %s: %w", to, err)
	}
	return nil
}

// deleteRoute removes the route for a prefix, ignoring errors such as a missing route.
func (n *Namespace) deleteRoute(to netip.Prefix) {
	_ = n.withNetlink(func(h *netlink.Handle) error { return h.RouteDel(&netlink.Route{Dst: ipNet(to)}) })
}

// addNeighbor adds a permanent neighbor entry.
func (n *Namespace) addNeighbor(l netlink.Link, a netip.Addr, mac net.HardwareAddr) error {
	family := unix.AF_INET
	if a.Is6() {
		family = unix.AF_INET6
	}
	entry := &netlink.Neigh{LinkIndex: l.Attrs().Index, Family: family, State: netlink.NUD_PERMANENT, IP: net.IP(a.AsSlice()), HardwareAddr: mac}
	if err := n.withNetlink(func(h *netlink.Handle) error { return h.NeighSet(entry) }); err != nil {
		return fmt.Errorf("add neighbor entry %s: %w", a, err)
	}
	return nil
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: net.IP(p.Addr().AsSlice()), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

// macAddress returns a locally administered MAC address that encodes kind and number.
func macAddress(kind byte, number uint32) net.HardwareAddr {
	return net.HardwareAddr{0x02, kind, byte(number >> 24), byte(number >> 16), byte(number >> 8), byte(number)}
}
