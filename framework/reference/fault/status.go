package fault

import "github.com/service-conformance/conformance/framework/spec"

// The status of a Service.
var (
	ConditionsDropped   = New("conditions-dropped", "Conditions are not stored.", spec.APIStatusConditions)
	ConditionsUnchecked = New("conditions-unchecked", "Conditions are not validated.", spec.APIStatusConditionFields, spec.APIStatusConditionTypes)

	IngressAnyType           = New("ingress-any-type", "status.loadBalancer.ingress is accepted on every type.", spec.APIStatusLoadBalancerType)
	IngressFirstOnly         = New("ingress-first-only", "Only the first entry in status.loadBalancer.ingress is stored.", spec.APIStatusIngress)
	IngressNotCleared        = New("ingress-not-cleared", "A type change does not clear status.loadBalancer.ingress.", spec.APIStatusLoadBalancerCleared)
	IngressHostnameUnchecked = New("ingress-hostname-unchecked", "status.loadBalancer.ingress[].hostname accepts any string.", spec.APIStatusIngressHostname)
	IngressHostnameAlone     = New("ingress-hostname-alone", "A load balancer ingress entry with a hostname and no ip is rejected.", spec.APIStatusIngressHostname, spec.APIStatusIngress)
	IngressIPUnchecked       = New("ingress-ip-unchecked", "status.loadBalancer.ingress[].ip accepts any string.", spec.APIStatusIngressIP, spec.APIStatusIngressIPStrict)
	IngressIPv4Only          = New("ingress-ipv4-only", "status.loadBalancer.ingress[].ip rejects IPv6 addresses.", spec.APIStatusIngressIP)
	IngressIPSloppy          = New("ingress-ip-sloppy", "status.loadBalancer.ingress[].ip accepts leading zeros.", spec.APIStatusIngressIPStrict)
	IPModeWithoutIP          = New("ip-mode-without-ip", "ipMode is accepted without an IP.", spec.APIStatusIngressIPMode)
	IPModeUnchecked          = New("ip-mode-unchecked", "ipMode accepts any string.", spec.APIStatusIngressIPModeValues)
	IPModeVIPOnly            = New("ip-mode-vip-only", "ipMode Proxy is rejected.", spec.APIStatusIngressIPModeValues)
	IPModeDefaultProxy       = New("ip-mode-default-proxy", "ipMode is Proxy by default.", spec.APIStatusIngressIPModeDefault)

	PortStatusDropped   = New("port-status-dropped", "status.loadBalancer.ingress[].ports is not stored.", spec.APIStatusIngressPorts, spec.APIStatusIngressPortError)
	PortStatusUnchecked = New("port-status-unchecked", "status.loadBalancer.ingress[].ports is not validated.",
		spec.APIStatusIngressPortRequired, spec.APIStatusIngressPortProtocol, spec.APIStatusIngressPortErrorSyntax)
	PortErrorBuiltInOnly = New("port-error-built-in-only", "Port status errors with a provider prefix are rejected.", spec.APIStatusIngressPortError)
)
