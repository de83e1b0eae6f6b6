package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
)

// This file has the edits and conditions that the tables are made of.

// Env has what an edit needs from the cluster.
type Env struct {
	// Families has the cluster's default family, then the other one.
	Families  [2]corev1.IPFamily
	NodePorts spec.PortRange
	// PolicyOfExternalIPs is that of writes.Cluster.
	PolicyOfExternalIPs bool
	// IP and Port return a free value, the same one for the same purpose.
	IP   func(purpose string, family corev1.IPFamily) string
	Port func(purpose string) int32
	// Stored is the Service that is being changed, as the server has it.
	Stored *corev1.Service
}

// Purposes of values that the caller may need to tell from the others.
const (
	// New is the value that a change or a rival requests.
	New = "new"
	// Shared is a node port that two ports have.
	Shared = "shared"
	// Taken is a node port that another Service holds.
	Taken = "taken"
)

// Placeholders returns an Env for looking at requests without sending them.
func Placeholders() *Env {
	ports := map[string]int32{}
	return &Env{
		Families: [2]corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}, NodePorts: spec.DefaultNodePorts, PolicyOfExternalIPs: true,
		IP: func(_ string, family corev1.IPFamily) string { return outside[family] },
		Port: func(purpose string) int32 {
			if ports[purpose] == 0 {
				ports[purpose] = int32(30001 + len(ports))
			}
			return ports[purpose]
		},
	}
}

// PlaceholdersFor is Placeholders for a change to a manifest.
func PlaceholdersFor(manifest *corev1.Service) *Env {
	e := Placeholders()
	e.Stored = manifest
	return e
}

// outside has addresses that are reserved for documentation.
var outside = map[corev1.IPFamily]string{corev1.IPv4Protocol: "203.0.113.251", corev1.IPv6Protocol: "2001:db8:ffff::251"}

// family returns the primary or secondary family of a Service.
func (e *Env) family(s *corev1.Service, i int) corev1.IPFamily {
	if len(s.Spec.IPFamilies) > 0 && s.Spec.IPFamilies[0] != e.Families[0] {
		return e.Families[1-i]
	}
	return e.Families[i]
}

// An edit works both on a manifest and on a Service that was read. It leaves to the server what the server must wipe.
type edit func(*corev1.Service, *Env)

func ids(list ...spec.ID) []spec.ID { return list }

func all(edits ...edit) edit {
	return func(s *corev1.Service, e *Env) {
		for _, apply := range edits {
			apply(s, e)
		}
	}
}

func set(change func(*corev1.ServiceSpec)) edit {
	return func(s *corev1.Service, _ *Env) { change(&s.Spec) }
}

var (
	toClusterIP    = retype(corev1.ServiceTypeClusterIP)
	toNodePort     = retype(corev1.ServiceTypeNodePort)
	toLoadBalancer = retype(corev1.ServiceTypeLoadBalancer)
	toExternalName = retype(corev1.ServiceTypeExternalName)

	singleStack      = familyPolicy(corev1.IPFamilyPolicySingleStack)
	preferDualStack  = familyPolicy(corev1.IPFamilyPolicyPreferDualStack)
	requireDualStack = familyPolicy(corev1.IPFamilyPolicyRequireDualStack)

	headless = set(func(s *corev1.ServiceSpec) { s.ClusterIP = corev1.ClusterIPNone })
	selector = set(func(s *corev1.ServiceSpec) { s.Selector = map[string]string{"app": "none"} })
)

func retype(to corev1.ServiceType) edit {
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
	return isExposed(s) || len(s.Spec.ExternalIPs) > 0 && e.PolicyOfExternalIPs
}

// dropUnusedPolicy does for the server what is only a SHOULD.
func dropUnusedPolicy(s *corev1.Service, e *Env) {
	if !e.hasExternalPolicy(s) {
		s.Spec.ExternalTrafficPolicy = ""
	}
}

func local(s *corev1.Service, e *Env) {
	s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
	dropUnusedPolicy(s, e)
}

func externalIP(s *corev1.Service, e *Env) { s.Spec.ExternalIPs = []string{outside[e.family(s, 0)]} }

func allocateNodePorts(on bool) edit {
	return set(func(s *corev1.ServiceSpec) { s.AllocateLoadBalancerNodePorts = &on })
}

func familyPolicy(p corev1.IPFamilyPolicy) edit {
	return set(func(s *corev1.ServiceSpec) { s.IPFamilyPolicy = &p })
}

// families takes indexes into Env.Families.
func families(order ...int) edit {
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

func requestNodePort(s *corev1.Service, e *Env)    { last(s).NodePort = e.Port(New) }
func requestHealthCheck(s *corev1.Service, e *Env) { s.Spec.HealthCheckNodePort = e.Port(New) }

// keepNodePorts writes the allocated node ports into a manifest.
func keepNodePorts(s *corev1.Service, e *Env) {
	for i, p := range s.Spec.Ports {
		if k := slices.IndexFunc(e.Stored.Spec.Ports, func(stored corev1.ServicePort) bool { return stored.Name == p.Name }); k >= 0 {
			s.Spec.Ports[i].NodePort = e.Stored.Spec.Ports[k].NodePort
		}
	}
}

// handOverNodePort gives the node port of one port to another, and leaves it to the server to allocate a new one.
func handOverNodePort(from, to int) edit {
	return all(keepNodePorts, set(func(s *corev1.ServiceSpec) { s.Ports[to].NodePort, s.Ports[from].NodePort = s.Ports[from].NodePort, 0 }))
}

func addFinalizer(s *corev1.Service, _ *Env) { s.Finalizers = []string{"conformance.example.org/hold"} }

func removeNodePorts(s *corev1.Service, _ *Env) {
	for i := range s.Spec.Ports {
		s.Spec.Ports[i].NodePort = 0
	}
}

func last(s *corev1.Service) *corev1.ServicePort { return &s.Spec.Ports[len(s.Spec.Ports)-1] }

func addPort(s *corev1.Service, _ *Env) {
	n := int32(len(s.Spec.Ports))
	s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: "port-" + string('a'+n), Port: 8000 + n})
}

func addSharedPorts(s *corev1.Service, e *Env) {
	s.Spec.Ports = append(s.Spec.Ports,
		corev1.ServicePort{Name: "dns-tcp", Port: 53, Protocol: corev1.ProtocolTCP, NodePort: e.Port(Shared)},
		corev1.ServicePort{Name: "dns", Port: 53, Protocol: corev1.ProtocolUDP, NodePort: e.Port(Shared)})
}

// A condition says whether a change applies to a manifest.
type condition func(*corev1.Service) bool

func both(conditions ...condition) condition {
	return func(s *corev1.Service) bool {
		return !slices.ContainsFunc(conditions, func(holds condition) bool { return !holds(s) })
	}
}

func not(holds condition) condition { return func(s *corev1.Service) bool { return !holds(s) } }

func isClusterIP(s *corev1.Service) bool    { return s.Spec.Type == corev1.ServiceTypeClusterIP }
func isNodePort(s *corev1.Service) bool     { return s.Spec.Type == corev1.ServiceTypeNodePort }
func isLoadBalancer(s *corev1.Service) bool { return s.Spec.Type == corev1.ServiceTypeLoadBalancer }
func isExternalName(s *corev1.Service) bool { return s.Spec.Type == corev1.ServiceTypeExternalName }
func isExposed(s *corev1.Service) bool      { return isNodePort(s) || isLoadBalancer(s) }
func isHeadless(s *corev1.Service) bool     { return s.Spec.ClusterIP == corev1.ClusterIPNone }
func isTerminating(s *corev1.Service) bool  { return len(s.Finalizers) > 0 }
func hasAddress(s *corev1.Service) bool     { return !isHeadless(s) && !isExternalName(s) }
func hasExternalIPs(s *corev1.Service) bool { return len(s.Spec.ExternalIPs) > 0 }
func hasSelector(s *corev1.Service) bool    { return len(s.Spec.Selector) > 0 }
func hasHealthCheck(s *corev1.Service) bool { return writes.NeedsHealthCheck(&s.Spec) }
func hasNodePort(s *corev1.Service) bool    { return allocates(s) || last(s).NodePort != 0 }
func hasTwoPorts(s *corev1.Service) bool    { return len(s.Spec.Ports) > 1 }

// sharesNodePort reports whether two ports have the same number, as those of addSharedPorts do.
func sharesNodePort(s *corev1.Service) bool {
	for i, p := range s.Spec.Ports {
		if slices.ContainsFunc(s.Spec.Ports[:i], func(q corev1.ServicePort) bool { return p.Port == q.Port }) {
			return true
		}
	}
	return false
}

func isLocal(s *corev1.Service) bool {
	return s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
}

func allocates(s *corev1.Service) bool {
	return isExposed(s) && (s.Spec.AllocateLoadBalancerNodePorts == nil || *s.Spec.AllocateLoadBalancerNodePorts)
}

func isDualStack(s *corev1.Service) bool {
	if s.Spec.IPFamilyPolicy == nil {
		return isHeadless(s) && !hasSelector(s)
	}
	return *s.Spec.IPFamilyPolicy != corev1.IPFamilyPolicySingleStack
}
