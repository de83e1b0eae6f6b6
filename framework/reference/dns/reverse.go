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

// reverseNamesRule returns the PTR targets for an in-addr.arpa or ip6.arpa name.
type reverseNamesRule = func(z *Zone, reverse string) (names []string)

// Rules for PTR records (sections 2.3.3 and 2.4.3).
var (
	namesOfClusterIP = rulebook.Rule(registry, "dns-names-of-cluster-ip", func(z *Zone, reverse string) (names []string) {
		for _, svc := range z.services {
			for _, ip := range svc.Spec.ClusterIPs {
				if isReverse(reverse, ip) {
					names = append(names, serviceName(svc))
				}
			}
		}
		return names
	}, spec.ProxyDNSReverse)

	// An endpoint has one PTR target, whether or not it has a hostname.
	nameOfEndpoint = rulebook.Rule(registry, "dns-name-of-endpoint", func(e *endpoint, service string) (name string) { return e.hostname + "." + service }, spec.ProxyDNSHeadlessReverse)
)

// namesOfEndpoints returns the names of the ready endpoints of headless Services whose address has the given reverse name.
func (z *Zone) namesOfEndpoints(reverse string) (names []string) {
	for key := range z.endpoints {
		svc := z.services[key]
		if svc == nil || svc.Spec.ClusterIP != corev1.ClusterIPNone {
			continue
		}
		for _, e := range z.readyEndpoints(svc) {
			if !isReverse(reverse, e.address.String()) {
				continue
			}
			if name := nameOfEndpoint.In(z.book).Do(&e, serviceName(svc)); name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// isReverse reports whether reverse is the reverse lookup name of ip.
func isReverse(reverse, ip string) bool {
	a, err := netip.ParseAddr(ip)
	return err == nil && candidate.ReverseName(a) == reverse
}

// lookUpReverse returns the sorted PTR records of a reverse name, and whether the name exists.
func (z *Zone) lookUpReverse(reverse string, t candidate.RecordType) (records []candidate.Record, exists bool) {
	names := append(namesOfClusterIP.In(z.book).Do(z, reverse), z.namesOfEndpoints(reverse)...)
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

// The name dns-version has a TXT record with the schema version (section 2.2).
var schemaVersion = rulebook.Rule(registry, "dns-schema-version", func(z *Zone, q *query) ([]candidate.Record, bool) {
	if q.recordType != candidate.TXT {
		return nil, true
	}
	return []candidate.Record{{Name: q.name, Type: candidate.TXT, Text: "1.1.0"}}, true
}, spec.ProxyDNSSchemaVersion)
