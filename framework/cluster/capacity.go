package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
)

const (
	// podsPerCheck is the room on each node that is set aside for one running check.
	podsPerCheck = 8
	// podsForReuse is the room on each node that keeping backends between checks needs.
	podsForReuse = 80
)

// measureCapacity finds out how many more pods the nodes admit. Test pods are bound to their node, so no scheduler or
// autoscaler helps when it is full. Nearly full nodes are left alone if there are enough others. The same list of pods
// shows the CNI plugin.
func (c *Cluster) measureCapacity(ctx context.Context, nodes *corev1.NodeList) error {
	free, cni := map[string]int{}, cniPlugins{}
	for _, n := range nodes.Items {
		cni.addNode(&n)
		if free[n.Name] = int(n.Status.Allocatable.Pods().Value()); free[n.Name] == 0 && usable(&n) {
			return nil // the nodes publish no limit
		}
	}
	for page := (metav1.ListOptions{Limit: 500}); ; {
		pods, err := c.client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, page)
		if refused(err) {
			break
		}
		if err != nil {
			return fmt.Errorf("count the pods on the nodes: %w", err)
		}
		for _, p := range pods.Items {
			cni.addPod(&p)
			if p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed {
				free[p.Spec.NodeName]--
			}
		}
		if page.Continue = pods.Continue; page.Continue == "" {
			break
		}
	}
	c.cni = cni.String()
	if roomy := slices.DeleteFunc(slices.Clone(c.nodes), func(n candidate.Node) bool { return free[n.Name] < podsPerCheck }); len(roomy) >= nodesNeeded {
		c.fullNodes, c.nodes = len(c.nodes)-len(roomy), roomy
	}
	for _, n := range c.nodes {
		if c.freePods == nil || free[n.Name] < *c.freePods {
			c.freePods = new(free[n.Name])
		}
	}
	return nil
}

// TrafficWorkers is how many checks that send traffic should run at a time, given the pod limits of the nodes.
func (c *Cluster) TrafficWorkers() int {
	const most = 8 // they mostly wait for pods
	return min(cmp.Or(c.options.MaxTrafficWorkers, most), max(1, ptr.Deref(c.freePods, podsForReuse)/podsPerCheck))
}

func (c *Cluster) reusesBackends() bool { return ptr.Deref(c.freePods, podsForReuse) >= podsForReuse }

// removeSurplus deletes the idle backends of a namespace that would take the next check beyond its share of a small machine.
func (c *Cluster) removeSurplus(ctx context.Context, namespace string) {
	const keptPerNode = 2
	if c.options.MaxTrafficWorkers == 0 {
		return
	}
	for _, n := range c.nodes {
		for _, p := range c.backends.pods.Trim(namespace+"/"+n.Name, keptPerNode) {
			_ = p.remove(ctx) // otherwise it goes with its namespace
		}
	}
}

// errNodeFull says that a kubelet rejected a pod for lack of room, and errOverQuota that a ResourceQuota did.
var (
	errNodeFull  = errors.New("the node is full")
	errOverQuota = errors.New("the namespace is at its quota")
)

// start starts the pod. On a full node, or at a quota, it tries again for a while, because deleted pods count until they have stopped.
func (p *pod) start(ctx context.Context) (err error) {
	waited := wait.PollUntilContextTimeout(ctx, time.Second, 20*time.Second, true, func(context.Context) (bool, error) {
		if err = p.createWithAgent(ctx); errors.Is(err, errNodeFull) || errors.Is(err, errOverQuota) {
			return false, p.remove(ctx)
		}
		return true, nil
	})
	if errors.Is(err, errNodeFull) {
		return candidate.UnavailableHere("nodes with more room, or lower requests in --pod-resources", "the check needs more pods than a node has room for")
	}
	if errors.Is(err, errOverQuota) {
		return candidate.UnavailableHere("a larger ResourceQuota, or lower values in --pod-resources", "%v", err)
	}
	return cmp.Or(err, waited)
}
