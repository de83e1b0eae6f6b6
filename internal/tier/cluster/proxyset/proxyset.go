// Package proxyset stops and restarts a service proxy that runs as a DaemonSet.
package proxyset

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// ParseName reads NAMESPACE/NAME, or a NAME in kube-system.
func ParseName(text string) (types.NamespacedName, error) {
	namespace, name, qualified := strings.Cut(text, "/")
	if !qualified {
		namespace, name = metav1.NamespaceSystem, text
	}
	if len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Subdomain(name)) > 0 {
		return types.NamespacedName{}, fmt.Errorf("%q does not name a DaemonSet; use NAME or NAMESPACE/NAME, such as kube-system/cilium", text)
	}
	return types.NamespacedName{Namespace: namespace, Name: name}, nil
}

// Shell runs a script as root on a node.
type Shell func(ctx context.Context, node, script string) error

// Set controls the pods of a service proxy's DaemonSet. Its methods are safe for concurrent use.
type Set struct {
	daemonSet *appsv1.DaemonSet
	pods      apiclient.Pods
	shell     Shell
}

// Open finds the DaemonSet, and resumes any of its pods that a killed run left suspended.
func Open(ctx context.Context, client apiclient.Interface, name types.NamespacedName, shell Shell) (*Set, error) {
	set, err := client.AppsV1().DaemonSets(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("the cluster has no DaemonSet %s; `kubectl get daemonsets -A` lists them", name)
	} else if err != nil {
		return nil, fmt.Errorf("get DaemonSet %s: %w", name, err)
	}
	s := &Set{daemonSet: set, pods: client.CoreV1().Pods(name.Namespace), shell: shell}
	pods, err := s.listPods(ctx)
	for i := 0; err == nil && i < len(pods); i++ {
		if pods[i].Status.Phase == corev1.PodRunning {
			err = s.signalPod(ctx, &pods[i], "CONT")
		}
	}
	return s, err
}

// Proxy describes the proxy: its name is the DaemonSet's name, and its version is the tag of the first container's image.
func (s *Set) Proxy() candidate.Implementation {
	image, _, _ := strings.Cut(s.daemonSet.Spec.Template.Spec.Containers[0].Image, "@")
	_, tag, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")
	return candidate.Implementation{Name: s.daemonSet.Name, Version: tag}
}

func (s *Set) listPods(ctx context.Context) ([]corev1.Pod, error) {
	list, err := s.pods.List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list the pods of DaemonSet %s: %w", s.daemonSet.Name, err)
	}
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !metav1.IsControlledBy(&p, s.daemonSet) || p.DeletionTimestamp != nil }), nil
}

func (s *Set) podOnNode(ctx context.Context, node string) (*corev1.Pod, error) {
	pods, err := s.listPods(ctx)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == node }); i >= 0 {
		return &pods[i], nil
	}
	return nil, fmt.Errorf("DaemonSet %s has no pod on node %s", s.daemonSet.Name, node)
}

// signalPod sends a signal to every process of a pod. It finds them by the pod's UID in their cgroup path, where systemd writes "_" for "-".
func (s *Set) signalPod(ctx context.Context, pod *corev1.Pod, signal string) error {
	return s.shell(ctx, pod.Spec.NodeName, fmt.Sprintf(`pids=$(grep -ls 'pod%s' /proc/[0-9]*/cgroup | cut -d/ -f3)
test -n "$pids" || { echo 'pod %s has no processes' >&2; exit 1; }
for pid in $pids; do kill -%s $pid || ! test -e /proc/$pid; done
`, strings.ReplaceAll(string(pod.UID), "-", "[-_]"), pod.Name, signal))
}

// Stop suspends the pod on a node until Restart replaces it.
func (s *Set) Stop(ctx context.Context, node string) error {
	pod, err := s.podOnNode(ctx, node)
	if err != nil {
		return err
	}
	return s.signalPod(ctx, pod, "STOP")
}

// Restart deletes the pod on a node, and waits until its replacement is ready: the proxy may also be the CNI plugin,
// without which no pod starts on the node.
func (s *Set) Restart(ctx context.Context, node string) error {
	old, err := s.podOnNode(ctx, node)
	if err != nil {
		return err
	}
	if err := s.pods.Delete(ctx, old.Name, *metav1.NewDeleteOptions(1)); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete pod %s: %w", old.Name, err)
	}
	err = wait.PollUntilContextCancel(ctx, 500*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		pod, _ := s.podOnNode(ctx, node) // ignore the error, because the node briefly has no pod
		return pod != nil && pod.UID != old.UID && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		}), nil
	})
	if err != nil {
		return fmt.Errorf("wait for a new, ready pod of DaemonSet %s on node %s: %w", s.daemonSet.Name, node, err)
	}
	return nil
}
