package candidate

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// ReusablePorts returns the container ports of a pod that checks reuse. The pod responds only on the ports that the current check asks for.
func ReusablePorts() []PodPort {
	return []PodPort{
		{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: 8080}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: 8080},
		{Name: "tcp-2", Protocol: corev1.ProtocolTCP, Number: 65535}, {Name: "udp-2", Protocol: corev1.ProtocolUDP, Number: 65535},
	}
}

// Reusable reports whether a pod that is already running can be reused as p. A running pod can change its
// labels, its readiness and the ports that it responds on, but not its port names or the rest of its spec.
func (p *Pod) Reusable() bool {
	hasCustomName := func(port PodPort) bool { return port.Name != "" && !slices.Contains(ReusablePorts(), port) }
	return !slices.ContainsFunc(p.Ports, hasCustomName) && !p.HostNetwork && !p.Narrow && !p.Outside &&
		p.Hostname == "" && p.Subdomain == "" && p.Variables == nil && !p.WithoutServiceLinks
}
