package outside

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// firstRoutingTable is where the search for unused routing tables starts.
const firstRoutingTable = 95990

// Apply adds the client addresses, and a routing table and rule for each block. The machine's other traffic is not
// affected. The returned function removes what Apply added. After an error, nothing is left.
func (p *Plan) Apply() (undo func() error, err error) {
	var added []func() error
	undo = func() (err error) {
		for _, remove := range slices.Backward(added) {
			err = errors.Join(err, remove())
		}
		return err
	}
	link, err := netlink.LinkByName(p.Name)
	if err != nil {
		return nil, err
	}
	used, err := usedRoutingTables()
	if err != nil {
		return nil, fmt.Errorf("list the routing tables: %w", err)
	}
	table := firstRoutingTable
	for _, b := range p.Blocks {
		for table++; used[table]; table++ {
		}
		for _, c := range p.changesForBlock(&b, link, table) {
			if err := c.add(); err != nil {
				if errors.Is(err, unix.EPERM) {
					err = fmt.Errorf("%w; run the command as root", err)
				}
				return nil, errors.Join(fmt.Errorf("add %s: %w", c.description, err), undo())
			}
			added = append(added, func() error {
				if err := c.remove(); err != nil {
					return fmt.Errorf("remove %s: %w", c.description, err)
				}
				return nil
			})
		}
	}
	return undo, nil
}

type networkChange struct {
	description string
	add, remove func() error
}

// changesForBlock returns the addresses, routes and rule that send a block's traffic to its gateway node. Traffic to the nodes' subnet or
// to pod IPs bypasses the gateway.
func (p *Plan) changesForBlock(b *Block, link netlink.Link, table int) (all []networkChange) {
	is4 := b.Gateway.Is4()
	everything := netip.PrefixFrom(b.Gateway, 0).Masked()
	for _, r := range append([]Route{{To: p.subnetOf(b.Gateway)}, {everything, b.Gateway}}, p.Pods...) {
		if r.To.Addr().Is4() != is4 {
			continue
		}
		route := &netlink.Route{LinkIndex: link.Attrs().Index, Table: table, Dst: ipNet(r.To), Gw: r.Via.AsSlice()}
		if !r.Via.IsValid() {
			route.Scope = netlink.SCOPE_LINK
		}
		all = append(all, networkChange{"the route to " + r.To.String(), func() error { return netlink.RouteAdd(route) }, func() error { return netlink.RouteDel(route) }})
	}
	rule := netlink.NewRule()
	rule.Src, rule.Table = ipNet(b.Clients), table
	all = append(all, networkChange{"the rule for " + b.Clients.String(), func() error { return netlink.RuleAdd(rule) }, func() error { return netlink.RuleDel(rule) }})
	for _, a := range b.Addresses() {
		address := &netlink.Addr{IPNet: ipNet(netip.PrefixFrom(a, a.BitLen())), Flags: unix.IFA_F_NOPREFIXROUTE}
		if !is4 { // a preferred lifetime of 0 deprecates the address, so that the kernel never picks it as a source
			address.Flags, address.ValidLft = address.Flags|unix.IFA_F_NODAD, math.MaxInt32
		}
		all = append(all, networkChange{"the address " + a.String(), func() error { return netlink.AddrAdd(link, address) }, func() error { return netlink.AddrDel(link, address) }})
	}
	return all
}

func usedRoutingTables() (map[int]bool, error) {
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE)
	if err != nil {
		return nil, err
	}
	rules, err := netlink.RuleList(netlink.FAMILY_ALL)
	used := map[int]bool{}
	for i := range routes {
		used[routes[i].Table] = true
	}
	for i := range rules {
		used[rules[i].Table] = true
	}
	return used, err
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
