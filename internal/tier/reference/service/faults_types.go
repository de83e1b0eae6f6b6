package service

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var typeFaults = []faultEdit{
	{fault.New("type-default-nodeport", "spec.type defaults to NodePort.",
		spec.APITypeDefault), func(b *book) { serviceDefaults.Find(b, typeDefault).Replace(defaultTypeOf(corev1.ServiceTypeNodePort)) }},
	{fault.New("type-incomplete", "Type ExternalName is not recognized.",
		spec.APITypeValues), serviceChecks.Wrapped(typeKnown, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if svc.Spec.Type == corev1.ServiceTypeExternalName {
			return unknownType(svc)
		}
		return nil
	}))},
	{fault.New("type-not-validated", "spec.type accepts any string.",
		spec.APITypeValues), serviceChecks.Replaced(typeKnown, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if svc.Spec.Type == "" {
			return field.ErrorList{field.Required(typePath, "")}
		}
		return nil
	})},
	{fault.New("headless-any-type", "A NodePort or LoadBalancer Service can be headless.",
		spec.APIHeadlessType), func(b *book) { serviceChecks.Find(b, headlessType).Off() }},

	{fault.New("externalname-addressed", "An ExternalName Service gets IP families and cluster IPs like any other Service.",
		spec.APITypeExternalName, spec.APIClusterIPExternalNameRefused, spec.APIIPFamiliesExternalName, spec.APITypeChange),
		func(b *book) { typeHasClusterIPs.In(b).Replace(alwaysTrue) }},
	{fault.New("externalname-optional", "An ExternalName Service without externalName is accepted.",
		spec.APIExternalNameRequired), func(b *book) { serviceChecks.Find(b, externalNameNeeded).Off() }},
	{fault.New("externalname-needs-dot", "A single-label externalName is rejected.", spec.APIExternalNameSyntax), func(b *book) {
		serviceChecks.InsertBefore(b, externalNameSyntax, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			if name, ok := aliasOf(svc); ok && name != "" && !strings.Contains(name, ".") {
				return field.ErrorList{field.Invalid(externalNamePath, name, "should be a domain with at least two segments separated by dots")}
			}
			return nil
		})
	}},
	{fault.New("externalname-dot-refused", "An externalName with a trailing dot is rejected.", spec.APIExternalNameTrailingDot), func(b *book) {
		serviceChecks.InsertBefore(b, externalNameSyntax, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			if svc.Spec.Type == corev1.ServiceTypeExternalName && strings.HasSuffix(svc.Spec.ExternalName, ".") {
				return field.ErrorList{field.Invalid(externalNamePath, svc.Spec.ExternalName, "must not end in a dot")}
			}
			return nil
		})
	}},
	{fault.New("externalname-not-validated", "externalName accepts any string.",
		spec.APIExternalNameSyntax), func(b *book) { serviceChecks.Find(b, externalNameSyntax).Off() }},

	{fault.New("update-drops-changes", "A type change clears fields even if the same request modifies them.",
		spec.APIUpdateClearsUnchanged, spec.APIClusterIPToExternalName), func(b *book) {
		clearedOnUpdate.InsertBefore(b, clusterIPsCleared, func(_ *Rules, svc, old *corev1.Service) {
			if svc.Spec.Type != old.Spec.Type {
				resetInapplicableFields(svc, old)
			}
		})
	}},
	{fault.New("alias-takes-cluster-ip", "An update to ExternalName can set a new clusterIP if it omits clusterIPs.",
		spec.APIClusterIPToExternalName), serviceChecks.Replaced(aliasHasNoClusterIPs, func(r *Rules, svc, _ *corev1.Service) field.ErrorList {
		if !typeHasClusterIPs.In(r.book).Do(svc) && len(svc.Spec.ClusterIPs) > 0 {
			return field.ErrorList{field.Forbidden(clusterIPsPath, notForAlias)}
		}
		return nil
	})},
	{fault.New("create-drops-fields", "On create, fields that do not apply to the Service type are cleared instead of rejected.",
		spec.APICreateClearsNothing, spec.APIExternalNameOtherFields, spec.APIClusterIPExternalNameRefused), func(b *book) {
		createPreparations.InsertAfter(b, newHasNoStatus, func(_ *Rules, svc, _ *corev1.Service) { resetInapplicableFields(svc, &corev1.Service{}) })
	}},
}

// optionalFieldFaults set, drop or overwrite optional fields that should be stored as the client sent them.
var optionalFieldFaults = []faultEdit{
	{fault.New("publish-not-ready-always", "publishNotReadyAddresses is always true.",
		spec.APIPublishNotReadyAddresses), addDefaultingStep(func(svc *corev1.Service) { svc.Spec.PublishNotReadyAddresses = true })},
	{fault.New("distribution-defaulted", "trafficDistribution is PreferClose by default.",
		spec.APITrafficDistributionOptional, spec.ProxyAffinityNone, spec.ProxyInternalClusterAllEndpoints), addDefaultingStep(func(svc *corev1.Service) {
		if svc.Spec.TrafficDistribution == nil {
			svc.Spec.TrafficDistribution = new(corev1.ServiceTrafficDistributionPreferClose)
		}
	})},
	{fault.New("balancer-class-dropped", "loadBalancerClass is dropped.",
		spec.APILoadBalancerClassMeaning), addDefaultingStep(func(svc *corev1.Service) { svc.Spec.LoadBalancerClass = nil })},
	{fault.New("balancer-class-defaulted", "loadBalancerClass has a default.", spec.APILoadBalancerClassMeaning), addDefaultingStep(func(svc *corev1.Service) {
		if svc.Spec.LoadBalancerClass == nil && isLoadBalancer(svc) {
			svc.Spec.LoadBalancerClass = new("example.com/default")
		}
	})},
	{fault.New("balancer-ip-dropped", "loadBalancerIP is dropped.",
		spec.APILoadBalancerIP), addDefaultingStep(func(svc *corev1.Service) { svc.Spec.LoadBalancerIP = "" })},
}

func addDefaultingStep(modify defaulting) func(*book) {
	return func(b *book) { serviceDefaults.Append(b, modify) }
}

// resetInapplicableFields resets the fields that do not apply to the Service's type, whatever the request sets: node ports to 0, and the others to their old values.
func resetInapplicableFields(svc, old *corev1.Service) {
	spec, before := &svc.Spec, &old.Spec
	if !hasClusterIP(svc) {
		spec.ClusterIP, spec.ClusterIPs = before.ClusterIP, before.ClusterIPs
		spec.IPFamilies, spec.IPFamilyPolicy = before.IPFamilies, before.IPFamilyPolicy
	}
	if !isExternallyAccessible(svc) {
		spec.ExternalTrafficPolicy = before.ExternalTrafficPolicy
	}
	if !isLoadBalancer(svc) {
		spec.HealthCheckNodePort, spec.AllocateLoadBalancerNodePorts = before.HealthCheckNodePort, before.AllocateLoadBalancerNodePorts
		spec.LoadBalancerClass, spec.LoadBalancerSourceRanges = before.LoadBalancerClass, before.LoadBalancerSourceRanges
	}
	for i := range spec.Ports {
		if !hasNodePorts(svc) {
			spec.Ports[i].NodePort = 0
		}
	}
}
