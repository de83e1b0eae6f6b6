package cluster

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/framework/candidate"
)

// nodesWithAddresses returns a node (a, b, ...) for each space-separated list of IPs. The prefix + marks an ExternalIP.
func nodesWithAddresses(addresses ...string) (nodes []corev1.Node) {
	for i, list := range addresses {
		n := readyNode(string(rune('a'+i)), nil)
		for text := range strings.FieldsSeq(list) {
			address := corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: strings.TrimPrefix(text, "+")}
			if address.Address != text {
				address.Type = corev1.NodeExternalIP
			}
			n.Status.Addresses = append(n.Status.Addresses, address)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func TestAnExternalIPStandsInForAMissingInternalIP(t *testing.T) {
	if got := fmt.Sprint(nodeAddresses(&nodesWithAddresses("+192.0.2.1 +2001:db8::1 +2001:db8::2 10.0.0.1")[0])); got != "[10.0.0.1 2001:db8::1]" {
		t.Errorf("got %s", got)
	}
}

func TestANodeWithoutAnAddressOfItsOwnIsNamed(t *testing.T) {
	for _, c := range []struct {
		nodes                  []corev1.Node
		used, leftOut, missing string
	}{
		{nodesWithAddresses("10.0.0.1", "+192.0.2.2"), "a b", "[]", "<nil>"},
		{nodesWithAddresses("10.0.0.1", "10.0.0.1", "10.0.0.3"), "a c", "b: its address 10.0.0.1 is also that of node a", "<nil>"},
		{nodesWithAddresses("fd00::1", "10.0.0.2", "10.0.0.3", "10.0.0.4"), "b c d", "a: no IPv4 address", "<nil>"},
		{nodesWithAddresses("10.0.0.1", ""), "a b", "[]", "node b has no IPv4 address"},
	} {
		cluster := disposableCluster(t)
		used := selectedNodeNames(t, cluster, c.nodes)
		cluster.nodes, _ = cluster.selectNodes(&corev1.NodeList{Items: c.nodes})
		leftOut, missing := fmt.Sprint(cluster.NodesLeftOut()), fmt.Sprint(cluster.MissingAddress())
		if used != c.used || !strings.Contains(leftOut, c.leftOut) || !strings.Contains(missing, c.missing) {
			t.Errorf("used %s, want %s; left out %s; missing %s", used, c.used, leftOut, missing)
		}
		if c.missing != "<nil>" {
			d := &dataPlane{controlPlane: controlPlane{cluster: cluster}}
			if _, err := d.Send(t.Context(), []candidate.Probe{{To: netip.AddrPortFrom(netip.Addr{}, 30000)}}); fmt.Sprint(err) != missing {
				t.Errorf("a probe of its node port: %v", err)
			}
		}
	}
}

func TestANodeNeedsNoLabelsAndNoPodLimit(t *testing.T) {
	nodes := nodesWithAddresses("10.0.0.1", "10.0.0.2", "10.0.0.3")
	nodes[1].Status.Allocatable = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("17")}
	nodes[2].Status.NodeInfo.OperatingSystem = "windows"
	c, list := disposableCluster(t), &corev1.NodeList{Items: nodes}
	c.nodes, _ = c.selectNodes(list)
	if err := c.measureCapacity(t.Context(), list); err != nil || len(c.nodes) != 2 || c.freePods == nil || *c.freePods != 17 {
		t.Errorf("nodes %v, room %v, error %v", c.nodes, c.freePods, err)
	}
}

func TestAnAddressThatAPodHasIsNotUnassigned(t *testing.T) {
	nodes := nodesWithAddresses("", "")
	nodes[0].Spec.PodCIDRs, nodes[1].Spec.PodCIDRs = []string{"10.244.0.0/24"}, []string{"10.244.1.0/24"}
	c, list := disposableCluster(t, &corev1.Pod{Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.244.1.254"}}}}), &corev1.NodeList{Items: nodes}
	if err := c.measureCapacity(t.Context(), list); err != nil || fmt.Sprint(nobodyIn(list, c.podIPs...)) != "[10.244.0.254]" {
		t.Errorf("got %v, %v", nobodyIn(list, c.podIPs...), err)
	}
}

func TestAnyNodeNameFitsIntoThatOfAPod(t *testing.T) {
	long := strings.Repeat(strings.Repeat("n", 53)+".", 4) + strings.Repeat("n", 36)
	a, b := hostNetworkPod(long+"a").Name, hostNetworkPod(long+"b").Name
	if problems := validation.IsDNS1123Subdomain(a); len(problems) > 0 || a == b || hostNetworkPod("ip-10-0-0-1.internal").Name != "host-ip-10-0-0-1.internal" {
		t.Errorf("%s and %s: %v", a, b, problems)
	}
}
