package endpoints

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Selects reports whether the Service's selector matches the pod. It does not compare namespaces.
func (r *Rules) Selects(svc *corev1.Service, pod *corev1.Pod) bool { return r.selects(svc, pod) }

func (b *book) selects(svc *corev1.Service, pod *corev1.Pod) bool {
	return hasSelector.In(b).Do(svc) && allLabelsMatch.In(b).Do(b, svc.Spec.Selector, pod.Labels)
}

func (t *reconciler) selectedPods() (pods []*corev1.Pod) {
	for _, pod := range t.Pods {
		if isPodSelected.In(t.book).Do(t, pod) {
			pods = append(pods, pod)
		}
	}
	return pods
}

var (
	hasSelector = rulebook.Rule(registry, "endpoints-selector-needed", func(svc *corev1.Service) bool {
		return len(svc.Spec.Selector) > 0
	}, spec.ProxySelectorlessUntouched)

	allLabelsMatch = rulebook.Rule(registry, "endpoints-every-label-fits", func(b *book, selector, labels map[string]string) bool {
		for key, value := range selector {
			if !labelMatches.In(b).Do(labels, key, value) {
				return false
			}
		}
		return true
	}, spec.ProxySelectorAllLabels)

	labelMatches = rulebook.Rule(registry, "endpoints-label-fits", func(labels map[string]string, key, value string) bool {
		has, ok := labels[key]
		return ok && has == value
	}, spec.ProxySelectorAllLabels)

	// A pod is selected by its current labels, so relabeling the pod adds or removes its endpoint.
	isPodSelected = rulebook.Rule(registry, "endpoints-pod-selected", func(t *reconciler, pod *corev1.Pod) bool {
		return t.selects(t.Service, pod)
	}, spec.ProxySelectorAllLabels)

	// A pod can be an endpoint, ready or not, until its phase is Succeeded or Failed.
	canPodBeEndpoint = rulebook.Rule(registry, "endpoints-running-pod", func(_ *corev1.Service, pod *corev1.Pod) bool { return !isInTerminalPhase(pod) }, spec.ProxySliceConditions, spec.ProxyEndedPodNoEndpoint)
)

// Concerns reports whether the update of a pod can change the endpoints of a Service.
func Concerns(before, after *corev1.Pod) bool {
	return !maps.Equal(before.Labels, after.Labels) || before.UID != after.UID ||
		before.Spec.NodeName != after.Spec.NodeName || before.Spec.Hostname != after.Spec.Hostname || before.Spec.Subdomain != after.Spec.Subdomain ||
		before.Status.Phase != after.Status.Phase || isReady(before) != isReady(after) ||
		(before.DeletionTimestamp == nil) != (after.DeletionTimestamp == nil) ||
		!slices.Equal(before.Status.PodIPs, after.Status.PodIPs) || before.Status.PodIP != after.Status.PodIP ||
		!equality.Semantic.DeepEqual(before.Spec.Containers, after.Spec.Containers)
}

func isReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

func isInTerminalPhase(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}
