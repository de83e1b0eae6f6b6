package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// recoveryDelay is how long checks that send traffic wait after an outage or a drain. That gives proxies time to reconnect
// (client-go's longest backoff is 30 seconds), and evicted DNS pods time to be replaced.
const recoveryDelay = 30 * time.Second

// lastEvent holds the most recent disturbance of one kind: an API server outage, a node drain, or a deletion by someone else.
type lastEvent struct {
	atomic.Pointer[disturbanceEvent]
}

type disturbanceEvent struct {
	at   time.Time
	text string
}

// since returns the description of the last event if it happened after t, and otherwise "".
func (l *lastEvent) since(t time.Time) string {
	if e := l.Load(); e != nil && e.at.After(t) {
		return e.text
	}
	return ""
}

func (c *Cluster) recordDisturbance(kind *lastEvent, format string, args ...any) {
	e := &disturbanceEvent{time.Now(), fmt.Sprintf(format, args...)}
	kind.Store(e)
	if c.options.Log != nil {
		fmt.Fprintln(c.options.Log, e.text)
	}
}

// Disturbance implements contract.Disturbable. It describes outside interference with the check, such as an API server outage, or returns "".
func (cp *controlPlane) Disturbance(ctx context.Context, use contract.Use) (evidence string, err error) {
	c := cp.cluster
	if c.server == nil {
		return "", nil
	}
	if use.Outage {
		if err := c.awaitServer(ctx); err != nil {
			return err.Error(), nil //nolint:nilerr // losing the API server is the disturbance to report
		}
		evidence = c.outages.since(cp.began)
	}
	if !use.LastWrite.IsZero() {
		return c.server.describeOutageAfter(use.LastWrite), nil
	}
	for _, name := range use.Namespaces {
		if c.isDeleted(ctx, name) {
			evidence = cmp.Or(evidence, "someone else deleted namespace "+name)
		}
	}
	if evidence == "" && (use.Failed || use.LeftOut) && cp.withoutDNS {
		if dns, _ := c.findDNS(ctx); dns != nil && dns.Namespace == metav1.NamespaceSystem {
			evidence = "someone else recreated the DNS Service, which was set aside"
		}
	}
	if evidence != "" {
		cp.spoiled.Store(true)
	}
	return evidence, nil
}

// Disturbance implements contract.Disturbable. After a failed check, it also looks for drained nodes and deleted shared pods.
func (d *dataPlane) Disturbance(ctx context.Context, use contract.Use) (string, error) {
	evidence, err := d.controlPlane.Disturbance(ctx, use)
	if use.Failed { // do not reuse the namespace: a faulty proxy may keep state by Service name, and later checks use the same names
		d.spoiled.Store(true)
	}
	if c := d.cluster; use.Failed && c.server != nil {
		c.detectLostNodesAndObjects(ctx)
		evidence = cmp.Or(evidence, c.drains.since(d.began), c.deletions.since(d.began))
	}
	return evidence, err
}

func (c *Cluster) isDeleted(ctx context.Context, namespace string) (deleted bool) {
	_ = c.throughOutages(ctx, func() error { // only NotFound proves a deletion, so other errors are ignored
		ns, err := c.client.CoreV1().Namespaces().Get(ctx, namespace, metav1.GetOptions{})
		deleted = apierrors.IsNotFound(err) || err == nil && ns.DeletionTimestamp != nil
		return ignoreNotFound(err)
	})
	return deleted
}

// detectLostNodesAndObjects records drained nodes and deleted shared objects. Later checks avoid those nodes, and the objects are recreated.
func (c *Cluster) detectLostNodesAndObjects(ctx context.Context) {
	c.looking.Lock()
	defer c.looking.Unlock()
	c.detectDrainedNodes(ctx, false)
	if name := c.sources.namespace.renewIfDeleted(ctx, c); name != "" {
		c.sources.nodes.Clear()
		c.recordDisturbance(&c.deletions, "someone else deleted namespace %s", name)
	}
	if name := c.hosts.namespace.renewIfDeleted(ctx, c); name != "" {
		c.recordDisturbance(&c.deletions, "someone else deleted namespace %s", name)
	}
	for _, name := range c.forgetEvictedAgents(ctx) {
		c.recordDisturbance(&c.deletions, "pod %s was evicted or deleted", name)
	}
}

// detectDrainedNodes updates the set of drained nodes. If cordonedOnly is true, it lists only cordoned nodes, which is cheaper, and only adds to the set.
func (c *Cluster) detectDrainedNodes(ctx context.Context, cordonedOnly bool) {
	var options metav1.ListOptions
	if cordonedOnly {
		options = metav1.ListOptions{FieldSelector: "spec.unschedulable=true", ResourceVersion: "0"}
	}
	list, err := c.client.CoreV1().Nodes().List(ctx, options)
	if err != nil {
		return
	}
	for _, node := range c.nodes {
		i, why := slices.IndexFunc(list.Items, func(n corev1.Node) bool { return n.Name == node.Name }), beingDrainedReason
		if i >= 0 {
			why = whyNodeIsLost(&list.Items[i])
		}
		switch {
		case why != "" && (i >= 0 || !cordonedOnly):
			if _, known := c.drained.Swap(node.Name, true); !known {
				c.sources.nodes.Delete(node.Name)
				c.recordDisturbance(&c.drains, "node %s %s; continuing without it", node.Name, why)
			}
		case i >= 0 && isUsableNode(&list.Items[i]):
			c.drained.Delete(node.Name)
		}
	}
}

func (c *Cluster) undrainedNodes() []candidate.Node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n candidate.Node) bool { _, drained := c.drained.Load(n.Name); return drained })
}

// awaitNodes returns the nodes that the next check may use, once the cluster has recovered from the last disturbance.
func (c *Cluster) awaitNodes(ctx context.Context) ([]candidate.Node, error) {
	if c.server == nil {
		return c.nodes, nil
	}
	for waited := false; ; waited = true {
		// On a disposable kind cluster (Fenced), skip the Node list while enough nodes remain: nobody cordons them, and a failed check triggers a list.
		if enough := len(c.undrainedNodes()) >= min(2, len(c.nodes)); !enough || !c.options.Fenced || !c.options.Disposable {
			c.detectDrainedNodes(ctx, enough)
		}
		nodes, now := c.undrainedNodes(), time.Now()
		switch {
		case c.outages.since(now.Add(-recoveryDelay)) != "", c.drains.since(now.Add(-recoveryDelay)) != "":
		case len(nodes) < min(2, len(c.nodes)) && c.drains.since(now.Add(-OutageLimit)) != "":
		case len(nodes) == 0:
			return nil, errors.New("every node of the run has been drained or is not ready")
		default:
			if waited {
				c.detectLostNodesAndObjects(ctx)
			}
			c.nodeCounts.Store(len(nodes), true)
			return nodes, nil
		}
		if err := wait.Sleep(ctx, serverProbeInterval); err != nil {
			return nil, err
		}
	}
}

// NoteDrains lowers the node count in the description to the fewest nodes that any check had available.
func (c *Cluster) NoteDrains(what *candidate.Description) {
	for n := range c.nodeCounts.Range {
		what.LimitNodes(n.(int))
	}
}
