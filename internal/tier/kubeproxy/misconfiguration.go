package kubeproxy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
)

// Traffic holds the settings of kube-proxy that decide which traffic it treats as internal, masquerades, or serves on node ports.
type Traffic struct {
	ClusterCIDR       string   `json:"clusterCIDR"`
	DetectLocalMode   string   `json:"detectLocalMode"`
	NodePortAddresses []string `json:"nodePortAddresses"`
	IPTables          struct {
		MasqueradeAll bool `json:"masqueradeAll"`
	} `json:"iptables"`
	NFTables struct {
		MasqueradeAll bool `json:"masqueradeAll"`
	} `json:"nftables"`
}

// Misconfigurations returns the requirements that these settings violate, given the kube-proxy mode, the Service CIDRs and the nodes. podCIDRs
// maps each node name to its spec.podCIDRs.
func (t *Traffic) Misconfigurations(mode string, serviceCIDRs []netip.Prefix, nodes []candidate.Node, podCIDRs map[string][]string) (all []environment.Misconfiguration) {
	for _, cidr := range serviceCIDRs {
		// IPVS mode is exempt, because it uses local traffic detection only for masquerading.
		if missing := t.whyPodsAreNotDetected(cidr.Addr(), nodes, podCIDRs); missing != "" && mode != environment.IPVS {
			all = append(all, environment.Misconfiguration{Requirement: spec.ProxyExternalLocalFromCluster, From: "pod", Explanation: "kube-proxy treats traffic from pods as external, because " + missing})
		}
		for _, node := range nodes {
			if a := firstAddressOfFamily(node.Addresses, cidr.Addr()); a.IsValid() && !t.servesNodePortsOn(a) {
				all = append(all, environment.Misconfiguration{Requirement: spec.ProxyNodePortReachable, Explanation: fmt.Sprintf(
					"kube-proxy's nodePortAddresses (%s) do not include %s, the address of node %s", strings.Join(t.NodePortAddresses, ", "), a, node.Name)})
				break
			}
		}
	}
	section, masqueradeAll := environment.IPTables, t.IPTables.MasqueradeAll // IPVS mode also uses iptables.masqueradeAll
	if mode == environment.NFTables {
		section, masqueradeAll = environment.NFTables, t.NFTables.MasqueradeAll
	}
	if masqueradeAll {
		all = append(all, environment.Misconfiguration{Requirement: spec.ProxyClientAddressKept, Explanation: "kube-proxy replaces every source IP, because " + section + ".masqueradeAll is true"})
	}
	return all
}

// whyPodsAreNotDetected says why kube-proxy cannot recognize pods in the IP family of the given address, or returns ""
// (getLocalDetectors in cmd/kube-proxy/app/server_linux.go, v1.37.1).
func (t *Traffic) whyPodsAreNotDetected(like netip.Addr, nodes []candidate.Node, podCIDRs map[string][]string) string {
	family := map[bool]string{true: "IPv4", false: "IPv6"}[like.Is4()]
	covers := func(text string) bool {
		cidr, err := netip.ParsePrefix(strings.TrimSpace(text))
		return text != "" && (err != nil || cidr.Addr().Is4() == like.Is4()) // text that is not a CIDR may be a variable reference, so assume that it matches
	}
	switch cmp.Or(t.DetectLocalMode, "ClusterCIDR") {
	case "ClusterCIDR":
		if !slices.ContainsFunc(strings.Split(t.ClusterCIDR, ","), covers) {
			return "its clusterCIDR has no " + family + " range; set it to the range of the pods, or choose another detectLocalMode"
		}
	case "NodeCIDR":
		for _, node := range nodes {
			if !slices.ContainsFunc(podCIDRs[node.Name], covers) {
				return fmt.Sprintf("its detectLocalMode is NodeCIDR, and node %s has no %s range in spec.podCIDRs", node.Name, family)
			}
		}
	}
	return ""
}

// servesNodePortsOn reports whether nodePortAddresses covers the primary IP of a node. An IP family that it does not mention is
// unrestricted (NewNodePortAddresses in pkg/proxy/util/nodeport_addresses.go, v1.37.1).
func (t *Traffic) servesNodePortsOn(primary netip.Addr) bool {
	cidrs := slices.DeleteFunc(NodePortCIDRs(t.NodePortAddresses, primary), func(cidr netip.Prefix) bool { return cidr.Addr().Is4() != primary.Is4() })
	return len(cidrs) == 0 || slices.ContainsFunc(cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(primary) })
}

func firstAddressOfFamily(addresses []netip.Addr, like netip.Addr) netip.Addr {
	if i := slices.IndexFunc(addresses, func(a netip.Addr) bool { return a.Is4() == like.Is4() }); i >= 0 {
		return addresses[i]
	}
	return netip.Addr{}
}
