package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// waitForClusterReady waits until nodeCount nodes are ready, and the workloads in kube-system are ready: the CNI plugin, the proxy and
// DNS. kind itself waits only for the control plane.
func waitForClusterReady(ctx context.Context, kubeconfig string, nodeCount int) error {
	client, err := clientFromKubeconfig(kubeconfig)
	if err != nil {
		return err
	}
	return pollUntilNil(ctx, func(ctx context.Context) error { return checkClusterReady(ctx, client, nodeCount) })
}

// waitForRegisteredNodes waits until all registered nodes are ready. It is for clusters whose number of nodes is unknown.
func waitForRegisteredNodes(ctx context.Context, kubeconfig string) error {
	client, err := clientFromKubeconfig(kubeconfig)
	if err != nil {
		return err
	}
	return pollUntilNil(ctx, func(ctx context.Context) error { return checkNodesReady(ctx, client, 0) })
}

func clientFromKubeconfig(kubeconfig string) (apiclient.Interface, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig of the new cluster: %w", err)
	}
	client, err := apiclient.New(config)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig of the new cluster: %w", err)
	}
	return client, nil
}

// reapplyZoneLabels removes and restores the zone labels of a new cluster's nodes. Older releases of kube-proxy can miss a label that exists when
// it starts, but it notices a label change (see the known deviations of the check proxy-topology-hints-used).
func reapplyZoneLabels(ctx context.Context, kubeconfig string) error {
	client, err := clientFromKubeconfig(kubeconfig)
	if err != nil {
		return err
	}
	list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	waitForKubeProxy(ctx, client)
	for _, n := range list.Items {
		zone := n.Labels[corev1.LabelTopologyZone]
		if zone == "" {
			continue
		}
		for _, value := range []string{"null", fmt.Sprintf("%q", zone)} {
			patch := fmt.Sprintf(`{"metadata":{"labels":{%q:%s}}}`, corev1.LabelTopologyZone, value)
			if err := insist.Patch(ctx, client.CoreV1().Nodes(), n.Name, types.MergePatchType, patch); err != nil {
				return fmt.Errorf("label node %s: %w", n.Name, err)
			}
		}
	}
	return nil
}

// pollUntilNil calls condition until it returns nil. After a timeout, it returns the condition's last error.
func pollUntilNil(ctx context.Context, condition func(context.Context) error) error {
	var last error
	err := wait.PollUntilContextCancel(ctx, 500*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		err := condition(ctx)
		if ctx.Err() == nil {
			last = err
		}
		return err == nil, nil
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded) && last != nil:
		return fmt.Errorf("the cluster did not become ready: %w", last)
	}
	return err
}

// checkNodesReady returns an error unless at least nodeCount nodes have registered, and all are ready.
func checkNodesReady(ctx context.Context, client apiclient.Interface, nodeCount int) error {
	list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	if len(list.Items) < nodeCount {
		return fmt.Errorf("%d of %d nodes have registered", len(list.Items), nodeCount)
	}
	for _, n := range list.Items {
		if !isNodeReady(&n) {
			return fmt.Errorf("node %s is not ready", n.Name)
		}
	}
	return nil
}

// checkClusterReady returns an error that names the first node or kube-system workload that is not ready.
func checkClusterReady(ctx context.Context, client apiclient.Interface, nodeCount int) error {
	if err := checkNodesReady(ctx, client, nodeCount); err != nil {
		return err
	}
	sets, err := client.AppsV1().DaemonSets(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list DaemonSets: %w", err)
	}
	for _, s := range sets.Items {
		if s.Status.ObservedGeneration < s.Generation {
			return fmt.Errorf("the DaemonSet %s has not been scheduled yet", s.Name)
		}
		if want, have := s.Status.DesiredNumberScheduled, s.Status.UpdatedNumberScheduled; have < want && s.Spec.UpdateStrategy.Type == appsv1.RollingUpdateDaemonSetStrategyType {
			return fmt.Errorf("%s is up to date on %d of %d nodes", s.Name, have, want)
		}
		if want, have := s.Status.DesiredNumberScheduled, s.Status.NumberReady; have < want {
			return fmt.Errorf("%s is ready on %d of %d nodes%s", s.Name, have, want, proxyModeHint(s.Name))
		}
	}
	deployments, err := client.AppsV1().Deployments(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list Deployments: %w", err)
	}
	for _, d := range deployments.Items {
		if want := *d.Spec.Replicas; d.Status.ReadyReplicas < want {
			return fmt.Errorf("%d of %d replicas of %s are ready", d.Status.ReadyReplicas, want, d.Name)
		}
	}
	return nil
}

// isNodeReady reports whether the node is Ready and has lost its not-ready taint. Until then, most DaemonSets do not count the node.
func isNodeReady(n *corev1.Node) bool {
	if slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeNotReady }) {
		return false
	}
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

func proxyModeHint(name string) string {
	if name != "kube-proxy" {
		return ""
	}
	return " (does the kernel support this --proxy-mode?)"
}
