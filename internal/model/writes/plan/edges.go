package plan

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
)

// Only histories send the changes of this file. The fixed plan leaves these field rules to the suite apischema, which tries each on a plain Service.

// validEdgeChanges set unusual values that the documentation allows.
var validEdgeChanges = []*Change{
	newChange("set a targetPort on a headless Service", ids(spec.APITargetPortHeadless), isHeadless, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].TargetPort = intstr.FromInt32(9000) })),
	newChange("add a UDP port to a LoadBalancer", ids(spec.APILoadBalancerMixedProtocols), isLoadBalancer, addPort, func(s *corev1.Service, _ *Env) { lastPort(s).Protocol = corev1.ProtocolUDP }),
	newChange("set trafficDistribution to PreferSameZone", ids(spec.APITrafficDistributionPreferSame), hasClusterIP, setDistribution(corev1.ServiceTrafficDistributionPreferSameZone)),
	newChange("set trafficDistribution to PreferSameNode", ids(spec.APITrafficDistributionPreferSame), hasClusterIP, setDistribution(corev1.ServiceTrafficDistributionPreferSameNode)),
	newChange("end externalName with a dot", ids(spec.APIExternalNameTrailingDot), isExternalName, editSpec(func(s *corev1.ServiceSpec) { s.ExternalName = "example.org." })),
	newChange("set external IPs of both families", ids(spec.APIExternalIPsValues), hasClusterIP, setExternalIPs(documentationIPs[corev1.IPv4Protocol], documentationIPs[corev1.IPv6Protocol])),
	newChange("list an external IP twice", ids(spec.APIExternalIPsUnmanaged), hasClusterIP, setExternalIPs(documentationIPs[corev1.IPv4Protocol], documentationIPs[corev1.IPv4Protocol])),
	newChange("change to a requested cluster IP of the secondary family", ids(spec.APIClusterIPsMatchFamilies), isExternalName, toClusterIP,
		func(s *corev1.Service, e *Env) { s.Spec.ClusterIP = e.IP(New, e.Families[1]) }).requiringDualStack(),
}

// invalidEdgeChanges are never dry runs, because a server that ignores a SHOULD of these would then seem to break a MUST.
var invalidEdgeChanges = slices.Concat([]*Change{
	invalidChange("type", "the type clusterip", spec.APITypeValues, isClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.Type = "clusterip" })),
	invalidChange("type", "a node port and no cluster IP", spec.APIHeadlessType, isHeadless, toNodePort),
	invalidChange("type", "a load balancer and no cluster IP", spec.APIHeadlessType, isHeadless, toLoadBalancer),
}, plainChanges.invalid, []*Change{
	invalidChange("loadBalancerSourceRanges", "a source range that is no CIDR", spec.APILoadBalancerSourceRanges, isLoadBalancer, setSourceRange("198.51.100.0")),
	invalidChange("loadBalancerSourceRanges", "host bits in a source range", spec.APILoadBalancerSourceRangesStrict, isLoadBalancer, setSourceRange("198.51.100.7/24")),
	invalidChange("loadBalancerSourceRanges", "a source range on another type", spec.APILoadBalancerSourceRangesType, not(isLoadBalancer), setSourceRange("198.51.100.0/24")),

	invalidChange("externalIPs", "a name as external IP", spec.APIExternalIPsValues, hasClusterIP, setExternalIPs("example.org")),
	invalidChange("externalIPs", "a loopback address as external IP", spec.APIExternalIPsValues, hasClusterIP, setExternalIPs("127.0.0.2")),
	invalidChange("externalIPs", "a leading zero in an external IP", spec.APIExternalIPsStrict, hasClusterIP, setExternalIPs("203.0.113.051")),
	invalidChange("externalIPs", "an IPv4-mapped external IP", spec.APIExternalIPsStrict, hasClusterIP, setExternalIPs("::ffff:203.0.113.251")),

	invalidCreate("clusterIP", "the clusterIP none", spec.APIClusterIPSyntax, hasClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.ClusterIP = "none" })),
	invalidCreate("clusterIP", "a CIDR as cluster IP", spec.APIClusterIPSyntax, hasClusterIP, requestClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.ClusterIP += "/32" })),
	invalidCreate("clusterIP", "a leading zero in its cluster IP", spec.APIClusterIPStrict, hasClusterIP, respellClusterIP(func(ip string) string { return "0" + ip })),
	invalidCreate("clusterIP", "an IPv4-mapped cluster IP", spec.APIClusterIPStrict, hasClusterIP, respellClusterIP(func(ip string) string { return "::ffff:" + ip })),
	invalidCreate("clusterIP", "type ExternalName and a cluster IP", spec.APIClusterIPExternalNameRefused, isExternalName, requestClusterIP),
	invalidCreate("clusterIP", "type ExternalName and clusterIP None", spec.APIClusterIPExternalNameRefused, isExternalName, makeHeadless),
	invalidChange("clusterIP", "type ExternalName and another cluster IP", spec.APIClusterIPToExternalName, allOf(hasClusterIP, not(isDualStack)), toExternalName, setOtherClusterIP).withVerbs(nonMergingVerbs...),

	invalidCreate("clusterIPs", "another address in clusterIPs than in clusterIP", spec.APIClusterIPsFirst, hasClusterIP, requestClusterIP,
		func(s *corev1.Service, e *Env) { s.Spec.ClusterIPs = []string{e.IP("other", e.family(s, 0))} }),
	invalidCreate("clusterIPs", "clusterIPs and no clusterIP", spec.APIClusterIPsFirst, hasClusterIP, requestClusterIPs(0),
		editSpec(func(s *corev1.ServiceSpec) { s.ClusterIP = "" })),
	invalidCreate("clusterIPs", "None after an address", spec.APIClusterIPsValues, hasClusterIP, preferDualStack, requestClusterIPs(0),
		editSpec(func(s *corev1.ServiceSpec) { s.ClusterIPs = append(s.ClusterIPs, corev1.ClusterIPNone) })),
	invalidCreate("clusterIPs", "a cluster IP that is not of its IP family", spec.APIClusterIPsMatchFamilies, hasClusterIP,
		setSingleStack, setFamilies(0), requestClusterIP, setFamilies(1)).requiringDualStack(),
	invalidCreate("clusterIP", "a cluster IP of a family that the cluster lacks", spec.APIClusterIPOutOfRange, hasClusterIP,
		func(s *corev1.Service, e *Env) {
			s.Spec.ClusterIP, s.Spec.IPFamilies = documentationIPs[e.Families[1]], nil
		}).requiringSingleStack(),
	invalidCreate("ipFamilyPolicy", "two cluster IPs and no ipFamilyPolicy", spec.APIClusterIPsPolicy, hasClusterIP,
		omitFamilyPolicy, requestClusterIPs(0, 1)).requiringDualStack(),
	invalidCreate("ipFamilyPolicy", "two IP families and no ipFamilyPolicy", spec.APIIPFamiliesPolicy, hasClusterIP,
		omitFamilyPolicy, setFamilies(0, 1)).requiringDualStack(),
	invalidCreate("clusterIPs", "an address after None", spec.APIClusterIPsValues, isHeadless, preferDualStack,
		func(s *corev1.Service, e *Env) {
			s.Spec.ClusterIPs = []string{corev1.ClusterIPNone, e.IP(New, e.family(s, 0))}
		}),
	invalidCreate("clusterIPs", "three cluster IPs", spec.APIClusterIPsAtMostTwo, hasClusterIP, preferDualStack, requestClusterIPs(0, 1, 0)).requiringDualStack(),
	invalidCreate("clusterIPs", "two cluster IPs of one family", spec.APIClusterIPsOnePerFamily, hasClusterIP, preferDualStack, requestClusterIPs(0, 0)).requiringDualStack(),
	invalidCreate("ipFamilyPolicy", "two cluster IPs and SingleStack", spec.APIClusterIPsPolicy, hasClusterIP, setSingleStack, requestClusterIPs(0, 1)).requiringDualStack(),

	invalidCreate("ipFamilies", "the IP family ipv4", spec.APIIPFamiliesValues, not(isExternalName), editSpec(func(s *corev1.ServiceSpec) { s.IPFamilies = []corev1.IPFamily{"ipv4"} })),
	invalidCreate("ipFamilies", "an IP family that the cluster lacks", spec.APIIPFamiliesNotConfigured, hasClusterIP, setSingleStack, setFamilies(1)).requiringSingleStack(),
	invalidCreate("ipFamilyPolicy", "RequireDualStack on a single-stack cluster", spec.APIRequireDualStackOnSingleStack, hasClusterIP, requireDualStack).requiringSingleStack(),
	invalidCreate("ipFamilies", "type ExternalName and an IP family", spec.APIIPFamiliesExternalName, isExternalName, setFamilies(0)),
	invalidCreate("ipFamilyPolicy", "type ExternalName and an ipFamilyPolicy", spec.APIIPFamiliesExternalName, isExternalName, setSingleStack),
	invalidChange("ipFamilyPolicy", "a second IP family and still SingleStack", spec.APIIPFamiliesSecondaryNeedsPolicy, allOf(hasClusterIP, not(isDualStack)),
		func(s *corev1.Service, e *Env) { s.Spec.IPFamilies = []corev1.IPFamily{e.family(s, 0), e.family(s, 1)} }).withVerbs(nonMergingVerbs...).requiringDualStack(),
	invalidChange("ipFamilies", "the other IP family", spec.APIIPFamiliesPrimaryImmutable, allOf(hasClusterIP, not(isDualStack)),
		func(s *corev1.Service, e *Env) { s.Spec.IPFamilies = []corev1.IPFamily{e.family(s, 1)} }).withVerbs(nonMergingVerbs...).requiringDualStack(),
})

// dryRunChanges are sent only as dry runs. If they were stored, a cloud would provision a load balancer, or later changes would break a second rule.
var dryRunChanges = []*Change{
	newChange("remove the name of the only port", ids(spec.APIPortNameOptional), allOf(isClusterIP, not(hasMultiplePorts)),
		editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].Name = "" })).withVerbs(nonMergingVerbs...),
	newChange("change the only port to SCTP", ids(spec.APIPortProtocolValues), allOf(isClusterIP, not(hasMultiplePorts)),
		editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].Protocol = corev1.ProtocolSCTP })).withVerbs(nonMergingVerbs...),
	invalidChange("loadBalancerClass", "no loadBalancerClass any more", spec.APILoadBalancerClassImmutable, isLoadBalancer,
		editSpec(func(s *corev1.ServiceSpec) { s.LoadBalancerClass = nil })).withVerbs(nonMergingVerbs...),
}

// historyKinds adds kinds that differ from those of the plan only in what their creation omits or requests.
var historyKinds = slices.Concat(Kinds, []*Kind{
	{Name: "a Service without a type", Needs: ids(spec.APITypeDefault), edits: []edit{omitType}},
	{Name: "a Service with session affinity and no timeout", Needs: ids(spec.APISessionAffinityValues), edits: []edit{setAffinityConfig(nil)}},
	{Name: "an ExternalName Service with a selector", Needs: ids(spec.APISelectorExternalName), edits: []edit{toExternalName, addSelector}},
	{
		Name: "a Service that requests a cluster IP of each family", Needs: ids(spec.APIClusterIPsChosen), DualStack: true,
		edits: []edit{requireDualStack, requestClusterIPs(0, 1)},
	},
	{
		Name: "a Service that requests a cluster IP of each family, the secondary first", Needs: ids(spec.APIClusterIPsChosen), DualStack: true,
		edits: []edit{requireDualStack, requestClusterIPs(1, 0), setFamilies(1, 0)},
	},
})

var omitFamilyPolicy = editSpec(func(s *corev1.ServiceSpec) { s.IPFamilyPolicy = nil })

func invalidCreate(field, what string, id spec.ID, precondition condition, edits ...edit) *Change {
	return invalidChange(field, what, id, precondition, edits...).withVerbs(Create)
}

func setDistribution(value string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.TrafficDistribution = &value })
}

func setExternalIPs(ips ...string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.ExternalIPs = ips })
}

func setSourceRange(cidr string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.LoadBalancerSourceRanges = []string{cidr} })
}

// respellClusterIP requests a free IPv4 address in another spelling. A Service of the other family gets an address outside the Service CIDR.
func respellClusterIP(respell func(string) string) edit {
	return func(s *corev1.Service, e *Env) {
		if requestClusterIP(s, e); strings.Contains(s.Spec.ClusterIP, ":") {
			s.Spec.ClusterIP = documentationIPs[corev1.IPv4Protocol]
		}
		s.Spec.ClusterIP = respell(s.Spec.ClusterIP)
	}
}

// requestClusterIPs requests a different free address of the Service's primary (0) or secondary (1) family for each argument.
func requestClusterIPs(families ...int) edit {
	return func(s *corev1.Service, e *Env) {
		for i, family := range families {
			s.Spec.ClusterIPs = append(s.Spec.ClusterIPs, e.IP(strings.Repeat("other", i+1), e.family(s, family)))
		}
		s.Spec.ClusterIP, s.Spec.IPFamilies = s.Spec.ClusterIPs[0], nil
	}
}
