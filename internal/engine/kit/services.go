package kit

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
)

// Exposed is a Service with port 80 for TCP and for UDP, which lead to the port of the backends.
func Exposed(name string, options ...check.ServiceOption) *corev1.Service {
	ports := check.WithPorts(
		check.Port("tcp", corev1.ProtocolTCP, ExposedPort, check.BackendPort), check.Port("udp", corev1.ProtocolUDP, ExposedPort, check.BackendPort))
	return check.Service(name, append([]check.ServiceOption{ports}, options...)...)
}

// ExposedPort is the port of an Exposed Service.
const ExposedPort = 80

// WithoutSelector leaves the endpoints to the check.
func WithoutSelector() check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.Selector = nil })
}

// ExposedAt is the port of an exposed Service at one of its addresses.
func ExposedAt(a netip.Addr) netip.AddrPort { return netip.AddrPortFrom(a, ExposedPort) }

// WithHintsEnabled replaces trafficDistribution with the annotation, for a release that lacks the field.
func WithHintsEnabled(net *check.Network, svc *corev1.Service) *corev1.Service {
	if svc.Spec.TrafficDistribution != nil && !net.OfVersion(">=1.31") {
		svc.Spec.TrafficDistribution, svc.Annotations = nil, map[string]string{corev1.AnnotationTopologyMode: "Auto"}
	}
	return svc
}
