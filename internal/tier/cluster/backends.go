package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/podpool"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// A pod is cheap to keep but slow to start. So a check can borrow a namespace together with the pods that earlier checks started there. The pods
// can be reused because Services select them by labels, which can be changed.

// backends is the pool of reusable namespaces and of the idle backend pods in them.
type backends struct {
	namespaces namespacePool
	pods       podpool.IdlePods[*pod] // keyed by "namespace/node"

	podSlotsOnce sync.Once
	podSlots     *semaphore.Weighted // limits the backend pods per node; see reserveBackends
}

// pooledPodLabel marks the pooled pods, which stay when their namespace is cleaned.
const pooledPodLabel = "service-conformance/lent"

// cleanNamespace deletes the objects that a check has left in a pooled namespace, and returns the given pods to the pool. The check has already
// deleted its Services. The pods lose their labels, so that no Service of a later check selects them by accident.
func (c *Cluster) cleanNamespace(ctx context.Context, name string, pods []*pod) error {
	now := *metav1.NewDeleteOptions(0)
	errs := make([]error, len(pods)+4)
	var done sync.WaitGroup
	for i, p := range pods {
		done.Go(func() { errs[i] = p.relabel(ctx, nil) })
	}
	for i, remove := range []func() error{
		func() error {
			return c.client.CoreV1().Pods(name).DeleteCollection(ctx, now, metav1.ListOptions{LabelSelector: "!" + pooledPodLabel})
		},
		func() error {
			return c.client.CoreV1().Endpoints(name).DeleteCollection(ctx, now, metav1.ListOptions{})
		},
		func() error { return c.ensureNoServices(ctx, name) },
		func() error { return c.deleteAllSlices(ctx, name) },
	} {
		done.Go(func() { errs[len(pods)+i] = remove() })
	}
	done.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, p := range pods {
		if p.restoreReadiness(ctx) != nil {
			_ = p.remove(ctx) // a pod that does not become ready is not reused
			continue
		}
		c.backends.pods.Return(name+"/"+p.Node, p)
	}
	c.removeSurplusBackends(ctx, name)
	return nil
}

// deleteAllSlices deletes the EndpointSlices of a namespace until none is left. Some were written by checks. The others
// belong to deleted Services, and their controller may take a while to delete them.
func (c *Cluster) deleteAllSlices(ctx context.Context, name string) error {
	slices := c.client.DiscoveryV1().EndpointSlices(name)
	for {
		if err := slices.DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}); err != nil {
			return err
		}
		left, err := slices.List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		if len(left.Items) == 0 {
			return nil
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

// lendBackend returns an idle pooled pod, reconfigured to match the requested pod in all but its name. It starts a new pod if none is idle.
func (d *dataPlane) lendBackend(ctx context.Context, want candidate.Pod) (candidate.Pod, error) {
	key := want.Namespace + "/" + want.Node
	for {
		if err := ctx.Err(); err != nil {
			return candidate.Pod{}, err
		}
		p, number, found := d.cluster.backends.pods.Take(key)
		if !found {
			p = &pod{Pod: want, cluster: d.cluster, readinessMode: readyByGate, pooled: true}
			p.Name = fmt.Sprintf("backend-%s-%d", shortNodeName(want.Node), number)
			if want.Unready { // start it ready but unlabeled, so that no Service selects it before reconfigure has made it unready
				p.Unready, p.Labels = false, nil
			}
			if err := d.pods.AddOwn(p.PodName, p); err != nil { // register it before it starts, so that Release finds it
				return candidate.Pod{}, err
			}
			err := p.start(ctx)
			if err == nil && want.Unready {
				err = p.reconfigure(ctx, &want)
			}
			p.notReusable.Store(err != nil)
			return p.Pod, err
		}
		if err := d.pods.AddOwn(p.PodName, p); err != nil {
			d.cluster.backends.pods.Return(key, p)
			return candidate.Pod{}, err
		}
		if p.reconfigure(ctx, &want) == nil {
			return p.Pod, nil
		}
		d.pods.Forget(p.PodName) // the pooled pod no longer works, so try the next one
		_ = p.remove(ctx)
	}
}

// reconfigure gives a ready pod without labels the requested ports, readiness and labels. The labels come last, so that no
// Service sees an intermediate state. Connections of earlier checks are reset.
func (p *pod) reconfigure(ctx context.Context, want *candidate.Pod) error {
	asking, cancel := context.WithTimeout(ctx, agentResponseTimeout)
	defer cancel()
	if err := p.agent.Listen(asking, want.Ports); err != nil {
		return err
	}
	if want.Unready {
		if err := p.setReady(ctx, false); err != nil {
			return err
		}
	}
	p.Ports, p.Unready, p.Labels = want.Ports, want.Unready, want.Labels
	return p.relabel(ctx, want.Labels)
}

// relabel replaces the labels that earlier checks gave a pooled pod.
func (p *pod) relabel(ctx context.Context, labels map[string]string) error {
	all := p.cluster.objectLabels()
	all[pooledPodLabel] = "true"
	maps.Copy(all, labels)
	value, err := json.Marshal([]map[string]any{{"op": "replace", "path": "/metadata/labels", "value": all}})
	if err != nil {
		return err
	}
	return insist.Patch(ctx, p.cluster.client.CoreV1().Pods(p.Namespace), p.Name, types.JSONPatchType, string(value))
}

// deleteNamespaceAndPods deletes the pods in a namespace, and then the namespace, even if deleting the pods fails.
func (c *Cluster) deleteNamespaceAndPods(ctx context.Context, name string) error {
	remove := func(what string, request func() error) error {
		if err := insist.Do(ctx, func(bool) error { return request() }); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete %s: %w", what, err)
		}
		return nil
	}
	return errors.Join(
		remove("the pods of namespace "+name, func() error {
			return c.client.CoreV1().Pods(name).DeleteCollection(ctx, *metav1.NewDeleteOptions(0), metav1.ListOptions{})
		}),
		remove("namespace "+name, func() error { return c.client.CoreV1().Namespaces().Delete(ctx, name, metav1.DeleteOptions{}) }))
}
