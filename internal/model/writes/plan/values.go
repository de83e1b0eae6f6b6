package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
)

// Only histories send the values of this file. They complete those of the fixed plan, so that each enumeration is tried with all its values, an unknown
// one and a wrong case, each number at and beyond both ends of its range, and each default with every way to omit the field.

// valueChanges returns a change for each of the values that a field accepts, and then for each that it rejects.
func valueChanges[T any](field string, id spec.ID, precondition condition, set func(*corev1.ServiceSpec, T), valid []T, invalid ...T) (all []*Change) {
	for i, value := range slices.Concat(valid, invalid) {
		what, setValue := fmt.Sprintf("%#v as %s", value, field), editSpec(func(s *corev1.ServiceSpec) { set(s, value) })
		if i < len(valid) {
			all = append(all, newChange("set "+what, ids(id), precondition, setValue))
		} else {
			all = append(all, invalidChange(field, what, id, precondition, setValue))
		}
	}
	return all
}

var longestHostname = strings.Repeat(strings.Repeat("a", 62)+".", 4) + "a"

var fieldValueChanges = slices.Concat(
	valueChanges("type", spec.APITypeValues, isClusterIP, func(s *corev1.ServiceSpec, v corev1.ServiceType) { s.Type = v }, nil, "Headless"),
	valueChanges("ports.protocol", spec.APIPortProtocolValues, anyService,
		func(s *corev1.ServiceSpec, v corev1.Protocol) { s.Ports[0].Protocol = v }, nil, "ICMP"),
	valueChanges("sessionAffinity", spec.APISessionAffinityValues, anyService,
		func(s *corev1.ServiceSpec, v corev1.ServiceAffinity) {
			s.SessionAffinity, s.SessionAffinityConfig = v, nil
		}, []corev1.ServiceAffinity{"None"}, "clientIP"),
	valueChanges("internalTrafficPolicy", spec.APIInternalTrafficPolicyValues, not(isExternalName),
		func(s *corev1.ServiceSpec, v corev1.ServiceInternalTrafficPolicy) { s.InternalTrafficPolicy = &v }, nil, "", "Global"),
	valueChanges("externalTrafficPolicy", spec.APIExternalTrafficPolicyValues, hasNodePortType,
		func(s *corev1.ServiceSpec, v corev1.ServiceExternalTrafficPolicy) { s.ExternalTrafficPolicy = v }, nil, "Global"),
	valueChanges("ipFamilyPolicy", spec.APIIPFamilyPolicyValues, not(isExternalName),
		func(s *corev1.ServiceSpec, v corev1.IPFamilyPolicy) { s.IPFamilyPolicy = &v }, nil, "", "singlestack"),
	valueChanges("ports.appProtocol", spec.APIAppProtocolKubernetesNames, anyService, setAppProtocol, []string{"kubernetes.io/ws", "kubernetes.io/wss"}),
	valueChanges("ports.appProtocol", spec.APIAppProtocolSyntax, anyService, setAppProtocol, nil, "", "a/"),
	valueChanges("allocateLoadBalancerNodePorts", spec.APILoadBalancerNodePortsType, not(isLoadBalancer),
		func(s *corev1.ServiceSpec, v bool) { s.AllocateLoadBalancerNodePorts = &v }, nil, true),
	valueChanges("loadBalancerSourceRanges", spec.APILoadBalancerSourceRangesStrict, isLoadBalancer,
		func(s *corev1.ServiceSpec, v string) { s.LoadBalancerSourceRanges = []string{"192.0.2.0/24", v} }, nil, "198.051.100.0/24", "::ffff:198.51.100.0/120"),

	valueChanges("ports.port", spec.APIPortValues, hasClusterIP,
		func(s *corev1.ServiceSpec, v int32) { s.Ports[0].Port, s.Ports[0].TargetPort = v, intstr.FromInt32(80) }, []int32{1}, -1),
	valueChanges("ports.targetPort", spec.APITargetPortNumber, hasClusterIP,
		func(s *corev1.ServiceSpec, v int32) { s.Ports[0].TargetPort = intstr.FromInt32(v) }, []int32{1, 65535}, -1),
	[]*Change{
		invalidChange("sessionAffinityConfig.clientIP.timeoutSeconds", "an affinity timeout of -1", spec.APISessionAffinityTimeoutPositive,
			anyService, setAffinity(-1)),
		invalidChange("ports.nodePort", "a node port below the range", spec.APINodePortOutOfRange, hasNodePortType,
			func(s *corev1.Service, e *Env) { lastPort(s).NodePort = e.belowNodePorts() }),
		invalidCreate("healthCheckNodePort", "a health check node port below the range", spec.APIHealthCheckNodePortOutOfRange, hasHealthCheck,
			func(s *corev1.Service, e *Env) { s.Spec.HealthCheckNodePort = e.belowNodePorts() }),
		newChange("set an externalName of 253 characters", ids(spec.APIExternalNameSyntax), isExternalName, setExternalName(longestHostname)),
		invalidChange("externalName", "an externalName of 254 characters", spec.APIExternalNameSyntax, isExternalName, setExternalName(longestHostname+"b")),

		newChange("omit the type", ids(spec.APITypeDefault), isClusterIP, omitType),
		omitTimeout("sessionAffinityConfig", nil),
		omitTimeout("clientIP", &corev1.SessionAffinityConfig{}),
		omitTimeout("timeoutSeconds", &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{}}),
	},
)

var (
	validFieldValueChanges   = slices.DeleteFunc(slices.Clone(fieldValueChanges), func(c *Change) bool { return c.Invalid })
	invalidFieldValueChanges = slices.DeleteFunc(slices.Clone(fieldValueChanges), func(c *Change) bool { return !c.Invalid })

	omitType = editSpec(func(s *corev1.ServiceSpec) { s.Type = "" })
)

// omitTimeout turns session affinity on, with a configuration that lacks the given field.
func omitTimeout(field string, config *corev1.SessionAffinityConfig) *Change {
	return newChange("set sessionAffinity to ClientIP without "+field, ids(spec.APISessionAffinityTimeoutDefault), anyService,
		setAffinityConfig(config)).withVerbs(wholeListVerbs...)
}

func setAffinityConfig(config *corev1.SessionAffinityConfig) edit {
	return editSpec(func(s *corev1.ServiceSpec) {
		s.SessionAffinity, s.SessionAffinityConfig = corev1.ServiceAffinityClientIP, config.DeepCopy()
	})
}

func setAppProtocol(s *corev1.ServiceSpec, name string) { s.Ports[0].AppProtocol = &name }

func setExternalName(name string) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.ExternalName = name })
}

// belowNodePorts returns the number before the node port range, but never 0, which would leave the choice to the server.
func (e *Env) belowNodePorts() int32 { return int32(cmp.Or(e.NodePorts.First-1, -1)) }
