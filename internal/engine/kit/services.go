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

// Exposed returns a Service with port 80 for TCP and for UDP, both of which target the backends' port.
func Exposed(name string, options ...check.ServiceOption) *corev1.Service {
	ports := check.WithPorts(
		check.Port("tcp", corev1.ProtocolTCP, ExposedPort, check.BackendPort), check.Port("udp", corev1.ProtocolUDP, ExposedPort, check.BackendPort))
	return check.Service(name, append([]check.ServiceOption{ports}, options...)...)
}

// ExposedPort is the TCP and UDP port of the Services that Exposed builds.
const ExposedPort = 80

// WithoutSelector removes the selector, so that the check can manage the endpoints.
func WithoutSelector() check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.Selector = nil })
}

// ExposedAt returns address a with the port ExposedPort.
func ExposedAt(a netip.Addr) netip.AddrPort { return netip.AddrPortFrom(a, ExposedPort) }

// WithHintsEnabled replaces trafficDistribution with the topology-mode annotation on Kubernetes versions before 1.31.
func WithHintsEnabled(net *check.Network, svc *corev1.Service) *corev1.Service {
	if svc.Spec.TrafficDistribution != nil && !net.OfVersion(">=1.31") {
		svc.Spec.TrafficDistribution, svc.Annotations = nil, map[string]string{corev1.AnnotationTopologyMode: "Auto"}
	}
	return svc
}

// Finalizer is the finalizer that some checks add to a Service to delay its deletion.
const Finalizer = "conformance.example.com/keep"

// InBothFamilies makes the Service dual stack.
func InBothFamilies() check.ServiceOption {
	return check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)
}

// AtFamily returns the cluster IP of svc in the given IP family, with the port ExposedPort.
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

// SliceOf returns an EndpointSlice of the IP family that lists the pods. It does not create the object.
func SliceOf(net *check.Network, svc *corev1.Service, family corev1.IPFamily, pods ...candidate.Pod) *discoveryv1.EndpointSlice {
	slice := net.Slice(svc)
	slice.AddressType = discoveryv1.AddressType(family)
	for _, p := range pods {
		slice.Endpoints = append(slice.Endpoints, check.Endpoint(p, family))
	}
	return slice
}

// ExternalHost is a host name that is reserved for examples (RFC 2606).
const ExternalHost = "host.example.com"

// WithLabel replaces the labels of the Service with the given label.
func WithLabel(label, value string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Labels = map[string]string{label: value} })
}

// Allocated returns the cluster IPs of all Services.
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

// OnStaticAddress requests a cluster IP from the static band, if the Service CIDR has one. In a small CIDR, a dynamic
// IP may go to another check's Service right after this Service is deleted. Answers from that Service would then look
// like stale rules for this one.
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

// SingleAddress returns the CIDR that contains only a.
func SingleAddress(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// Neighbors returns two external clients with the same gateway, and their distinct source IPs.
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
