package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Proxies stops the service proxies of a kube-proxy DaemonSet. A proxy is restarted by deleting its pod, because the
// kubelet would restart a stopped container only after a growing back-off.
type Proxies interface {
	// Stop keeps the proxy of a node from running until its pod is deleted. It may be called when the proxy is already stopped.
	Stop(ctx context.Context, node string) error
}

// customProxies is implemented by Proxies that control a service proxy other than kube-proxy.
type customProxies interface {
	Proxy() candidate.Implementation
	Restart(ctx context.Context, node string) error
}

// kubeProxyPodSelector selects the pods of kube-proxy, as kubeadm makes them.
const kubeProxyPodSelector = "k8s-app=kube-proxy"

// startProxy restarts a node's proxy. For kube-proxy it deletes the pod, which the DaemonSet then replaces.
func (c *Cluster) startProxy(ctx context.Context, node string) error {
	if other, ok := c.options.Proxies.(customProxies); ok {
		return other.Restart(ctx, node)
	}
	pods := c.client.CoreV1().Pods(metav1.NamespaceSystem)
	there, err := pods.List(ctx, metav1.ListOptions{LabelSelector: kubeProxyPodSelector, FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return fmt.Errorf("list the kube-proxy pods: %w", err)
	}
	if len(there.Items) == 0 {
		return fmt.Errorf("node %s has no kube-proxy pod", node)
	}
	second := int64(1)
	for _, p := range there.Items {
		if err := pods.Delete(ctx, p.Name, metav1.DeleteOptions{GracePeriodSeconds: &second}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete kube-proxy pod %s: %w", p.Name, err)
		}
	}
	return nil
}

type stoppedProxies struct {
	mu    sync.Mutex
	nodes []string
}

var _ candidate.NodeOwner = (*dataPlane)(nil)

func errCannotModifyNodes() error {
	return candidate.UnavailableHere("--tier lab, or a new kind cluster with kube-proxy", "checks cannot modify these nodes or reconfigure their proxies")
}

// StopProxy implements candidate.NodeOwner. It works on a node reserved for this check and, if Options.Proxies is set, on any other node.
func (d *dataPlane) StopProxy(ctx context.Context, node string) error {
	if d.reservedNodes.isInUse(node) {
		return d.cluster.options.Spares.Stop(ctx, node)
	}
	if d.cluster.options.Proxies == nil {
		return errCannotModifyNodes()
	}
	d.stoppedProxies.mu.Lock()
	defer d.stoppedProxies.mu.Unlock()
	d.stoppedProxies.nodes = append(d.stoppedProxies.nodes, node)
	return d.cluster.options.Proxies.Stop(ctx, node)
}

// StartProxy implements candidate.NodeOwner. Unless the node is reserved for this check, it ignores p, and the proxy keeps its configuration.
func (d *dataPlane) StartProxy(ctx context.Context, node string, p candidate.ProxyConfiguration) error {
	if d.reservedNodes.isInUse(node) {
		return d.cluster.options.Spares.Start(ctx, node, p)
	}
	if d.cluster.options.Proxies == nil {
		return errCannotModifyNodes()
	}
	d.stoppedProxies.mu.Lock()
	defer d.stoppedProxies.mu.Unlock()
	err := d.cluster.startProxy(ctx, node)
	if err == nil {
		d.stoppedProxies.nodes = slices.DeleteFunc(d.stoppedProxies.nodes, func(n string) bool { return n == node })
	}
	return err
}

// restartTimeout bounds the restart of proxies or controllers that a check has left stopped.
const restartTimeout = 3 * time.Minute

func (d *dataPlane) restartStoppedProxies() {
	d.stoppedProxies.mu.Lock()
	defer d.stoppedProxies.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), restartTimeout)
	defer cancel()
	for _, node := range d.stoppedProxies.nodes {
		_ = d.cluster.startProxy(ctx, node) // best effort: proxies are stopped only on disposable clusters
	}
	d.stoppedProxies.nodes = nil
}
