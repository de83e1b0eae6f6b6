// Package hazard recognizes API objects that could affect other workloads if a service proxy, a DNS server or a
// controller mishandles them. Those components are shared, so one object can stop them for a whole cluster.
package hazard

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Size limits above which an object counts as unsafe.
const (
	maxPorts = 32
	// maxEndpoints stays below 100, the size at which the EndpointSlice controller starts another slice.
	maxEndpoints = 64
	// maxQualifiedPortName limits the length of "namespace/service:port". kube-proxy before 1.37 uses that string as an nftables comment, and a longer
	// comment makes every sync fail (kubernetes/kubernetes#139515).
	maxQualifiedPortName = 128
)

const loadBalancerHazard = "a Service that provisions a load balancer"

// LoadBalancer is the reason that a Guard gives when it blocks a write that a load balancer provider would act on.
const LoadBalancer = "it stores " + loadBalancerHazard

// reservedRanges are the IP ranges set aside for documentation and benchmarks (RFC 5737, RFC 3849, RFC 2544).
var reservedRanges = []netip.Prefix{
	netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("203.0.113.0/24"),
	netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("2001:db8::/32"),
}

// Of describes what makes object unsafe to store in a cluster with real workloads, or returns "" if it is harmless. A Service without ipFamilies
// is assumed to use the given primary family. An object of an unknown kind is unsafe.
func Of(object runtime.Object, primary corev1.IPFamily) string {
	switch o := object.(type) {
	case *corev1.Service:
		return cmp.Or(servicePortsHazard(o), externalAddressHazard(o, primary), sourceRangesHazard(o))
	case *discoveryv1.EndpointSlice:
		return endpointSliceHazard(o)
	case *corev1.Endpoints:
		n := 0
		for _, s := range o.Subsets {
			n += len(s.Addresses) + len(s.NotReadyAddresses)
		}
		return endpointCountHazard(n)
	}
	return fmt.Sprintf("an object of type %T", object)
}

func servicePortsHazard(s *corev1.Service) string {
	switch {
	case testobjects.NeedsProvider(&s.Spec):
		return loadBalancerHazard
	case len(s.Spec.Ports) > maxPorts:
		return fmt.Sprintf("a Service with more than %d ports", maxPorts)
	case slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Protocol == corev1.ProtocolSCTP }):
		// Proxies write all rules in one transaction, which fails on a kernel that cannot match SCTP.
		return "a Service with an SCTP port"
	case slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return len(s.Name) > MaxServiceName(s.Namespace, p.Name) }):
		return fmt.Sprintf("a Service whose namespace, name and port name exceed %d characters", maxQualifiedPortName)
	}
	return ""
}

// MaxServiceName returns the maximum safe length of a Service's name, given its namespace and the name of its port.
func MaxServiceName(namespace, port string) int {
	return maxQualifiedPortName - len(namespace+"/:"+port)
}

// externalAddressHazard describes what is unsafe about the external and load balancer IPs of s, or returns "". Every node intercepts traffic to those IPs.
func externalAddressHazard(s *corev1.Service, primary corev1.IPFamily) string {
	addresses := slices.Clone(s.Spec.ExternalIPs)
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		if ingress.IP != "" {
			addresses = append(addresses, ingress.IP)
		}
	}
	families := s.Spec.IPFamilies
	if len(families) == 0 {
		families = []corev1.IPFamily{primary}
	}
	for i, text := range addresses {
		a, err := netip.ParseAddr(text)
		switch {
		case err != nil || a.String() != text || a.Is4In6():
			return "a Service with an external address in non-canonical form"
		case !slices.ContainsFunc(reservedRanges, func(r netip.Prefix) bool { return r.Contains(a) }):
			return "a Service with an external address that a real host may use"
		case slices.Contains(addresses[:i], text):
			return "a Service that lists an external address twice"
		case !slices.ContainsFunc(families, func(f corev1.IPFamily) bool { return a.Is4() == (f == corev1.IPv4Protocol) }):
			return "a Service with an external address of another IP family"
		}
	}
	return ""
}

func sourceRangesHazard(s *corev1.Service) string {
	for _, text := range s.Spec.LoadBalancerSourceRanges {
		if r, err := netip.ParsePrefix(text); err != nil || r.Masked().String() != text {
			return "a Service with loadBalancerSourceRanges in non-canonical form"
		}
	}
	return ""
}

func endpointSliceHazard(s *discoveryv1.EndpointSlice) string {
	switch {
	case s.AddressType == discoveryv1.AddressTypeFQDN:
		return "an EndpointSlice with addressType FQDN"
	case slices.ContainsFunc(s.Ports, func(p discoveryv1.EndpointPort) bool { return p.Port == nil }):
		return "an EndpointSlice with a port that has no number"
	case slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool { return len(e.Addresses) != 1 }):
		return "an endpoint that does not have exactly one address"
	}
	return endpointCountHazard(len(s.Endpoints))
}

func endpointCountHazard(n int) string {
	if n > maxEndpoints {
		return fmt.Sprintf("more than %d endpoints", maxEndpoints)
	}
	return ""
}
