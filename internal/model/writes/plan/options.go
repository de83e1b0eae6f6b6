package plan

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
)

func optionChange(field string, id spec.ID, precondition condition, edits ...edit) *Change {
	c := newChange("change "+field, ids(id), precondition, edits...)
	c.Field = field
	return c
}

func setAffinity(seconds int32) edit {
	return editSpec(func(s *corev1.ServiceSpec) {
		s.SessionAffinity = corev1.ServiceAffinityClientIP
		s.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &seconds}}
	})
}

func setInternalPolicy(p *corev1.ServiceInternalTrafficPolicy) edit {
	return editSpec(func(s *corev1.ServiceSpec) { s.InternalTrafficPolicy = p })
}

// plainChanges holds the changes of the fields that the table of fields declares as plain.
var plainChanges = func() (changes struct{ set, unset, invalid []*Change }) {
	for _, f := range servicefield.PlainFields() {
		p, precondition := f.Plain, anyService
		if p.NeedsClusterIP {
			precondition = hasClusterIP
		}
		setTo := func(value string) edit { return func(s *corev1.Service, _ *Env) { p.Set(s, value) } }
		changes.set = append(changes.set, optionChange(f.Path, p.Valid.Requirement, precondition, setTo(p.Valid.Value)))
		changes.unset = append(changes.unset, optionChange(f.Path, p.Unset, precondition, setTo("")))
		if name, bad := strings.TrimPrefix(f.Path, "spec."), p.Invalid; bad.Value != "" {
			c := invalidChange(name, "the "+name+" "+bad.Value, bad.Requirement, precondition, setTo(bad.Value))
			c.Field, changes.invalid = f.Path, append(changes.invalid, c)
		}
	}
	return changes
}()

const timeoutField = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"

// Options lists changes that give non-default values to fields unrelated to allocation, to reveal whether a write resets such a field.
var Options = slices.Concat([]*Change{
	optionChange("spec.internalTrafficPolicy", spec.APIInternalTrafficPolicyValues, not(isExternalName), setInternalPolicy(new(corev1.ServiceInternalTrafficPolicyLocal))),
	optionChange(timeoutField, spec.APISessionAffinityConfig, anyService, setAffinity(600)),
}, plainChanges.set, []*Change{
	optionChange("spec.ports.appProtocol", spec.APIAppProtocolKubernetesNames, anyService, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].AppProtocol = new("kubernetes.io/h2c") })),
	optionChange("spec.ports.targetPort", spec.APITargetPortKinds, hasClusterIP, func(s *corev1.Service, _ *Env) {
		lastPort(s).TargetPort, s.Spec.Ports[0].TargetPort = intstr.FromInt32(9000), intstr.FromString("http")
	}),
	optionChange("spec.loadBalancerIP", spec.APILoadBalancerIP, isLoadBalancer, func(s *corev1.Service, e *Env) { s.Spec.LoadBalancerIP = documentationIPs[e.family(s, 0)] }),
	optionChange("spec.loadBalancerSourceRanges", spec.APILoadBalancerSourceRanges, isLoadBalancer,
		editSpec(func(s *corev1.ServiceSpec) { s.LoadBalancerSourceRanges = []string{"198.51.100.0/24", "192.0.2.0/24"} })),
})

// optionChanges each change or remove one or two fields that are unrelated to allocation. They apply to a Service on which Options has set its fields.
var optionChanges = slices.Concat([]*Change{
	optionChange("spec.internalTrafficPolicy", spec.APIInternalTrafficPolicyValues, not(isExternalName), setInternalPolicy(new(corev1.ServiceInternalTrafficPolicyCluster))),
	optionChange("spec.internalTrafficPolicy", spec.APIInternalTrafficPolicyDefault, not(isExternalName), setInternalPolicy(nil)),
	optionChange("spec.externalTrafficPolicy", spec.APIExternalTrafficPolicyDefault, hasLocalPolicy, editSpec(func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = "" })),
	optionChange(timeoutField, spec.APISessionAffinityTimeoutPositive, anyService, setAffinity(1)),
	optionChange(timeoutField, spec.APISessionAffinityTimeoutMaximum, anyService, setAffinity(86400)),
	optionChange(timeoutField, spec.APISessionAffinityTimeoutDefault, anyService, editSpec(func(s *corev1.ServiceSpec) { s.SessionAffinityConfig = nil })),
	optionChange("spec.sessionAffinity", spec.APISessionAffinityDefault, anyService, editSpec(func(s *corev1.ServiceSpec) { s.SessionAffinity, s.SessionAffinityConfig = "", nil })),
}, plainChanges.unset, []*Change{
	optionChange("spec.ports.targetPort", spec.APITargetPortDefault, hasClusterIP, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].TargetPort, s.Ports[0].AppProtocol = intstr.IntOrString{}, nil })),
	optionChange("spec.selector", spec.APISelectorOptional, hasSelector, editSpec(func(s *corev1.ServiceSpec) { s.Selector = nil })),
	optionChange("spec.selector", spec.APISelectorSyntax, allOf(hasClusterIP, not(hasSelector)), addSelector),
	optionChange("spec.externalName", spec.APIExternalNameSyntax, isExternalName, editSpec(func(s *corev1.ServiceSpec) { s.ExternalName = "example.com" })),
	optionChange("spec.externalIPs", spec.APIExternalTrafficPolicyDefault, allOf(hasClusterIP, not(hasExternalIPs)), addExternalIP),
	optionChange("spec.externalIPs", spec.APIExternalTrafficPolicyDefault, hasExternalIPs, editSpec(func(s *corev1.ServiceSpec) { s.ExternalIPs = nil }), dropUnusedPolicy),
	optionChange("spec.loadBalancerIP", spec.APILoadBalancerIP, isLoadBalancer, editSpec(func(s *corev1.ServiceSpec) { s.LoadBalancerIP, s.LoadBalancerSourceRanges = "", nil })),
})
