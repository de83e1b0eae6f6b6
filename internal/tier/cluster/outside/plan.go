// Package outside turns a Linux machine on the same network as a cluster's nodes into an external client. Each node is the
// gateway of a block of client addresses. The addresses are on the nodes' subnet, so nothing changes on the nodes.
package outside

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// blockHostBits is the number of host bits in each gateway's block of client addresses: 2^5 = candidate.ClientAddresses.
const blockHostBits = 5

// Interface is a network interface of this machine.
type Interface struct {
	Name string
	// Addresses are the interface's IP addresses, each with the prefix length of its subnet.
	Addresses []netip.Prefix
}

// Block is a range of client addresses, in one IP family, whose traffic goes through one gateway node.
type Block struct {
	Node    string
	Gateway netip.Addr
	Clients netip.Prefix
}

// Addresses lists the client addresses.
func (b *Block) Addresses() (all []netip.Addr) {
	for a := b.Clients.Addr(); len(all) < candidate.ClientAddresses; a = a.Next() {
		all = append(all, a)
	}
	return all
}

// Route is a route to the pod CIDR of a node.
type Route struct {
	To  netip.Prefix
	Via netip.Addr
}

// Plan lists the addresses and routes to configure on this machine.
type Plan struct {
	Interface
	Blocks []Block
	// Pods routes each pod CIDR through the node that hosts it. If requests went through another node, the replies would take
	// a different path, and that node would drop the connection as invalid.
	Pods []Route
}

// NewPlan assigns each gateway node a block of client addresses from each of cidrs. If gateways is empty, all nodes are gateways.
func NewPlan(nodes []corev1.Node, gateways []string, cidrs []netip.Prefix, interfaces []Interface) (*Plan, error) {
	if len(nodes) == 0 {
		return nil, errors.New("the cluster has no nodes")
	}
	for _, name := range gateways {
		if !slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.Name == name }) {
			return nil, fmt.Errorf("--node: the cluster has no node %q", name)
		}
	}
	chosen := slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return len(gateways) > 0 && !slices.Contains(gateways, n.Name) })
	p := &Plan{}
	for _, a := range internalIPsOf(&chosen[0]) {
		if i := slices.IndexFunc(interfaces, func(i Interface) bool { return i.subnetOf(a).IsValid() }); i >= 0 && p.Name == "" {
			p.Interface = interfaces[i]
		}
	}
	if p.Name == "" {
		return nil, fmt.Errorf("this machine is not on the subnet of node %s %v; run the command on one that is", chosen[0].Name, internalIPsOf(&chosen[0]))
	}
	addressOwners := map[netip.Addr]string{}
	for _, i := range interfaces {
		for _, a := range i.Addresses {
			addressOwners[a.Addr()] = ""
		}
	}
	for i := range nodes {
		for _, a := range internalIPsOf(&nodes[i]) {
			if _, own := addressOwners[a]; own && addressOwners[a] == "" {
				return nil, fmt.Errorf("this machine is node %s, so its traffic is not external; run the command on another", nodes[i].Name)
			}
			addressOwners[a] = nodes[i].Name
			p.addPodRoutes(&nodes[i], a)
		}
	}
	for i, cidr := range cidrs {
		if slices.ContainsFunc(cidrs[:i], func(other netip.Prefix) bool { return other.Addr().Is4() == cidr.Addr().Is4() }) {
			return nil, errors.New("--client-cidr: specify at most one CIDR of each IP family")
		}
		if err := p.addBlocks(chosen, cidr.Masked(), addressOwners); err != nil {
			return nil, fmt.Errorf("--client-cidr %s: %w", cidr, err)
		}
	}
	for _, a := range internalIPsOf(&chosen[0]) {
		if !slices.ContainsFunc(cidrs, func(cidr netip.Prefix) bool { return cidr.Addr().Is4() == a.Is4() }) {
			return nil, fmt.Errorf("node %s has the address %s, so add --client-cidr with unused addresses of its subnet: %d for each of %d nodes",
				chosen[0].Name, a, candidate.ClientAddresses, len(chosen))
		}
	}
	return p, nil
}

// subnetOf returns the interface's subnet that contains a, or an invalid prefix if there is none.
func (i *Interface) subnetOf(a netip.Addr) netip.Prefix {
	for _, own := range i.Addresses {
		if !own.IsSingleIP() && own.Contains(a) {
			return own.Masked()
		}
	}
	return netip.Prefix{}
}

func internalIPsOf(n *corev1.Node) (all []netip.Addr) {
	for _, a := range n.Status.Addresses {
		if ip, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP {
			all = append(all, ip)
		}
	}
	return all
}

func (p *Plan) addPodRoutes(n *corev1.Node, via netip.Addr) {
	for _, text := range n.Spec.PodCIDRs {
		to, err := netip.ParsePrefix(text)
		if err == nil && to.Addr().Is4() == via.Is4() && p.subnetOf(via).IsValid() && !slices.ContainsFunc(p.Pods, func(r Route) bool { return r.To == to }) {
			p.Pods = append(p.Pods, Route{to, via})
		}
	}
}

// addBlocks divides a CIDR among the gateways. addressOwners maps each address in use to its node, or to "" for this machine.
func (p *Plan) addBlocks(gateways []corev1.Node, cidr netip.Prefix, addressOwners map[netip.Addr]string) error {
	subnet := p.subnetOf(cidr.Addr())
	if !subnet.IsValid() || cidr.Bits() < subnet.Bits() {
		return fmt.Errorf("it must be within a subnet of %s, which has %v", p.Name, p.Addresses)
	}
	for a, node := range addressOwners {
		switch {
		case !cidr.Contains(a):
		case node != "":
			return fmt.Errorf("it contains %s, an address of node %s; choose unused addresses", a, node)
		default:
			return fmt.Errorf("this machine already has addresses in it; choose unused ones, or if a killed run left them, remove them with `ip address flush dev %s to %s`", p.Name, cidr)
		}
	}
	next := cidr.Addr()
	for i := 0; i < len(gateways); {
		b := Block{Node: gateways[i].Name, Clients: netip.PrefixFrom(next, next.BitLen()-blockHostBits)}
		last := b.Addresses()[candidate.ClientAddresses-1]
		if !cidr.Contains(last) {
			return fmt.Errorf("it has room for %d of %d nodes, at %d addresses each; choose a larger CIDR, or fewer nodes with --node", i, len(gateways), candidate.ClientAddresses)
		}
		next = last.Next()
		if b.Clients.Addr() == subnet.Addr() || !subnet.Contains(next) {
			continue // skip a block that contains the network or broadcast address
		}
		own := internalIPsOf(&gateways[i])
		k := slices.IndexFunc(own, subnet.Contains)
		if k < 0 {
			return fmt.Errorf("node %s has no address in the subnet %s; choose the nodes that do with --node", b.Node, subnet)
		}
		b.Gateway = own[k]
		p.Blocks = append(p.Blocks, b)
		i++
	}
	return nil
}

// Clients returns the client addresses of each gateway.
func (p *Plan) Clients() map[string][]netip.Addr {
	all := map[string][]netip.Addr{}
	for _, b := range p.Blocks {
		all[b.Node] = append(all[b.Node], b.Addresses()...)
	}
	return all
}

// Address returns this machine's own address on the subnet of the nodes.
func (p *Plan) Address() netip.Addr {
	return p.Addresses[slices.IndexFunc(p.Addresses, func(own netip.Prefix) bool { return own.Contains(p.Blocks[0].Gateway) })].Addr()
}
