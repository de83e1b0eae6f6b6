package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
)

// loadBalancerDeletion is how long a provider gets to delete a load balancer before the run stops waiting for it.
const loadBalancerDeletion = 3 * time.Minute

// admit waits until a check may share the cluster and request so many load balancers. release may be called more than once.
func (c *Cluster) admit(ctx context.Context, loadBalancers int) (release func(), err error) {
	if loadBalancers <= 0 {
		return c.turn.share(ctx)
	}
	n := int64(min(loadBalancers, candidate.MaxLoadBalancers))
	if err := c.loadBalancers.Acquire(ctx, n); err != nil {
		return nil, fmt.Errorf("wait for the load balancers of other checks: %w", err)
	}
	c.awaitDeletedLoadBalancers(ctx)
	back, err := c.turn.share(ctx)
	if err != nil {
		c.loadBalancers.Release(n)
		return nil, err
	}
	return sync.OnceFunc(func() {
		back()
		c.loadBalancers.Release(n)
	}), nil
}

// awaitDeletedLoadBalancers waits for the provider to finish with the Services that checks have deleted. One that never does
// is for the checks to report.
func (c *Cluster) awaitDeletedLoadBalancers(ctx context.Context) {
	_ = wait.PollUntilContextTimeout(ctx, time.Second, loadBalancerDeletion, true, func(ctx context.Context) (bool, error) {
		list, err := c.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		return err == nil && !slices.ContainsFunc(list.Items, func(svc corev1.Service) bool {
			return strings.HasPrefix(svc.Namespace, "conformance-") && slices.Contains(svc.Finalizers, candidate.BalancerCleanup) &&
				svc.DeletionTimestamp != nil && time.Since(svc.DeletionTimestamp.Time) < loadBalancerDeletion
		}), err
	})
}
