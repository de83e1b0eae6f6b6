package cluster

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// This file handles cases that the Node API allows: a node may lack an InternalIP or an address in an IP family of the Services, two nodes
// may have the same address, and pod IPs may lie outside spec.podCIDRs.

// nodeAddresses returns the InternalIPs of a node. For an IP family without an InternalIP it returns the first ExternalIP, which kube-proxy then
// takes for the primary IP (GetNodeHostIPs in pkg/util/node/node.go, v1.37.1).
func nodeAddresses(n *corev1.Node) (all []netip.Addr) {
	for _, kind := range []corev1.NodeAddressType{corev1.NodeInternalIP, corev1.NodeExternalIP} {
		for _, a := range n.Status.Addresses {
			if ip, err := netip.ParseAddr(a.Address); err == nil && a.Type == kind && (kind == corev1.NodeInternalIP || !hasAddressInFamilyOf(all, ip)) {
				all = append(all, ip)
			}
		}
	}
	return all
}

func hasAddressInFamilyOf(addresses []netip.Addr, like netip.Addr) bool {
	return slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Is4() == like.Is4() })
}

// missingIPFamily returns an IP family of the Services in which a node has no address, or "".
func (c *Cluster) missingIPFamily(node candidate.Node) string {
	for _, cidr := range c.cidrs {
		if !hasAddressInFamilyOf(node.Addresses, cidr.Addr()) {
			return familyName(cidr)
		}
	}
	return ""
}

// excludeNodesByAddress excludes a node that has the same IP as another, because their node ports are indistinguishable. It also excludes nodes
// that lack an IP family, if enough others remain. Otherwise such nodes are kept for checks that do not send to them; see MissingAddress.
func (c *Cluster) excludeNodesByAddress(nodes []candidate.Node) {
	owners, complete := map[netip.Addr]string{}, 0
	for _, n := range nodes {
		addresses := c.addressPerServiceFamily(n)
		if i := slices.IndexFunc(addresses, func(a netip.Addr) bool { return owners[a] != "" }); i >= 0 {
			c.selection.excludeNode(n.Name, fmt.Sprintf("its address %s is also that of node %s; set the kubelet's --node-ip", addresses[i], owners[addresses[i]]))
			continue
		}
		for _, a := range addresses {
			owners[a] = n.Name
		}
		if len(addresses) == len(c.cidrs) {
			complete++
		}
	}
	for _, n := range nodes {
		if family := c.missingIPFamily(n); family != "" && complete >= nodesForAllChecks {
			c.selection.excludeNode(n.Name, "no "+family+" address in status.addresses")
		}
	}
}

// MissingAddress returns an error if a node of the run has no address in an IP family of the Services.
func (c *Cluster) MissingAddress() error {
	for _, n := range c.nodes {
		if family := c.missingIPFamily(n); family != "" {
			return fmt.Errorf("node %s has no %s address in status.addresses, so its node ports cannot be tested; set the kubelet's --node-ip", n.Name, family)
		}
	}
	return nil
}

// nobodyIn returns, for each IP family, an address that is routed within the cluster but belongs to no pod: the end of the last usable node's pod
// CIDR. Most network plugins assign addresses from the start of the range, and a node runs too few pods to reach the end. If a pod has that
// address anyway, it tries the previous node. It returns nil if the nodes have no pod CIDRs.
func nobodyIn(list *corev1.NodeList, podIPs ...netip.Addr) (unassigned []netip.Addr) {
	for i := len(list.Items) - 1; i >= 0 && len(unassigned) == 0; i-- {
		if !isUsableNode(&list.Items[i]) {
			continue
		}
		for _, text := range list.Items[i].Spec.PodCIDRs {
			p, err := netip.ParsePrefix(text)
			if err != nil || p.Addr().BitLen()-p.Bits() < 8 { // skip a small pod CIDR, in which every address may be in use
				continue
			}
			bytes := p.Masked().Addr().AsSlice()
			for bit := p.Bits(); bit < p.Addr().BitLen()-1; bit++ {
				bytes[bit/8] |= 0x80 >> (bit % 8)
			}
			a, _ := netip.AddrFromSlice(bytes) // the second-to-last address, because the last is the IPv4 broadcast address
			if slices.Contains(podIPs, a) {
				unassigned = nil
				break
			}
			unassigned = append(unassigned, a)
		}
	}
	return unassigned
}
