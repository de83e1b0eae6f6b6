package cluster

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
)

// componentSelectors select the pods of well-known service proxies and of the controllers. DNS pods are found through their Service.
var componentSelectors = []string{
	"k8s-app in (kube-proxy,cilium,calico-node,kube-router,node-local-dns)",
	"component in (kube-proxy,kube-controller-manager,antrea-agent)",
	"app=ovnkube-node",
}

// Components watches the pods that implement Services. It implements runner.Supervisor.
type Components struct {
	cluster   *Cluster
	podStores []cache.Store

	mu          sync.Mutex
	firstCrash  error
	crashedPods map[types.UID]*corev1.Pod
}

// WatchComponents watches the proxy, DNS and controller pods until ctx ends. It fails if pods may not be listed.
func (c *Cluster) WatchComponents(ctx context.Context) (*Components, error) {
	w := &Components{cluster: c, crashedPods: map[types.UID]*corev1.Pod{}}
	namespaces := map[string]string{} // maps each selector to the namespace to search
	for _, selector := range componentSelectors {
		namespaces[selector] = metav1.NamespaceAll
	}
	if dns, err := c.findDNS(ctx); err == nil && dns != nil && len(dns.Spec.Selector) > 0 {
		namespaces[labels.FormatLabels(dns.Spec.Selector)] = dns.Namespace
	}
	for selector, namespace := range namespaces {
		pods := c.client.CoreV1().Pods(namespace)
		before, err := pods.List(ctx, metav1.ListOptions{LabelSelector: selector, ResourceVersion: "0"})
		if err != nil {
			return nil, fmt.Errorf("list the proxy and DNS pods: %w", err)
		}
		if len(before.Items) == 0 {
			continue
		}
		unhealthy := map[types.UID]bool{} // pods that were unready before the run, so the run is not blamed for their restarts
		for _, p := range before.Items {
			unhealthy[p.UID] = !isReady(&p)
		}
		store, informer := cache.NewInformerWithOptions(cache.InformerOptions{
			ObjectType: &corev1.Pod{}, ListerWatcher: listWatch(pods, func(o *metav1.ListOptions) { o.LabelSelector = selector }),
			Handler: cache.ResourceEventHandlerFuncs{UpdateFunc: func(old, updated any) {
				if p := updated.(*corev1.Pod); !unhealthy[p.UID] {
					w.recordCrash(old.(*corev1.Pod), p)
				}
			}},
		})
		go informer.RunWithContext(ctx)
		w.podStores = append(w.podStores, store)
		syncing, cancel := context.WithTimeout(ctx, reachTimeout)
		synced := cache.WaitForCacheSync(syncing.Done(), informer.HasSynced)
		cancel()
		if !synced {
			return nil, fmt.Errorf("watch the pods with %s: no response within %s", selector, reachTimeout)
		}
	}
	return w, nil
}

func listWatch(pods apiclient.Pods, narrow func(*metav1.ListOptions)) *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			narrow(&o)
			return pods.List(ctx, o)
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			narrow(&o)
			return pods.Watch(ctx, o)
		},
	}
}

// recordCrash compares the old and new state of a pod, and records a crash if a container has exited unexpectedly.
func (w *Components) recordCrash(old, p *corev1.Pod) {
	if p.DeletionTimestamp != nil || old.UID != p.UID {
		return
	}
	for i, s := range p.Status.ContainerStatuses[:min(len(p.Status.ContainerStatuses), len(old.Status.ContainerStatuses))] {
		was := old.Status.ContainerStatuses[i]
		exit := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
		if exit == nil || was.State.Running == nil || s.State.Running != nil && s.RestartCount == was.RestartCount {
			continue
		}
		// Ignore expected exits: a controller loses its leader lease during an API server outage, and a drained node may reboot.
		_, drained := w.cluster.drained.Load(p.Spec.NodeName)
		if drained || w.cluster.outages.since(exit.FinishedAt.Add(-recoveryDelay)) != "" || w.cluster.options.Disposable && isExitCausedByCheck(s.Name, exit.ExitCode) {
			continue
		}
		w.mu.Lock()
		w.crashedPods[p.UID] = p
		w.firstCrash = cmp.Or(w.firstCrash, fmt.Errorf("container %s of pod %s/%s on node %s exited with code %d", s.Name, p.Namespace, p.Name, p.Spec.NodeName, exit.ExitCode))
		w.mu.Unlock()
	}
}

// isExitCausedByCheck reports whether a check may have caused a container's exit, by sending a signal or making it lose its leader election.
func isExitCausedByCheck(container string, code int32) bool {
	const sigkill, sigterm = 128 + 9, 128 + 15
	return code == 0 || code == sigkill || code == sigterm || code == 1 && container == "kube-controller-manager"
}

// Crashed implements runner.Supervisor.
func (w *Components) Crashed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.firstCrash
}

// Watch blocks until a component exits and describes how, or returns nil when ctx ends.
func (w *Components) Watch(ctx context.Context) error {
	_ = wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(context.Context) (bool, error) { return w.Crashed() != nil, nil })
	return w.Crashed()
}

// Latency implements runner.Supervisor. It bounds the time from an API write to the report of a proxy crash that the write causes: a proxy
// syncs within a second, and the kubelet polls its containers once a second.
func (*Components) Latency() time.Duration { return 3 * time.Second }

// recoverTimeout bounds the wait for crashed pods to recover. It exceeds the kubelet's longest back-off between restarts, five minutes.
const recoverTimeout = 6 * time.Minute

// Recover implements runner.Supervisor for disposable clusters only: it deletes crashed pods to avoid the kubelet's back-off.
func (w *Components) Recover(ctx context.Context, runID string) error {
	c := w.cluster
	if err := apiservers.DeleteServiceObjects(ctx, c.client, runID, c.runID); err != nil {
		return err
	}
	healthySince := time.Now()
	return wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, recoverTimeout, true, func(ctx context.Context) (bool, error) {
		w.mu.Lock()
		crashedPods := w.crashedPods
		w.firstCrash, w.crashedPods = nil, map[types.UID]*corev1.Pod{}
		w.mu.Unlock()
		for _, p := range crashedPods {
			healthySince = time.Now()
			if owner := metav1.GetControllerOf(p); owner == nil || owner.Kind == "Node" { // a static or bare pod would not be recreated, so wait for the kubelet
				continue
			}
			if err := c.client.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, *metav1.NewDeleteOptions(1)); err != nil && !apierrors.IsNotFound(err) {
				return false, err
			}
		}
		for _, store := range w.podStores {
			for _, object := range store.List() {
				if p := object.(*corev1.Pod); !isReady(p) || p.DeletionTimestamp != nil {
					healthySince = time.Now()
				}
			}
		}
		return time.Since(healthySince) > w.Latency(), nil
	})
}
