package endpoints

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// maxEndpointsObjectAddresses is the documented capacity of an Endpoints object, beyond which it is truncated.
const maxEndpointsObjectAddresses = 1000

var (
	// With publishNotReadyAddresses, unready pods are listed as ready.
	listsNotReadyAsReady = rulebook.Rule(registry, "endpoints-object-of-not-ready", func(svc *corev1.Service) bool {
		return svc.Spec.PublishNotReadyAddresses
	}, spec.ProxyPublishNotReadySlices)

	// An annotation shows whether the Endpoints object was truncated (Kubernetes docs, "Service", over-capacity endpoints).
	setOverCapacityAnnotation = rulebook.Rule(registry, "endpoints-object-truncated", func(e *corev1.Endpoints, truncated bool) {
		delete(e.Annotations, corev1.EndpointsOverCapacity)
		if !truncated {
			return
		}
		if e.Annotations == nil {
			e.Annotations = map[string]string{}
		}
		e.Annotations[corev1.EndpointsOverCapacity] = "truncated"
	}, spec.ProxyEndpointsObjectTruncated)
)

// desiredEndpointsObject returns the desired Endpoints object of a Service with a selector. Unlike EndpointSlices, it covers only the
// primary IP family, and omits terminating pods unless publishNotReadyAddresses is set.
func (t *reconciler) desiredEndpointsObject() *corev1.Endpoints {
	svc := t.Service
	e := &corev1.Endpoints{ObjectMeta: metav1.ObjectMeta{Name: svc.Name, Namespace: svc.Namespace}}
	if t.Endpoints != nil {
		e = t.Endpoints.DeepCopy()
		e.Subsets = nil
	}
	e.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Endpoints"}
	e.Labels = maps.Clone(svc.Labels)
	if e.Labels == nil {
		e.Labels = map[string]string{}
	}
	e.Labels["endpoints.kubernetes.io/managed-by"] = "endpoint-controller"
	if svc.Spec.ClusterIP == corev1.ClusterIPNone {
		e.Labels[corev1.IsHeadlessService] = ""
	}
	publish := listsNotReadyAsReady.In(t.book).Do(svc)
	type subset struct {
		corev1.EndpointSubset
		ports []discoveryv1.EndpointPort
	}
	var subsets []*subset
	total, truncated := 0, false
	for _, pod := range t.Pods {
		if !canPodBeEndpoint.In(t.book).Do(t.Service, pod) || isTerminating(pod) && !publish {
			continue
		}
		addresses := t.podAddressesInFamily(pod, serviceIPFamilies.In(t.book).Do(svc)[0])
		if len(addresses) == 0 {
			continue
		}
		if total == maxEndpointsObjectAddresses {
			truncated = true
			continue
		}
		total++
		ports := t.resolvePorts(pod)
		if len(ports) == 0 && len(svc.Spec.Ports) > 0 {
			continue
		}
		i := slices.IndexFunc(subsets, func(s *subset) bool { return haveSamePorts(s.ports, ports) })
		if i < 0 {
			i = len(subsets)
			subsets = append(subsets, &subset{ports: ports})
			for _, p := range ports {
				subsets[i].Ports = append(subsets[i].Ports, corev1.EndpointPort{Name: *p.Name, Port: *p.Port, Protocol: *p.Protocol, AppProtocol: p.AppProtocol})
			}
		}
		a := corev1.EndpointAddress{
			IP: addresses[0], Hostname: endpointHostname(svc, pod),
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		}
		if pod.Spec.NodeName != "" {
			a.NodeName = new(pod.Spec.NodeName)
		}
		if publish || isReady(pod) {
			subsets[i].Addresses = append(subsets[i].Addresses, a)
		} else {
			subsets[i].NotReadyAddresses = append(subsets[i].NotReadyAddresses, a)
		}
	}
	setOverCapacityAnnotation.In(t.book).Do(e, truncated)
	for _, s := range subsets {
		e.Subsets = append(e.Subsets, s.EndpointSubset)
	}
	return e
}
