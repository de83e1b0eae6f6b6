package cluster

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// maxSourcePods limits the pods that serve the agent binary. Each node needs one if there is no agent image, so it also limits the nodes.
const maxSourcePods = 10

// nodeSelection holds the node details that candidate.Node lacks. Its maps are keyed by node name.
type nodeSelection struct {
	architectures    map[string]string
	podCIDRs         map[string][]string
	exclusionReasons map[string]string // why a ready node is not used
}

func (s *nodeSelection) architecture(node string) string {
	return cmp.Or(s.architectures[node], "amd64")
}

func (s *nodeSelection) excludeNode(node, reason string) {
	if s.exclusionReasons == nil {
		s.exclusionReasons = map[string]string{}
	}
	s.exclusionReasons[node] = cmp.Or(s.exclusionReasons[node], reason)
}

// selectNodes returns the nodes that test pods may use. The pods are bound to their nodes, so this does the work of the
// scheduler. A node that was left out once is never selected again.
func (c *Cluster) selectNodes(list *corev1.NodeList) ([]candidate.Node, error) {
	selector, err := labels.Parse(c.options.Pods.NodeSelector)
	if err != nil {
		return nil, fmt.Errorf("--node-selector: %w", err)
	}
	s := &c.selection
	s.architectures, s.podCIDRs = map[string]string{}, map[string][]string{}
	for i := range list.Items {
		n := &list.Items[i]
		s.architectures[n.Name] = cmp.Or(n.Status.NodeInfo.Architecture, n.Labels[corev1.LabelArchStable])
		s.podCIDRs[n.Name] = n.Spec.PodCIDRs
		switch taint := firstUntoleratedTaint(n, c.options.Pods.Tolerations); {
		case !isUsableNode(n):
		case !selector.Matches(labels.Set(n.Labels)):
			s.excludeNode(n.Name, "not matched by --node-selector")
		case isVirtualNode(n):
			s.excludeNode(n.Name, "a virtual node")
		case taint != nil:
			s.excludeNode(n.Name, "tainted; to use it, pass --toleration "+taint.ToString())
		}
	}
	isLeftOut := func(n candidate.Node) bool { return s.exclusionReasons[n.Name] != "" }
	nodes := slices.DeleteFunc(usableNodes(list), isLeftOut)
	c.excludeNodesByAddress(nodes)
	nodes = slices.DeleteFunc(nodes, isLeftOut)
	if c.uploadsAgentBinary() && len(nodes) > maxSourcePods {
		for _, n := range interleaveZones(nodes)[maxSourcePods:] {
			s.excludeNode(n.Name, fmt.Sprintf("without --agent-image, a run uses at most %d nodes", maxSourcePods))
		}
	}
	return slices.DeleteFunc(nodes, isLeftOut), nil
}

// shortNodeName shortens a node name to 63 characters for use within a pod name, because a node name alone can reach the limit of 253.
func shortNodeName(node string) string {
	const limit, hashBytes = 63, 4
	if len(node) <= limit {
		return node
	}
	hash := sha256.Sum256([]byte(node))
	return fmt.Sprintf("%s-%x", strings.TrimRight(node[:limit-2*hashBytes-1], ".-"), hash[:hashBytes])
}

// interleaveZones orders the nodes round-robin by zone, two from each zone at a time, as the topology checks need.
func interleaveZones(nodes []candidate.Node) []candidate.Node {
	turn, seen := map[string]int{}, map[string]int{}
	for _, n := range nodes {
		turn[n.Name] = seen[n.Zone] / 2
		seen[n.Zone]++
	}
	return slices.SortedStableFunc(slices.Values(nodes), func(a, b candidate.Node) int { return turn[a.Name] - turn[b.Name] })
}

// NodesLeftOut says which ready nodes get no test pods, in one line for each reason.
func (c *Cluster) NodesLeftOut() (lines []string) {
	byReason := map[string][]string{}
	for node, reason := range c.selection.exclusionReasons {
		byReason[reason] = append(byReason[reason], node)
	}
	for reason, nodes := range byReason {
		names := slices.Min(nodes)
		if others := len(nodes) - 1; others > 0 {
			names += fmt.Sprintf(" and %d more", others)
		}
		lines = append(lines, names+": "+reason)
	}
	slices.Sort(lines)
	return lines
}

func firstUntoleratedTaint(n *corev1.Node, tolerations []corev1.Toleration) *corev1.Taint {
	for _, taint := range n.Spec.Taints {
		tolerates := func(t corev1.Toleration) bool { return t.ToleratesTaint(logr.Discard(), &taint, false) }
		if taint.Effect != corev1.TaintEffectPreferNoSchedule && !slices.ContainsFunc(tolerations, tolerates) {
			return &taint
		}
	}
	return nil
}

// isVirtualNode reports whether a Node stands for something other than a machine with a kubelet and a service proxy.
func isVirtualNode(n *corev1.Node) bool {
	return n.Labels["type"] == "virtual-kubelet" || n.Labels["eks.amazonaws.com/compute-type"] == "fargate" || n.Annotations["kwok.x-k8s.io/node"] == "fake" ||
		n.Labels[vclusterFakeNode] == "true"
}

// The labels of vcluster's fake nodes, and of the nodes that it copies from its host cluster.
const vclusterFakeNode, vclusterSyncedNode = "vcluster.loft.sh/fake-node", "vcluster.loft.sh/managed-by"

// ErrSharedRanges means that a cluster cannot be treated as disposable, because it allocates from another cluster's ranges.
var ErrSharedRanges = errors.New("this is a vcluster, whose cluster IPs and node ports are those of its host cluster, and --disposable would exhaust them; omit that flag, or test the host")

// ownsRanges returns ErrSharedRanges if the cluster is a vcluster, which allocates from its host cluster's ranges.
func (c *Cluster) ownsRanges(ctx context.Context) error {
	list, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return ignoreNotFoundOrForbidden(err)
	}
	if slices.ContainsFunc(list.Items, func(n corev1.Node) bool { return n.Labels[vclusterFakeNode]+n.Labels[vclusterSyncedNode] != "" }) {
		return ErrSharedRanges
	}
	return nil
}

// usableNodes returns the nodes that are ready and schedulable, with the worker nodes first.
func usableNodes(list *corev1.NodeList) []candidate.Node {
	var workers, others []candidate.Node
	for _, n := range list.Items {
		if !isUsableNode(&n) {
			continue
		}
		node := candidate.Node{Name: n.Name, Zone: n.Labels[corev1.LabelTopologyZone], Addresses: nodeAddresses(&n)}
		if _, control := n.Labels["node-role.kubernetes.io/control-plane"]; control {
			others = append(others, node)
		} else {
			workers = append(workers, node)
		}
	}
	return append(workers, others...)
}

// isUsableNode reports whether a node is ready, is not leaving, and is neither a spare node nor a Windows node.
func isUsableNode(n *corev1.Node) bool {
	_, spare := n.Labels[testobjects.SpareLabel]
	return nodeIsReady(n) && !spare && !isBeingDrained(n) && cmp.Or(n.Status.NodeInfo.OperatingSystem, n.Labels[corev1.LabelOSStable]) != "windows"
}

func nodeIsReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// whyNodeIsLost returns why the run must stop using a node, or "". Readiness is tested too, because Kubernetes does not cordon a failed node. No
// grace period is needed: Kubernetes has already waited for heartbeats, and a node that becomes ready again is used again.
func whyNodeIsLost(n *corev1.Node) string {
	switch {
	case isBeingDrained(n):
		return beingDrainedReason
	case !nodeIsReady(n):
		return "is not ready"
	}
	return ""
}

const beingDrainedReason = "is being drained"

func isBeingDrained(n *corev1.Node) bool {
	return n.Spec.Unschedulable || n.DeletionTimestamp != nil || slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == taintToBeDeleted })
}

// taintToBeDeleted is the taint that the cluster autoscaler puts on a node that it is about to remove.
const taintToBeDeleted = "ToBeDeletedByClusterAutoscaler"
