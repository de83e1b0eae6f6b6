package plan

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
)

// These changes make a Service request or be allocated a cluster IP or node port. With the verb Create they edit the manifest; otherwise they are updates.

var (
	clusterIPChange    = newChange("request a cluster IP", ids(spec.APIClusterIPChosen), anyService, requestClusterIP)
	healthCheckChange  = newChange("request a health check node port", ids(spec.APIHealthCheckNodePortChosen), anyService, requestHealthCheck)
	udpChange          = newChange("request a node port for UDP", portChangeIDs, anyService, flipProtocols, requestNodePort)
	udpBesideTCPChange = newChange("request a node port for UDP, beside TCP on the same port", portChangeIDs, anyService, func(s *corev1.Service, e *Env) { lastPort(s).NodePort = e.Port("beside") },
		copyPort(func(p *corev1.ServicePort) { p.Name, p.Protocol = "udp", corev1.ProtocolUDP }), requestNodePort)
	noChange = newChange("leave every value to the server", ids(spec.APIClusterIPAssigned), anyService)
)

func newCase(k *Kind, c *Change, v Verb) Case { return Case{Kind: k, Change: c, Verb: v} }

// WaysToRequest returns the cases in which a Service explicitly requests the IP or port v. Send them with an Env whose IP or Port function returns v for the
// purpose New. The simplest case is first, and creates come before updates.
func WaysToRequest(v writes.Value, primary corev1.IPFamily) []Case {
	switch writes.FamilyOf(v.IP.String()) {
	case "":
		return []Case{
			newCase(NodePort, ChangeNodePort, Create), newCase(NodePort, udpChange, Create), newCase(NoNodePorts, healthCheckChange, Create),
			newCase(LoadBalancer, ChangeNodePort, Create), newCase(NoNodePorts, ChangeNodePort, Create), newCase(NodePort, udpBesideTCPChange, Create), newCase(HealthCheck, healthCheckChange, Create),
			newCase(NodePort, ChangeNodePort, Update), newCase(NodePort, AddRequestedPort, StrategicPatch), newCase(NodePort, udpChange, JSONPatch), newCase(NodePort, udpBesideTCPChange, MergePatch),
			newCase(NoNodePorts, ChangeNodePort, Apply), newCase(ClusterIP, ToRequestedNodePort, MergePatch), newCase(ExternalName, ToRequestedNodePort, Replace),
			newCase(LoadBalancer, ToRequestedHealthCheck, MergePatch), newCase(ClusterIP, ToRequestedHealthCheck, Update),
		}
	case primary:
		return []Case{
			newCase(ClusterIP, clusterIPChange, Create), newCase(NodePort, clusterIPChange, Create), newCase(LoadBalancer, clusterIPChange, Create),
			newCase(ExternalName, ToRequestedIP, MergePatch), newCase(ExternalName, ToRequestedIP, Apply), newCase(OtherFamily, UpgradeRequested, Update),
		}
	}
	return []Case{
		newCase(OtherFamily, clusterIPChange, Create), newCase(ClusterIP, UpgradeRequested, MergePatch), newCase(NodePort, UpgradeRequested, Update),
		newCase(ExternalName, newChange(ToRequestedIP.Name, fromExternalNameIDs, anyService, toClusterIP, setFamilies(1), requestClusterIP).requiringDualStack(), Update),
	}
}

// RequestingAll returns a Service that requests all node ports among the given values, and the first cluster IP of each family.
func RequestingAll(values []writes.Value, e *Env) *corev1.Service {
	s := ClusterIP.Manifest(e)
	var ports []corev1.ServicePort
	for _, v := range values {
		family := writes.FamilyOf(v.IP.String())
		if family == "" {
			ports = append(ports, corev1.ServicePort{Name: fmt.Sprint("port-", v.Port), Port: v.Port, NodePort: v.Port})
		} else if !slices.Contains(s.Spec.IPFamilies, family) {
			s.Spec.IPFamilies, s.Spec.ClusterIPs = append(s.Spec.IPFamilies, family), append(s.Spec.ClusterIPs, v.IP.String())
			s.Spec.ClusterIP = s.Spec.ClusterIPs[0]
		}
	}
	if len(ports) > 0 {
		s.Spec.Type, s.Spec.Ports = corev1.ServiceTypeNodePort, ports
	}
	if len(s.Spec.ClusterIPs) == 2 {
		requireDualStack(s, e)
	}
	return s
}

// Pool is a range that the server allocates from.
type Pool int

// These are the ranges that the server allocates from.
const (
	PrimaryCIDR Pool = iota
	SecondaryCIDR
	NodePortRange
)

// WaysToAllocate returns the cases that make the server allocate dynamically from a pool, the simplest first.
func WaysToAllocate(p Pool) []Case {
	dualStack := []Case{newCase(DualStack, noChange, Create), newCase(ExternalName, ToDualStack, Update), newCase(DualStack, newChange("reverse the families", upgradeIDs, anyService, setFamilies(1, 0)), Create)}
	switch p {
	case PrimaryCIDR:
		return slices.Concat([]Case{
			newCase(ClusterIP, noChange, Create), newCase(NodePort, noChange, Create), newCase(HealthCheck, noChange, Create),
			newCase(ExternalName, ToClusterIP, Update), newCase(ExternalName, ToNodePort, Update), newCase(OtherFamily, Upgrade, Update),
		}, dualStack)
	case SecondaryCIDR:
		return slices.Concat([]Case{
			newCase(OtherFamily, noChange, Create), newCase(ClusterIP, Upgrade, Update), newCase(NodePort, Upgrade, Update), newCase(ExternalName, ToOtherFamily, Update),
		}, dualStack)
	}
	return []Case{
		newCase(NodePort, noChange, Create), newCase(LoadBalancer, noChange, Create), newCase(HealthCheck, noChange, Create), newCase(NoNodePorts, noChange, Create),
		newCase(NodePort, newChange("use UDP", portChangeIDs, anyService, flipProtocols), Create),
		newCase(ClusterIP, ToNodePort, Update), newCase(ClusterIP, ToHealthCheck, Update), newCase(ExternalName, ToLoadBalancer, Update),
		newCase(NodePort, AddPort, Update), newCase(LoadBalancer, PolicyToLocal, Update), newCase(NoNodePorts, EnableNodePorts, Update), newCase(NoNodePorts, ToNodePort, Update),
	}
}

// Resemblance is how a Service that requests a taken IP or port resembles the owner. The two always share their labels and one port name and number.
type Resemblance int

// These are the kinds of Resemblance. The last constant, Resemblances, counts them.
const (
	// Neighbor is in the owner's namespace, and has a name that starts with the owner's.
	Neighbor Resemblance = iota
	// Namesake has the owner's name in another namespace.
	Namesake
	// Clone is a copy from a backup: it sends the owner's UID and selector, and has its name generated from the owner's.
	Clone

	Resemblances = iota
)
