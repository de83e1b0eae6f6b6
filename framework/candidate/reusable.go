package candidate

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// ReusablePorts returns the container ports of a pod that checks reuse. It answers only on those that its current check asks for.
func ReusablePorts() []PodPort {
	return []PodPort{
		{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: 8080}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: 8080},
		{Name: "tcp-2", Protocol: corev1.ProtocolTCP, Number: 65535}, {Name: "udp-2", Protocol: corev1.ProtocolUDP, Number: 65535},
	}
}

// Reusable reports whether a running pod can be turned into this one. Its labels, its readiness and the ports that it
// answers on can change. The names of its ports and the rest of its spec cannot.
func (p *Pod) Reusable() bool {
	ownName := func(port PodPort) bool { return port.Name != "" && !slices.Contains(ReusablePorts(), port) }
	return !slices.ContainsFunc(p.Ports, ownName) && !p.HostNetwork && !p.Narrow && !p.Outside &&
		p.Hostname == "" && p.Subdomain == "" && p.Variables == nil && !p.WithoutServiceLinks
}
