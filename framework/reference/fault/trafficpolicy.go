package fault

import "github.com/service-conformance/conformance/framework/spec"

// Traffic policies.
var (
	ExternalPolicyClusterOnly    = New("external-policy-cluster-only", "externalTrafficPolicy Local is rejected.", spec.APIExternalTrafficPolicyValues)
	ExternalPolicyUnchecked      = New("external-policy-unchecked", "externalTrafficPolicy accepts any string.", spec.APIExternalTrafficPolicyValues)
	ExternalPolicyByType         = New("external-policy-by-type", "Setting externalIPs does not cause externalTrafficPolicy to be defaulted.", spec.APIExternalTrafficPolicyDefault)
	ExternalPolicyAnywhere       = New("external-policy-anywhere", "externalTrafficPolicy is accepted on Services that are not externally accessible.", spec.APIExternalTrafficPolicyExternal)
	ExternalPolicyEverywhere     = New("external-policy-everywhere", "externalTrafficPolicy defaults to Cluster even on Services that are not externally accessible.", spec.APIExternalTrafficPolicyExternal)
	ExternalPolicyNotCleared     = New("external-policy-not-cleared", "externalTrafficPolicy is not cleared when a Service stops being externally accessible.", spec.APIExternalTrafficPolicyCleared)
	InternalPolicyClusterOnly    = New("internal-policy-cluster-only", "internalTrafficPolicy Local is rejected.", spec.APIInternalTrafficPolicyValues)
	InternalPolicyUnchecked      = New("internal-policy-unchecked", "internalTrafficPolicy accepts any string.", spec.APIInternalTrafficPolicyValues)
	InternalPolicyDefaultLocal   = New("internal-policy-default-local", "internalTrafficPolicy is Local by default.", spec.APIInternalTrafficPolicyDefault)
	InternalPolicyOfStatusWrites = New("internal-policy-of-status-writes", "The response to a status update of an ExternalName Service includes internalTrafficPolicy.",
		spec.APIInternalTrafficPolicyExternalName)
	InternalPolicyOnAlias = New("internal-policy-on-alias", "An ExternalName Service has an internalTrafficPolicy.", spec.APIInternalTrafficPolicyExternalName)
	PoliciesCoupled       = New("policies-coupled", "externalTrafficPolicy sets internalTrafficPolicy as well.", spec.APITrafficPoliciesIndependent)
)

// External IPs.
var (
	ExternalIPsDistinct  = New("external-ips-distinct", "Duplicate entries in externalIPs are rejected.", spec.APIExternalIPsUnmanaged)
	ExternalIPsNotInUse  = New("external-ips-not-in-use", "An allocated cluster IP is rejected as an external IP.", spec.APIExternalIPsUnmanaged)
	ExternalIPsAllocated = New("external-ips-allocated", "An external IP within the Service CIDR is allocated from that CIDR.", spec.APIExternalIPsUnmanaged)
	ExternalIPsUnchecked = New("external-ips-unchecked", "External IPs are not validated.", spec.APIExternalIPsValues, spec.APIExternalIPsStrict)
	ExternalIPsIPv4Only  = New("external-ips-ipv4-only", "externalIPs rejects IPv6 addresses.", spec.APIExternalIPsValues)
	ExternalIPsSpecial   = New("external-ips-special", "externalIPs accepts loopback and other non-routable addresses.", spec.APIExternalIPsValues)
	ExternalIPsSloppy    = New("external-ips-sloppy", "externalIPs accepts leading zeros.", spec.APIExternalIPsStrict)
)

// Not-ready addresses, traffic distribution and topology.
var (
	PublishNotReadyAlways    = New("publish-not-ready-always", "publishNotReadyAddresses is always true.", spec.APIPublishNotReadyAddresses)
	DistributionDefaulted    = New("distribution-defaulted", "trafficDistribution is PreferClose by default.", spec.APITrafficDistributionOptional)
	DistributionNotClose     = New("distribution-not-close", "trafficDistribution PreferClose is rejected.", spec.APITrafficDistributionPreferClose)
	DistributionNotSame      = New("distribution-not-same", "trafficDistribution PreferSameZone and PreferSameNode are rejected.", spec.APITrafficDistributionPreferSame)
	DistributionUnchecked    = New("distribution-unchecked", "trafficDistribution accepts any string.", spec.APITrafficDistributionUnknown)
	TopologyDeprecatedGone   = New("topology-deprecated-gone", "The deprecated topology-aware-hints annotation is rejected.", spec.APITopologyAnnotation)
	TopologyMismatchAccepted = New("topology-mismatch-accepted", "The topology-mode and topology-aware-hints annotations can have different values.", spec.APITopologyAnnotationMismatch)
)
