package dns

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// New returns the rules with the enabled faults applied.
func New(faults fault.Set) *Rules { return &Rules{fault.Apply(registry.NewBook(), allFaults, faults)} }

// faultEdit pairs a fault with the change that it makes to the rules.
type faultEdit fault.Edit[book]

var allFaults = []faultEdit{
	{fault.New("dns-leading-digit-unknown", "Services whose names begin with a digit have no records.",
		spec.ProxyDNSNameLeadingDigit), findService.Wrapped(func(right findServiceRule) findServiceRule {
		return func(z *Zone, name, namespace string) *corev1.Service {
			if name != "" && name[0] <= '9' {
				return nil
			}
			return right(z, name, namespace)
		}
	})},

	{fault.New("dns-endpoints-for-virtual-ip", "The DNS name of a Service resolves to its endpoints instead of its cluster IP.",
		spec.ProxyDNSClusterIP, spec.ProxyDNSDualStack, spec.ProxyDNSNameLeadingDigit), func(b *book) {
		clusterIPRecords.In(b).Replace(func(z *Zone, q *query) ([]candidate.Record, bool) { return headlessAddressRecords.In(z.book).Do(z, q) })
	}},
	{fault.New("dns-primary-only", "A dual-stack Service has DNS records only for its primary cluster IP.",
		spec.ProxyDNSDualStack), publishedClusterIPs.Replaced(func(svc *corev1.Service) []string { return keepOnlyFirst(svc.Spec.ClusterIPs) })},
	{fault.New("dns-headless-first-only", "The DNS name of a headless Service resolves to only one of its endpoints.",
		spec.ProxyDNSHeadless, spec.ProxyDNSPublishNotReady), headlessAddressRecords.Wrapped(withChangedEndpoints(keepOnlyFirst[endpoint]))},

	{fault.New("dns-external-name-below-domain", "The cluster domain is appended to an externalName that has no trailing dot.",
		spec.ProxyDNSExternalName, spec.ProxyDNSExternalNameTrailingDot), cnameTarget.Wrapped(func(right func(string) string) func(string) string {
		return func(externalName string) string {
			if !strings.HasSuffix(externalName, ".") {
				return externalName
			}
			return right(externalName)
		}
	})},
	{fault.New("dns-trailing-dot-refused", "An externalName with a trailing dot produces no DNS record.",
		spec.ProxyDNSExternalNameTrailingDot), externalNameRecords.Wrapped(func(right recordsRule) recordsRule {
		return func(z *Zone, q *query) ([]candidate.Record, bool) {
			if strings.HasSuffix(q.svc.Spec.ExternalName, ".") {
				return nil, true
			}
			return right(z, q)
		}
	})},
	{fault.New("dns-alias-within-cluster-hidden", "An ExternalName Service that points to an in-cluster name has no CNAME record.",
		spec.ProxyDNSExternalName), externalNameRecords.Wrapped(returnNXDOMAINIf(func(q *query) bool {
		return strings.HasSuffix(strings.TrimSuffix(q.svc.Spec.ExternalName, ".")+".", "."+Domain)
	}))},
	{fault.New("dns-alias-not-followed", "The DNS response for an ExternalName Service contains only the CNAME record, even for an in-cluster target.",
		spec.ProxyDNSExternalNameFollowed), func(b *book) { followsCNAME.In(b).Replace(func() bool { return false }) }},
	{fault.New("dns-dangling-alias-hidden", "An address query for an ExternalName Service returns nothing if its in-cluster target has no records.",
		spec.ProxyDNSExternalNameDangling), func(b *book) { returnsDanglingCNAME.In(b).Replace(func() bool { return false }) }},
	{fault.New("dns-alias-of-names-below", "Subdomains of an ExternalName Service's DNS name also get CNAME records.",
		spec.ProxyDNSExternalNameNoSubdomains), func(b *book) {
		externalNameSubdomainRecords.In(b).Replace(func(z *Zone, q *query) ([]candidate.Record, bool) { return externalNameRecords.In(z.book).Do(z, q) })
	}},
	{fault.New("dns-unknown-txt-exists", "A TXT query for a Service that does not exist returns NOERROR.",
		spec.ProxyDNSUnknownName), unknownServiceRecords.Replaced(func(_ *Zone, q *query) ([]candidate.Record, bool) { return nil, q.recordType == candidate.TXT })},
	{fault.New("dns-namespace-resolves", "The name of a namespace resolves to the cluster IPs of its Services.",
		spec.ProxyDNSParentsEmpty), namespaceRecords.Replaced(func(z *Zone, q *query) (all []candidate.Record, exists bool) {
		for _, q.svc = range z.services {
			if q.name == q.svc.Namespace+".svc" {
				records, _ := clusterIPRecords.In(z.book).Do(z, q)
				all = append(all, records...)
			}
		}
		return all, len(all) > 0
	})},
	{fault.New("dns-alias-with-selector-hidden", "An ExternalName Service with a selector has no CNAME record.",
		spec.ProxyDNSExternalName), externalNameRecords.Wrapped(returnNXDOMAINIf(func(q *query) bool { return len(q.svc.Spec.Selector) > 0 }))},
	{fault.New("dns-selectorless-srv-hidden", "A headless Service without a selector has no SRV records.",
		spec.ProxyDNSSrvPort), headlessSRVRecords.Wrapped(returnNXDOMAINIf(func(q *query) bool { return len(q.svc.Spec.Selector) == 0 }))},
	{fault.New("dns-needs-endpoints-object", "A headless Service without a selector has no records unless it has an Endpoints object.",
		spec.ProxyDNSHeadlessSlices), endpointSlicesOfService.Replaced(func(z *Zone, svc *corev1.Service) []*discoveryv1.EndpointSlice {
		if len(svc.Spec.Selector) == 0 && z.HasEndpointsObject != nil && !z.HasEndpointsObject(svc) {
			return nil
		}
		return z.slicesByService[svc.Name+"."+svc.Namespace]
	})},
	{fault.New("dns-headless-unknown", "The name of a headless Service does not exist.",
		spec.ProxyDNSHeadless), func(b *book) { headlessAddressRecords.In(b).Wrap(returnNXDOMAINIf(func(*query) bool { return true })) }},
	{fault.New("dns-headless-without-ports-unknown", "The name of a headless Service that has no ports does not exist.",
		spec.ProxyDNSHeadless), headlessAddressRecords.Wrapped(returnNXDOMAINIf(func(q *query) bool { return len(q.svc.Spec.Ports) == 0 }))},
	{fault.New("dns-external-name-unknown", "Services of type ExternalName have no records.",
		spec.ProxyDNSExternalName, spec.ProxyDNSExternalNameTrailingDot), func(b *book) { externalNameRecords.In(b).Off() }},

	{fault.New("dns-hostnames-unknown", "Pods with a hostname have no records of their own.",
		spec.ProxyDNSHeadlessHostnames), endpointHostnameRecords.Wrapped(withChangedEndpoints(func(all []endpoint) []endpoint {
		return slices.DeleteFunc(slices.Clone(all), func(e endpoint) bool { return e.hasHostname })
	}))},
	{fault.New("dns-hostname-once", "If several Pods share a hostname, only one gets a DNS record.",
		spec.ProxyDNSHeadlessHostnames), endpointHostnameRecords.Wrapped(func(right recordsRule) recordsRule {
		return func(z *Zone, q *query) ([]candidate.Record, bool) {
			records, exists := right(z, q)
			return keepOnlyFirst(records), exists
		}
	})},

	{fault.New("dns-srv-protocol-ignored", "SRV queries ignore the protocol.",
		spec.ProxyDNSSrvPort), portMatchesQuery.Wrapped(func(right func(*query, string, corev1.Protocol) bool) func(*query, string, corev1.Protocol) bool {
		return func(q *query, port string, _ corev1.Protocol) bool {
			_, protocol := q.portAndProtocol()
			return right(q, port, corev1.Protocol(protocol))
		}
	})},
	{fault.New("dns-srv-target-port", "The SRV records of a Service contain the endpoint port.",
		spec.ProxyDNSSrvPort), servicePortNumber.Wrapped(func(right func(*corev1.ServicePort) int32) func(*corev1.ServicePort) int32 {
		return func(p *corev1.ServicePort) int32 {
			if number := p.TargetPort.IntVal; number != 0 {
				return number
			}
			return right(p)
		}
	})},
	{fault.New("dns-headless-srv-of-service", "The SRV records of a headless Service point to the Service itself.",
		spec.ProxyDNSHeadlessHostnames), srvTarget.Replaced(func(_ *endpoint, service string) string { return service })},

	{fault.New("dns-headless-first-port", "Only the first port of a headless Service has SRV records.",
		spec.ProxyDNSSrvPort), headlessSRVRecords.Wrapped(withChangedEndpoints(func(all []endpoint) []endpoint {
		all = slices.Clone(all)
		for i := range all {
			all[i].ports = keepOnlyFirst(all[i].ports)
		}
		return all
	}))},
	{fault.New("dns-unnamed-port-by-number", "An unnamed port gets SRV records under its number.",
		spec.ProxyDNSUnnamedPort), serviceSRVRecords.Wrapped(func(right recordsRule) recordsRule {
		return func(z *Zone, q *query) ([]candidate.Record, bool) {
			asked, _ := q.portAndProtocol()
			for _, p := range q.svc.Spec.Ports {
				if p.Name == "" && strconv.Itoa(int(p.Port)) == asked {
					return appendSRVRecord(nil, q, serviceDNSName(q.svc), p.Port), true
				}
			}
			return right(z, q)
		}
	})},
	{fault.New("dns-case-matters", "DNS names resolve only in lowercase.",
		spec.ProxyDNSCaseInsensitive), func(b *book) { normalizeName.In(b).Replace(func(asked string) string { return asked }) }},

	{fault.New("dns-reverse-unknown", "Cluster IPs have no PTR records.", spec.ProxyDNSReverse), func(b *book) { clusterIPPTRTargets.In(b).Off() }},
	{fault.New("dns-reverse-first-family", "Only the primary cluster IP of a dual-stack Service has a PTR record.",
		spec.ProxyDNSReverse), clusterIPPTRTargets.Wrapped(func(right ptrTargetsRule) ptrTargetsRule {
		return func(z *Zone, reverse string) []string {
			return slices.DeleteFunc(right(z, reverse), func(name string) bool {
				svc := z.services[strings.TrimSuffix(name, ".svc")]
				return !isReverseNameOf(reverse, svc.Spec.ClusterIP)
			})
		}
	})},
	{fault.New("dns-headless-reverse-unknown", "The endpoints of headless Services have no PTR records.",
		spec.ProxyDNSHeadlessReverse), func(b *book) { endpointPTRTarget.In(b).Off() }},
	{fault.New("dns-headless-reverse-by-address", "Endpoint PTR records use IP-based names even if the endpoint has a hostname.",
		spec.ProxyDNSHeadlessReverse), func(b *book) {
		endpointPTRTarget.In(b).Replace(func(e *endpoint, service string) string { return hostnameFromAddress(e.address) + "." + service })
	}},
	{fault.New("dns-headless-reverse-named-only", "Endpoints of headless Services have PTR records only if they have a hostname.",
		spec.ProxyDNSHeadlessReverse), endpointPTRTarget.Wrapped(func(right func(*endpoint, string) string) func(*endpoint, string) string {
		return func(e *endpoint, service string) string {
			if !e.hasHostname {
				return ""
			}
			return right(e, service)
		}
	})},
	{fault.New("dns-schema-version-unknown", "DNS does not publish its schema version.",
		spec.ProxyDNSSchemaVersion), func(b *book) { schemaVersionRecords.In(b).Off() }},
	{fault.New("dns-schema-version-short", "The DNS schema version has two components instead of three.",
		spec.ProxyDNSSchemaVersion), schemaVersionRecords.Wrapped(func(right recordsRule) recordsRule {
		return func(z *Zone, q *query) (records []candidate.Record, exists bool) {
			records, exists = right(z, q)
			for i := range records {
				records[i].Text = "1.1"
			}
			return records, exists
		}
	})},

	{fault.New("dns-headless-unsaid-readiness-hidden", "DNS treats endpoints with an unset ready condition as unready.",
		spec.ProxyDNSHeadless), isEndpointReady.Replaced(func(c *discoveryv1.EndpointConditions) bool { return c.Ready != nil && *c.Ready })},
	{fault.New("dns-headless-unready-listed", "The DNS name of a headless Service also resolves to unready endpoints.",
		spec.ProxyDNSHeadless), isEndpointReady.Replaced(func(*discoveryv1.EndpointConditions) bool { return true })},
	{fault.New("dns-not-ready-unpublished", "Unready Pods get no DNS records, even if the EndpointSlice publishes them as ready.",
		spec.ProxyDNSPublishNotReady), isEndpointReady.Wrapped(func(right func(*discoveryv1.EndpointConditions) bool) func(*discoveryv1.EndpointConditions) bool {
		return func(c *discoveryv1.EndpointConditions) bool { return (c.Serving == nil || *c.Serving) && right(c) }
	})},
}

// returnNXDOMAINIf returns a rule wrapper that reports NXDOMAIN for the queries that match the predicate.
func returnNXDOMAINIf(matches func(*query) bool) func(recordsRule) recordsRule {
	return func(right recordsRule) recordsRule {
		return func(z *Zone, q *query) ([]candidate.Record, bool) {
			if matches(q) {
				return nil, false
			}
			return right(z, q)
		}
	}
}

func keepOnlyFirst[T any](list []T) []T { return list[:min(len(list), 1)] }

// withChangedEndpoints returns a rule wrapper that lets the callback modify the query's endpoints before the rule runs.
func withChangedEndpoints(change func([]endpoint) []endpoint) func(recordsRule) recordsRule {
	return func(right recordsRule) recordsRule {
		return func(z *Zone, q *query) ([]candidate.Record, bool) {
			changed := *q
			changed.endpoints = change(q.endpoints)
			return right(z, &changed)
		}
	}
}
