//go:build linux

package network

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// The lab's address ranges, which are visible only inside its namespaces.
var (
	// PodRanges are the cluster's IPv4 and IPv6 pod CIDRs. Each node gets a /24 and a /64 from them.
	PodRanges            = []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16"), netip.MustParsePrefix("fd00:10:244::/48")}
	bridgeCIDRs          = []netip.Prefix{netip.MustParsePrefix("172.30.0.0/16"), netip.MustParsePrefix("fd00:172:30::/64")}
	podGatewayAddresses  = []netip.Addr{netip.MustParseAddr("169.254.1.1"), netip.MustParseAddr("fe80::1")}
	defaultRoutePrefixes = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
)

// The kinds of interfaces, which are encoded in their MAC addresses.
const (
	macKindNode = iota + 1
	macKindPod
	macKindPodGateway
	macKindExternalClient
	macKindBridgePort
)

// The values of the second-to-last byte of an IP address on the bridge, by kind of host. The last byte numbers the addresses of one kind.
const (
	bridgeOwnAddressByte = 0
	nodeAddressByte      = 1
	secondaryAddressByte = 2
	externalAddressByte  = 3 // plus the index of the external client's gateway node
)

// Fabric is the network of one lab. Its methods are safe for concurrent use.
type Fabric struct {
	bridgeNamespace  *Namespace // this process's namespace, which has the bridge and the API server
	bridge           *netlink.Bridge
	catchAllListener net.Listener // accepts TCP connections to unassigned addresses; nil unless Surround was called with Accepting
	// NodeCgroups gives each node created from now on its own cgroup, if the machine allows it.
	NodeCgroups bool
	// PodInterfaces is the name prefix of the node-side veth interfaces of pods. Empty means "pod".
	PodInterfaces string

	mu              sync.Mutex
	nodes           map[int]*Node
	externalClients map[int]*Outside // the external clients, keyed by the index of their gateway node
}

// noLinkLocalSysctls stops the kernel from generating IPv6 link-local addresses. Pods do not need them, because their neighbor entries are
// static. They would slow down pod deletion, because removing any address makes the kernel scan the whole conntrack table.
var noLinkLocalSysctls = map[string]string{"net/ipv6/conf/default/addr_gen_mode": "1"}

// commonSysctls apply to every namespace. They lift the rate limits on ICMP errors, which would make some rejections look
// like drops. Linux before 6.12 has one limit for the whole machine, which only the ratemask settings lift.
var commonSysctls = map[string]string{
	"net/ipv4/icmp_ratelimit":                      "0",
	"net/ipv4/icmp_msgs_per_sec":                   "100000",
	"net/ipv4/icmp_msgs_burst":                     "10000",
	"net/ipv4/icmp_ratemask":                       "0",
	"net/ipv6/icmp/ratemask":                       "0", // the ICMPv6 types to limit; type 0 is unused
	"net/ipv6/icmp/ratelimit":                      "0",
	"net/netfilter/nf_conntrack_udp_timeout":       "15",
	"net/netfilter/nf_conntrack_tcp_timeout_close": "1",    // seconds; short, because kube-proxy scans conntrack on every sync
	"net/sctp/cookie_hmac_alg":                     "none", // some kernels with SCTP lack the default algorithm
}

// nodeSysctls make a namespace a router for its pods.
var nodeSysctls = map[string]string{
	"net/ipv4/ip_forward":                  "1",
	"net/ipv4/conf/all/rp_filter":          "0",
	"net/ipv4/conf/default/rp_filter":      "0",
	"net/ipv4/conf/all/route_localnet":     "1",
	"net/ipv6/conf/all/disable_ipv6":       "0",
	"net/ipv6/conf/all/forwarding":         "1",
	"net/ipv6/conf/default/accept_dad":     "0",
	"net/ipv6/conf/all/accept_dad":         "0",
	"net/ipv4/conf/all/accept_redirects":   "0",
	"net/ipv6/conf/all/accept_redirects":   "0",
	"net/ipv4/conf/all/send_redirects":     "0",
	"net/ipv4/conf/default/send_redirects": "0",
}

var podAndClientSysctls = map[string]string{
	"net/ipv6/conf/all/disable_ipv6":     "0",
	"net/ipv6/conf/default/accept_dad":   "0",
	"net/ipv4/conf/all/accept_redirects": "0",
	"net/ipv6/conf/all/accept_redirects": "0",
}

// bridgeNamespaceSysctls make the bridge's network namespace report an unassigned address as unreachable in both IP families, regardless of the host's sysctls. Checks can
// then distinguish traffic that a node forwarded to such an address from traffic that the node dropped.
var bridgeNamespaceSysctls = map[string]string{
	"net/bridge/bridge-nf-call-iptables":   "0",
	"net/bridge/bridge-nf-call-ip6tables":  "0",
	"net/ipv4/ip_forward":                  "1",
	"net/ipv4/conf/all/rp_filter":          "0",
	"net/ipv4/conf/default/rp_filter":      "0",
	"net/ipv4/conf/all/send_redirects":     "0",
	"net/ipv4/conf/default/send_redirects": "0",
	"net/ipv6/conf/all/disable_ipv6":       "0",
	"net/ipv6/conf/all/forwarding":         "1",
	"net/ipv6/conf/default/accept_dad":     "0",
	"net/ipv6/conf/all/accept_dad":         "0",
}

// NewFabric creates the bridge in this process's network namespace, which must be isolated from the host (see package isolation).
func NewFabric() (*Fabric, error) {
	root, err := currentNamespace()
	if err != nil {
		return nil, err
	}
	f := &Fabric{bridgeNamespace: root, nodes: map[int]*Node{}, externalClients: map[int]*Outside{}}
	if err := root.Do(func() error { return setSysctls(bridgeNamespaceSysctls, commonSysctls) }); err != nil {
		return nil, err
	}
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.HardwareAddr = "nodes", macAddress(macKindBridgePort, 0)
	f.bridge = &netlink.Bridge{LinkAttrs: attrs}
	if err := root.addLink(f.bridge); err != nil {
		return nil, fmt.Errorf("create a bridge: %w", err)
	}
	if err := root.setLinkUp(attrs.Name); err != nil {
		return nil, err
	}
	for i := range bridgeCIDRs {
		if err := root.addAddress(f.bridge, bridgeAddress(i, bridgeOwnAddressByte, 1)); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// Gateway returns the bridge's IPv4 or IPv6 address, at which nodes reach the API server.
func (f *Fabric) Gateway(ipv6 bool) netip.Addr {
	family := 0
	if ipv6 {
		family = 1
	}
	return bridgeAddress(family, bridgeOwnAddressByte, 1).Addr()
}

// Overlapping returns the lab's pod CIDR or node subnet that overlaps p, or an invalid prefix if none does.
func Overlapping(p netip.Prefix) netip.Prefix {
	for _, r := range slices.Concat(PodRanges, bridgeCIDRs) {
		if r.Overlaps(p) {
			return r
		}
	}
	return netip.Prefix{}
}

// Close removes the bridge and the interfaces that are attached to it.
func (f *Fabric) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.bridgeNamespace.Close()
	for _, o := range f.externalClients {
		f.deleteBridgePort(o.bridgePortName())
	}
	for _, n := range f.nodes {
		f.deleteBridgePort(n.bridgePortName())
	}
	f.deleteBridgePort(sinkInterface)
	if f.catchAllListener != nil {
		_ = f.catchAllListener.Close()
	}
	return f.bridgeNamespace.deleteLink(f.bridge)
}

// deleteBridgePort removes a veth pair from the bridge, if it still exists.
func (f *Fabric) deleteBridgePort(name string) {
	if l, err := f.bridgeNamespace.linkByName(name); err == nil {
		_ = f.bridgeNamespace.deleteLink(l) // ignore errors: the kernel may be deleting the veth pair with the other namespace
	}
}

func (n *Node) bridgePortName() string    { return fmt.Sprintf("node%d", n.index) }
func (o *Outside) bridgePortName() string { return fmt.Sprintf("outside%d", o.gateway.index) }

// bridgeAddress returns the address on the bridge whose last two bytes are kindByte and hostByte, as a prefix. family is 0 for IPv4, 1 for IPv6.
func bridgeAddress(family int, kindByte, hostByte byte) netip.Prefix {
	r := bridgeCIDRs[family]
	b := r.Addr().AsSlice()
	b[len(b)-2], b[len(b)-1] = kindByte, hostByte
	a, _ := netip.AddrFromSlice(b)
	return netip.PrefixFrom(a, r.Bits())
}

func nodePodCIDR(family, node int) netip.Prefix {
	b := PodRanges[family].Addr().AsSlice()
	if family == 0 {
		b[2] = byte(node)
		a, _ := netip.AddrFromSlice(b)
		return netip.PrefixFrom(a, 24)
	}
	binary.BigEndian.PutUint16(b[6:], uint16(node))
	a, _ := netip.AddrFromSlice(b)
	return netip.PrefixFrom(a, 64)
}

// Node is a network namespace that routes between the bridge and its pods.
type Node struct {
	*Namespace
	// Addresses are the node's primary IPs, Secondary its additional IPs, and PodRanges its pod CIDRs. Each lists IPv4 first.
	Addresses, Secondary []netip.Addr
	PodRanges            []netip.Prefix

	fabric              *Fabric
	index               int
	uplink              netlink.Link
	isCutOff            bool // packets from the API server are being dropped; guarded by the fabric's mutex
	mu                  sync.Mutex
	usedPodAddressBytes map[byte]bool
	nextPodOffset       int // the round-robin position for the next pod address
}

// MaxNodes is how many nodes there can be at a time.
const MaxNodes = 250

// AddNode creates a node, and adds routes between its pods and the other nodes.
func (f *Fabric) AddNode() (_ *Node, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	index := 1
	for f.nodes[index] != nil {
		index++
	}
	if index > MaxNodes {
		return nil, fmt.Errorf("the limit of %d nodes has been reached", MaxNodes)
	}
	n := &Node{fabric: f, index: index, usedPodAddressBytes: map[byte]bool{}}
	if n.Namespace, err = newNamespace(nodeSysctls, commonSysctls); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.cgroup.remove()
			n.Namespace.Close()
		}
	}()
	if f.NodeCgroups {
		n.cgroup = newCgroup()
	}
	if n.uplink, err = f.attachToBridge(n.Namespace, n.bridgePortName(), macKindNode, uint32(index)); err != nil {
		return nil, err
	}
	if err := n.Do(func() error { return setSysctls(noLinkLocalSysctls) }); err != nil {
		return nil, err
	}
	for i := range bridgeCIDRs {
		a, second := bridgeAddress(i, nodeAddressByte, byte(index)), bridgeAddress(i, secondaryAddressByte, byte(index))
		n.Addresses, n.Secondary = append(n.Addresses, a.Addr()), append(n.Secondary, second.Addr())
		n.PodRanges = append(n.PodRanges, nodePodCIDR(i, index))
		if err := errors.Join(n.addAddress(n.uplink, a), n.addAddress(n.uplink, netip.PrefixFrom(second.Addr(), second.Addr().BitLen()))); err != nil {
			return nil, err
		}
		if err := n.addRoute(n.uplink, defaultRoutePrefixes[i], bridgeAddress(i, bridgeOwnAddressByte, 1).Addr()); err != nil {
			return nil, err
		}
		if err := f.bridgeNamespace.addRoute(f.bridge, n.PodRanges[i], a.Addr()); err != nil { // this route lets ICMP errors reach pods; packets for a deleted pod loop until their TTL expires
			return nil, err
		}
	}
	for _, other := range f.nodes {
		if err := errors.Join(n.addRoutesToPodsOf(other), other.addRoutesToPodsOf(n)); err != nil {
			return nil, err
		}
	}
	for _, o := range f.externalClients {
		if err := n.addRoutesToClient(o); err != nil {
			return nil, err
		}
	}
	f.nodes[index] = n
	return n, nil
}

// attachToBridge connects ns to the bridge with a veth pair, and returns the end that is in ns.
func (f *Fabric) attachToBridge(ns *Namespace, name string, kind byte, number uint32) (netlink.Link, error) {
	here, there, err := f.bridgeNamespace.addVethPair(name, macAddress(macKindBridgePort, number|uint32(kind)<<16), ns, macAddress(kind, number))
	if err != nil {
		return nil, err
	}
	if err := f.bridgeNamespace.withNetlink(func(h *netlink.Handle) error { return h.LinkSetMaster(here, f.bridge) }); err != nil {
		return nil, fmt.Errorf("attach %s to the bridge: %w", name, err)
	}
	return there, nil
}

func (n *Node) addRoutesToPodsOf(other *Node) error {
	var errs []error
	for i, r := range other.PodRanges {
		errs = append(errs, n.addNeighbor(n.uplink, other.Addresses[i], macAddress(macKindNode, uint32(other.index))), n.addRoute(n.uplink, r, other.Addresses[i]))
	}
	return errors.Join(errs...)
}

// addRoutesToClient routes replies to an external client through its gateway, so that they take the same path as its
// requests. A node that sees only one direction of a connection treats it as invalid.
func (n *Node) addRoutesToClient(o *Outside) error {
	var errs []error
	for i, r := range o.clientCIDRs {
		if n != o.gateway {
			errs = append(errs, n.addRoute(n.uplink, r, o.gateway.Addresses[i]))
		}
	}
	return errors.Join(errs...)
}

// SetSecondary adds the secondary addresses to the node's interface, or removes them.
func (n *Node) SetSecondary(present bool) error {
	var errs []error
	for _, a := range n.Secondary {
		hostPrefix := netip.PrefixFrom(a, a.BitLen())
		if present {
			errs = append(errs, n.addAddress(n.uplink, hostPrefix))
		} else {
			errs = append(errs, n.withNetlink(func(h *netlink.Handle) error { return h.AddrDel(n.uplink, &netlink.Addr{IPNet: ipNet(hostPrefix)}) }))
		}
	}
	return errors.Join(errs...)
}

// CutOff drops all packets from the API server's network namespace to the node, until Reconnect or Remove is called.
func (n *Node) CutOff() error {
	n.fabric.mu.Lock()
	defer n.fabric.mu.Unlock()
	n.isCutOff = true
	var errs []error
	for _, a := range n.Addresses {
		errs = append(errs, n.fabric.bridgeNamespace.addBlackholeRoute(netip.PrefixFrom(a, a.BitLen())))
	}
	return errors.Join(errs...)
}

// Disconnect calls CutOff, and also destroys the node's TCP connections to this process's namespace.
func (n *Node) Disconnect() error {
	if err := n.CutOff(); err != nil {
		return err
	}
	return n.Do(func() error {
		for i, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
			to := net.IP(bridgeAddress(i, bridgeOwnAddressByte, 1).Addr().AsSlice())
			sockets, err := netlink.SocketDiagTCP(family)
			if err != nil {
				return fmt.Errorf("list connections: %w", err)
			}
			for _, s := range sockets {
				if !s.ID.Destination.Equal(to) {
					continue
				}
				here, there := &net.TCPAddr{IP: s.ID.Source, Port: int(s.ID.SourcePort)}, &net.TCPAddr{IP: s.ID.Destination, Port: int(s.ID.DestinationPort)}
				if err := netlink.SocketDestroy(here, there); err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT means that the connection is already closed
					return fmt.Errorf("close the connection from %s to %s: %w", here, there, err)
				}
			}
		}
		return nil
	})
}

// Reconnect undoes CutOff and Disconnect.
func (n *Node) Reconnect() {
	n.fabric.mu.Lock()
	defer n.fabric.mu.Unlock()
	n.reconnect()
}

func (n *Node) reconnect() {
	if !n.isCutOff {
		return
	}
	n.isCutOff = false
	for _, a := range n.Addresses {
		n.fabric.bridgeNamespace.deleteRoute(netip.PrefixFrom(a, a.BitLen()))
	}
}

// Remove removes the node. Its pods must already be removed, and its processes must have exited.
func (n *Node) Remove() {
	f := n.fabric
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.nodes, n.index)
	n.reconnect()
	for _, r := range n.PodRanges {
		f.bridgeNamespace.deleteRoute(r)
		for _, other := range f.nodes {
			other.deleteRoute(r)
		}
	}
	n.Namespace.Close() // close the namespace before deleting its link; Pod.Remove explains why
	n.cgroup.remove()
	f.deleteBridgePort(n.bridgePortName())
}

// Pod is the network namespace of a pod, connected to its node by a veth pair.
type Pod struct {
	*Namespace
	// Addresses are the pod's IPs, IPv4 first.
	Addresses []netip.Addr

	node        *Node
	addressByte byte
	veth        netlink.Link
}

// AddPod creates a pod's network namespace and connects it to the node.
func (n *Node) AddPod() (_ *Pod, err error) {
	p := &Pod{node: n}
	if p.addressByte, err = n.reservePodAddressByte(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			p.Remove()
		}
	}()
	if p.Namespace, err = newNamespace(podAndClientSysctls, noLinkLocalSysctls, commonSysctls); err != nil {
		return nil, err
	}
	p.cgroup = n.cgroup
	id := uint32(n.index)<<8 | uint32(p.addressByte)
	var eth netlink.Link
	if p.veth, eth, err = n.addVethPair(p.Interface(), macAddress(macKindPodGateway, id), p.Namespace, macAddress(macKindPod, id)); err != nil {
		return nil, err
	}
	for i, r := range n.PodRanges {
		b := r.Addr().AsSlice()
		b[len(b)-1] = p.addressByte
		a, _ := netip.AddrFromSlice(b)
		p.Addresses = append(p.Addresses, a)
		hostPrefix := netip.PrefixFrom(a, a.BitLen())
		err := errors.Join(
			p.addAddress(eth, hostPrefix), p.addNeighbor(eth, podGatewayAddresses[i], macAddress(macKindPodGateway, id)), p.addRoute(eth, defaultRoutePrefixes[i], podGatewayAddresses[i]),
			n.addNeighbor(p.veth, a, macAddress(macKindPod, id)), n.addRoute(p.veth, hostPrefix, netip.Addr{}),
		)
		if err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Narrow lowers the MTU of the node's routes to the pod.
func (p *Pod) Narrow(mtu int) error {
	var errs []error
	for _, a := range p.Addresses {
		errs = append(errs, p.node.addRouteWithMTU(mtu, p.veth, netip.PrefixFrom(a, a.BitLen()), netip.Addr{}))
	}
	return errors.Join(errs...)
}

// Interface returns the name of the node's end of the pod's veth pair.
func (p *Pod) Interface() string {
	return fmt.Sprintf("%s%d", cmp.Or(p.node.fabric.PodInterfaces, "pod"), p.addressByte)
}

// The range of values for the last byte of a pod's IP address.
const (
	firstPodAddressByte = 2
	maxPodsPerNode      = 253
)

// reservePodAddressByte reserves the last byte of a pod's addresses. It goes round-robin, so that an address is reused as late as
// possible, when no state about its previous pod remains.
func (n *Node) reservePodAddressByte() (byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for range maxPodsPerNode {
		i := byte(firstPodAddressByte + n.nextPodOffset%maxPodsPerNode)
		n.nextPodOffset++
		if !n.usedPodAddressBytes[i] {
			n.usedPodAddressBytes[i] = true
			return i, nil
		}
	}
	return 0, errors.New("the node has no address left for another pod")
}

// Remove removes the pod. Its sockets must be closed.
func (p *Pod) Remove() {
	// Close the namespace first: each address removed from a live namespace makes the kernel scan the host's conntrack table.
	if p.Namespace != nil {
		p.Namespace.Close()
	}
	if p.veth != nil {
		_ = p.node.deleteLink(p.veth) // also removes the peer interface and the routes, immediately
	}
	p.node.mu.Lock()
	defer p.node.mu.Unlock()
	delete(p.node.usedPodAddressBytes, p.addressByte)
}

// Outside is an external client on the bridge, whose default route goes through one node.
type Outside struct {
	*Namespace
	// Addresses holds two lists of the client's IPs: IPv4, then IPv6.
	Addresses [][]netip.Addr

	fabric      *Fabric
	gateway     *Node
	clientCIDRs []netip.Prefix // prefixes that contain only this client's addresses, one per IP family
}

// AddOutside creates an external client with the given number of addresses per IP family, at most 254. A node can be the gateway of only one client.
func (f *Fabric) AddOutside(gateway *Node, count int) (_ *Outside, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := &Outside{fabric: f, gateway: gateway}
	if o.Namespace, err = newNamespace(podAndClientSysctls, commonSysctls); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			o.Namespace.Close()
		}
	}()
	eth, err := f.attachToBridge(o.Namespace, o.bridgePortName(), macKindExternalClient, uint32(gateway.index))
	if err != nil {
		return nil, err
	}
	for i := range bridgeCIDRs {
		var own []netip.Addr
		for k := range count {
			a := bridgeAddress(i, externalAddressByte+byte(gateway.index), byte(k+1)).Addr()
			if err := o.addAddress(eth, netip.PrefixFrom(a, a.BitLen())); err != nil {
				return nil, err
			}
			own = append(own, a)
		}
		o.Addresses = append(o.Addresses, own)
		o.clientCIDRs = append(o.clientCIDRs, netip.PrefixFrom(own[0], own[0].BitLen()-8).Masked())
		err := errors.Join(o.addNeighbor(eth, gateway.Addresses[i], macAddress(macKindNode, uint32(gateway.index))), o.addRoute(eth, defaultRoutePrefixes[i], gateway.Addresses[i]))
		if err != nil {
			return nil, err
		}
	}
	for _, n := range f.nodes {
		if err := n.addRoutesToClient(o); err != nil {
			return nil, err
		}
	}
	f.externalClients[gateway.index] = o
	return o, nil
}

// Narrow lowers the MTU of the gateway's routes to the client address with the given index, in both IP families.
func (o *Outside) Narrow(index, mtu int) error {
	var errs []error
	for _, own := range o.Addresses {
		errs = append(errs, o.gateway.addRouteWithMTU(mtu, o.gateway.uplink, netip.PrefixFrom(own[index], own[index].BitLen()), netip.Addr{}))
	}
	return errors.Join(errs...)
}

// Remove removes the client. Its sockets must be closed.
func (o *Outside) Remove() {
	f := o.fabric
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.externalClients, o.gateway.index)
	for _, own := range o.Addresses {
		for _, a := range own { // removes any low-MTU routes that Narrow added
			o.gateway.deleteRoute(netip.PrefixFrom(a, a.BitLen()))
		}
	}
	for _, n := range f.nodes {
		for _, r := range o.clientCIDRs {
			n.deleteRoute(r)
		}
	}
	o.Namespace.Close() // close the namespace before deleting its link; Pod.Remove explains why
	f.deleteBridgePort(o.bridgePortName())
}

// SetLoopbackUp brings up the loopback interface in this process's network namespace.
func SetLoopbackUp() error {
	n, err := currentNamespace()
	if err != nil {
		return err
	}
	defer n.Close()
	return n.setLinkUp("lo")
}

// currentNamespace returns the network namespace of this process.
func currentNamespace() (*Namespace, error) {
	h, err := netns.GetFromPid(os.Getpid())
	if err != nil {
		return nil, err
	}
	links, err := netlink.NewHandleAt(h, unix.NETLINK_ROUTE)
	if err != nil {
		h.Close()
		return nil, fmt.Errorf("open netlink: %w", err)
	}
	return &Namespace{handle: h, netlinkHandle: links}, nil
}
