package service

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var portFaults = []faultEdit{
	{fault.New("port-default-80", "spec.ports[].port defaults to 80.", spec.APIPortRequired, spec.APIPortValues), func(b *book) {
		portDefaults.InsertBefore(b, protocolDefault, func(svc *corev1.Service, i int) {
			if svc.Spec.Ports[i].Port == 0 {
				svc.Spec.Ports[i].Port = 80
			}
		})
	}},
	{fault.New("protocol-default-udp", "spec.ports[].protocol defaults to UDP.",
		spec.APIPortProtocolDefault), portDefaults.Replaced(protocolDefault, func(svc *corev1.Service, i int) {
		if port := &svc.Spec.Ports[i]; port.Protocol == "" {
			port.Protocol = corev1.ProtocolUDP
		}
	})},
	{fault.New("target-port-of-first", "targetPort defaults to the number of the Service's first port.",
		spec.APITargetPortDefault), portDefaults.Replaced(targetPortDefault, func(svc *corev1.Service, i int) {
		if port := &svc.Spec.Ports[i]; namesNoTargetPort(port) {
			port.TargetPort = intstr.FromInt32(svc.Spec.Ports[0].Port)
		}
	})},
	{fault.New("target-port-name-lost", "A named targetPort is replaced with the value of port.", spec.APITargetPortKinds), func(b *book) {
		portDefaults.InsertAfter(b, targetPortDefault, func(svc *corev1.Service, i int) {
			if port := &svc.Spec.Ports[i]; port.TargetPort.Type == intstr.String {
				port.TargetPort = intstr.FromInt32(port.Port)
			}
		})
	}},
	{fault.New("ports-sorted", "Ports are stored sorted by number.", spec.APIPortsList), func(b *book) {
		serviceDefaults.Append(b, func(svc *corev1.Service) {
			slices.SortStableFunc(svc.Spec.Ports, func(a, b corev1.ServicePort) int { return cmp.Compare(a.Port, b.Port) })
		})
	}},

	{fault.New("ports-optional", "A Service with a cluster IP and no ports is accepted.",
		spec.APIPortsNeeded), func(b *book) { serviceChecks.Find(b, portsNeeded).Off() }},
	{fault.New("ports-always-needed", "Headless and ExternalName Services must also have a port.",
		spec.APIPortsNeeded, spec.APITypeExternalName), serviceChecks.Replaced(portsNeeded, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if len(svc.Spec.Ports) == 0 {
			return field.ErrorList{field.Required(portsPath, "")}
		}
		return nil
	})},
	{fault.New("balancer-single-protocol", "All ports of a LoadBalancer Service must use the same protocol.",
		spec.APILoadBalancerMixedProtocols), func(b *book) {
		serviceChecks.InsertBefore(b, eachPortValid, func(_ *Rules, svc, _ *corev1.Service) (errs field.ErrorList) {
			for i := range svc.Spec.Ports {
				if isLoadBalancer(svc) && svc.Spec.Ports[i].Protocol != svc.Spec.Ports[0].Protocol {
					errs = append(errs, field.Invalid(portsPath.Index(i).Child("protocol"), svc.Spec.Ports[i].Protocol, "all ports must have one protocol"))
				}
			}
			return errs
		})
	}},
	{fault.New("ports-distinct-by-number", "Two ports with the same number and different protocols are rejected.",
		spec.APIPortsDistinct), serviceChecks.Replaced(portsDistinct, func(_ *Rules, svc, _ *corev1.Service) (errs field.ErrorList) {
		for i := range svc.Spec.Ports {
			number := svc.Spec.Ports[i].Port
			if slices.ContainsFunc(svc.Spec.Ports[:i], func(p corev1.ServicePort) bool { return p.Port == number }) {
				errs = append(errs, repeatedPort(svc, i))
			}
		}
		return errs
	})},
	{fault.New("ports-repeated", "Two ports with the same number and protocol are accepted.",
		spec.APIPortsDistinct), func(b *book) { serviceChecks.Find(b, portsDistinct).Off() }},

	{fault.New("port-name-never", "Port names are never required.",
		spec.APIPortNameOptional), func(b *book) { portChecks.Find(b, portNameNeeded).Off() }},
	{fault.New("port-name-always", "A port name is required even on a single-port Service.",
		spec.APIPortNameOptional), portChecks.Replaced(portNameNeeded, func(_ *Rules, svc *corev1.Service, i int) field.ErrorList {
		if svc.Spec.Ports[i].Name == "" {
			return nameRequired(i)
		}
		return nil
	})},
	{fault.New("port-name-dots", "Port names can contain dots.",
		spec.APIPortNameSyntax), func(b *book) { portChecks.Find(b, portNameSyntax).Replace(portNameOf(validation.IsDNS1123Subdomain)) }},
	{fault.New("port-name-short", "Port names are limited to 15 characters, like named target ports.",
		spec.APIPortNameSyntax), func(b *book) { portChecks.Find(b, portNameSyntax).Replace(portNameOf(validation.IsValidPortName)) }},
	{fault.New("port-names-repeated", "Duplicate port names are accepted.",
		spec.APIPortNamesUnique), func(b *book) { portChecks.Find(b, portNamesUnique).Off() }},

	{fault.New("port-number-below-65535", "Port 65535 is rejected.",
		spec.APIPortValues, spec.APITargetPortNumber), portNumber.Wrapped(func(right validatePortNumberRule) validatePortNumberRule {
		return func(port int32, path *field.Path) (errs field.ErrorList) {
			if port == 65535 {
				errs = append(errs, field.Invalid(path, port, "must be less than 65535"))
			}
			return append(errs, right(port, path)...)
		}
	})},
	{fault.New("port-number-unchecked", "Port numbers are not validated.",
		spec.APIPortRequired, spec.APIPortValues, spec.APITargetPortNumber, spec.APIStatusIngressPortRequired), func(b *book) { portNumber.In(b).Off() }},
	{fault.New("sctp-refused", "Protocol SCTP is rejected.",
		spec.APIPortProtocolValues, spec.APIStatusIngressPortProtocol,
		spec.APILoadBalancerMixedProtocols), protocolKnown.Wrapped(func(right validateProtocolRule) validateProtocolRule {
		return func(protocol corev1.Protocol, path *field.Path) field.ErrorList {
			if protocol == corev1.ProtocolSCTP {
				return unknownProtocol(protocol, path)
			}
			return right(protocol, path)
		}
	})},
	{fault.New("protocol-unchecked", "spec.ports[].protocol accepts any string.",
		spec.APIPortProtocolValues, spec.APIStatusIngressPortProtocol), protocolKnown.Replaced(func(protocol corev1.Protocol, path *field.Path) field.ErrorList {
		if protocol == "" {
			return field.ErrorList{field.Required(path, "")}
		}
		return nil
	})},

	{fault.New("target-port-any-label", "Any DNS label is accepted as a named targetPort.",
		spec.APITargetPortName), func(b *book) { portChecks.Find(b, targetPortName).Replace(targetPortNameOf(validation.IsDNS1123Label)) }},
	{fault.New("target-port-letter-first", "A named targetPort must start with a letter.", spec.APITargetPortName), func(b *book) {
		portChecks.InsertBefore(b, targetPortName, func(_ *Rules, svc *corev1.Service, i int) field.ErrorList {
			if target := &svc.Spec.Ports[i].TargetPort; target.Type == intstr.String && target.StrVal != "" && target.StrVal[0] <= '9' {
				return field.ErrorList{field.Invalid(targetPortPath(i), target.StrVal, "must begin with a letter")}
			}
			return nil
		})
	}},
	{fault.New("target-port-same-headless", "A headless Service is rejected if targetPort differs from port.",
		spec.APITargetPortHeadless), func(b *book) {
		portChecks.InsertAfter(b, targetPortName, func(_ *Rules, svc *corev1.Service, i int) field.ErrorList {
			if port := &svc.Spec.Ports[i]; isHeadless(svc) && port.TargetPort != intstr.FromInt32(port.Port) {
				return field.ErrorList{field.Invalid(targetPortPath(i), port.TargetPort.String(), "must be the port")}
			}
			return nil
		})
	}},

	{fault.New("app-protocol-lower-case", "appProtocol rejects uppercase letters.",
		spec.APIAppProtocolSyntax), rejectAppProtocolIf(func(protocol, _ string, _ bool) bool { return protocol != strings.ToLower(protocol) })},
	{fault.New("app-protocol-prefix-needed", "appProtocol requires a prefix.",
		spec.APIAppProtocolStandardNames, spec.APIAppProtocolSyntax), rejectAppProtocolIf(func(_, _ string, prefixed bool) bool { return !prefixed })},
	{fault.New("app-protocol-no-foreign", "appProtocol rejects every prefix except kubernetes.io.",
		spec.APIAppProtocolPrefixedNames, spec.APIAppProtocolSyntax),
		rejectAppProtocolIf(func(_, prefix string, prefixed bool) bool { return prefixed && prefix != "kubernetes.io" })},
	{fault.New("app-protocol-no-kubernetes", "appProtocol rejects the kubernetes.io prefix.",
		spec.APIAppProtocolKubernetesNames), rejectAppProtocolIf(func(_, prefix string, prefixed bool) bool { return prefixed && prefix == "kubernetes.io" })},
	{fault.New("app-protocol-unchecked", "appProtocol accepts any string.",
		spec.APIAppProtocolSyntax), func(b *book) { portChecks.Find(b, appProtocolSyntax).Off() }},

	{fault.New("low-ports-only", "Ports above 32767 are rejected.", spec.AllocAnyPort), func(b *book) {
		familiesDecided.In(b).Wrap(func(right allocating) allocating {
			return func(t *Transaction, svc, old *corev1.Service) error {
				if err := right(t, svc, old); err != nil || old != nil {
					return err
				}
				return rejectHighPorts(svc)
			}
		})
		clearBeforeValidation.In(b).Wrap(func(right updateRule) updateRule {
			return func(r *Rules, svc, old *corev1.Service, dryRun bool) (*Transaction, error) {
				if err := rejectHighPorts(svc); err != nil {
					return nil, err
				}
				return right(r, svc, old, dryRun)
			}
		})
	}},
}

func rejectAppProtocolIf(unknown func(protocol, prefix string, prefixed bool) bool) func(*book) {
	return portChecks.Wrapped(appProtocolSyntax, func(right portChecking) portChecking {
		return func(r *Rules, svc *corev1.Service, i int) field.ErrorList {
			if protocol := svc.Spec.Ports[i].AppProtocol; protocol != nil {
				prefix, _, prefixed := strings.Cut(*protocol, "/")
				if unknown(*protocol, prefix, prefixed) {
					return field.ErrorList{field.Invalid(appProtocolPath(i), *protocol, "is not known")}
				}
			}
			return right(r, svc, i)
		}
	})
}

func rejectHighPorts(svc *corev1.Service) error {
	for i := range svc.Spec.Ports {
		if svc.Spec.Ports[i].Port > 32767 {
			return refusal(svc, field.ErrorList{field.Invalid(portsPath.Index(i).Child("port"), svc.Spec.Ports[i].Port, "must be at most 32767")})
		}
	}
	return nil
}
