package kit

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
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

// Finalizer is the finalizer that some checks hold a Service with.
const Finalizer = "conformance.example.com/keep"

// InBothFamilies makes the Service dual stack.
func InBothFamilies() check.ServiceOption {
	return check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)
}

// AtFamily is the port of an exposed Service at its virtual address of the family.
func AtFamily(svc *corev1.Service, family corev1.IPFamily) netip.AddrPort {
	ginkgo.GinkgoHelper()
	for _, ip := range svc.Spec.ClusterIPs {
		if a, err := netip.ParseAddr(ip); err == nil && a.Is4() == (family == corev1.IPv4Protocol) {
			return ExposedAt(a)
		}
	}
	check.Abort("Service %s has no %s cluster IP: %v", svc.Name, family, svc.Spec.ClusterIPs)
	return netip.AddrPort{}
}

// SliceOf is an EndpointSlice of the family, not created yet, that lists the pods.
func SliceOf(net *check.Network, svc *corev1.Service, family corev1.IPFamily, pods ...candidate.Pod) *discoveryv1.EndpointSlice {
	slice := net.Slice(svc)
	slice.AddressType = discoveryv1.AddressType(family)
	for _, p := range pods {
		slice.Endpoints = append(slice.Endpoints, check.Endpoint(p, family))
	}
	return slice
}

// ExternalHost is a name that nobody has (RFC 2606).
const ExternalHost = "host.example.com"

// WithLabel gives the Service a label.
func WithLabel(label, value string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Labels = map[string]string{label: value} })
}

// Allocated are the virtual IPs that Services have.
func Allocated(ctx context.Context, net *check.Network) map[string]bool {
	ginkgo.GinkgoHelper()
	all, err := net.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	taken := map[string]bool{}
	for _, s := range all.Items {
		for _, a := range s.Spec.ClusterIPs {
			taken[a] = true
		}
	}
	return taken
}

// OnStaticAddress gives a Service an address of the static band, where the Service range has one. One that the server
// has chosen may be another check's a moment after the Service is deleted, on a small range. What proxies do for that
// check's Service would then be taken for what they did at the end of this one.
func OnStaticAddress(ctx context.Context, net *check.Network) check.ServiceOption {
	ginkgo.GinkgoHelper()
	ranges := net.Plane().ServiceCIDRs()
	if len(ranges) == 0 || check.BandsOf(ranges[0]).Offset == 0 {
		return check.With(func(*corev1.Service) {})
	}
	return check.WithClusterIP(net.FreeClusterIPs(ctx, net.PrimaryFamily(), 1)[0].String())
}

// SourceRanges sets loadBalancerSourceRanges.
func SourceRanges(ranges ...netip.Prefix) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		for _, r := range ranges {
			s.Spec.LoadBalancerSourceRanges = append(s.Spec.LoadBalancerSourceRanges, r.String())
		}
	})
}

// SingleAddress is the range that holds only the address.
func SingleAddress(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// Neighbors are two clients outside of the cluster with addresses of their own, and these addresses.
func Neighbors(ctx context.Context, net *check.Network, gateway string, pod candidate.Pod) (clients [2]candidate.Client, addresses [2]netip.Addr) {
	ginkgo.GinkgoHelper()
	for i := range clients {
		clients[i] = candidate.Client{Gateway: gateway, Address: i}
		addresses[i] = OwnAddress(ctx, net, clients[i], pod)
	}
	if addresses[0] == addresses[1] {
		check.Abort("two external clients have the same address %s", addresses[0])
	}
	return clients, addresses
}
