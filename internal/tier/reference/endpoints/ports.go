package endpoints

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// resolvePorts returns the Service's ports resolved for a pod, without those that the pod lacks.
func (t *reconciler) resolvePorts(pod *corev1.Pod) (ports []discoveryv1.EndpointPort) {
	for i := range t.Service.Spec.Ports {
		p := t.Service.Spec.Ports[i]
		number := t.resolveTargetPort(&p, pod)
		if number == 0 {
			continue
		}
		port := discoveryv1.EndpointPort{Protocol: &p.Protocol, Port: &number}
		for j := range portFieldRules.In(t.book) {
			portFieldRules.In(t.book)[j].Do(t.Service, &p, &port)
		}
		ports = append(ports, port)
	}
	return ports
}

// resolveTargetPort resolves the targetPort of a Service port on a pod. It returns 0 if the pod lacks the port.
func (t *reconciler) resolveTargetPort(p *corev1.ServicePort, pod *corev1.Pod) int32 {
	if p.TargetPort.Type == intstr.Int {
		return resolveNumericTargetPort.In(t.book).Do(t, p, pod)
	}
	return resolveNamedTargetPort.In(t.book).Do(t, p, pod)
}

var portFieldRules = rulebook.List(registry, copyPortName, copyAppProtocol)

var (
	copyPortName = rule.New("endpoints-port-named-as-in-service", func(_ *corev1.Service, p *corev1.ServicePort, port *discoveryv1.EndpointPort) {
		port.Name = &p.Name
	}, spec.ProxySlicePortNames)

	copyAppProtocol = rule.New("endpoints-app-protocol-copied", func(_ *corev1.Service, p *corev1.ServicePort, port *discoveryv1.EndpointPort) {
		port.AppProtocol = p.AppProtocol
	}, spec.ProxySliceAppProtocol)

	// A numeric targetPort is used as is, and 0 means the Service port.
	resolveNumericTargetPort = rulebook.Rule(registry, "endpoints-target-port-number", func(_ *reconciler, p *corev1.ServicePort, _ *corev1.Pod) int32 {
		return cmp.Or(p.TargetPort.IntVal, p.Port)
	}, spec.ProxyTargetPortNumber)

	// A named targetPort is resolved separately on each pod.
	resolveNamedTargetPort = rulebook.Rule(registry, "endpoints-target-port-name", func(_ *reconciler, p *corev1.ServicePort, pod *corev1.Pod) int32 {
		return containerPort(pod, p.TargetPort.StrVal, p.Protocol)
	}, spec.ProxyTargetPortName, spec.ProxyTargetPortNameLacking)
)

// containerPort returns the number of the named port in the pod's containers or sidecars, or 0 if there is none.
func containerPort(pod *corev1.Pod, name string, protocol corev1.Protocol) int32 {
	containers := slices.Clone(pod.Spec.Containers)
	for _, c := range pod.Spec.InitContainers {
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			containers = append(containers, c)
		}
	}
	for _, c := range containers {
		for _, p := range c.Ports {
			if p.Name == name && cmp.Or(p.Protocol, corev1.ProtocolTCP) == cmp.Or(protocol, corev1.ProtocolTCP) {
				return p.ContainerPort
			}
		}
	}
	return 0
}

// haveSamePorts reports whether two lists hold the same ports in any order.
func haveSamePorts(a, b []discoveryv1.EndpointPort) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if !slices.ContainsFunc(b, func(p discoveryv1.EndpointPort) bool { return isSamePort(&a[i], &p) }) {
			return false
		}
	}
	return true
}

func isSamePort(a, b *discoveryv1.EndpointPort) bool {
	return equalOrBothNil(a.Name, b.Name) && equalOrBothNil(a.Protocol, b.Protocol) && equalOrBothNil(a.Port, b.Port) && equalOrBothNil(a.AppProtocol, b.AppProtocol)
}

func equalOrBothNil[T comparable](a, b *T) bool {
	return a == nil && b == nil || a != nil && b != nil && *a == *b
}
