package kubeproxy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

func TestSettingsThatBreakARequirement(t *testing.T) {
	services := []netip.Prefix{netip.MustParsePrefix("10.96.0.0/16"), netip.MustParsePrefix("fd00:96::/112")}
	nodes := []candidate.Node{{Name: "a", Addresses: []netip.Addr{netip.MustParseAddr("fd00::2"), netip.MustParseAddr("192.0.2.2")}}}
	const both = "clusterCIDR: 10.244.0.0/16,fd00:244::/56\n"
	for _, c := range []struct {
		text        string
		requirement spec.ID
		names       string
	}{
		{both, "", ""},
		{"detectLocalMode: InterfaceNamePrefix", "", ""},
		{"clusterCIDR: $(POD_CIDRS)", "", ""},
		{"mode: ipvs", "", ""},
		{both + "nodePortAddresses: [primary]", "", ""},
		{both + "nodePortAddresses: [192.0.2.0/24]", "", ""},
		{both + "mode: nftables\niptables: {masqueradeAll: true}", "", ""},
		{`clusterCIDR: ""`, spec.ProxyExternalLocalFromCluster, "clusterCIDR has no IPv4 range"},
		{"clusterCIDR: 10.244.0.0/16", spec.ProxyExternalLocalFromCluster, "clusterCIDR has no IPv6 range"},
		{both + "detectLocalMode: NodeCIDR", spec.ProxyExternalLocalFromCluster, "node a has no IPv6 range in spec.podCIDRs"},
		{both + "nodePortAddresses: [10.0.0.0/8]", spec.ProxyNodePortReachable, "nodePortAddresses (10.0.0.0/8) do not include 192.0.2.2"},
		{both + "mode: nftables\nnftables: {masqueradeAll: true}", spec.ProxyClientAddressKept, "nftables.masqueradeAll"},
	} {
		p, err := ParseConfiguration(c.text)
		if err != nil {
			t.Fatal(err)
		}
		got := p.Traffic.Misconfigurations(p.Mode, services, nodes, map[string][]string{"a": {"10.244.1.0/24"}})
		if (len(got) == 0) != (c.requirement == "") || len(got) > 0 && got[0].Requirement != c.requirement || !strings.Contains(fmt.Sprint(got), c.names) {
			t.Errorf("%q: got %v", c.text, got)
		}
	}
}
