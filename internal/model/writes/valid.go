package writes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Valid reports whether the documentation requires a server to accept an update, provided that the requested IPs and node ports are free. It checks only the
// rules that a combination of valid changes can break, and returns false wherever the documentation is ambiguous.
func (w Write) Valid() bool {
	old, sent := &w.Old.Spec, &w.Requested.Spec
	return hasValidPorts(sent.Ports) && hasValidNodePorts(old, sent) && hasValidAddresses(old, sent) && isValidForType(old, sent)
}

// isUnsetOrSame reports whether a request omits a field or leaves it unchanged. Only then does the server wipe a field that no longer applies.
func isUnsetOrSame(old, sent any) bool { return isUnset(sent) || sameValue(old, sent) }

func protocolOrTCP(p corev1.ServicePort) corev1.Protocol {
	return cmp.Or(p.Protocol, corev1.ProtocolTCP)
}

// hasValidPorts also requires names if there are several ports (validateServicePort in pkg/apis/core/validation/validation.go). An apply that omits
// a port can leave it without one: the port stays while another manager owns it, but loses the fields that only the applier owned.
func hasValidPorts(ports []corev1.ServicePort) bool {
	for i, p := range ports {
		if p.Name == "" && len(ports) > 1 || slices.ContainsFunc(ports[:i], func(q corev1.ServicePort) bool {
			return p.Name == q.Name || p.Port == q.Port && protocolOrTCP(p) == protocolOrTCP(q)
		}) {
			return false
		}
	}
	return len(ports) > 0
}

func hasNodePort(ports []corev1.ServicePort, number int32) bool {
	return number != 0 && slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.NodePort == number })
}

func hasValidNodePorts(old, sent *corev1.ServiceSpec) bool {
	ports := slices.Clone(sent.Ports)
	for i := range ports {
		p := &ports[i]
		previous := elementOrZero(old.Ports, slices.Index(portNames(old.Ports), p.Name)).NodePort
		if !hasNodePorts(sent) && p.NodePort != 0 && p.NodePort != previous {
			return false
		}
		if p.NodePort == 0 && allocatesNodePorts(old) && allocatesNodePorts(sent) && !hasNodePort(sent.Ports, previous) {
			p.NodePort = previous
		}
		// Two ports can share a node port only if they have the same port number, as 53/TCP and 53/UDP do.
		if slices.ContainsFunc(ports[:i], func(q corev1.ServicePort) bool {
			return p.NodePort != 0 && p.NodePort == q.NodePort && p.Port != q.Port
		}) {
			return false
		}
	}
	if NeedsHealthCheck(sent) && !NeedsHealthCheck(old) {
		return !hasNodePort(ports, sent.HealthCheckNodePort) && !hasNodePort(old.Ports, sent.HealthCheckNodePort)
	}
	return isUnsetOrSame(old.HealthCheckNodePort, sent.HealthCheckNodePort) && !hasNodePort(ports, old.HealthCheckNodePort)
}

func hasValidAddresses(old, sent *corev1.ServiceSpec) bool {
	unchanged := isUnsetOrSame(old.ClusterIPs, sent.ClusterIPs) && isUnsetOrSame(old.IPFamilies, sent.IPFamilies)
	if !hasClusterIP(sent) {
		return unchanged && isUnsetOrSame(old.ClusterIP, sent.ClusterIP) && isUnsetOrSame(old.IPFamilyPolicy, sent.IPFamilyPolicy)
	}
	ip := cmp.Or(sent.ClusterIP, old.ClusterIP)
	family := cmp.Or(elementOrZero(old.IPFamilies, 0), FamilyOf(ip), elementOrZero(sent.IPFamilies, 0))
	switch {
	case hasClusterIP(old) && ip != old.ClusterIP, ip == corev1.ClusterIPNone && hasNodePorts(sent):
		return false
	case len(sent.ClusterIPs) > 0 && (ip == "" || sent.ClusterIPs[0] != ip), len(sent.IPFamilies) > 0 && sent.IPFamilies[0] != family:
		return false
	case len(sent.ClusterIPs) == 2 && (FamilyOf(ip) == "" || FamilyOf(sent.ClusterIPs[1]) == family):
		return false
	}
	if policy := cmp.Or(sent.IPFamilyPolicy, old.IPFamilyPolicy); policy == nil || *policy == corev1.IPFamilyPolicySingleStack {
		return unchanged || len(sent.ClusterIPs) < 2 && len(sent.IPFamilies) < 2
	}
	return unchanged || len(old.IPFamilies) < 2
}

func isValidForType(old, sent *corev1.ServiceSpec) bool {
	switch {
	case !hasClusterIP(sent) && (sent.ExternalName == "" || len(sent.ExternalIPs) > 0):
		return false
	case !hasNodePorts(sent) && len(sent.ExternalIPs) == 0 && !isUnsetOrSame(old.ExternalTrafficPolicy, sent.ExternalTrafficPolicy):
		return false
	case sent.Type == corev1.ServiceTypeLoadBalancer:
		return old.Type != sent.Type || sameValue(old.LoadBalancerClass, sent.LoadBalancerClass)
	}
	return isUnsetOrSame(old.AllocateLoadBalancerNodePorts, sent.AllocateLoadBalancerNodePorts) && isUnsetOrSame(old.LoadBalancerClass, sent.LoadBalancerClass) &&
		len(sent.LoadBalancerSourceRanges) == 0 && sent.LoadBalancerIP == ""
}
