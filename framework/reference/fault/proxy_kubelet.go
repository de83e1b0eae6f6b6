package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of the environment variables that containers start with.
var (
	EnvironmentTargetPort = New("environment-target-port", "Service environment variables contain targetPort instead of port.",
		spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentContainerLinks)
	EnvironmentLastPort = New("environment-last-port", "The port environment variable of a multi-port Service contains the last port.",
		spec.ProxyEnvironmentClusterIP)
	EnvironmentPortNamesMissing = New("environment-port-names-missing", "Named ports of a Service have no environment variables.",
		spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentNames)
	EnvironmentIPv6Missing = New("environment-ipv6-missing", "A Service with an IPv6 cluster IP has no environment variables.",
		spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentContainerLinks)
	EnvironmentNamesAsTheyAre = New("environment-names-as-they-are", "Environment variable names keep the lowercase letters and hyphens of the Service name.",
		spec.ProxyEnvironmentNames, spec.ProxyEnvironmentClusterIP)
	EnvironmentNamesDashed = New("environment-names-dashed", "Environment variable names keep the hyphens of the Service name.",
		spec.ProxyEnvironmentNames)
	EnvironmentDigitHidden = New("environment-digit-hidden", "A Service whose name begins with a digit has no environment variables.",
		spec.ProxyEnvironmentNameLeadingDigit)
	EnvironmentAllNamespaces = New("environment-all-namespaces", "Pods get environment variables for Services in all namespaces.",
		spec.ProxyEnvironmentNamespace)
	EnvironmentWithoutAPIServer = New("environment-without-api-server", "Pods in other namespaces get no environment variables for the \"kubernetes\" Service.",
		spec.ProxyEnvironmentNamespace, spec.ProxyEnvironmentDisabled)
	EnvironmentHeadless = New("environment-headless", "A headless Service gets environment variables, with None as its address.",
		spec.ProxyEnvironmentHeadless)
	EnvironmentLinksForced = New("environment-links-forced", "A Pod gets Service environment variables even if enableServiceLinks is false.",
		spec.ProxyEnvironmentDisabled)
	EnvironmentLinksOffForAll = New("environment-links-off-for-all", "Setting enableServiceLinks to false also removes the variables for the \"kubernetes\" Service.",
		spec.ProxyEnvironmentDisabled)
	EnvironmentContainerLinksMissing = New("environment-container-links-missing", "Environment variables in the format of Docker links are not set.",
		spec.ProxyEnvironmentContainerLinks)
	EnvironmentUnbracketed = New("environment-unbracketed", "In environment variables, an IPv6 address followed by a port is not enclosed in brackets.",
		spec.ProxyEnvironmentContainerLinks)
	EnvironmentRemembered = New("environment-remembered", "Environment variables are still set for deleted Services.",
		spec.ProxyEnvironmentCurrent)
	EnvironmentServicesWin = New("environment-services-win", "Service environment variables override those that a container defines.",
		spec.ProxyEnvironmentOwnFirst)
	EnvironmentReferencesKept = New("environment-references-kept", "References to Service environment variables are not expanded.",
		spec.ProxyEnvironmentReferences)
	EnvironmentEscapesReplaced = New("environment-escapes-replaced", "Escaped environment variable references are also expanded.",
		spec.ProxyEnvironmentReferences)
)

// Bugs of probes.
var (
	ReadinessProbeIgnored = New("readiness-probe-ignored", "A Pod stays ready when its readiness probe fails.",
		spec.ProxyUnreadyEndpointAvoided)
)
