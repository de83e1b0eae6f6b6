package cluster

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// nodesOf returns the nodes that are ready and schedulable, those that run no control plane first.
func nodesOf(list *corev1.NodeList) []candidate.Node {
	var workers, others []candidate.Node
	for _, n := range list.Items {
		if !usable(&n) {
			continue
		}
		node := candidate.Node{Name: n.Name, Zone: n.Labels[corev1.LabelTopologyZone], Addresses: addressesOf(&n)}
		if _, control := n.Labels["node-role.kubernetes.io/control-plane"]; control {
			others = append(others, node)
		} else {
			workers = append(workers, node)
		}
	}
	return append(workers, others...)
}

// addressesOf are those of a node.
func addressesOf(n *corev1.Node) (all []netip.Addr) {
	for _, a := range n.Status.Addresses {
		if ip, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP {
			all = append(all, ip)
		}
	}
	return all
}

// nobodyIn are the last addresses of the pod ranges of the last node, one of each family. Pods are given the first
// ones, and a node has room for fewer. What is sent to them is routed within the cluster. They are none where nodes
// have no pod ranges.
func nobodyIn(list *corev1.NodeList) (nobody []netip.Addr) {
	for i := len(list.Items) - 1; i >= 0 && len(nobody) == 0; i-- {
		if !usable(&list.Items[i]) {
			continue
		}
		for _, text := range list.Items[i].Spec.PodCIDRs {
			p, err := netip.ParsePrefix(text)
			if err != nil || p.Addr().BitLen()-p.Bits() < 8 { // a small range may be used up
				continue
			}
			bytes := p.Masked().Addr().AsSlice()
			for bit := p.Bits(); bit < p.Addr().BitLen()-1; bit++ {
				bytes[bit/8] |= 0x80 >> (bit % 8)
			}
			a, _ := netip.AddrFromSlice(bytes) // the one before the last: that of IPv4 is for broadcasts
			nobody = append(nobody, a)
		}
	}
	return nobody
}

// usable reports whether a node stays, as far as can be seen. The taint of a control plane (NoSchedule) does not keep pods of checks away, which are bound to their node.
func usable(n *corev1.Node) bool {
	ready := slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
	leaves := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect == corev1.TaintEffectNoExecute || t.Key == taintToBeDeleted })
	_, spare := n.Labels[candidate.SpareLabel]
	return ready && !spare && !leaves && !n.Spec.Unschedulable && n.Labels[corev1.LabelOSStable] != "windows"
}

// taintToBeDeleted is what the cluster autoscaler gives a node that it is about to remove.
const taintToBeDeleted = "ToBeDeletedByClusterAutoscaler"
