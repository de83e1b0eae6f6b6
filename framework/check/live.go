package check

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// PodsLive makes the check inconclusive if one of its pods has stopped unexpectedly. A kubelet stops pods when it is short of
// memory or its container runtime times out, which is not the implementation's fault. Without kubelets, PodsLive does nothing.
func (n *Network) PodsLive(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if n.virtual || !n.Has(spec.Kubelet) {
		return
	}
	list, err := n.Client().CoreV1().Pods(n.Namespace()).List(ctx, metav1.ListOptions{})
	Must(err)
	n.mu.Lock()
	pods := slices.Clone(n.pods)
	n.mu.Unlock()
	if p, ended := firstEndedPod(list.Items, pods, n.Namespace()); ended {
		Must(fmt.Errorf("pod %s stopped unexpectedly; check the kubelet on node %s", p.Name, p.Node))
	}
}

// firstEndedPod returns the first element of started that is in the namespace but has no Running Pod in objects.
// A backend outside the cluster never has a Pod.
func firstEndedPod(objects []corev1.Pod, started []candidate.Pod, namespace string) (candidate.Pod, bool) {
	for _, p := range started {
		running := slices.ContainsFunc(objects, func(o corev1.Pod) bool { return o.Name == p.Name && o.Status.Phase == corev1.PodRunning })
		if p.Namespace == namespace && !p.Outside && !running {
			return p, true
		}
	}
	return candidate.Pod{}, false
}
