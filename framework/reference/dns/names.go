package dns

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// Rules for the name of a Service of type ExternalName (section 2.5).
var (
	aliasOfExternalName = rulebook.Rule(registry, "dns-alias-of-external-name", func(z *Zone, q *query) ([]candidate.Record, bool) {
		return []candidate.Record{{Name: q.name, Type: candidate.CNAME, Target: cnameTarget.In(z.book).Do(q.svc.Spec.ExternalName)}}, true
	}, spec.ProxyDNSExternalName)

	// An address query for an ExternalName Service returns the CNAME record, followed by any records that the target has.
	aliasFollowed         = rulebook.Rule(registry, "dns-alias-followed", func() bool { return true }, spec.ProxyDNSExternalNameFollowed)
	danglingAliasReturned = rulebook.Rule(registry, "dns-dangling-alias-told", func() bool { return true }, spec.ProxyDNSExternalNameDangling)

	// An externalName is fully qualified, with or without a trailing dot.
	cnameTarget = rulebook.Rule(registry, "dns-external-name-complete", func(externalName string) (target string) {
		return relative(strings.TrimSuffix(externalName, ".") + ".")
	}, spec.ProxyDNSExternalName, spec.ProxyDNSExternalNameTrailingDot)
)

// relative strips the cluster domain from a fully qualified name, which gives the form used in questions and records.
func relative(name string) string {
	short, _ := strings.CutSuffix(name, "."+Domain)
	return short
}

// Rules for the name of a Service with a cluster IP (section 2.3.1).
var (
	clusterIPsOfService = rulebook.Rule(registry, "dns-cluster-ips-of-service", func(z *Zone, q *query) (records []candidate.Record, exists bool) {
		for _, ip := range everyClusterIP.In(z.book).Do(q.svc) {
			if a, err := netip.ParseAddr(ip); err == nil && typeOf(a) == q.recordType {
				records = append(records, candidate.Record{Name: q.name, Type: q.recordType, Address: a})
			}
		}
		return records, true
	}, spec.ProxyDNSClusterIP)

	everyClusterIP = rulebook.Rule(registry, "dns-every-cluster-ip", func(svc *corev1.Service) []string { return svc.Spec.ClusterIPs }, spec.ProxyDNSDualStack)
)

// Rules for the name of a headless Service and the names of its endpoints (section 2.4.1).
var (
	endpointsOfHeadless = rulebook.Rule(registry, "dns-endpoints-of-headless", func(_ *Zone, q *query) ([]candidate.Record, bool) {
		return addresses(q, q.endpoints), len(q.endpoints) > 0
	}, spec.ProxyDNSHeadless)

	hostnameOfEndpoint = rulebook.Rule(registry, "dns-hostname-of-endpoint", func(_ *Zone, q *query) ([]candidate.Record, bool) {
		var named []endpoint
		for _, e := range q.endpoints {
			if strings.EqualFold(e.hostname, q.prefixLabels[0]) {
				named = append(named, e)
			}
		}
		return addresses(q, named), len(named) > 0
	}, spec.ProxyDNSHeadlessHostnames)
)

// addresses returns the endpoints' A or AAAA records, as the query asks, without duplicates.
func addresses(q *query, endpoints []endpoint) (records []candidate.Record) {
	for _, e := range endpoints {
		r := candidate.Record{Name: q.name, Type: q.recordType, Address: e.address}
		if typeOf(e.address) == q.recordType && !slices.Contains(records, r) {
			records = append(records, r)
		}
	}
	return records
}

// typeOf returns the record type for an address: A or AAAA.
func typeOf(a netip.Addr) candidate.RecordType {
	if a.Is4() {
		return candidate.A
	}
	return candidate.AAAA
}
