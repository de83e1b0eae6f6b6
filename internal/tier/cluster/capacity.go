package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

const (
	// sharedPodsPerNode counts the pods that stay on a node for the whole run: one that serves the agent binary, one in the host network, and the clients.
	sharedPodsPerNode = 2 + contract.MostClients
	// podsNeededPerNode is how many more pods each node must admit for every check to run.
	podsNeededPerNode = sharedPodsPerNode + contract.MostBackends
	// unlimitedPodCapacity stands in for the capacity of nodes that publish no pod limit.
	unlimitedPodCapacity = 1 << 10
)

// measureCapacity finds out how many more pods the nodes admit, and drops nearly full nodes if there are enough others. Test pods are bound
// to their node, so no scheduler or autoscaler helps when it is full. It also records the CNI plugin and the pod IPs.
func (c *Cluster) measureCapacity(ctx context.Context, nodes *corev1.NodeList) error {
	free, limited, cni := map[string]int{}, map[string]bool{}, cniPlugins{}
	for _, n := range nodes.Items {
		cni.addNode(&n)
		limit, published := n.Status.Allocatable[corev1.ResourcePods]
		free[n.Name], limited[n.Name] = int(limit.Value()), published
	}
	c.podIPs = nil
	for page := (metav1.ListOptions{Limit: 500}); ; {
		pods, err := c.client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, page)
		if isAPIRejection(err) {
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
			for _, ip := range p.Status.PodIPs {
				if a, err := netip.ParseAddr(ip.IP); err == nil {
					c.podIPs = append(c.podIPs, a)
				}
			}
		}
		page.Continue = pods.Continue
		if page.Continue == "" {
			break
		}
	}
	c.cni = cni.String()
	full := func(n candidate.Node) bool { return limited[n.Name] && free[n.Name] < podsNeededPerNode }
	if roomy := slices.DeleteFunc(slices.Clone(c.nodes), full); len(roomy) >= nodesForAllChecks {
		c.fullNodes, c.nodes = len(c.nodes)-len(roomy), roomy
	}
	for _, n := range c.nodes {
		if limited[n.Name] && (c.freePods == nil || free[n.Name] < *c.freePods) {
			c.freePods = new(free[n.Name])
		}
	}
	return nil
}

// maxBackendsPerNode is how many backends the checks of this run may have on each node at a time.
func (c *Cluster) maxBackendsPerNode() int {
	room := ptr.Deref(c.freePods, unlimitedPodCapacity)/max(1, c.options.Shard.Of) - sharedPodsPerNode
	if !c.options.Disposable {
		room-- // reserve one pod for the canary Service's backend
	}
	return max(contract.UsualBackends, room)
}

// reserveBackends waits until the nodes have capacity for n more backend pods. If n exceeds the total capacity, it reserves all of it.
func (c *Cluster) reserveBackends(ctx context.Context, n int) (release func(), err error) {
	c.backends.podSlotsOnce.Do(func() { c.backends.podSlots = semaphore.NewWeighted(int64(c.maxBackendsPerNode())) })
	weight := int64(min(cmp.Or(n, contract.UsualBackends), c.maxBackendsPerNode()))
	if err := c.backends.podSlots.Acquire(ctx, weight); err != nil {
		return nil, fmt.Errorf("wait for room for test pods: %w", err)
	}
	return sync.OnceFunc(func() { c.backends.podSlots.Release(weight) }), nil
}

// TrafficWorkers returns how many checks should run in parallel if some of them send traffic. It is lower if the nodes are nearly full.
func (c *Cluster) TrafficWorkers() int {
	const maxWorkers = 8 // independent of the CPU count, because the workers mostly wait for pods
	return min(maxWorkers, c.maxBackendsPerNode())
}

// Shortages says which limits of the cluster keep some checks from running, and how to lift each. Call it after TryObjects.
func (c *Cluster) Shortages(ctx context.Context) (all []string) {
	if free := ptr.Deref(c.freePods, unlimitedPodCapacity); free < podsNeededPerNode {
		all = append(all, fmt.Sprintf("a node has room for %d more pods, and some checks need %d; remove pods, or choose other nodes with --node-selector", free, podsNeededPerNode))
	}
	needed := map[corev1.ResourceName]int{corev1.ResourceServices: contract.ServicesPerNamespace, "count/services": contract.ServicesPerNamespace, corev1.ResourcePods: 2 * contract.MostBackends}
	if c.options.Disposable {
		needed[corev1.ResourceServicesNodePorts] = c.nodePorts.Size()
	}
	var quotas corev1.ResourceQuotaList
	_ = c.client.CoreV1().RESTClient().Get().Namespace(c.trialNamespace.name).Resource("resourcequotas").Do(ctx).Into(&quotas) // best effort: the checks report any quota that they hit
	for _, q := range quotas.Items {
		for _, name := range slices.Sorted(maps.Keys(q.Spec.Hard)) {
			if limit := q.Spec.Hard[name]; limit.Value() < int64(needed[name]) {
				all = append(all, fmt.Sprintf("ResourceQuota %s limits %s to %s in each namespace, and some checks need %d; raise it for namespaces with the label %s", q.Name, name, &limit, needed[name], testobjects.RunLabel))
			}
		}
	}
	return all
}

// removeSurplusBackends keeps as many idle pods per node as a typical check needs (UsualBackends), and deletes the rest to save CPU time.
func (c *Cluster) removeSurplusBackends(ctx context.Context, namespace string) {
	for _, n := range c.nodes {
		for _, p := range c.backends.pods.Trim(namespace+"/"+n.Name, contract.UsualBackends) {
			_ = p.remove(ctx) // if this fails, deleting the namespace removes the object
		}
	}
}

// deleteIdleBackendsOn deletes idle backend pods on the node, from the first pooled namespace that has such pods.
func (c *Cluster) deleteIdleBackendsOn(ctx context.Context, node string) {
	for _, namespace := range c.backends.namespaces.names() {
		idle := c.backends.pods.Trim(namespace+"/"+node, 0)
		for _, p := range idle {
			_ = p.remove(ctx) // if this fails, deleting the namespace removes the object
		}
		if len(idle) > 0 {
			return
		}
	}
}

// errNodeFull says that a kubelet rejected a pod for lack of room, and errOverQuota that a ResourceQuota rejected the pod.
var (
	errNodeFull  = errors.New("the node is full")
	errOverQuota = errors.New("the namespace is at its quota")
)

// start starts the pod. On a full node, or at a quota, it tries again for a while, because deleted pods count until they have stopped.
func (p *pod) start(ctx context.Context) (err error) {
	waited := wait.PollUntilContextTimeout(ctx, time.Second, time.Minute, true, func(context.Context) (bool, error) {
		if err = p.createWithAgent(ctx); errors.Is(err, errNodeFull) || errors.Is(err, errOverQuota) {
			p.cluster.deleteIdleBackendsOn(ctx, p.Node)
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
