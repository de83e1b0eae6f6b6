package proxy

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Endpoint is an address and port that serves a port of a Service.
type Endpoint struct {
	Address netip.AddrPort
	// Node is the endpoint's nodeName, or empty if it has none.
	Node                        string
	Ready, Serving, Terminating bool
	zoneHints, nodeHints        []string
}

var (
	// Endpoints come from all slices of the Service. Slices with an unknown address type and ports without a number are skipped.
	collectEndpoints = rulebook.Rule(registry, "proxy-slices-joined", func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) {
		for _, slice := range of {
			list := sp.endpointList(slice.AddressType)
			if list == nil {
				continue
			}
			for i := range slice.Ports {
				p := &slice.Ports[i]
				if p.Port == nil || !matchesServicePort.In(o.book).Do(sp, p) {
					continue
				}
				port := uint16(targetPort.In(o.book).Do(sp, slice, p))
				for k := range slice.Endpoints {
					for _, e := range o.parseEndpoint(&slice.Endpoints[k], port) {
						*list = addEndpoint.In(o.book).Do(o, *list, e)
					}
				}
			}
		}
	}, spec.ProxyEndpointSlicesJoined, spec.ProxyEndpointUnusableIgnored, spec.ProxySelectorlessSlicesUsed, spec.ProxyEndpointAdded,
		spec.ProxyEndpointRemoved, spec.ProxyClusterIPOutlivesBackends, spec.ProxyBackendChangeTransparent, spec.ProxyIPVSWatches)

	matchesServicePort = rulebook.Rule(registry, "proxy-endpoint-port-by-name", func(sp *servicePort, p *discoveryv1.EndpointPort) bool {
		return ptr.Deref(p.Name, "") == sp.port.Name && ptr.Deref(p.Protocol, corev1.ProtocolTCP) == sp.port.Protocol
	}, spec.ProxyEndpointPortNameMatched, spec.ProxyCapturesProtocol)

	targetPort = rulebook.Rule(registry, "proxy-target-port", func(_ *servicePort, _ *discoveryv1.EndpointSlice, p *discoveryv1.EndpointPort) int32 {
		return *p.Port
	}, spec.ProxyTargetPortNumber, spec.ProxyPortsIndependent)

	addEndpoint = rulebook.Rule(registry, "proxy-endpoint-counts-once", func(o *Objects, list []*Endpoint, e *Endpoint) []*Endpoint {
		i := indexOfEndpoint(list, e.Address)
		if i < 0 {
			return append(list, e)
		}
		if isPreferredOverDuplicate.In(o.book).Do(e, list[i]) {
			list[i] = e
		}
		return list
	}, spec.ProxyEndpointDuplicate)

	// If two endpoints have the same address, a non-terminating one wins over a terminating one, and a ready one over an unready one.
	isPreferredOverDuplicate = rulebook.Rule(registry, "proxy-running-endpoint-first", func(e, other *Endpoint) bool {
		return other.Terminating && !e.Terminating || !other.Ready && e.Ready
	}, spec.ProxyEndpointAddressReused, spec.ProxyEndpointReadyInOneSlice)
)

func (p *servicePort) endpointList(addressType discoveryv1.AddressType) *[]*Endpoint {
	switch addressType {
	case discoveryv1.AddressTypeIPv4:
		return &p.v4
	case discoveryv1.AddressTypeIPv6:
		return &p.v6
	}
	return nil
}

// Defaults for endpoint conditions that are unset.
var (
	defaultReadyCondition = rulebook.Rule(registry, "proxy-ready-unset", func(*discoveryv1.EndpointConditions) bool { return true }, spec.ProxyReadyUnsetUsed)

	defaultServingCondition = rulebook.Rule(registry, "proxy-serving-unset", func(*discoveryv1.EndpointConditions) bool { return true }, spec.ProxyConditionUnset)
)

// parseEndpoint converts an EndpointSlice entry into one Endpoint per address. An unset terminating condition means false.
func (o *Objects) parseEndpoint(e *discoveryv1.Endpoint, port uint16) (out []*Endpoint) {
	c := &e.Conditions
	base := Endpoint{Node: ptr.Deref(e.NodeName, ""), Terminating: ptr.Deref(c.Terminating, false)}
	base.Ready = c.Ready != nil && *c.Ready
	if c.Ready == nil {
		base.Ready = defaultReadyCondition.In(o.book).Do(c)
	}
	base.Serving = c.Serving != nil && *c.Serving
	if c.Serving == nil {
		base.Serving = defaultServingCondition.In(o.book).Do(c)
	}
	if e.Hints != nil {
		for _, z := range e.Hints.ForZones {
			base.zoneHints = append(base.zoneHints, z.Name)
		}
		for _, n := range e.Hints.ForNodes {
			base.nodeHints = append(base.nodeHints, n.Name)
		}
	}
	for _, text := range e.Addresses {
		a, err := netip.ParseAddr(text)
		if err != nil {
			continue
		}
		endpoint := base
		endpoint.Address = netip.AddrPortFrom(a, port)
		out = append(out, &endpoint)
	}
	return out
}
