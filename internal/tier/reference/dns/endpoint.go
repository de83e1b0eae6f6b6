package dns

import (
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// endpoint is one ready backend address of a Service.
type endpoint struct {
	address netip.Addr
	// hostname is the first label of the endpoint's DNS name. If hasHostname is false, the label is derived from the IP address.
	hostname    string
	hasHostname bool
	ports       []discoveryv1.EndpointPort
}

// readyEndpoints returns the ready endpoints from all EndpointSlices of svc (DNS specification, section 2.1).
func (z *Zone) readyEndpoints(svc *corev1.Service) (found []endpoint) {
	for _, slice := range endpointSlicesOfService.In(z.book).Do(z, svc) {
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			if !isEndpointReady.In(z.book).Do(&e.Conditions) {
				continue
			}
			for _, text := range e.Addresses {
				a, err := netip.ParseAddr(text)
				if err != nil { // the EndpointSlice has addressType FQDN
					continue
				}
				entry := endpoint{address: a, hostname: hostnameFromAddress(a), ports: slice.Ports}
				if e.Hostname != nil && *e.Hostname != "" {
					entry.hostname, entry.hasHostname = *e.Hostname, true
				}
				found = append(found, entry)
			}
		}
	}
	return found
}

var endpointSlicesOfService = rulebook.Rule(registry, "dns-slices-read", func(z *Zone, svc *corev1.Service) []*discoveryv1.EndpointSlice {
	return z.slicesByService[svc.Name+"."+svc.Namespace]
}, spec.ProxyDNSHeadlessSlices)

// An unset ready condition counts as ready: "a nil value should be interpreted as true".
var isEndpointReady = rulebook.Rule(registry, "dns-endpoint-ready", func(c *discoveryv1.EndpointConditions) bool {
	return c.Ready == nil || *c.Ready
}, spec.ProxyDNSHeadless, spec.ProxyDNSPublishNotReady)

// hostnameFromAddress derives a hostname from an address, for an endpoint that has no hostname.
func hostnameFromAddress(a netip.Addr) string {
	return strings.NewReplacer(".", "-", ":", "-").Replace(a.StringExpanded())
}
