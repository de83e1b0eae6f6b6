package mutation

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// richSamples also vary the fields that kube-proxy does not read, so that they reach every condition of the Ignore mutations.
// They combine only what the API allows, or a mutation that no check can trigger would seem to have an effect.
var richSamples = drawSamples(true)

// maybe returns the value or the zero value.
func maybe[T any](r sampler, value T) (zero T) { return pick(r, zero, value) }

func (r sampler) stringMap() map[string]string {
	return pick(r, nil, map[string]string{"a": "1"}, map[string]string{"a": "1", "b": "2"})
}

// number returns a common value of a field, or one just above a threshold.
func (r sampler) number(path string) int32 {
	if r.oneIn(4) {
		return int32(pick(r, numbers[path].thresholds...)) + 1
	}
	return int32(pick(r, numbers[path].common...))
}

// richObjects draws a Service that is proxied, and its EndpointSlices.
func (r sampler) richObjects() []metav1.Object {
	s := r.service()
	for s.Spec.Type == corev1.ServiceTypeExternalName {
		s = r.service()
	}
	s.Labels, s.Annotations, s.GenerateName = r.stringMap(), r.stringMap(), maybe(r, "s")
	s.OwnerReferences = maybe(r, []metav1.OwnerReference{{Name: "owner"}})
	if s.Finalizers = maybe(r, []string{"example.com/hold"}); s.Finalizers != nil {
		s.DeletionTimestamp = maybe(r, new(metav1.Unix(1, 0)))
	}
	s.Status.Conditions = maybe(r, []metav1.Condition{{Type: "Ready"}})
	r.enrichSpec(&s.Spec)
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		r.enrichBalancer(s)
	}
	objects := []metav1.Object{s}
	for i, family := range []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol, corev1.IPv4Protocol} {
		slice := r.slice(s, family)
		slice.Name += fmt.Sprint("-", i)
		if !slices.Contains(s.Spec.IPFamilies, family) || i == 2 && !r.oneIn(4) {
			slice.Labels[discoveryv1.LabelServiceName] = "other"
		}
		if r.oneIn(10) {
			slice.Endpoints = nil
		}
		for j := range slice.Endpoints {
			r.enrichEndpoint(&slice.Endpoints[j])
		}
		objects = append(objects, slice)
	}
	return objects
}

func (r sampler) enrichSpec(spec *corev1.ServiceSpec) {
	spec.Selector, spec.PublishNotReadyAddresses = r.stringMap(), r.oneIn(2)
	spec.TrafficDistribution = maybe(r, new(fmt.Sprint(pick(r, enums["spec.trafficDistribution"]...))))
	spec.IPFamilyPolicy = new(corev1.IPFamilyPolicySingleStack)
	if len(spec.IPFamilies) > 1 {
		spec.IPFamilyPolicy = new(pick(r, corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack))
	}
	if spec.SessionAffinityConfig != nil && r.oneIn(2) {
		spec.SessionAffinityConfig.ClientIP.TimeoutSeconds = new(r.number(timeoutPath))
	}
	for i := range spec.Ports {
		p := &spec.Ports[i]
		p.Port += 100 // so that only the first port has a common number
		p.TargetPort = pick(r, intstr.FromString("web"), intstr.FromInt32(r.number("spec.ports.targetPort")))
		p.AppProtocol = maybe(r, new("http"))
		if r.oneIn(8) {
			p.Protocol = corev1.ProtocolSCTP
		}
	}
	if spec.Ports[0].Port = r.number("spec.ports.port"); len(spec.Ports) == 1 {
		spec.Ports[0].Name = maybe(r, spec.Ports[0].Name)
	}
}

func (r sampler) enrichBalancer(s *corev1.Service) {
	s.Spec.AllocateLoadBalancerNodePorts = new(s.Spec.Ports[0].NodePort != 0)
	s.Spec.LoadBalancerClass = maybe(r, new("example.com/class"))
	s.Spec.LoadBalancerIP = maybe(r, s.Status.LoadBalancer.Ingress[0].IP)
	if s.Spec.HealthCheckNodePort != 0 && r.oneIn(2) {
		s.Spec.HealthCheckNodePort = 30001
	}
	for i := range s.Status.LoadBalancer.Ingress {
		ingress := &s.Status.LoadBalancer.Ingress[i]
		if r.oneIn(6) {
			*ingress = corev1.LoadBalancerIngress{Hostname: "example.com"}
		}
		ingress.Ports = maybe(r, []corev1.PortStatus{{Port: s.Spec.Ports[0].Port, Protocol: s.Spec.Ports[0].Protocol}})
	}
}

func (r sampler) enrichEndpoint(e *discoveryv1.Endpoint) {
	e.Hostname, e.Zone, e.TargetRef = maybe(r, new("host")), maybe(r, new(SampleZone)), maybe(r, &corev1.ObjectReference{Name: "pod"})
	if r.oneIn(5) {
		e.NodeName = new("node-2")
	}
	if r.oneIn(8) {
		e.Conditions = discoveryv1.EndpointConditions{}
	}
}
