package kit

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// DeletesNode leaves a check undecided that deletes the Node object of a node of its own, where a kubelet runs there: it does not make another one.
func DeletesNode(net *check.Network) {
	ginkgo.GinkgoHelper()
	if !net.Has(spec.PodObjects) { // where pods are objects alone no kubelet runs
		check.LeaveUnjudged("--tier lab", "the kubelet would not recreate a deleted Node object")
	}
}

// NodeAddresses are those of all shared nodes.
func NodeAddresses(net *check.Network) (all []netip.Addr) {
	for _, n := range net.Nodes() {
		all = append(all, n.Addresses...)
	}
	return all
}

// InOtherZone returns the index of a node that is in another zone than the first.
func InOtherZone(net *check.Network) int {
	ginkgo.GinkgoHelper()
	all := net.Nodes()
	other := slices.IndexFunc(all, func(n candidate.Node) bool { return n.Zone != all[0].Zone })
	if all[0].Zone == "" || other < 0 || all[other].Zone == "" {
		check.LeaveUnjudged(check.ByZones, "the nodes are not in two zones (label topology.kubernetes.io/zone)")
	}
	return other
}

// DrainTaint marks a node that the cluster autoscaler is about to delete (KEP-3836).
const DrainTaint = `{"spec":{"taints":[{"key":"ToBeDeletedByClusterAutoscaler","value":"1","effect":"NoSchedule"}]}}`

// OnLoopback is what the proxy of a node itself serves to its own node.
func OnLoopback(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
}

// Stoppable is a node whose proxy the check may stop and start: one of its own, or a shared one where the check runs alone (check.AloneUnless).
func Stoppable(ctx context.Context, net *check.Network) candidate.Node {
	ginkgo.GinkgoHelper()
	if net.Has(spec.ProxyStops) && !net.Has(spec.OwnNodes) {
		return net.Nodes()[2]
	}
	return net.AddNode(ctx, candidate.ProxyConfiguration{})
}

// Everywhere are the ranges that hold all addresses.
var Everywhere = []string{"0.0.0.0/0", "::/0"}
