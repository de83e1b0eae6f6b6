package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
	"github.com/service-conformance/conformance/internal/util/testobjects"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// NoRunLasts is a duration that no run reaches, so a test namespace older than that must be left over from a killed run.
const NoRunLasts = 24 * time.Hour

// Connect returns a client for a kubeconfig or, if that is "", for the pod's service account. It sends no request.
func Connect(kubeconfig string) (apiclient.Interface, error) { return ConnectTo(kubeconfig, "", "") }

// ConnectTo is like Connect, but uses the given context of the kubeconfig.
func ConnectTo(kubeconfig, contextName, as string) (apiclient.Interface, error) {
	config, _, err := load(kubeconfig, contextName, as)
	if err != nil {
		return nil, err
	}
	config.QPS, config.UserAgent = -1, "conformance"
	client, err := newClient(config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source(kubeconfig), err)
	}
	return client, nil
}

// newClient returns a client that keeps working when its credentials are refreshed.
func newClient(config *rest.Config) (apiclient.Interface, error) {
	client, err := kubeconfig.HTTPClient(config)
	if err != nil {
		return nil, err
	}
	return apiclient.NewFor(config, client)
}

// Cleanup deletes the namespaces, IPAddresses and ServiceCIDRs that killed runs have left, and restores the DNS Service. The parameter minAge is
// the minimum age of an object to delete; objects of a running test are deleted too if they reach that age. Cleanup waits until the namespaces are
// gone or ctx ends. It returns the names of the deleted namespaces, and the error lists those that remain.
func Cleanup(ctx context.Context, client apiclient.Interface, minAge time.Duration) (removed []string, err error) {
	left, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil {
		return nil, fmt.Errorf("list the test namespaces: %w", err)
	}
	errs := make([]error, len(left.Items))
	var gone sync.WaitGroup
	for i := range left.Items {
		if isOldEnough(&left.Items[i], minAge) {
			gone.Go(func() { errs[i] = removeNamespace(ctx, client, &left.Items[i]) })
		}
	}
	gone.Wait()
	for i, ns := range left.Items {
		switch {
		case errs[i] != nil:
			errs[i] = fmt.Errorf("namespace %s was not deleted: %w%s", ns.Name, errs[i], deletionBlockers(ctx, client, &ns))
		case isOldEnough(&ns, minAge):
			removed = append(removed, ns.Name)
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) { // restore the DNS Service even if slow load balancer deletion used up the deadline
		var cancel func()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), reachTimeout)
		defer cancel()
	}
	return removed, errors.Join(append(errs, leftoverCleaner{client: client, minAge: minAge}.remove(ctx))...)
}

// RemoveRun deletes the objects of a run that could not clean up, without waiting. The error names what it could not delete.
func RemoveRun(ctx context.Context, client apiclient.Interface, id string) error {
	left, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel + "=" + id})
	if err != nil {
		return fmt.Errorf("list the namespaces of the run: %w", err)
	}
	errs := make([]error, len(left.Items))
	var done sync.WaitGroup
	for i, ns := range left.Items {
		done.Go(func() {
			err := client.CoreV1().Namespaces().Delete(ctx, ns.Name, metav1.DeleteOptions{})
			if err == nil {
				err = emptyNamespace(ctx, client, ns.Name)
			}
			if err != nil && !apierrors.IsNotFound(err) {
				errs[i] = fmt.Errorf("namespace %s: %w", ns.Name, err)
			}
		})
	}
	done.Wait()
	return errors.Join(append(errs, leftoverCleaner{client: client, run: id}.remove(ctx))...)
}

// removeNamespace deletes a namespace, waits until it is gone, and updates ns to its last known state. It deletes the
// pods without a grace period, and removes the finalizers that checks gave the Services.
func removeNamespace(ctx context.Context, client apiclient.Interface, ns *corev1.Namespace) error {
	if err := client.CoreV1().Namespaces().Delete(ctx, ns.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete it: %w", err)
	}
	for {
		if err := emptyNamespace(ctx, client, ns.Name); err != nil {
			return err
		}
		now, err := client.CoreV1().Namespaces().Get(ctx, ns.Name, metav1.GetOptions{})
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case err != nil:
			return fmt.Errorf("check whether it was deleted: %w", err)
		}
		*ns = *now
		if wait.Sleep(ctx, 500*time.Millisecond) != nil {
			return fmt.Errorf("wait for its deletion: %w", context.Cause(ctx))
		}
	}
}

func deletionBlockers(ctx context.Context, client apiclient.Interface, ns *corev1.Namespace) string {
	if held := HeldServices(ctx, client, ns.Name); len(held) > 0 {
		return ": " + strings.Join(held, "; ")
	}
	var reasons strings.Builder
	for _, c := range ns.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			fmt.Fprintf(&reasons, "; %s: %s", c.Type, c.Message)
		}
	}
	return reasons.String()
}

// emptyNamespace removes the pods and finalizers that would delay the deletion of a namespace.
func emptyNamespace(ctx context.Context, client apiclient.Interface, name string) error {
	err := client.CoreV1().Pods(name).DeleteCollection(ctx, *metav1.NewDeleteOptions(0), metav1.ListOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete its pods: %w", err)
	}
	services, err := client.CoreV1().Services(name).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list its Services: %w", err)
	}
	for _, s := range services.Items {
		if err := testobjects.ReleaseService(ctx, client.CoreV1().Services(name), &s); err != nil {
			return fmt.Errorf("remove the run's finalizers from its Service %s: %w", s.Name, err)
		}
	}
	return nil
}

// isKeptForInspection reports whether a failed check has kept its namespace for inspection, in which case the pods must stay too.
func (c *Cluster) isKeptForInspection(ctx context.Context, namespace string) bool {
	if !c.options.KeepPods {
		return false
	}
	ns, err := c.client.CoreV1().Namespaces().Get(ctx, namespace, metav1.GetOptions{})
	return err == nil && ns.DeletionTimestamp == nil && ns.Annotations[testobjects.CheckAnnotation] != ""
}
