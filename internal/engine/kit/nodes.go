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

// DeletesNode must be called before deleting a Node. It ends the check as not tested if real kubelets run, since they would not re-create the Node.
func DeletesNode(net *check.Network) {
	ginkgo.GinkgoHelper()
	if !net.Has(spec.PodObjects) { // with PodObjects, no kubelet runs
		check.LeaveUnjudged("--tier lab", "the kubelet would not recreate a deleted Node object")
	}
}

// NodeAddresses returns the addresses of the nodes that all checks share.
func NodeAddresses(net *check.Network) (all []netip.Addr) {
	for _, n := range net.Nodes() {
		all = append(all, n.Addresses...)
	}
	return all
}

// InOtherZone returns the index of a node that is in a different zone from the first node.
func InOtherZone(net *check.Network) int {
	ginkgo.GinkgoHelper()
	all := net.Nodes()
	other := slices.IndexFunc(all, func(n candidate.Node) bool { return n.Zone != all[0].Zone })
	if all[0].Zone == "" || other < 0 || all[other].Zone == "" {
		check.LeaveUnjudged(check.ByZones, "the nodes are not in two zones (label topology.kubernetes.io/zone)")
	}
	return other
}

// DrainTaint is a patch that taints a node as the cluster autoscaler does before deleting it (KEP-3836).
const DrainTaint = `{"spec":{"taints":[{"key":"ToBeDeletedByClusterAutoscaler","value":"1","effect":"NoSchedule"}]}}`

// OnLoopback returns 127.0.0.1 with this port, where a proxy serves clients on its own node.
func OnLoopback(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
}

// Stoppable returns a node whose proxy the check may stop: a new node or, if none can be added, a shared node. Declare check.AloneUnless for the latter.
func Stoppable(ctx context.Context, net *check.Network) candidate.Node {
	ginkgo.GinkgoHelper()
	if net.Has(spec.ProxyStops) && !net.Has(spec.OwnNodes) {
		return net.Nodes()[2]
	}
	return net.AddNode(ctx, candidate.ProxyConfiguration{})
}

// Everywhere holds the CIDRs that cover all IPv4 and IPv6 addresses.
var Everywhere = []string{"0.0.0.0/0", "::/0"}
