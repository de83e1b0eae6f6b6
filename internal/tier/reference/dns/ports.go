package dns

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Rules for the SRV records of named ports (DNS specification, sections 2.3.2 and 2.4.2).
var (
	serviceSRVRecords = rulebook.Rule(registry, "dns-ports-of-service", func(z *Zone, q *query) (records []candidate.Record, exists bool) {
		for i := range q.svc.Spec.Ports {
			if p := &q.svc.Spec.Ports[i]; portMatchesQuery.In(z.book).Do(q, p.Name, p.Protocol) {
				records = appendSRVRecord(records, q, serviceDNSName(q.svc), servicePortNumber.In(z.book).Do(p))
			}
		}
		return records, len(records) > 0
	}, spec.ProxyDNSSrvPort)

	servicePortNumber = rulebook.Rule(registry, "dns-port-number-of-service", func(p *corev1.ServicePort) int32 { return p.Port }, spec.ProxyDNSSrvPort)

	headlessSRVRecords = rulebook.Rule(registry, "dns-ports-of-headless", func(z *Zone, q *query) (records []candidate.Record, exists bool) {
		for i := range q.endpoints {
			e := &q.endpoints[i]
			for _, p := range e.ports {
				if p.Name != nil && p.Port != nil && p.Protocol != nil && portMatchesQuery.In(z.book).Do(q, *p.Name, *p.Protocol) {
					records = appendSRVRecord(records, q, srvTarget.In(z.book).Do(e, serviceDNSName(q.svc)), *p.Port)
				}
			}
		}
		return records, len(records) > 0
	}, spec.ProxyDNSSrvPort, spec.ProxyDNSHeadlessHostnames)

	// An SRV record of a headless Service points to the DNS name of one endpoint, not to that of the Service.
	srvTarget = rulebook.Rule(registry, "dns-port-at-endpoint", func(e *endpoint, service string) string {
		return e.hostname + "." + service
	}, spec.ProxyDNSHeadlessHostnames)

	portMatchesQuery = rulebook.Rule(registry, "dns-port-asked", func(q *query, port string, protocol corev1.Protocol) bool {
		askedPort, askedProtocol := q.portAndProtocol()
		return port != "" && strings.EqualFold(port, askedPort) && strings.EqualFold(string(protocol), askedProtocol)
	}, spec.ProxyDNSSrvPort, spec.ProxyDNSUnnamedPort, spec.ProxyDNSCaseInsensitive)
)

// portAndProtocol returns the port name and protocol of a query for _port._protocol.name.namespace.svc.
func (q *query) portAndProtocol() (port, protocol string) {
	return q.prefixLabels[0][1:], q.prefixLabels[1][1:]
}

// serviceDNSName returns the name of a Service, relative to the cluster domain.
func serviceDNSName(svc *corev1.Service) string { return svc.Name + "." + svc.Namespace + ".svc" }

// appendSRVRecord adds an SRV record unless it is a duplicate. Duplicates occur when a hostname has several addresses.
func appendSRVRecord(records []candidate.Record, q *query, target string, number int32) []candidate.Record {
	r := candidate.Record{Name: q.name, Type: candidate.SRV, Target: target, Port: int(number)}
	if slices.Contains(records, r) {
		return records
	}
	return append(records, r)
}
