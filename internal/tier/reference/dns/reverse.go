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

// ptrTargetsRule returns the PTR targets for an in-addr.arpa or ip6.arpa name.
type ptrTargetsRule = func(z *Zone, reverse string) (names []string)

// Rules for PTR records (DNS specification, sections 2.3.3 and 2.4.3).
var (
	clusterIPPTRTargets = rulebook.Rule(registry, "dns-names-of-cluster-ip", func(z *Zone, reverse string) (names []string) {
		for _, svc := range z.services {
			for _, ip := range svc.Spec.ClusterIPs {
				if isReverseNameOf(reverse, ip) {
					names = append(names, serviceDNSName(svc))
				}
			}
		}
		return names
	}, spec.ProxyDNSReverse)

	// An endpoint has one PTR target, whether or not it has a hostname.
	endpointPTRTarget = rulebook.Rule(registry, "dns-name-of-endpoint", func(e *endpoint, service string) (name string) { return e.hostname + "." + service }, spec.ProxyDNSHeadlessReverse)
)

// endpointPTRTargets returns the names of the ready endpoints of headless Services whose address has the given reverse name.
func (z *Zone) endpointPTRTargets(reverse string) (names []string) {
	for key := range z.slicesByService {
		svc := z.services[key]
		if svc == nil || svc.Spec.ClusterIP != corev1.ClusterIPNone {
			continue
		}
		for _, e := range z.readyEndpoints(svc) {
			if !isReverseNameOf(reverse, e.address.String()) {
				continue
			}
			if name := endpointPTRTarget.In(z.book).Do(&e, serviceDNSName(svc)); name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

func isReverseNameOf(reverse, ip string) bool {
	a, err := netip.ParseAddr(ip)
	return err == nil && candidate.ReverseName(a) == reverse
}

// lookUpReverse returns the sorted PTR records of a reverse name, and whether the name exists.
func (z *Zone) lookUpReverse(reverse string, t candidate.RecordType) (records []candidate.Record, exists bool) {
	names := append(clusterIPPTRTargets.In(z.book).Do(z, reverse), z.endpointPTRTargets(reverse)...)
	slices.Sort(names)
	for _, n := range names {
		if t == candidate.PTR {
			records = append(records, candidate.Record{Name: reverse, Type: candidate.PTR, Target: n})
		}
	}
	return records, len(names) > 0
}

func isReverseName(name string) bool {
	return strings.HasSuffix(name, ".in-addr.arpa.") || strings.HasSuffix(name, ".ip6.arpa.")
}

// The name dns-version has a TXT record with the schema version (DNS specification, section 2.2).
var schemaVersionRecords = rulebook.Rule(registry, "dns-schema-version", func(z *Zone, q *query) ([]candidate.Record, bool) {
	if q.recordType != candidate.TXT {
		return nil, true
	}
	return []candidate.Record{{Name: q.name, Type: candidate.TXT, Text: "1.1.0"}}, true
}, spec.ProxyDNSSchemaVersion)
