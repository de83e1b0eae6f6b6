package kit

import (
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
		check.LeaveUnjudged(check.ByZones, "the nodes are not in two zones (label topology.kubernetes.io/zone): %v", all)
	}
	return other
}
