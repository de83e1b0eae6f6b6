package cluster

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestPlanSaysWhatTheRunWillDo(t *testing.T) {
	four, six := netip.MustParsePrefix("10.96.0.0/16"), netip.MustParsePrefix("fd00::/112")
	for name, c := range map[string]struct {
		cluster *Cluster
		traffic bool
		want    []string
	}{
		"all of it": {
			&Cluster{
				cidrs: []netip.Prefix{six, four}, nodes: make([]candidate.Node, 5), options: Options{AgentImage: "agent:1", AllowDisruptive: true},
				description: candidate.Description{ProxyMode: "nftables"},
			},
			true, []string{"fd00::/112 and 10.96.0.0/16: dual stack, IPv6 first", "pods on 5 nodes, some in the host network", "kube-proxy: nftables", "yes: each effect"},
		},
		"another proxy": {
			&Cluster{cidrs: []netip.Prefix{four}, nodes: make([]candidate.Node, 3), options: Options{AgentImage: "agent:1"}, otherProxy: "it has no ready pod on node-1"},
			true, []string{"kube-proxy: not detected (it has no ready pod on node-1)"},
		},
		"without an image": {&Cluster{cidrs: []netip.Prefix{four}}, true, []string{"10.96.0.0/16: single stack, IPv4", "none: no image is set", "no: only ordinary objects"}},
		"no such check":    {&Cluster{cidrs: []netip.Prefix{four}, nodes: make([]candidate.Node, 3), options: Options{AgentImage: "agent:1"}}, false, []string{"none: no selected check"}},
		"in any case":      {&Cluster{cidrs: []netip.Prefix{four}}, false, []string{"labeled service-conformance/run", "`conformance cleanup`"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := c.cluster.Plan(c.traffic)
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in:\n%s", want, got)
				}
			}
			if n := strings.Count(got, "\n"); n > 8 {
				t.Errorf("%d lines, want at most 8:\n%s", n, got)
			}
		})
	}
}
