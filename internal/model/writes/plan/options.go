package plan

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
)

func option(field string, id spec.ID, when condition, edits ...edit) *Change {
	c := change("change "+field, ids(id), when, edits...)
	c.Field = field
	return c
}

func affinity(seconds int32) edit {
	return set(func(s *corev1.ServiceSpec) {
		s.SessionAffinity = corev1.ServiceAffinityClientIP
		s.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &seconds}}
	})
}

func internalPolicy(p *corev1.ServiceInternalTrafficPolicy) edit {
	return set(func(s *corev1.ServiceSpec) { s.InternalTrafficPolicy = p })
}

const timeoutField = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"

// Options set the fields that allocate nothing to non-default values, which reveals whether a write resets one of them.
var Options = []*Change{
	option("spec.internalTrafficPolicy", spec.APIInternalTrafficPolicyValues, not(isExternalName), internalPolicy(new(corev1.ServiceInternalTrafficPolicyLocal))),
	option(timeoutField, spec.APISessionAffinityConfig, always, affinity(600)),
	option("spec.publishNotReadyAddresses", spec.APIPublishNotReadyAddresses, always, set(func(s *corev1.ServiceSpec) { s.PublishNotReadyAddresses = true })),
	option("spec.trafficDistribution", spec.APITrafficDistributionPreferClose, hasClusterIP, set(func(s *corev1.ServiceSpec) { s.TrafficDistribution = new("PreferClose") })),
	option("spec.ports.appProtocol", spec.APIAppProtocolKubernetesNames, always, set(func(s *corev1.ServiceSpec) { s.Ports[0].AppProtocol = new("kubernetes.io/h2c") })),
	option("spec.ports.targetPort", spec.APITargetPortKinds, hasClusterIP, func(s *corev1.Service, _ *Env) {
		last(s).TargetPort, s.Spec.Ports[0].TargetPort = intstr.FromInt32(9000), intstr.FromString("http")
	}),
	option("spec.loadBalancerIP", spec.APILoadBalancerIP, isLoadBalancer, func(s *corev1.Service, e *Env) { s.Spec.LoadBalancerIP = documentationIPs[e.family(s, 0)] }),
	option("spec.loadBalancerSourceRanges", spec.APILoadBalancerSourceRanges, isLoadBalancer,
		set(func(s *corev1.ServiceSpec) { s.LoadBalancerSourceRanges = []string{"198.51.100.0/24", "192.0.2.0/24"} })),
}

// optionChanges each change or remove a field of a Service that has all the Options.
var optionChanges = []*Change{
	option("spec.internalTrafficPolicy", spec.APIInternalTrafficPolicyValues, not(isExternalName), internalPolicy(new(corev1.ServiceInternalTrafficPolicyCluster))),
	option("spec.internalTrafficPolicy", spec.APIInternalTrafficPolicyDefault, not(isExternalName), internalPolicy(nil)),
	option("spec.externalTrafficPolicy", spec.APIExternalTrafficPolicyDefault, isLocal, set(func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = "" })),
	option(timeoutField, spec.APISessionAffinityTimeoutPositive, always, affinity(1)),
	option(timeoutField, spec.APISessionAffinityTimeoutMaximum, always, affinity(86400)),
	option(timeoutField, spec.APISessionAffinityTimeoutDefault, always, set(func(s *corev1.ServiceSpec) { s.SessionAffinityConfig = nil })),
	option("spec.sessionAffinity", spec.APISessionAffinityDefault, always, set(func(s *corev1.ServiceSpec) { s.SessionAffinity, s.SessionAffinityConfig = "", nil })),
	option("spec.publishNotReadyAddresses", spec.APIPublishNotReadyAddresses, always, set(func(s *corev1.ServiceSpec) { s.PublishNotReadyAddresses = false })),
	option("spec.trafficDistribution", spec.APITrafficDistributionOptional, hasClusterIP, set(func(s *corev1.ServiceSpec) { s.TrafficDistribution = nil })),
	option("spec.ports.targetPort", spec.APITargetPortDefault, hasClusterIP, set(func(s *corev1.ServiceSpec) { s.Ports[0].TargetPort, s.Ports[0].AppProtocol = intstr.IntOrString{}, nil })),
	option("spec.selector", spec.APISelectorOptional, hasSelector, set(func(s *corev1.ServiceSpec) { s.Selector = nil })),
	option("spec.selector", spec.APISelectorSyntax, allOf(hasClusterIP, not(hasSelector)), selector),
	option("spec.externalName", spec.APIExternalNameSyntax, isExternalName, set(func(s *corev1.ServiceSpec) { s.ExternalName = "example.com" })),
	option("spec.externalIPs", spec.APIExternalTrafficPolicyDefault, allOf(hasClusterIP, not(hasExternalIPs)), externalIP),
	option("spec.externalIPs", spec.APIExternalTrafficPolicyDefault, hasExternalIPs, set(func(s *corev1.ServiceSpec) { s.ExternalIPs = nil }), dropUnusedPolicy),
	option("spec.loadBalancerIP", spec.APILoadBalancerIP, isLoadBalancer, set(func(s *corev1.ServiceSpec) { s.LoadBalancerIP, s.LoadBalancerSourceRanges = "", nil })),
}
