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
)

// A pod is cheap to keep and dear to start. A lease that asks for it is lent a namespace with the pods that earlier
// leases have started there. Services select pods by labels, and labels can be changed.

// backends are the namespaces that are lent to one lease after the other, and the pods in them that nobody has.
type backends struct {
	namespaces namespacePool
	pods       candidate.IdlePods[*pod] // by namespace and node

	sized sync.Once
	room  *semaphore.Weighted // see reserveBackends
}

// lentLabel marks the pods that stay in a namespace that is lent.
const lentLabel = "service-conformance/lent"

// cleanNamespace removes what a lease has left, and returns its pods to those that are lent. The check has deleted its Services.
// The pods lose their labels, so that nothing of a later lease selects them by chance.
func (c *Cluster) cleanNamespace(ctx context.Context, name string, pods []*pod) error {
	zero := int64(0)
	now := metav1.DeleteOptions{GracePeriodSeconds: &zero}
	errs := make([]error, len(pods)+4)
	var done sync.WaitGroup
	for i, p := range pods {
		done.Go(func() { errs[i] = p.relabel(ctx, nil) })
	}
	for i, remove := range []func() error{
		func() error {
			return c.client.CoreV1().Pods(name).DeleteCollection(ctx, now, metav1.ListOptions{LabelSelector: "!" + lentLabel})
		},
		func() error {
			return c.client.CoreV1().Endpoints(name).DeleteCollection(ctx, now, metav1.ListOptions{})
		},
		func() error { return c.withoutServices(ctx, name) },
		func() error { return c.noSlices(ctx, name) },
	} {
		done.Go(func() { errs[len(pods)+i] = remove() })
	}
	done.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, p := range pods {
		if p.readyAgain(ctx) != nil {
			_ = p.remove(ctx) // what does not get ready is lent to nobody
			continue
		}
		c.backends.pods.Return(name+"/"+p.Node, p)
	}
	c.removeSurplus(ctx, name)
	return nil
}

// noSlices deletes the EndpointSlices of a namespace until there are none. Their controller deletes those of deleted
// Services in its own time; the others are those of checks.
func (c *Cluster) noSlices(ctx context.Context, name string) error {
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
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// lendBackend returns a pod of the lease's namespace that is as a check wants it, under a name of its own.
func (d *dataPlane) lendBackend(ctx context.Context, as candidate.Pod) (candidate.Pod, error) {
	key := as.Namespace + "/" + as.Node
	for {
		if err := ctx.Err(); err != nil {
			return candidate.Pod{}, err
		}
		p, number, found := d.cluster.backends.pods.Take(key)
		if !found {
			p = &pod{Pod: as, cluster: d.cluster, readyBy: readyByGate, lent: true}
			p.Name = fmt.Sprintf("backend-%s-%d", as.Node, number)
			if as.Unready { // it starts like any other, and gets its labels once it is unready
				p.Unready, p.Labels = false, nil
			}
			if err := d.pods.AddOwn(p.PodName, p); err != nil { // also while it starts, so that Release finds it
				return candidate.Pod{}, err
			}
			err := p.start(ctx)
			if err == nil && as.Unready {
				err = p.become(ctx, &as)
			}
			p.ended.Store(err != nil)
			return p.Pod, err
		}
		if err := d.pods.AddOwn(p.PodName, p); err != nil {
			d.cluster.backends.pods.Return(key, p)
			return candidate.Pod{}, err
		}
		if p.become(ctx, &as) == nil {
			return p.Pod, nil
		}
		d.pods.Forget(p.PodName) // somebody has ended it
		_ = p.remove(ctx)
	}
}

// become gives a ready pod without labels the ports, readiness and labels of another. The labels come last, so that no
// Service sees anything else. Connections of earlier leases are reset.
func (p *pod) become(ctx context.Context, as *candidate.Pod) error {
	asking, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if err := p.agent.Listen(asking, as.Ports); err != nil {
		return err
	}
	if as.Unready {
		if err := p.setReady(ctx, false); err != nil {
			return err
		}
	}
	p.Ports, p.Unready, p.Labels = as.Ports, as.Unready, as.Labels
	return p.relabel(ctx, as.Labels)
}

// relabel gives a pod that is lent the labels that a check wants, and takes those of earlier ones away.
func (p *pod) relabel(ctx context.Context, labels map[string]string) error {
	all := p.cluster.objectLabels()
	all[lentLabel] = "true"
	maps.Copy(all, labels)
	value, err := json.Marshal([]map[string]any{{"op": "replace", "path": "/metadata/labels", "value": all}})
	if err != nil {
		return err
	}
	return candidate.Patch(ctx, p.cluster.client.CoreV1().Pods(p.Namespace), p.Name, types.JSONPatchType, string(value))
}

// removeShared deletes a namespace of pods that leases share. What is wrong with the pods does not let the namespace stay.
func (c *Cluster) removeShared(ctx context.Context, name string) error {
	zero := int64(0)
	remove := func(what string, ask func() error) error {
		if err := candidate.Insist(ctx, func(bool) error { return ask() }); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete %s: %w", what, err)
		}
		return nil
	}
	return errors.Join(
		remove("the pods of namespace "+name, func() error {
			return c.client.CoreV1().Pods(name).DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: &zero}, metav1.ListOptions{})
		}),
		remove("namespace "+name, func() error { return c.client.CoreV1().Namespaces().Delete(ctx, name, metav1.DeleteOptions{}) }))
}
