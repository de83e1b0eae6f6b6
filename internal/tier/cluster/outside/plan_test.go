package outside

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func parsePrefixes(text string) (all []netip.Prefix) {
	for field := range strings.FieldsSeq(text) {
		all = append(all, netip.MustParsePrefix(field))
	}
	return all
}

func planForTwoNodes(own, cidrs string, gateways ...string) (*Plan, error) {
	var nodes []corev1.Node
	for i := 1; i <= 2; i++ {
		nodes = append(nodes, corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("node-", i)},
			Spec:       corev1.NodeSpec{PodCIDRs: []string{fmt.Sprintf("10.244.%d.0/24", i)}},
			Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{
				{Type: corev1.NodeInternalIP, Address: fmt.Sprint("192.0.2.", i)}, {Type: corev1.NodeInternalIP, Address: fmt.Sprint("2001:db8::", i)},
			}},
		})
	}
	return NewPlan(nodes, gateways, parsePrefixes(cidrs), []Interface{{"lo", parsePrefixes("127.0.0.1/8")}, {"eth0", parsePrefixes(own)}})
}

const addressesOnNodeSubnet = "192.0.2.9/24 2001:db8::9/64"

func TestEachGatewayGetsABlockOfEachFamily(t *testing.T) {
	p, err := planForTwoNodes(addressesOnNodeSubnet, "192.0.2.128/25 2001:db8::100/120")
	if err != nil {
		t.Fatal(err)
	}
	const want = "eth0 192.0.2.9 [{node-1 192.0.2.1 192.0.2.128/27} {node-2 192.0.2.2 192.0.2.160/27} {node-1 2001:db8::1 2001:db8::100/123} {node-2 2001:db8::2 2001:db8::120/123}] " +
		"[{10.244.1.0/24 192.0.2.1} {10.244.2.0/24 192.0.2.2}] 64"
	if got := fmt.Sprint(p.Name, " ", p.Address(), p.Blocks, p.Pods, len(p.Clients()["node-2"])); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestPlanRejectsWhatWouldNotWorkOrWouldTakeAnAddress(t *testing.T) {
	for _, c := range []struct{ own, cidrs, node, want string }{
		{"198.51.100.9/24", "192.0.2.128/25", "", "not on the subnet of node node-1"},
		{"192.0.2.2/24", "192.0.2.128/25", "", "this machine is node node-2"},
		{addressesOnNodeSubnet, "", "", "add --client-cidr"},
		{addressesOnNodeSubnet, "192.0.2.128/25", "", "has the address 2001:db8::1, so add --client-cidr"},
		{addressesOnNodeSubnet, "192.0.2.128/25 192.0.2.64/26", "", "at most one CIDR"},
		{addressesOnNodeSubnet, "198.51.100.0/24", "", "within a subnet of eth0"},
		{addressesOnNodeSubnet, "192.0.2.0/30", "", "an address of node"},
		{addressesOnNodeSubnet + " 192.0.2.130/32", "192.0.2.128/25", "", "ip address flush dev eth0 to 192.0.2.128/25"},
		{addressesOnNodeSubnet, "192.0.2.192/26", "", "room for 1 of 2 nodes"}, // the second block has the broadcast address
		{addressesOnNodeSubnet, "192.0.2.128/28", "node-2", "room for 0 of 1 nodes"},
		{addressesOnNodeSubnet, "192.0.2.128/25", "node-3", `no node "node-3"`},
	} {
		if _, err := planForTwoNodes(c.own, c.cidrs, strings.Fields(c.node)...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
