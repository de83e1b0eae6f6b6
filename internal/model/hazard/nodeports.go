package hazard

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// NodePorts protects the nodes' own ports if the node port range includes them. For example, a Service with node port
// 10250 blocks the kubelet. Dynamic allocation can pick any port, so only explicitly requested ports are safe.
type NodePorts struct {
	// Range is the node port range of the cluster, and Safe the part of it that may be requested.
	Range, Safe spec.PortRange

	requested sync.Map // with ports as keys
}

const unsafeNodePort = "it takes a node port on which the nodes may listen"

// request inspects the node ports that a write asks for. The server rejects those outside its range.
func (n *NodePorts) request(s *corev1.Service, create bool) string {
	if create && len(DynamicNodePorts(s)) > 0 {
		return unsafeNodePort
	}
	for _, port := range nodePortsOf(s) {
		if n.Range.Contains(port) && !n.Safe.Contains(port) {
			return unsafeNodePort
		}
		n.requested.Store(port, true)
	}
	return ""
}

// result inspects the Service that a dry run returns.
func (n *NodePorts) result(s *corev1.Service) string {
	for _, port := range nodePortsOf(s) {
		if _, requested := n.requested.Load(port); !requested {
			return unsafeNodePort
		}
	}
	return ""
}

func nodePortsOf(s *corev1.Service) []int {
	ports := []int{int(s.Spec.HealthCheckNodePort)}
	for _, p := range s.Spec.Ports {
		ports = append(ports, int(p.NodePort))
	}
	return slices.DeleteFunc(ports, func(port int) bool { return port == 0 })
}

// DynamicNodePorts returns the fields of a new Service for which the server would allocate a node port.
func DynamicNodePorts(s *corev1.Service) (fields []*int32) {
	balanced := s.Spec.Type == corev1.ServiceTypeLoadBalancer
	if allocate := s.Spec.AllocateLoadBalancerNodePorts; s.Spec.Type == corev1.ServiceTypeNodePort || balanced && (allocate == nil || *allocate) {
		for i := range s.Spec.Ports {
			fields = append(fields, &s.Spec.Ports[i].NodePort)
		}
	}
	if balanced && s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
		fields = append(fields, &s.Spec.HealthCheckNodePort)
	}
	return slices.DeleteFunc(fields, func(port *int32) bool { return *port != 0 })
}
