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
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// loadBalancerDeletionTimeout is how long a provider gets to delete a load balancer before the run stops waiting for it.
const loadBalancerDeletionTimeout = 5 * time.Minute

// acquireSharedAccess waits until a check may run alongside others and create the given number of load balancers. release is idempotent.
func (c *Cluster) acquireSharedAccess(ctx context.Context, loadBalancers int) (release func(), err error) {
	if loadBalancers <= 0 {
		return c.turn.lockShared(ctx)
	}
	n := int64(min(loadBalancers, candidate.MaxLoadBalancers))
	if err := c.loadBalancers.Acquire(ctx, n); err != nil {
		return nil, fmt.Errorf("wait for the load balancers of other checks: %w", err)
	}
	c.awaitLoadBalancerDeletion(ctx)
	releaseTurn, err := c.turn.lockShared(ctx)
	if err != nil {
		c.loadBalancers.Release(n)
		return nil, err
	}
	return sync.OnceFunc(func() {
		releaseTurn()
		c.loadBalancers.Release(n)
	}), nil
}

// awaitLoadBalancerDeletion waits until the load balancers of deleted test Services are gone. It ignores a timeout, because checks test that cleanup.
func (c *Cluster) awaitLoadBalancerDeletion(ctx context.Context) {
	_ = wait.PollUntilContextTimeout(ctx, time.Second, loadBalancerDeletionTimeout, true, func(ctx context.Context) (bool, error) {
		return !loadBalancerDeletionPending(ctx, c.client), nil
	})
}

// loadBalancerDeletionPending reports whether another controller's finalizer holds a test Service that was deleted within the timeout.
func loadBalancerDeletionPending(ctx context.Context, client apiclient.Interface) bool {
	return slices.ContainsFunc(servicesWithForeignFinalizers(ctx, client, metav1.NamespaceAll), func(svc corev1.Service) bool {
		return svc.DeletionTimestamp != nil && time.Since(svc.DeletionTimestamp.Time) < loadBalancerDeletionTimeout
	})
}

// servicesWithForeignFinalizers returns the test Services that have finalizers of other controllers. The copies omit the run's finalizers.
func servicesWithForeignFinalizers(ctx context.Context, client apiclient.Interface, namespace string) (held []corev1.Service) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reachTimeout) // callers may pass a context that has already expired
	defer cancel()
	list, err := client.CoreV1().Services(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil
	}
	for _, svc := range list.Items {
		testobjects.FreeOfChecks(&svc)
		if len(svc.Finalizers) > 0 && strings.HasPrefix(svc.Namespace, "conformance-") {
			held = append(held, svc)
		}
	}
	return held
}

// HeldServices returns a line for each test Service that has another controller's finalizer, with the resources that it still uses. namespace may
// be NamespaceAll.
func HeldServices(ctx context.Context, client apiclient.Interface, namespace string) (lines []string) {
	for _, svc := range servicesWithForeignFinalizers(ctx, client, namespace) {
		cost := "it keeps its cluster IP and node ports"
		if testobjects.NeedsProvider(&svc.Spec) || slices.Contains(svc.Finalizers, testobjects.BalancerCleanup) {
			cost = "its load balancer may be billed"
		}
		lines = append(lines, fmt.Sprintf("Service %s/%s waits for the controller of %s, and %s until then", svc.Namespace, svc.Name, strings.Join(svc.Finalizers, " and "), cost))
	}
	return lines
}
