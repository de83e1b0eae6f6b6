package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of the cluster's DNS.
var (
	DNSEndpointsForVirtualIP = New("dns-endpoints-for-virtual-ip", "The DNS name of a Service resolves to its endpoints instead of its cluster IP.",
		spec.ProxyDNSClusterIP, spec.ProxyDNSDualStack, spec.ProxyDNSNameLeadingDigit)
	DNSTargetPort = New("dns-srv-target-port", "The SRV records of a Service contain the endpoint port.",
		spec.ProxyDNSSrvPort)
	DNSProtocolIgnored = New("dns-srv-protocol-ignored", "SRV queries ignore the protocol.",
		spec.ProxyDNSSrvPort)
	DNSPrimaryOnly = New("dns-primary-only", "A dual-stack Service has DNS records only for its primary cluster IP.",
		spec.ProxyDNSDualStack)
	DNSFirstEndpoint = New("dns-headless-first-only", "The DNS name of a headless Service resolves to only one of its endpoints.",
		spec.ProxyDNSHeadless, spec.ProxyDNSPublishNotReady)
	DNSUnreadyListed = New("dns-headless-unready-listed", "The DNS name of a headless Service also resolves to unready endpoints.",
		spec.ProxyDNSHeadless)
	DNSUnsaidReadinessHidden = New("dns-headless-unsaid-readiness-hidden", "DNS treats endpoints with an unset ready condition as unready.",
		spec.ProxyDNSHeadless)
	DNSHostnamesUnknown = New("dns-hostnames-unknown", "Pods with a hostname have no records of their own.",
		spec.ProxyDNSHeadlessHostnames)
	DNSHostnameOnce = New("dns-hostname-once", "If several Pods share a hostname, only one gets a DNS record.",
		spec.ProxyDNSHeadlessHostnames)
	DNSHeadlessSRVOfService = New("dns-headless-srv-of-service", "The SRV records of a headless Service point to the Service itself.",
		spec.ProxyDNSHeadlessHostnames)
	DNSNotReadyUnpublished = New("dns-not-ready-unpublished", "Unready Pods get no DNS records, even if the EndpointSlice publishes them as ready.",
		spec.ProxyDNSPublishNotReady)
	DNSExternalNameUnknown = New("dns-external-name-unknown", "Services of type ExternalName have no records.",
		spec.ProxyDNSExternalName, spec.ProxyDNSExternalNameTrailingDot)
	DNSExternalNameBelowDomain = New("dns-external-name-below-domain", "The cluster domain is appended to an externalName that has no trailing dot.",
		spec.ProxyDNSExternalName, spec.ProxyDNSExternalNameTrailingDot)
	DNSTrailingDotRefused = New("dns-trailing-dot-refused", "An externalName with a trailing dot produces no DNS record.",
		spec.ProxyDNSExternalNameTrailingDot)
	DNSLeadingDigitUnknown = New("dns-leading-digit-unknown", "Services whose names begin with a digit have no records.",
		spec.ProxyDNSNameLeadingDigit)
	DNSAliasWithinClusterHidden = New("dns-alias-within-cluster-hidden", "An ExternalName Service that points to an in-cluster name has no CNAME record.",
		spec.ProxyDNSExternalName)
	DNSAliasNotFollowed = New("dns-alias-not-followed", "The DNS response for an ExternalName Service contains only the CNAME record, even for an in-cluster target.",
		spec.ProxyDNSExternalNameFollowed)
	DNSDanglingAliasHidden = New("dns-dangling-alias-hidden", "An address query for an ExternalName Service returns nothing if its in-cluster target has no records.",
		spec.ProxyDNSExternalNameDangling)
	DNSAliasOfNamesBelow = New("dns-alias-of-names-below", "Subdomains of an ExternalName Service's DNS name also get CNAME records.",
		spec.ProxyDNSExternalName)
	DNSMissRemembered = New("dns-miss-remembered", "A name that was queried before it existed does not resolve for another minute.",
		spec.ProxyDNSClusterIP, spec.ProxyDNSHeadless, spec.ProxyDNSHeadlessHostnames)
	DNSAliasWithSelectorHidden = New("dns-alias-with-selector-hidden", "An ExternalName Service with a selector has no CNAME record.",
		spec.ProxyDNSExternalName)
	DNSSelectorlessSRVHidden = New("dns-selectorless-srv-hidden", "A headless Service without a selector has no SRV records.",
		spec.ProxyDNSSrvPort)
	DNSHeadlessFirstPort = New("dns-headless-first-port", "Only the first port of a headless Service has SRV records.",
		spec.ProxyDNSSrvPort)
	DNSUnnamedPortByNumber = New("dns-unnamed-port-by-number", "An unnamed port gets SRV records under its number.",
		spec.ProxyDNSUnnamedPort)
	DNSCaseMatters = New("dns-case-matters", "DNS names resolve only in lowercase.",
		spec.ProxyDNSCaseInsensitive)
	DNSReverseUnknown = New("dns-reverse-unknown", "Cluster IPs have no PTR records.",
		spec.ProxyDNSReverse)
	DNSReverseFirstFamily = New("dns-reverse-first-family", "Only the primary cluster IP of a dual-stack Service has a PTR record.",
		spec.ProxyDNSReverse)
	DNSReverseRemembered = New("dns-reverse-remembered", "A PTR record keeps its first name after the cluster IP is reassigned to another Service.",
		spec.ProxyDNSReverse)
	DNSHeadlessReverseUnknown = New("dns-headless-reverse-unknown", "The endpoints of headless Services have no PTR records.",
		spec.ProxyDNSHeadlessReverse)
	DNSHeadlessReverseByAddress = New("dns-headless-reverse-by-address", "Endpoint PTR records use IP-based names even if the endpoint has a hostname.",
		spec.ProxyDNSHeadlessReverse)
	DNSHeadlessReverseNamedOnly = New("dns-headless-reverse-named-only", "Endpoints of headless Services have PTR records only if they have a hostname.",
		spec.ProxyDNSHeadlessReverse)
	DNSSchemaVersionUnknown = New("dns-schema-version-unknown", "DNS does not publish its schema version.",
		spec.ProxyDNSSchemaVersion)
	DNSSchemaVersionShort = New("dns-schema-version-short", "The DNS schema version has two components instead of three.",
		spec.ProxyDNSSchemaVersion)
	DNSHeadlessUnknown = New("dns-headless-unknown", "The name of a headless Service does not exist.",
		spec.ProxyDNSHeadless)
)
