package service

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

var statusFaults = []faultEdit{
	{fault.New("status-on-create", "A create stores the status that is sent with it.",
		spec.APIStatusIgnored), func(b *book) { createPreparations.Find(b, newHasNoStatus).Off() }},
	{fault.New("status-cleared-by-spec", "An update of the main resource clears the status.",
		spec.APISpecKeepsStatus), keptOnUpdate.Replaced(updateKeepsStatus, func(_ *Rules, svc, _ *corev1.Service) { svc.Status = corev1.ServiceStatus{} })},
	{fault.New("status-on-update", "An update stores the status that is sent with it.",
		spec.APIStatusIgnored, spec.APISpecKeepsStatus), func(b *book) { keptOnUpdate.Find(b, updateKeepsStatus).Off() }},

	{fault.New("status-takes-spec", "The status subresource stores the spec that is sent with it.",
		spec.APIStatusKeepsSpec), func(b *book) { statusKeeps.Find(b, statusUpdateKeepsSpec).Off() }},
	{fault.New("status-not-stored", "The status subresource stores no status.",
		spec.APIStatusStored), changeStatusUpdate(func(svc, old *corev1.Service) { svc.Status = *old.Status.DeepCopy() })},
	{fault.New("status-keeps-metadata", "The status subresource ignores changes to labels and annotations.",
		spec.APIStatusMetadata), changeStatusUpdate(func(svc, old *corev1.Service) { svc.Labels, svc.Annotations = old.Labels, old.Annotations })},
	{fault.New("conditions-dropped", "Conditions are not stored.",
		spec.APIStatusConditions), changeStatusUpdate(func(svc, old *corev1.Service) { svc.Status.Conditions = old.Status.Conditions })},
	{fault.New("ingress-first-only", "Only the first entry in status.loadBalancer.ingress is stored.",
		spec.APIStatusIngress), changeStatusUpdate(func(svc, _ *corev1.Service) {
		if ingress := svc.Status.LoadBalancer.Ingress; len(ingress) > 1 {
			svc.Status.LoadBalancer.Ingress = ingress[:1]
		}
	})},
	{fault.New("port-status-dropped", "status.loadBalancer.ingress[].ports is not stored.",
		spec.APIStatusIngressPorts, spec.APIStatusIngressPortError), changeStatusUpdate(func(svc, _ *corev1.Service) {
		for i := range svc.Status.LoadBalancer.Ingress {
			svc.Status.LoadBalancer.Ingress[i].Ports = nil
		}
	})},

	{fault.New("ingress-not-cleared", "A type change does not clear status.loadBalancer.ingress.",
		spec.APIStatusLoadBalancerCleared), func(b *book) { clearedOnUpdate.Find(b, balancerStatusCleared).Off() }},
	{fault.New("ingress-any-type", "status.loadBalancer.ingress is accepted on every type.",
		spec.APIStatusLoadBalancerType), func(b *book) { ingressByType.In(b).Off() }},
	{fault.New("ingress-hostname-alone", "A load balancer ingress entry with a hostname and no ip is rejected.",
		spec.APIStatusIngressHostname, spec.APIStatusIngress), func(b *book) {
		ingressChecks.InsertBefore(b, ingressIPSyntax,
			func(_ *Rules, ingress *corev1.LoadBalancerIngress, path *field.Path, _ []string) field.ErrorList {
				if ingress.IP == "" {
					return field.ErrorList{field.Required(path.Child("ip"), "")}
				}
				return nil
			})
	}},
	{fault.New("ingress-ipv4-only", "status.loadBalancer.ingress[].ip rejects IPv6 addresses.",
		spec.APIStatusIngressIP), ingressChecks.Wrapped(ingressIPSyntax, func(right validateIngressRule) validateIngressRule {
		return func(r *Rules, ingress *corev1.LoadBalancerIngress, path *field.Path, stored []string) field.ErrorList {
			if addr, ok := parseIP(ingress.IP); ok && addr.Is6() {
				return field.ErrorList{field.Invalid(path.Child("ip"), ingress.IP, "must be an IPv4 address")}
			}
			return right(r, ingress, path, stored)
		}
	})},
	{fault.New("ingress-ip-sloppy", "status.loadBalancer.ingress[].ip accepts leading zeros.",
		spec.APIStatusIngressIPStrict), func(b *book) { ingressIPStrict.In(b).Off() }},
	{fault.New("ingress-ip-unchecked", "status.loadBalancer.ingress[].ip accepts any string.",
		spec.APIStatusIngressIP, spec.APIStatusIngressIPStrict), func(b *book) { ingressChecks.Find(b, ingressIPSyntax).Off() }},
	{fault.New("ip-mode-default-proxy", "ipMode is Proxy by default.",
		spec.APIStatusIngressIPModeDefault), serviceDefaults.Replaced(ipModeDefault, defaultIPModeOf(corev1.LoadBalancerIPModeProxy))},
	{fault.New("ip-mode-without-ip", "ipMode is accepted without an IP.",
		spec.APIStatusIngressIPMode), func(b *book) { ingressChecks.Find(b, ipModeNeedsIP).Off() }},
	{fault.New("ip-mode-vip-only", "ipMode Proxy is rejected.",
		spec.APIStatusIngressIPModeValues), ingressChecks.Wrapped(ipModeKnown, func(right validateIngressRule) validateIngressRule {
		return func(r *Rules, ingress *corev1.LoadBalancerIngress, path *field.Path, stored []string) field.ErrorList {
			if ingress.IP != "" && ingress.IPMode != nil && *ingress.IPMode == corev1.LoadBalancerIPModeProxy {
				return unknownIPMode(ingress, path)
			}
			return right(r, ingress, path, stored)
		}
	})},
	{fault.New("ip-mode-unchecked", "ipMode accepts any string.", spec.APIStatusIngressIPModeValues), func(b *book) {
		ingressChecks.Find(b, ipModeNeedsIP).Off()
		ingressChecks.Find(b, ipModeKnown).Off()
	}},
	{fault.New("ingress-hostname-unchecked", "status.loadBalancer.ingress[].hostname accepts any string.",
		spec.APIStatusIngressHostname), func(b *book) { ingressChecks.Find(b, ingressHostnameSyntax).Off() }},
	{fault.New("port-status-unchecked", "status.loadBalancer.ingress[].ports is not validated.",
		spec.APIStatusIngressPortRequired, spec.APIStatusIngressPortProtocol, spec.APIStatusIngressPortErrorSyntax),
		func(b *book) { ingressChecks.Find(b, portStatusValid).Off() }},
	{fault.New("port-error-built-in-only", "Port status errors with a provider prefix are rejected.",
		spec.APIStatusIngressPortError), portErrorSyntax.Wrapped(func(right validatePortErrorRule) validatePortErrorRule {
		return func(text string, path *field.Path) field.ErrorList {
			if errs := right(text, path); len(errs) > 0 || !strings.Contains(text, "/") {
				return errs
			}
			return refusePortError(text, path)
		}
	})},
	{fault.New("conditions-unchecked", "Conditions are not validated.",
		spec.APIStatusConditionFields, spec.APIStatusConditionTypes), func(b *book) { statusChecks.Find(b, conditionsValid).Off() }},
}

// changeStatusUpdate returns an edit that modifies a status update before it is validated.
func changeStatusUpdate(modify func(svc, old *corev1.Service)) func(*book) {
	return func(b *book) {
		statusKeeps.Append(b, func(_ *Rules, svc, old *corev1.Service) { modify(svc, old) })
	}
}

var warningFaults = []faultEdit{
	{fault.New("no-warning-topology-hints", "No deprecation warning is returned for the topology-aware-hints annotation.",
		spec.APIWarningTopologyHints), disableWarnings(topologyHintsWarned)},
	{fault.New("no-warning-headless", "No warning is returned for fields that a headless Service ignores.",
		spec.APIWarningHeadlessIgnored), disableWarnings(headlessIgnoresWarned)},
	{fault.New("no-warning-ignored-external-ips", "No warning is returned for externalIPs on an ExternalName Service.",
		spec.APIWarningExternalIPsIgnored), disableWarnings(aliasIgnoresExternalIPsWarned)},
	{fault.New("externalname-silent", "externalName is stored without a warning on types other than ExternalName.",
		spec.APIExternalNameType, spec.APIWarningExternalNameIgnored), disableWarnings(externalNameIgnoredWarned)},
	{fault.New("no-warning-cluster-ip-not-canonical", "No warning is returned for non-canonical cluster IPs.",
		spec.APIWarningClusterIPNotCanonical), disableWarnings(clusterIPFormWarned)},
	{fault.New("no-warning-not-canonical", "No warning is returned for non-canonical IP addresses.",
		spec.APIWarningNotCanonical, spec.APIWarningClusterIPNotCanonical),
		disableWarnings(clusterIPFormWarned, externalIPFormWarned, balancerIPFormWarned, sourceRangeFormWarned)},
	{fault.New("no-warning-external-ips", "No deprecation warning is returned for externalIPs.", spec.APIWarningExternalIPs), disableWarnings(externalIPsWarned)},
	{fault.New("no-warning-prefer-close", "No deprecation warning is returned for PreferClose.", spec.APIWarningPreferClose), disableWarnings(preferCloseWarned)},
}

func disableWarnings(warnings ...rule.Rule[warningRule]) func(*book) {
	return func(b *book) {
		for _, w := range warnings {
			warningRules.Find(b, w).Off()
		}
	}
}
