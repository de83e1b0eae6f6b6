package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
)

// Env supplies the cluster's settings, and free cluster IPs and node ports, to the functions that edit a Service.
type Env struct {
	Families            [2]corev1.IPFamily // the cluster's default family comes first
	NodePorts           spec.PortRange
	PolicyOfExternalIPs bool // true if externalTrafficPolicy applies to external IPs
	// IP and Port return a free cluster IP or node port. purpose is a label, such as New. Calls with the same arguments return the same value.
	IP   func(purpose string, family corev1.IPFamily) string
	Port func(purpose string) int32
	// Stored is the Service that is being changed, as the server has stored it.
	Stored *corev1.Service
}

// These values of the purpose argument of Env.IP and Env.Port have a special meaning to an Env. Any other purpose just gets a free IP or port.
const (
	// New is the cluster IP or node port that a change, or a competing Service, requests.
	New = "new"
	// Shared is a node port that a TCP and a UDP port share.
	Shared = "shared"
	// Taken is a node port that another Service holds.
	Taken = "taken"
)

// Placeholders returns an Env with made-up values, for inspecting requests without sending them.
func Placeholders() *Env {
	ports := map[string]int32{}
	return &Env{
		Families: [2]corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}, NodePorts: spec.DefaultNodePorts, PolicyOfExternalIPs: true,
		IP: func(_ string, family corev1.IPFamily) string { return documentationIPs[family] },
		Port: func(purpose string) int32 {
			if ports[purpose] == 0 {
				ports[purpose] = int32(30001 + len(ports))
			}
			return ports[purpose]
		},
	}
}

// PlaceholdersFor is like Placeholders, with a manifest as the stored Service.
func PlaceholdersFor(manifest *corev1.Service) *Env {
	e := Placeholders()
	e.Stored = manifest
	return e
}

var documentationIPs = map[corev1.IPFamily]string{corev1.IPv4Protocol: "203.0.113.251", corev1.IPv6Protocol: "2001:db8:ffff::251"}

// family returns the primary (0) or secondary (1) IP family of a Service.
func (e *Env) family(s *corev1.Service, i int) corev1.IPFamily {
	if len(s.Spec.IPFamilies) > 0 && s.Spec.IPFamilies[0] != e.Families[0] {
		return e.Families[1-i]
	}
	return e.Families[i]
}

// An edit modifies a Service manifest, or a Service read from the server. It leaves in place any field that the server itself must clear.
type edit func(*corev1.Service, *Env)

func ids(list ...spec.ID) []spec.ID { return list }

func combineEdits(edits ...edit) edit {
	return func(s *corev1.Service, e *Env) {
		for _, apply := range edits {
			apply(s, e)
		}
	}
}

func editSpec(change func(*corev1.ServiceSpec)) edit {
	return func(s *corev1.Service, _ *Env) { change(&s.Spec) }
}

var (
	toClusterIP    = setType(corev1.ServiceTypeClusterIP)
	toNodePort     = setType(corev1.ServiceTypeNodePort)
	toLoadBalancer = setType(corev1.ServiceTypeLoadBalancer)
	toExternalName = setType(corev1.ServiceTypeExternalName)

	setSingleStack   = setFamilyPolicy(corev1.IPFamilyPolicySingleStack)
	preferDualStack  = setFamilyPolicy(corev1.IPFamilyPolicyPreferDualStack)
	requireDualStack = setFamilyPolicy(corev1.IPFamilyPolicyRequireDualStack)

	makeHeadless = editSpec(func(s *corev1.ServiceSpec) { s.ClusterIP = corev1.ClusterIPNone })
	addSelector  = editSpec(func(s *corev1.ServiceSpec) { s.Selector = map[string]string{"app": "none"} })
)

func setType(to corev1.ServiceType) edit {
	return func(s *corev1.Service, e *Env) {
		s.Spec.Type, s.Spec.ExternalName = to, ""
		if to == corev1.ServiceTypeExternalName {
			s.Spec.ExternalName, s.Spec.ExternalIPs = "example.org", nil
		}
		if to == corev1.ServiceTypeLoadBalancer {
			s.Spec.LoadBalancerClass = new("service-conformance/none") // so that nothing is provisioned
		} else {
			s.Spec.LoadBalancerSourceRanges, s.Spec.LoadBalancerIP = nil, ""
		}
		dropUnusedPolicy(s, e)
	}
}

func (e *Env) hasExternalPolicy(s *corev1.Service) bool {
	return hasNodePortType(s) || len(s.Spec.ExternalIPs) > 0 && e.PolicyOfExternalIPs
}

// dropUnusedPolicy clears an externalTrafficPolicy that no longer applies, because the server is not required to wipe it.
func dropUnusedPolicy(s *corev1.Service, e *Env) {
	if !e.hasExternalPolicy(s) {
		s.Spec.ExternalTrafficPolicy = ""
	}
}

func setLocalPolicy(s *corev1.Service, e *Env) {
	s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
	dropUnusedPolicy(s, e)
}

func addExternalIP(s *corev1.Service, e *Env) {
	s.Spec.ExternalIPs = []string{documentationIPs[e.family(s, 0)]}
}

func setAllocateNodePorts(on bool) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.AllocateLoadBalancerNodePorts = &on })
}

func setFamilyPolicy(p corev1.IPFamilyPolicy) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.IPFamilyPolicy = &p })
}

func setFamilies(order ...int) edit {
	return func(s *corev1.Service, e *Env) {
		s.Spec.IPFamilies = nil
		for _, i := range order {
			s.Spec.IPFamilies = append(s.Spec.IPFamilies, e.Families[i])
		}
	}
}

func requestClusterIP(s *corev1.Service, e *Env) { s.Spec.ClusterIP = e.IP(New, e.family(s, 0)) }

func requestSecondaryIP(s *corev1.Service, e *Env) {
	s.Spec.ClusterIP = e.Stored.Spec.ClusterIP
	s.Spec.ClusterIPs = []string{s.Spec.ClusterIP, e.IP(New, e.family(s, 1))}
}

func requestNodePort(s *corev1.Service, e *Env)    { lastPort(s).NodePort = e.Port(New) }
func requestHealthCheck(s *corev1.Service, e *Env) { s.Spec.HealthCheckNodePort = e.Port(New) }

// copyStoredNodePorts writes the allocated node ports into a manifest.
func copyStoredNodePorts(s *corev1.Service, e *Env) {
	for i, p := range s.Spec.Ports {
		if k := slices.IndexFunc(e.Stored.Spec.Ports, func(stored corev1.ServicePort) bool { return stored.Name == p.Name }); k >= 0 {
			s.Spec.Ports[i].NodePort = e.Stored.Spec.Ports[k].NodePort
		}
	}
}

// moveNodePort moves the node port of spec.ports[from] to spec.ports[to]. The server must then allocate a new node port for spec.ports[from].
func moveNodePort(from, to int) edit {
	return combineEdits(copyStoredNodePorts, editSpec(func(s *corev1.ServiceSpec) { s.Ports[to].NodePort, s.Ports[from].NodePort = s.Ports[from].NodePort, 0 }))
}

func addFinalizer(s *corev1.Service, _ *Env) { s.Finalizers = []string{"conformance.example.org/hold"} }

func removeNodePorts(s *corev1.Service, _ *Env) {
	for i := range s.Spec.Ports {
		s.Spec.Ports[i].NodePort = 0
	}
}

func lastPort(s *corev1.Service) *corev1.ServicePort { return &s.Spec.Ports[len(s.Spec.Ports)-1] }

func addPort(s *corev1.Service, _ *Env) {
	n := int32(len(s.Spec.Ports))
	s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: "port-" + string('a'+n), Port: 8000 + n})
}

func addSharedPorts(s *corev1.Service, e *Env) {
	s.Spec.Ports = append(s.Spec.Ports,
		corev1.ServicePort{Name: "dns-tcp", Port: 53, Protocol: corev1.ProtocolTCP, NodePort: e.Port(Shared)},
		corev1.ServicePort{Name: "dns", Port: 53, Protocol: corev1.ProtocolUDP, NodePort: e.Port(Shared)})
}

type condition func(*corev1.Service) bool

func allOf(conditions ...condition) condition {
	return func(s *corev1.Service) bool {
		return !slices.ContainsFunc(conditions, func(holds condition) bool { return !holds(s) })
	}
}

func not(holds condition) condition { return func(s *corev1.Service) bool { return !holds(s) } }

func isClusterIP(s *corev1.Service) bool      { return s.Spec.Type == corev1.ServiceTypeClusterIP }
func isNodePort(s *corev1.Service) bool       { return s.Spec.Type == corev1.ServiceTypeNodePort }
func isLoadBalancer(s *corev1.Service) bool   { return s.Spec.Type == corev1.ServiceTypeLoadBalancer }
func isExternalName(s *corev1.Service) bool   { return s.Spec.Type == corev1.ServiceTypeExternalName }
func hasNodePortType(s *corev1.Service) bool  { return isNodePort(s) || isLoadBalancer(s) }
func isHeadless(s *corev1.Service) bool       { return s.Spec.ClusterIP == corev1.ClusterIPNone }
func hasFinalizer(s *corev1.Service) bool     { return len(s.Finalizers) > 0 }
func hasClusterIP(s *corev1.Service) bool     { return !isHeadless(s) && !isExternalName(s) }
func hasExternalIPs(s *corev1.Service) bool   { return len(s.Spec.ExternalIPs) > 0 }
func hasSelector(s *corev1.Service) bool      { return len(s.Spec.Selector) > 0 }
func hasHealthCheck(s *corev1.Service) bool   { return writes.NeedsHealthCheck(&s.Spec) }
func hasNodePort(s *corev1.Service) bool      { return allocatesNodePorts(s) || lastPort(s).NodePort != 0 }
func hasMultiplePorts(s *corev1.Service) bool { return len(s.Spec.Ports) > 1 }

func hasDuplicatePortNumber(s *corev1.Service) bool {
	for i, p := range s.Spec.Ports {
		if slices.ContainsFunc(s.Spec.Ports[:i], func(q corev1.ServicePort) bool { return p.Port == q.Port }) {
			return true
		}
	}
	return false
}

func hasLocalPolicy(s *corev1.Service) bool {
	return s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
}

func allocatesNodePorts(s *corev1.Service) bool {
	return hasNodePortType(s) && (s.Spec.AllocateLoadBalancerNodePorts == nil || *s.Spec.AllocateLoadBalancerNodePorts)
}

func isDualStack(s *corev1.Service) bool {
	if s.Spec.IPFamilyPolicy == nil {
		return isHeadless(s) && !hasSelector(s)
	}
	return *s.Spec.IPFamilyPolicy != corev1.IPFamilyPolicySingleStack
}
