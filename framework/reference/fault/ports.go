package fault

import "github.com/service-conformance/conformance/framework/spec"

// The ports of a Service.
var (
	PortsSorted           = New("ports-sorted", "Ports are stored sorted by number.", spec.APIPortsList)
	PortsOptional         = New("ports-optional", "A Service with a cluster IP and no ports is accepted.", spec.APIPortsNeeded)
	PortsAlwaysNeeded     = New("ports-always-needed", "Headless and ExternalName Services must also have a port.", spec.APIPortsNeeded)
	PortsRepeated         = New("ports-repeated", "Two ports with the same number and protocol are accepted.", spec.APIPortsDistinct)
	PortsDistinctByNumber = New("ports-distinct-by-number", "Two ports with the same number and different protocols are rejected.", spec.APIPortsDistinct)
	PortDefault80         = New("port-default-80", "spec.ports[].port defaults to 80.", spec.APIPortRequired, spec.APIPortValues)
	PortNumberUnchecked   = New("port-number-unchecked", "Port numbers are not validated.",
		spec.APIPortRequired, spec.APIPortValues, spec.APITargetPortNumber, spec.APIStatusIngressPortRequired)
	PortNumberBelow65535 = New("port-number-below-65535", "Port 65535 is rejected.", spec.APIPortValues, spec.APITargetPortNumber)
	ProtocolDefaultUDP   = New("protocol-default-udp", "spec.ports[].protocol defaults to UDP.", spec.APIPortProtocolDefault)
	ProtocolUnchecked    = New("protocol-unchecked", "spec.ports[].protocol accepts any string.", spec.APIPortProtocolValues, spec.APIStatusIngressPortProtocol)
	SCTPRefused          = New("sctp-refused", "Protocol SCTP is rejected.",
		spec.APIPortProtocolValues, spec.APIStatusIngressPortProtocol, spec.APILoadBalancerMixedProtocols)
	PortNameDots          = New("port-name-dots", "Port names can contain dots.", spec.APIPortNameSyntax)
	PortNameShort         = New("port-name-short", "Port names are limited to 15 characters, like named target ports.", spec.APIPortNameSyntax)
	PortNamesRepeated     = New("port-names-repeated", "Duplicate port names are accepted.", spec.APIPortNamesUnique)
	PortNameAlways        = New("port-name-always", "A port name is required even on a single-port Service.", spec.APIPortNameOptional)
	PortNameNever         = New("port-name-never", "Port names are never required.", spec.APIPortNameOptional)
	TargetPortNameLost    = New("target-port-name-lost", "A named targetPort is replaced with the value of port.", spec.APITargetPortKinds)
	TargetPortOfFirst     = New("target-port-of-first", "targetPort defaults to the number of the Service's first port.", spec.APITargetPortDefault)
	TargetPortAnyLabel    = New("target-port-any-label", "Any DNS label is accepted as a named targetPort.", spec.APITargetPortName)
	TargetPortLetterFirst = New("target-port-letter-first", "A named targetPort must start with a letter.", spec.APITargetPortName)
	TargetPortSameNoVIP   = New("target-port-same-headless", "A headless Service is rejected if targetPort differs from port.", spec.APITargetPortHeadless)
)

// The application protocol of a port.
var (
	AppProtocolUnchecked    = New("app-protocol-unchecked", "appProtocol accepts any string.", spec.APIAppProtocolSyntax)
	AppProtocolLowerCase    = New("app-protocol-lower-case", "appProtocol rejects uppercase letters.", spec.APIAppProtocolSyntax)
	AppProtocolPrefixNeeded = New("app-protocol-prefix-needed", "appProtocol requires a prefix.", spec.APIAppProtocolStandardNames, spec.APIAppProtocolSyntax)
	AppProtocolNoForeign    = New("app-protocol-no-foreign", "appProtocol rejects every prefix except kubernetes.io.",
		spec.APIAppProtocolPrefixedNames, spec.APIAppProtocolSyntax)
	AppProtocolNoKubernetes = New("app-protocol-no-kubernetes", "appProtocol rejects the kubernetes.io prefix.", spec.APIAppProtocolKubernetesNames)
)

// The selector of a Service.
var (
	SelectorNeeded     = New("selector-needed", "A selector is required, except on ExternalName Services and in the default namespace.", spec.APISelectorOptional)
	SelectorNoAlias    = New("selector-no-alias", "An ExternalName Service with a selector is rejected.", spec.APISelectorExternalName)
	SelectorUnchecked  = New("selector-unchecked", "Keys and values of a selector are not validated.", spec.APISelectorSyntax)
	SelectorEmptyValue = New("selector-empty-value", "Empty selector values are rejected.", spec.APISelectorSyntax)
)
