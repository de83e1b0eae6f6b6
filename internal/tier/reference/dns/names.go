package dns

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Rules for the DNS name of an ExternalName Service (DNS specification, section 2.5).
var (
	externalNameRecords = rulebook.Rule(registry, "dns-alias-of-external-name", func(z *Zone, q *query) ([]candidate.Record, bool) {
		return []candidate.Record{{Name: q.name, Type: candidate.CNAME, Target: cnameTarget.In(z.book).Do(q.svc.Spec.ExternalName)}}, true
	}, spec.ProxyDNSExternalName)

	// An address query for an ExternalName Service returns the CNAME record, followed by any records that the target has.
	followsCNAME         = rulebook.Rule(registry, "dns-alias-followed", func() bool { return true }, spec.ProxyDNSExternalNameFollowed)
	returnsDanglingCNAME = rulebook.Rule(registry, "dns-dangling-alias-told", func() bool { return true }, spec.ProxyDNSExternalNameDangling)

	// An externalName is fully qualified, with or without a trailing dot.
	cnameTarget = rulebook.Rule(registry, "dns-external-name-complete", func(externalName string) (target string) {
		return trimClusterDomain(strings.TrimSuffix(externalName, ".") + ".")
	}, spec.ProxyDNSExternalName, spec.ProxyDNSExternalNameTrailingDot)
)

// trimClusterDomain strips the cluster domain from a fully qualified name. Queries and records use this short form for names in the cluster.
func trimClusterDomain(name string) string {
	short, _ := strings.CutSuffix(name, "."+Domain)
	return short
}

// Rules for the DNS name of a Service with a cluster IP (DNS specification, section 2.3.1).
var (
	clusterIPRecords = rulebook.Rule(registry, "dns-cluster-ips-of-service", func(z *Zone, q *query) (records []candidate.Record, exists bool) {
		for _, ip := range publishedClusterIPs.In(z.book).Do(q.svc) {
			if a, err := netip.ParseAddr(ip); err == nil && addressRecordType(a) == q.recordType {
				records = append(records, candidate.Record{Name: q.name, Type: q.recordType, Address: a})
			}
		}
		return records, true
	}, spec.ProxyDNSClusterIP)

	publishedClusterIPs = rulebook.Rule(registry, "dns-every-cluster-ip", func(svc *corev1.Service) []string { return svc.Spec.ClusterIPs }, spec.ProxyDNSDualStack)
)

// Rules for the DNS names of a headless Service and of its endpoints (DNS specification, section 2.4.1).
var (
	headlessAddressRecords = rulebook.Rule(registry, "dns-endpoints-of-headless", func(_ *Zone, q *query) ([]candidate.Record, bool) {
		return addressRecords(q, q.endpoints), len(q.endpoints) > 0
	}, spec.ProxyDNSHeadless)

	endpointHostnameRecords = rulebook.Rule(registry, "dns-hostname-of-endpoint", func(_ *Zone, q *query) ([]candidate.Record, bool) {
		var named []endpoint
		for _, e := range q.endpoints {
			if strings.EqualFold(e.hostname, q.prefixLabels[0]) {
				named = append(named, e)
			}
		}
		return addressRecords(q, named), len(named) > 0
	}, spec.ProxyDNSHeadlessHostnames)
)

// addressRecords returns the endpoints' records of the type that q asks for (A or AAAA), without duplicates.
func addressRecords(q *query, endpoints []endpoint) (records []candidate.Record) {
	for _, e := range endpoints {
		r := candidate.Record{Name: q.name, Type: q.recordType, Address: e.address}
		if addressRecordType(e.address) == q.recordType && !slices.Contains(records, r) {
			records = append(records, r)
		}
	}
	return records
}

func addressRecordType(a netip.Addr) candidate.RecordType {
	if a.Is4() {
		return candidate.A
	}
	return candidate.AAAA
}
