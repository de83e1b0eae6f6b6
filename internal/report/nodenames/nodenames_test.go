package nodenames

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestShortNames(t *testing.T) {
	for nodes, want := range map[string]string{
		"node-1 kind-worker 192.168.100.200": "node-1 kind-worker 192.168.100.200",
		"conformance-l4tvmo-1-worker conformance-l4tvmo-1-worker2 conformance-l4tvmo-1-control-plane": "worker worker2 control-plane",
		"ip-192-168-101-23.us-west-2.compute.internal rack4.example.com":                              "ip-192-168-101-23 rack4",
		"gke-prod-default-pool-3f2a1b9c-x7k2 aks-pool1-12345678-vmss000001":                           "node-x7k2 node-vmss000001",
		"aks-system-11111111-vmss000000 aks-user-22222222-vmss000000":                                 "node-11111111-vmss000000 node-22222222-vmss000000",
		"host.east.example.com host.west.example.com":                                                 "host.east.example.com host.west.example.com",
		`worker production-east-worker not"a-valid-node-name`:                                         `worker node-worker not"a-valid-node-name`,
	} {
		if got := Apply(Shorten(strings.Fields(nodes)), nodes); got != want {
			t.Errorf("%s became %s, want %s", nodes, got, want)
		}
	}
}

func TestTwoNodesNeverGetOneName(t *testing.T) {
	name := rapid.StringMatching(`(production-east-|production-west-)?(node|worker)(-[ab]){0,2}(\.(one|two)\.example\.com)?`)
	rapid.Check(t, func(t *rapid.T) {
		nodes := rapid.SliceOfNDistinct(name, 2, 6, rapid.ID).Draw(t, "nodes")
		names, shown := Shorten(nodes), slices.Clone(nodes)
		for i, node := range nodes {
			if short, ok := names[node]; ok {
				shown[i] = short
			}
		}
		if len(slices.Compact(slices.Sorted(slices.Values(shown)))) != len(nodes) {
			t.Fatalf("%q became %q", nodes, shown)
		}
	})
}
