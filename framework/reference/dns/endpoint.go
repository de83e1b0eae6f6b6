package dns

import (
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// endpoint is an address of a headless Service.
type endpoint struct {
	address netip.Addr
	// hostname is the endpoint's label under the Service's name. hasHostname is false if it was derived from the address.
	hostname    string
	hasHostname bool
	ports       []discoveryv1.EndpointPort
}

// readyEndpoints returns the ready endpoints from all EndpointSlices of a Service (section 2.1).
func (z *Zone) readyEndpoints(svc *corev1.Service) (found []endpoint) {
	for _, slice := range slicesRead.In(z.book).Do(z, svc) {
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			if !endpointReady.In(z.book).Do(&e.Conditions) {
				continue
			}
			for _, text := range e.Addresses {
				a, err := netip.ParseAddr(text)
				if err != nil { // a slice of addressType FQDN
					continue
				}
				entry := endpoint{address: a, hostname: hostnameOf(a), ports: slice.Ports}
				if e.Hostname != nil && *e.Hostname != "" {
					entry.hostname, entry.hasHostname = *e.Hostname, true
				}
				found = append(found, entry)
			}
		}
	}
	return found
}

var slicesRead = rulebook.Rule(registry, "dns-slices-read", func(z *Zone, svc *corev1.Service) []*discoveryv1.EndpointSlice {
	return z.endpoints[svc.Name+"."+svc.Namespace]
}, spec.ProxyDNSHeadlessSlices)

// An unset ready condition counts as ready: "a nil value should be interpreted as true".
var endpointReady = rulebook.Rule(registry, "dns-endpoint-ready", func(c *discoveryv1.EndpointConditions) bool {
	return c.Ready == nil || *c.Ready
}, spec.ProxyDNSHeadless, spec.ProxyDNSPublishNotReady)

// hostnameOf derives a hostname from an address, for an endpoint that has no hostname.
func hostnameOf(a netip.Addr) string {
	return strings.NewReplacer(".", "-", ":", "-").Replace(a.StringExpanded())
}
