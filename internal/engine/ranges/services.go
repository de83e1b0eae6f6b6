package ranges

import (
	"fmt"
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/service-conformance/conformance/framework/check"
)

// ClusterIP returns the cluster IP of the Service in a response. If there is none, it returns the zero Addr, which no CIDR contains.
func ClusterIP(a check.Response) netip.Addr {
	if a.Service == nil {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(a.Service.Spec.ClusterIP)
	return addr
}

// WithNodePorts makes the Service a NodePort Service with n ports, whose node ports are allocated dynamically.
func WithNodePorts(n int) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.Type = corev1.ServiceTypeNodePort
		s.Spec.Ports = nil
		for i := range n {
			s.Spec.Ports = append(s.Spec.Ports, check.Port(fmt.Sprintf("p%d", i), corev1.ProtocolTCP, int32(1+i), 0))
		}
	})
}

// NodePorts are the node ports of a Service, in the order of its ports.
func NodePorts(svc *corev1.Service) []int {
	ports := make([]int, len(svc.Spec.Ports))
	for i := range svc.Spec.Ports {
		ports[i] = int(svc.Spec.Ports[i].NodePort)
	}
	return ports
}

// Foreign gives an IPAddress a parent that is not a Service.
func Foreign() func(*networkingv1.IPAddress) {
	return func(ip *networkingv1.IPAddress) {
		ip.Spec.ParentRef = &networkingv1.ParentReference{Group: "example.org", Resource: "gateways", Name: "g"}
	}
}

// IPAddresses is the path of the IPAddress objects.
const IPAddresses = "/apis/networking.k8s.io/v1/ipaddresses"

// CIDRDeletion is how long the deletion of an unused ServiceCIDR may take. kube-controller-manager keeps it for ten
// seconds (deletionGracePeriod in servicecidrs_controller.go, v1.37.1).
const CIDRDeletion = 30 * time.Second

// ReuseLag is how long dynamic allocation may overlook a released address, because kube-apiserver looks for free addresses in an informer cache.
const ReuseLag = 5 * time.Second
