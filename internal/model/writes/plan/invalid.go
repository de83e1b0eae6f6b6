package plan

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
)

// nonMergingVerbs send lists unchanged. The other verbs would merge two ports that have the same key.
var nonMergingVerbs = []Verb{Update, MergePatch, JSONPatch}

// invalidChange returns a change that the server must reject. The second argument completes the phrase "a Service with ...".
func invalidChange(field, what string, id spec.ID, precondition condition, edits ...edit) *Change {
	c := newChange(what, ids(id), precondition, edits...).withVerbs(append([]Verb{Create}, nonMergingVerbs...)...)
	c.Field, c.Invalid = "spec."+field, true
	return c
}

// invalidPortChanges returns two changes: an update that makes the first port invalid, and a create with an additional, invalid port.
func invalidPortChanges(field, what string, id spec.ID, invalidate func(*corev1.ServicePort)) []*Change {
	return []*Change{
		invalidChange("ports."+field, what+" in its first port", id, anyService, func(s *corev1.Service, _ *Env) { invalidate(&s.Spec.Ports[0]) }).withVerbs(nonMergingVerbs...),
		invalidChange("ports."+field, what+" in its last port", id, anyService, addPort, func(s *corev1.Service, _ *Env) { invalidate(lastPort(s)) }).withVerbs(Create),
	}
}

func setClusterIP(s *corev1.Service, ip string) {
	s.Spec.ClusterIP = ip
	if len(s.Spec.ClusterIPs) > 0 {
		s.Spec.ClusterIPs[0] = ip
	}
}

// invalidValueChanges are rejected by validation alone, so a dry run can test them.
var invalidValueChanges = slices.Concat(
	invalidPortChanges("port", "the number 65536", spec.APIPortValues, func(p *corev1.ServicePort) { p.Port, p.TargetPort = 65536, intstr.FromInt32(80) }),
	invalidPortChanges("port", "the number 0", spec.APIPortValues, func(p *corev1.ServicePort) { p.Port, p.TargetPort = 0, intstr.FromInt32(80) }),
	invalidPortChanges("protocol", "the protocol udp", spec.APIPortProtocolValues, func(p *corev1.ServicePort) { p.Protocol = "udp" }),
	invalidPortChanges("name", "a dot in the name", spec.APIPortNameSyntax, func(p *corev1.ServicePort) { p.Name = "a.b" }),
	invalidPortChanges("targetPort", "the targetPort 65536", spec.APITargetPortNumber, func(p *corev1.ServicePort) { p.TargetPort = intstr.FromInt32(65536) }),
	invalidPortChanges("targetPort", "a targetPort of 16 letters", spec.APITargetPortName, func(p *corev1.ServicePort) { p.TargetPort = intstr.FromString(strings.Repeat("a", 16)) }),
	invalidPortChanges("appProtocol", "two slashes in the appProtocol", spec.APIAppProtocolSyntax, func(p *corev1.ServicePort) { p.AppProtocol = new("a/b/c") }),
	[]*Change{
		invalidChange("ports.name", "a first port without a name", spec.APIPortNameOptional, anyService, addPort, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].Name = "" })),
		invalidChange("ports.name", "a UDP port without a name", spec.APIPortNameOptional, anyService, copyPort(func(p *corev1.ServicePort) { p.Name, p.Protocol = "", corev1.ProtocolUDP })),
		invalidChange("ports.name", "one name for two port numbers", spec.APIPortNamesUnique, anyService, addPort, copyPort(func(p *corev1.ServicePort) { p.Port++ })),
		invalidChange("ports.name", "one name for two protocols", spec.APIPortNamesUnique, anyService, copyPort(func(p *corev1.ServicePort) { p.Protocol = corev1.ProtocolUDP })),
		invalidChange("ports", "the same port and protocol twice", spec.APIPortsDistinct, anyService, addPort,
			copyPort(func(p *corev1.ServicePort) { p.Name, p.TargetPort = "again", intstr.FromInt32(81) })),
		invalidChange("selector", "a space in a selector value", spec.APISelectorSyntax, not(isExternalName), editSpec(func(s *corev1.ServiceSpec) { s.Selector = map[string]string{"app": "a b"} })),
		invalidChange("sessionAffinity", "the sessionAffinity Cookie", spec.APISessionAffinityValues, anyService,
			editSpec(func(s *corev1.ServiceSpec) { s.SessionAffinity, s.SessionAffinityConfig = "Cookie", nil })),
		invalidChange("sessionAffinityConfig.clientIP.timeoutSeconds", "an affinity timeout of 0", spec.APISessionAffinityTimeoutPositive, anyService, setAffinity(0)),
		invalidChange("sessionAffinityConfig.clientIP.timeoutSeconds", "an affinity timeout of 86401", spec.APISessionAffinityTimeoutMaximum, anyService, setAffinity(86401)),
		invalidChange("internalTrafficPolicy", "the internalTrafficPolicy local", spec.APIInternalTrafficPolicyValues, not(isExternalName),
			setInternalPolicy(new(corev1.ServiceInternalTrafficPolicy("local")))),
		invalidChange("externalTrafficPolicy", "the externalTrafficPolicy local", spec.APIExternalTrafficPolicyValues, hasClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = "local" })),
		invalidChange("ipFamilyPolicy", "the ipFamilyPolicy DualStack", spec.APIIPFamilyPolicyValues, not(isExternalName), setFamilyPolicy("DualStack")),
		invalidChange("ipFamilies", "the same IP family twice", spec.APIIPFamiliesAtMostTwo, not(isExternalName), preferDualStack, setFamilies(0, 0)),
		invalidChange("ipFamilyPolicy", "two IP families and SingleStack", spec.APIIPFamiliesPolicy, not(isExternalName), setSingleStack, setFamilies(0, 1)).withVerbs(Create).requiringDualStack(),
		invalidChange("externalName", "upper case in externalName", spec.APIExternalNameSyntax, anyService, toExternalName, editSpec(func(s *corev1.ServiceSpec) { s.ExternalName = "Example.org" })),
		invalidChange("externalName", "type ExternalName and no externalName", spec.APIExternalNameRequired, anyService, toExternalName, editSpec(func(s *corev1.ServiceSpec) { s.ExternalName = "" })),
		invalidChange("allocateLoadBalancerNodePorts", "allocateLoadBalancerNodePorts on another type", spec.APILoadBalancerNodePortsType, not(isLoadBalancer), setAllocateNodePorts(false)),
		invalidChange("loadBalancerClass", "a loadBalancerClass on another type", spec.APILoadBalancerClassType, not(isLoadBalancer), setLoadBalancerClass("example.org/other")),
		invalidChange("loadBalancerClass", "a space in loadBalancerClass", spec.APILoadBalancerClassSyntax, allOf(not(isLoadBalancer), not(isHeadless)), toLoadBalancer, setLoadBalancerClass("a b")),
		invalidChange("healthCheckNodePort", "a health check node port that it does not need", spec.APIHealthCheckNodePortUnneeded, not(hasHealthCheck), requestHealthCheck).withVerbs(Create),
		invalidChange("ports.nodePort", "a node port on type ClusterIP", spec.APINodePortUnneeded, isClusterIP, addPort, requestNodePort).withVerbs(Create),

		invalidDowngrade("ipFamilies", "its primary IP family twice", spec.APIIPFamiliesAtMostTwo, func(s *corev1.ServiceSpec) { s.IPFamilies[1] = s.IPFamilies[0] }),
		invalidDowngrade("ipFamilies", "an unknown secondary IP family", spec.APIIPFamiliesValues, func(s *corev1.ServiceSpec) { s.IPFamilies[1] = "IPv5" }),
		invalidDowngrade("clusterIPs", "a name as secondary cluster IP", spec.APIClusterIPsValues, func(s *corev1.ServiceSpec) { s.ClusterIPs[1] = "example.org" }),
		invalidDowngrade("clusterIPs", "its primary cluster IP twice", spec.APIClusterIPsOnePerFamily,
			func(s *corev1.ServiceSpec) { s.ClusterIPs[1] = s.ClusterIPs[0] }),
	},
)

// invalidDowngrade returns an update to SingleStack with an invalid secondary entry, which a server may drop before it validates. The changes of the type
// also drop fields, but the API reference says that they are wiped, so a server may accept any value in them.
func invalidDowngrade(field, what string, id spec.ID, invalidate func(*corev1.ServiceSpec)) *Change {
	return invalidChange(field, "SingleStack and "+what, id, allOf(hasClusterIP, isDualStack), setSingleStack, func(s *corev1.Service, e *Env) {
		stored := e.Stored.Spec.DeepCopy()
		if len(stored.ClusterIPs) == 2 && len(stored.IPFamilies) == 2 {
			s.Spec.ClusterIP, s.Spec.ClusterIPs, s.Spec.IPFamilies = stored.ClusterIP, stored.ClusterIPs, stored.IPFamilies
			invalidate(&s.Spec)
		}
	}).withVerbs(nonMergingVerbs...)
}

// invalidAllocationChanges request IPs, ports or other values that the Service cannot have. They are not sent as dry runs, which may skip allocation.
// After the rejection, the Service must still hold its cluster IPs and node ports.
var invalidAllocationChanges = []*Change{
	invalidChange("clusterIP", "another cluster IP", spec.APIClusterIPImmutable, not(isExternalName), setOtherClusterIP).withVerbs(nonMergingVerbs...),
	invalidChange("clusterIP", "another cluster IP and another type", spec.APIClusterIPImmutable, allOf(not(isExternalName), not(isNodePort)), toNodePort, setOtherClusterIP).withVerbs(nonMergingVerbs...),
	invalidChange("clusterIP", "another cluster IP and type ClusterIP", spec.APIClusterIPImmutable, hasNodePortType, toClusterIP, setOtherClusterIP).withVerbs(nonMergingVerbs...),
	invalidChange("clusterIP", "another cluster IP and a second family", spec.APIClusterIPImmutable, allOf(hasClusterIP, not(isDualStack)), requireDualStack, setOtherClusterIP).withVerbs(nonMergingVerbs...).requiringDualStack(),
	invalidChange("clusterIP", "another cluster IP and one family less", spec.APIClusterIPImmutable, allOf(hasClusterIP, isDualStack), setSingleStack, setOtherClusterIP,
		editSpec(func(s *corev1.ServiceSpec) { s.ClusterIPs = []string{s.ClusterIP} })).withVerbs(nonMergingVerbs...),
	invalidChange("clusterIP", "None in place of its cluster IP", spec.APIClusterIPImmutable, hasClusterIP, toClusterIP, makeHeadless,
		editSpec(func(s *corev1.ServiceSpec) { s.ClusterIPs = []string{s.ClusterIP} })).withVerbs(nonMergingVerbs...),
	invalidChange("clusterIPs", "another secondary cluster IP", spec.APIClusterIPsSecondaryImmutable, allOf(hasClusterIP, isDualStack), requestSecondaryIP).withVerbs(nonMergingVerbs...),
	invalidChange("ipFamilies", "its families swapped", spec.APIIPFamiliesPrimaryImmutable, allOf(hasClusterIP, isDualStack), editSpec(func(s *corev1.ServiceSpec) {
		slices.Reverse(s.IPFamilies)
		slices.Reverse(s.ClusterIPs)
		s.ClusterIP = cmp.Or(s.ClusterIPs...)
	})).withVerbs(nonMergingVerbs...),
	invalidChange("clusterIP", "a cluster IP outside the Service CIDR", spec.APIClusterIPOutOfRange, allOf(hasClusterIP, not(isDualStack)), setOutOfRangeClusterIP).withVerbs(Create),
	invalidChange("clusterIP", "a cluster IP outside the Service CIDR", spec.AllocStaticOutOfRange, isExternalName, toClusterIP, setOutOfRangeClusterIP).withVerbs(nonMergingVerbs...),
	invalidChange("ports.nodePort", "a node port above the range", spec.APINodePortOutOfRange, hasNodePortType, func(s *corev1.Service, e *Env) { lastPort(s).NodePort = int32(e.NodePorts.Last + 1) }),
	invalidChange("ports.nodePort", "one node port for two TCP ports", spec.APINodePortDistinct, hasNodePortType, addPort, requestNodePort, addPort, requestNodePort),
	invalidChange("healthCheckNodePort", "a health check node port above the range", spec.APIHealthCheckNodePortOutOfRange, hasNodePortType, toLoadBalancer, setLocalPolicy,
		func(s *corev1.Service, e *Env) { s.Spec.HealthCheckNodePort = int32(e.NodePorts.Last + 1) }).withVerbs(Create),
	invalidChange("healthCheckNodePort", "one number as node port and health check node port", spec.APIHealthCheckNodePortInUse, allOf(hasNodePortType, not(hasHealthCheck)),
		toLoadBalancer, setLocalPolicy, addPort, requestNodePort, requestHealthCheck),
	invalidChange("healthCheckNodePort", "its node port as health check node port", spec.APIHealthCheckNodePortInUse, allOf(hasNodePort, not(hasHealthCheck)), toLoadBalancer, setLocalPolicy,
		func(s *corev1.Service, _ *Env) { s.Spec.HealthCheckNodePort = cmp.Or(lastPort(s).NodePort, -1) }).withVerbs(nonMergingVerbs...),
	invalidChange("ports.nodePort", "its health check node port as node port", spec.APIHealthCheckNodePortAssigned, hasHealthCheck,
		func(s *corev1.Service, _ *Env) { lastPort(s).NodePort = cmp.Or(s.Spec.HealthCheckNodePort, -1) }).withVerbs(nonMergingVerbs...),
	invalidChange("healthCheckNodePort", "another health check node port", spec.APIHealthCheckNodePortImmutable, hasHealthCheck, requestHealthCheck).withVerbs(nonMergingVerbs...),
	invalidChange("loadBalancerClass", "another loadBalancerClass", spec.APILoadBalancerClassImmutable, isLoadBalancer, setLoadBalancerClass("service-conformance/other")).withVerbs(nonMergingVerbs...),
	{Name: "the name and values of an existing one", Needs: ids(spec.APINameUnique), Field: "metadata.name", Invalid: true, precondition: anyService, verbs: []Verb{Create},
		edit: func(s *corev1.Service, e *Env) { s.Name, s.Spec = e.Stored.Name, *e.Stored.Spec.DeepCopy() }},
	{Name: "the name of an existing one", Needs: ids(spec.APINameUnique), Field: "metadata.name", Invalid: true, precondition: anyService, verbs: []Verb{Create},
		edit: func(s *corev1.Service, e *Env) { s.Name = e.Stored.Name }},
}

func setOtherClusterIP(s *corev1.Service, e *Env) { setClusterIP(s, e.IP(New, e.family(s, 0))) }
func setOutOfRangeClusterIP(s *corev1.Service, e *Env) {
	setClusterIP(s, documentationIPs[e.family(s, 0)])
}

func setLoadBalancerClass(name string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.LoadBalancerClass = &name })
}

func copyPort(alter func(*corev1.ServicePort)) edit {
	return func(s *corev1.Service, _ *Env) {
		s.Spec.Ports = append(s.Spec.Ports, s.Spec.Ports[0])
		lastPort(s).NodePort = 0
		alter(lastPort(s))
	}
}
