// Package dns is the reference's implementation of DNS-based service discovery. Start at Zone.Resolve, which answers a
// query from a snapshot of Services and EndpointSlices, without any network traffic. Section numbers refer to
// docs/specification.md in kubernetes/dns, schema version 1.1.0.
package dns

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Domain is the domain of the cluster.
const Domain = "cluster.local."

// maxCNAMEChainLength limits how many CNAME records are followed, so that a loop ends.
const maxCNAMEChainLength = 8

// Rules implements the cluster's DNS. It is safe for concurrent use.
type Rules struct{ *book }

// Zone is a snapshot of the cluster domain. It is immutable and safe for concurrent use.
type Zone struct {
	*book
	services        map[string]*corev1.Service // keyed by "<name>.<namespace>"
	slicesByService map[string][]*discoveryv1.EndpointSlice
	// HasEndpointsObject, if set before the first query, reports whether a Service has an Endpoints object. Only faults (deliberate bugs) use it.
	HasEndpointsObject func(*corev1.Service) bool
}

// query is a lookup of a Service's name or one of its subdomains, with the objects that the answer is built from.
type query struct {
	name         string
	prefixLabels []string // the DNS labels to the left of the Service's name
	recordType   candidate.RecordType
	svc          *corev1.Service
	endpoints    []endpoint // ready endpoints only
}

// Zone returns the zone for the given Services and EndpointSlices, which it does not modify.
func (r *Rules) Zone(services []*corev1.Service, endpoints []*discoveryv1.EndpointSlice) *Zone {
	z := &Zone{book: r.book, services: map[string]*corev1.Service{}, slicesByService: map[string][]*discoveryv1.EndpointSlice{}}
	for _, s := range services {
		z.services[s.Name+"."+s.Namespace] = s
	}
	for _, e := range endpoints {
		if name := e.Labels[discoveryv1.LabelServiceName]; name != "" {
			key := name + "." + e.Namespace
			z.slicesByService[key] = append(z.slicesByService[key], e)
		}
	}
	return z
}

// Resolve answers a query. Queries for names outside the cluster domain fail, except for reverse names that have a PTR record.
func (z *Zone) Resolve(q candidate.Question) candidate.Resolution {
	var chain []candidate.Record
	for name := normalizeName.In(z.book).Do(q.Name); ; {
		records, exists := z.lookUp(name, q.Type)
		switch {
		case len(records) == 1 && records[0].Type == candidate.CNAME && q.Type != candidate.CNAME && len(chain) < maxCNAMEChainLength && followsCNAME.In(z.book).Do():
			chain, name = append(chain, records[0]), records[0].Target
			continue
		case len(chain) > 0 && len(records) == 0 && !strings.HasSuffix(name, ".") && !returnsDanglingCNAME.In(z.book).Do():
			return candidate.Resolution{Said: candidate.NoRecords}
		case len(chain)+len(records) > 0:
			return candidate.Resolution{Said: candidate.Found, Records: append(chain, records...)}
		case exists:
			return candidate.Resolution{Said: candidate.NoRecords}
		case strings.HasSuffix(name, "."):
			return candidate.Resolution{Said: candidate.Failed, Reason: "the name is outside of the domain of the cluster"}
		}
		return candidate.Resolution{Said: candidate.NoName}
	}
}

// lookUp returns the records of a name, and whether the name exists.
func (z *Zone) lookUp(name string, t candidate.RecordType) (records []candidate.Record, exists bool) {
	if isReverseName(name) {
		return z.lookUpReverse(name, t)
	}
	if name == "dns-version" {
		return schemaVersionRecords.In(z.book).Do(z, &query{name: name, recordType: t})
	}
	labels := strings.Split(name, ".")
	n := len(labels) - 3
	if n == -1 && labels[1] == "svc" {
		return namespaceRecords.In(z.book).Do(z, &query{name: name, recordType: t})
	}
	if n < 0 || labels[n+2] != "svc" {
		return nil, false
	}
	svc := findService.In(z.book).Do(z, labels[n], labels[n+1])
	if svc == nil {
		return unknownServiceRecords.In(z.book).Do(z, &query{name: name, recordType: t})
	}
	q := &query{name: name, prefixLabels: labels[:n], recordType: t, svc: svc, endpoints: z.readyEndpoints(svc)}
	isAlias, isHeadless := svc.Spec.Type == corev1.ServiceTypeExternalName, svc.Spec.ClusterIP == corev1.ClusterIPNone
	switch {
	case isAlias && n == 0:
		return externalNameRecords.In(z.book).Do(z, q)
	case isAlias:
		return externalNameSubdomainRecords.In(z.book).Do(z, q)
	case n == 0 && isHeadless:
		return headlessAddressRecords.In(z.book).Do(z, q)
	case n == 0:
		return clusterIPRecords.In(z.book).Do(z, q)
	case n == 1 && isHeadless:
		return endpointHostnameRecords.In(z.book).Do(z, q)
	case n == 2 && strings.HasPrefix(q.prefixLabels[0], "_") && strings.HasPrefix(q.prefixLabels[1], "_"):
		if isHeadless {
			records, exists = headlessSRVRecords.In(z.book).Do(z, q)
		} else {
			records, exists = serviceSRVRecords.In(z.book).Do(z, q)
		}
		if t != candidate.SRV {
			return nil, exists
		}
		return records, exists
	}
	return nil, false
}

// Names are case-insensitive (DNS specification, section 2.1).
var normalizeName = rulebook.Rule(registry, "dns-name-compared", strings.ToLower, spec.ProxyDNSCaseInsensitive)

// The name of an ExternalName Service has no subdomains.
var externalNameSubdomainRecords = rulebook.Rule(registry, "dns-nothing-below-alias", func(*Zone, *query) ([]candidate.Record, bool) { return nil, false }, spec.ProxyDNSExternalNameNoSubdomains)

// A query for a nonexistent Service returns NXDOMAIN.
var unknownServiceRecords = rulebook.Rule(registry, "dns-unknown-service", func(*Zone, *query) ([]candidate.Record, bool) { return nil, false }, spec.ProxyDNSUnknownName)

// The name <namespace>.svc has no records.
var namespaceRecords = rulebook.Rule(registry, "dns-nothing-at-namespace", func(*Zone, *query) ([]candidate.Record, bool) { return nil, false }, spec.ProxyDNSParentsEmpty)

// A Service's DNS name is <name>.<namespace>.svc in the cluster domain, even if <name> starts with a digit.
var findService = rulebook.Rule(registry, "dns-service-name", func(z *Zone, name, namespace string) *corev1.Service {
	return z.services[name+"."+namespace]
}, spec.ProxyDNSClusterIP, spec.ProxyDNSNameLeadingDigit)
