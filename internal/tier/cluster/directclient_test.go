package cluster

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
)

func TestThisMachineSendsOnlyToNodesAndAssignedAddresses(t *testing.T) {
	node, assigned := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.80")
	c := &Cluster{options: Options{Kubeconfig: "file"}, nodes: []candidate.Node{{Name: "a", Addresses: []netip.Addr{node}}}}
	c.direct.sourceIPs = []netip.Addr{netip.MustParseAddr("192.0.2.9")}
	c.direct.loadBalancerIPs.Store(assigned, true)
	external, balanced := candidate.Client{Gateway: "a"}, candidate.Client{Balanced: true}
	for name, test := range map[string]struct {
		from candidate.Client
		to   netip.Addr
		want bool
	}{
		"a node":                       {external, node, true},
		"a node from a second address": {candidate.Client{Gateway: "a", Address: 1}, node, false},
		"a pod":                        {external, netip.MustParseAddr("10.244.0.5"), false},
		"a made-up external IP":        {external, contract.Witness(false), false},
		"a load balancer":              {balanced, assigned, true},
		"a made-up load balancer IP":   {balanced, contract.Witness(false), false},
	} {
		if got, err := c.directClientMaySend(t.Context(), &candidate.Probe{From: test.from, To: netip.AddrPortFrom(test.to, 80)}); got != test.want || err != nil {
			t.Errorf("%s: allowed %t, error %v", name, got, err)
		}
	}
}

func TestAClusterSaysWhichPathsItLacks(t *testing.T) {
	for _, test := range []struct {
		nodes       int
		cidr        string
		lacks       []spec.Capability
		externalIPs bool
	}{
		{3, "10.96.0.0/16", []spec.Capability{spec.ExternalClient, spec.RoutedClient}, true},
		{2, "198.18.0.0/15", []spec.Capability{spec.ExternalClient, spec.RoutedClient, spec.ThreeNodes}, false},
		{1, "198.19.4.0/24", []spec.Capability{spec.ExternalClient, spec.LargeServiceCIDR, spec.RoutedClient, spec.ThreeNodes, spec.TwoNodes}, false},
	} {
		c := &Cluster{nodes: make([]candidate.Node, test.nodes), cidrs: []netip.Prefix{netip.MustParsePrefix(test.cidr)}}
		c.describePaths(&corev1.NodeList{})
		if !slices.Equal(c.description.Lacks, test.lacks) || c.offersExternalIPs != test.externalIPs {
			t.Errorf("%d nodes on %s: lacks %v, external IPs %t", test.nodes, test.cidr, c.description.Lacks, c.offersExternalIPs)
		}
	}
}
