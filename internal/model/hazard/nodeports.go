package hazard

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// NodePorts keeps Services from taking ports on which the nodes' daemons listen, if the node port range includes such ports. For example, node port
// 10250 blocks the kubelet. Dynamic allocation can pick any port, so only explicitly requested ports are safe.
type NodePorts struct {
	// Range is the node port range of the cluster, and Safe is the part of that range that Services may request.
	Range, Safe spec.PortRange

	requestedPorts sync.Map // the set of port numbers that inspectRequest has allowed
}

const unsafeNodePortReason = "it takes a node port on which the nodes may listen"

// inspectRequest returns why the node ports that s requests are unsafe, or "". Ports outside n.Range are allowed, because the server rejects them.
func (n *NodePorts) inspectRequest(s *corev1.Service, create bool) string {
	if create && len(DynamicNodePorts(s)) > 0 {
		return unsafeNodePortReason
	}
	for _, port := range nodePortsOf(s) {
		if n.Range.Contains(port) && !n.Safe.Contains(port) {
			return unsafeNodePortReason
		}
		n.requestedPorts.Store(port, true)
	}
	return ""
}

// inspectDryRunResult returns a reason to block the write if s, the result of its dry run, has a node port that no write explicitly requested.
func (n *NodePorts) inspectDryRunResult(s *corev1.Service) string {
	for _, port := range nodePortsOf(s) {
		if _, requested := n.requestedPorts.Load(port); !requested {
			return unsafeNodePortReason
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

// DynamicNodePorts returns pointers to the unset node port fields that the server would fill in if s were created.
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
