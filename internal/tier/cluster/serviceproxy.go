package cluster

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// kubeProxySelectors select kube-proxy's pods, from a DaemonSet (kubeadm, kind) or as static pods.
var kubeProxySelectors = []string{"k8s-app=kube-proxy", "component=kube-proxy"}

// runsKubeProxy returns a ready kube-proxy pod. If kube-proxy is missing on a node of the run, or its pods may not be listed, it returns that
// reason as a string, not as an error. It does not go by kube-proxy's ConfigMap, which may be left over in a cluster that uses another proxy.
func (c *Cluster) runsKubeProxy(ctx context.Context) (one *corev1.Pod, because string, err error) {
	running := map[string]bool{}
	for _, selector := range kubeProxySelectors {
		list, err := c.client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			if isAPIRejection(err) {
				return nil, "no permission to list its pods in kube-system", nil
			}
			return nil, "", fmt.Errorf("list the kube-proxy pods: %w", err)
		}
		for _, p := range list.Items {
			if p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
				return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
			}) {
				running[p.Spec.NodeName], one = true, &p
			}
		}
	}
	without := 0
	for _, n := range c.nodes {
		if !running[n.Name] {
			without++
			because = fmt.Sprintf("it has no ready pod on %s", n.Name)
		}
	}
	if without > 1 {
		because = fmt.Sprintf("it has no ready pod on %d of %d nodes", without, len(c.nodes))
	}
	return one, because, nil
}
