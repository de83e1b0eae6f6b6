package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// leftoverCleaner removes what test runs have created or changed outside their namespaces. A run that was not allowed to list a
// kind of object has created none, so a forbidden list is not an error.
type leftoverCleaner struct {
	client apiclient.Interface
	// run is the ID of the run to clean up, or empty for all runs. minAge is the minimum age of an object to delete.
	run    string
	minAge time.Duration
}

func (l leftoverCleaner) shouldDelete(object metav1.Object) bool {
	run := object.GetLabels()[testobjects.RunLabel]
	return run != "" && cmp.Or(l.run, run) == run && isOldEnough(object, l.minAge)
}

// isOldEnough reports whether the object has at least the given age. An age of 0 always matches, even if the server's clock is ahead.
func isOldEnough(object metav1.Object, age time.Duration) bool {
	return age == 0 || time.Since(object.GetCreationTimestamp().Time) >= age
}

func ignoreNotFoundOrForbidden(err error) error {
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// remove deletes the leftovers. Delete the test Services first: they may hold the DNS Service's IP or block a ServiceCIDR's deletion.
func (l leftoverCleaner) remove(ctx context.Context) error {
	return errors.Join(l.removeIPAddresses(ctx), restoreDNS(ctx, l.client, l.minAge), l.removeLoadBalancerExclusions(ctx), l.removeServiceCIDRs(ctx))
}

// removeLoadBalancerExclusions removes the label with which a check excluded nodes from load balancers.
func (l leftoverCleaner) removeLoadBalancerExclusions(ctx context.Context) error {
	if l.minAge > 0 { // a label has no timestamp to compare with the minimum age
		return nil
	}
	list, err := l.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel + "," + corev1.LabelNodeExcludeBalancers})
	if err != nil {
		return ignoreNotFoundOrForbidden(err)
	}
	for i := range list.Items {
		if node := &list.Items[i]; l.shouldDelete(node) {
			err = errors.Join(err, insist.Patch(ctx, l.client.CoreV1().Nodes(), node.Name, types.MergePatchType, testobjects.NodeExclusion("")))
		}
	}
	return err
}

func (l leftoverCleaner) removeIPAddresses(ctx context.Context) error {
	addresses := l.client.NetworkingV1().IPAddresses()
	list, err := addresses.List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil {
		return ignoreNotFoundOrForbidden(err)
	}
	var deleting errgroup.Group
	deleting.SetLimit(8)
	for i := range list.Items {
		if address := &list.Items[i]; l.shouldDelete(address) {
			deleting.Go(func() error { return ignoreNotFound(addresses.Delete(ctx, address.Name, metav1.DeleteOptions{})) })
		}
	}
	if err := deleting.Wait(); err != nil {
		return fmt.Errorf("delete the IPAddresses labeled %s: %w", testobjects.RunLabel, err)
	}
	return nil
}

// removeServiceCIDRs deletes the ServiceCIDRs that checks added, and removes a check's finalizer from the default one.
func (l leftoverCleaner) removeServiceCIDRs(ctx context.Context) error {
	cidrs := l.client.NetworkingV1().ServiceCIDRs()
	err := wait.PollUntilContextCancel(ctx, 500*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		list, err := cidrs.List(ctx, metav1.ListOptions{})
		if err != nil {
			return true, ignoreNotFoundOrForbidden(err)
		}
		gone := true
		for i := range list.Items {
			switch cidr := &list.Items[i]; {
			case l.shouldDelete(cidr):
				gone, err = false, cidrs.Delete(ctx, cidr.Name, metav1.DeleteOptions{})
			case l.minAge == 0 && slices.Contains(cidr.Finalizers, testobjects.HoldFinalizer):
				cidr.Finalizers = slices.DeleteFunc(cidr.Finalizers, func(f string) bool { return f == testobjects.HoldFinalizer })
				_, err = cidrs.Update(ctx, cidr, metav1.UpdateOptions{})
			}
			if ignoreNotFound(err) != nil {
				return false, err
			}
		}
		return gone || l.run != "", nil // do not wait for the deletion when cleaning up a single interrupted run
	})
	if err != nil {
		return fmt.Errorf("delete the ServiceCIDRs labeled %s, which stay while a Service has one of their addresses: %w", testobjects.RunLabel, err)
	}
	return nil
}
