package plan

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
)

// Only histories send the values of this file. The fixed plan leaves them to the suite apischema, which tries each on a plain Service.

// validEdgeChanges set values at the edge of what a MUST allows.
var validEdgeChanges = []*Change{
	newChange("set a targetPort that starts with a digit", ids(spec.APITargetPortName), hasClusterIP, setTargetPortName("9p-a")),
	newChange("set a targetPort of 15 letters", ids(spec.APITargetPortName), hasClusterIP, setTargetPortName(strings.Repeat("a", 15))),
	newChange("set an appProtocol without a prefix", ids(spec.APIAppProtocolSyntax), anyService, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].AppProtocol = new("http") })),
	newChange("change to a LoadBalancer whose class has no prefix", ids(spec.APILoadBalancerClassSyntax), allOf(not(isLoadBalancer), not(isHeadless)),
		toLoadBalancer, setLoadBalancerClass("service-conformance-none")),
}

// invalidEdgeChanges are never dry runs, because a server that ignores a SHOULD of these would then seem to break a MUST.
var invalidEdgeChanges = slices.Concat(
	invalidPortChanges("name", "a name of 64 letters", spec.APIPortNameSyntax, func(p *corev1.ServicePort) { p.Name = strings.Repeat("a", 64) }),
	invalidPortChanges("name", "a hyphen at the end of the name", spec.APIPortNameSyntax, func(p *corev1.ServicePort) { p.Name = "a-" }),
	invalidPortChanges("targetPort", "a named targetPort without a letter", spec.APITargetPortName, func(p *corev1.ServicePort) { p.TargetPort = intstr.FromString("1-2") }),
	invalidPortChanges("targetPort", "two hyphens in a row in the targetPort", spec.APITargetPortName, func(p *corev1.ServicePort) { p.TargetPort = intstr.FromString("a--b") }),
	[]*Change{
		invalidChange("type", "the type clusterip", spec.APITypeValues, isClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.Type = "clusterip" })),
		invalidChange("selector", "a space in a selector key", spec.APISelectorSyntax, not(isExternalName), editSpec(func(s *corev1.ServiceSpec) { s.Selector = map[string]string{"a b": "none"} })),
		invalidChange("trafficDistribution", "the trafficDistribution Nearest", spec.APITrafficDistributionUnknown, hasClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.TrafficDistribution = new("Nearest") })),
		invalidChange("loadBalancerSourceRanges", "a source range that is no CIDR", spec.APILoadBalancerSourceRanges, isLoadBalancer, setSourceRange("198.51.100.0")),
		invalidChange("loadBalancerSourceRanges", "host bits in a source range", spec.APILoadBalancerSourceRangesStrict, isLoadBalancer, setSourceRange("198.51.100.7/24")),
		invalidChange("loadBalancerSourceRanges", "a source range on another type", spec.APILoadBalancerSourceRangesType, not(isLoadBalancer), setSourceRange("198.51.100.0/24")),
	},
)

func setTargetPortName(name string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].TargetPort = intstr.FromString(name) })
}

func setSourceRange(cidr string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.LoadBalancerSourceRanges = []string{cidr} })
}
