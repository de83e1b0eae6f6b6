package writes

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Value is a cluster IP or a node port.
type Value struct {
	IP   netip.Addr
	Port int32
}

func (v Value) String() string {
	if v.IP.IsValid() {
		return "cluster IP " + v.IP.String()
	}
	return fmt.Sprint("node port ", v.Port)
}

// Held returns the cluster IPs and node ports that a Service holds or requests, each once. A nil Service has none.
func Held(svc *corev1.Service) (values []Value) {
	if svc == nil || !hasClusterIP(&svc.Spec) {
		return nil
	}
	add := func(v Value) {
		if v != (Value{}) && !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	for _, ip := range append([]string{svc.Spec.ClusterIP}, svc.Spec.ClusterIPs...) {
		addr, _ := netip.ParseAddr(ip) // "None" and "" give the zero address, which add skips
		add(Value{IP: addr})
	}
	if hasNodePorts(&svc.Spec) {
		for _, p := range svc.Spec.Ports {
			add(Value{Port: p.NodePort})
		}
		add(Value{Port: svc.Spec.HealthCheckNodePort})
	}
	return values
}

// HeldOnlyBy returns the cluster IPs and node ports of a Service that none of the other Services holds.
func HeldOnlyBy(svc *corev1.Service, others ...*corev1.Service) []Value {
	values := Held(svc)
	for _, other := range others {
		theirs := Held(other)
		values = slices.DeleteFunc(values, func(v Value) bool { return slices.Contains(theirs, v) })
	}
	return values
}

// FamilyOf returns the family of an IP address, or "" for anything else.
func FamilyOf(ip string) corev1.IPFamily {
	switch addr, err := netip.ParseAddr(ip); {
	case err != nil, addr.Is4In6():
		return ""
	case addr.Is4():
		return corev1.IPv4Protocol
	}
	return corev1.IPv6Protocol
}

// NeedsHealthCheck reports whether a Service must have a health check node port.
func NeedsHealthCheck(s *corev1.ServiceSpec) bool {
	return s.Type == corev1.ServiceTypeLoadBalancer && s.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
}

// Provisioned reports whether the cluster's load balancer provider handles a Service.
func Provisioned(s *corev1.ServiceSpec) bool {
	return s.Type == corev1.ServiceTypeLoadBalancer && s.LoadBalancerClass == nil
}

func hasClusterIP(s *corev1.ServiceSpec) bool { return s.Type != corev1.ServiceTypeExternalName }

func hasNodePorts(s *corev1.ServiceSpec) bool {
	return s.Type == corev1.ServiceTypeNodePort || s.Type == corev1.ServiceTypeLoadBalancer
}

func allocatesNodePorts(s *corev1.ServiceSpec) bool {
	disabled := s.AllocateLoadBalancerNodePorts != nil && !*s.AllocateLoadBalancerNodePorts
	return s.Type == corev1.ServiceTypeNodePort || s.Type == corev1.ServiceTypeLoadBalancer && !disabled
}
