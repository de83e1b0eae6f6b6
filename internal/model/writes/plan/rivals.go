package plan

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
)

// A "way" is a Case that allocates a cluster IP or node port. With the verb Create, its change is applied to the manifest, otherwise as an update.

var (
	withClusterIP    = change("request a cluster IP", ids(spec.APIClusterIPChosen), always, requestClusterIP)
	withHealthCheck  = change("request a health check node port", ids(spec.APIHealthCheckNodePortChosen), always, requestHealthCheck)
	withUDP          = change("request a node port for UDP", portChangeIDs, always, flipProtocols, requestNodePort)
	withUDPBesideTCP = change("request a node port for UDP, beside TCP on the same port", portChangeIDs, always, func(s *corev1.Service, e *Env) { lastPort(s).NodePort = e.Port("beside") },
		copyPort(func(p *corev1.ServicePort) { p.Name, p.Protocol = "udp", corev1.ProtocolUDP }), requestNodePort)
	noChange = change("leave every value to the server", ids(spec.APIClusterIPAssigned), always)
)

func way(k *Kind, c *Change, v Verb) Case { return Case{Kind: k, Change: c, Verb: v} }

// WaysToRequest returns the cases in which a Service explicitly requests v. The caller's Env must return v for the purpose New.
// The simplest is first, and creates come before updates.
func WaysToRequest(v writes.Value, primary corev1.IPFamily) []Case {
	switch writes.FamilyOf(v.IP.String()) {
	case "":
		return []Case{
			way(NodePort, ChangeNodePort, Create), way(NodePort, withUDP, Create), way(NoNodePorts, withHealthCheck, Create),
			way(LoadBalancer, ChangeNodePort, Create), way(NoNodePorts, ChangeNodePort, Create), way(NodePort, withUDPBesideTCP, Create), way(HealthCheck, withHealthCheck, Create),
			way(NodePort, ChangeNodePort, Update), way(NodePort, AddRequestedPort, StrategicPatch), way(NodePort, withUDP, JSONPatch), way(NodePort, withUDPBesideTCP, MergePatch),
			way(NoNodePorts, ChangeNodePort, Apply), way(ClusterIP, ToRequestedNodePort, MergePatch), way(ExternalName, ToRequestedNodePort, Replace),
			way(LoadBalancer, ToRequestedHealthCheck, MergePatch), way(ClusterIP, ToRequestedHealthCheck, Update),
		}
	case primary:
		return []Case{
			way(ClusterIP, withClusterIP, Create), way(NodePort, withClusterIP, Create), way(LoadBalancer, withClusterIP, Create),
			way(ExternalName, ToRequestedIP, MergePatch), way(ExternalName, ToRequestedIP, Apply), way(OtherFamily, UpgradeRequested, Update),
		}
	}
	return []Case{
		way(OtherFamily, withClusterIP, Create), way(ClusterIP, UpgradeRequested, MergePatch), way(NodePort, UpgradeRequested, Update),
		way(ExternalName, change(ToRequestedIP.Name, fromExternalNameIDs, always, toClusterIP, setFamilies(1), requestClusterIP).dualStack(), Update),
	}
}

// RequestingAll returns a Service that requests all node ports among values, and the first cluster IP of each family.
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
	dualStack := []Case{way(DualStack, noChange, Create), way(ExternalName, ToDualStack, Update), way(DualStack, change("reverse the families", upgradeIDs, always, setFamilies(1, 0)), Create)}
	switch p {
	case PrimaryCIDR:
		return slices.Concat([]Case{
			way(ClusterIP, noChange, Create), way(NodePort, noChange, Create), way(HealthCheck, noChange, Create),
			way(ExternalName, ToClusterIP, Update), way(ExternalName, ToNodePort, Update), way(OtherFamily, Upgrade, Update),
		}, dualStack)
	case SecondaryCIDR:
		return slices.Concat([]Case{
			way(OtherFamily, noChange, Create), way(ClusterIP, Upgrade, Update), way(NodePort, Upgrade, Update), way(ExternalName, ToOtherFamily, Update),
		}, dualStack)
	}
	return []Case{
		way(NodePort, noChange, Create), way(LoadBalancer, noChange, Create), way(HealthCheck, noChange, Create), way(NoNodePorts, noChange, Create),
		way(NodePort, change("use UDP", portChangeIDs, always, flipProtocols), Create),
		way(ClusterIP, ToNodePort, Update), way(ClusterIP, ToHealthCheck, Update), way(ExternalName, ToLoadBalancer, Update),
		way(NodePort, AddPort, Update), way(LoadBalancer, PolicyToLocal, Update), way(NoNodePorts, EnableNodePorts, Update), way(NoNodePorts, ToNodePort, Update),
	}
}

// Resemblance is how a competing Service resembles the one that holds a value. It always has the same labels, and one port name and number.
type Resemblance int

// These are the kinds of Resemblance, followed by their number.
const (
	// Neighbor is in the owner's namespace, and has a name that starts with the owner's.
	Neighbor Resemblance = iota
	// Namesake has the owner's name in another namespace.
	Namesake
	// Clone is a copy from a backup: it sends the owner's UID and selector, and has its name generated from the owner's.
	Clone

	Resemblances = iota
)
