package testobjects

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NoLoadBalancerClass is a loadBalancerClass that nothing implements.
const NoLoadBalancerClass = "service-conformance/none"

// EndpointSlice returns an EndpointSlice for svc. Each port has the name and protocol of a Service port, and its numeric targetPort.
func EndpointSlice(name string, svc *corev1.Service, family corev1.IPFamily, endpoints ...discoveryv1.Endpoint) *discoveryv1.EndpointSlice {
	s := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: svc.Namespace, Labels: map[string]string{discoveryv1.LabelServiceName: svc.Name},
		},
		AddressType: discoveryv1.AddressType(family), Endpoints: endpoints,
	}
	for _, p := range svc.Spec.Ports {
		number := cmp.Or(p.TargetPort.IntVal, p.Port)
		s.Ports = append(s.Ports, discoveryv1.EndpointPort{Name: &p.Name, Protocol: &p.Protocol, Port: &number})
	}
	return s
}
