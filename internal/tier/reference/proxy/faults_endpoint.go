package proxy

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var endpointFaults = []faultEdit{
	// Faults that use the wrong EndpointSlices or ports.
	{fault.New("one-slice-only", "Only one EndpointSlice of a Service is used.",
		spec.ProxyEndpointSlicesJoined), collectEndpoints.Wrapped(func(right collectEndpointsRule) collectEndpointsRule {
		return func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) { right(o, sp, of[:min(1, len(of))]) }
	})},
	{fault.New("selectorless-not-served", "Services without a selector are not proxied.",
		spec.ProxySelectorlessSlicesUsed), omitEndpointsIf(func(_ *Objects, sp *servicePort, _ []*discoveryv1.EndpointSlice) bool {
		return len(sp.service.Spec.Selector) == 0
	})},
	{fault.New("unusable-endpoint-breaks-service", "One unusable EndpointSlice causes all slices of the Service to be ignored.",
		spec.ProxyEndpointUnusableIgnored), omitEndpointsIf(func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) bool {
		return slices.ContainsFunc(of, func(slice *discoveryv1.EndpointSlice) bool {
			return sp.endpointList(slice.AddressType) == nil || slices.ContainsFunc(slice.Ports, func(p discoveryv1.EndpointPort) bool {
				return p.Port == nil && matchesServicePort.In(o.book).Do(sp, &p)
			})
		})
	})},
	{fault.New("endpoint-port-name-ignored", "Endpoint ports match every Service port, regardless of name.",
		spec.ProxyEndpointPortNameMatched,
		spec.ProxyPortsIndependent), matchesServicePort.Replaced(func(*servicePort, *discoveryv1.EndpointPort) bool { return true })},
	{fault.New("unnamed-service-port-matches-any", "An unnamed Service port matches endpoint ports of any name.",
		spec.ProxyEndpointPortNameMatched), alsoMatchPortNamesIf(func(service, _ string) bool { return service == "" })},
	{fault.New("unnamed-endpoint-port-matches-any", "An unnamed endpoint port matches Service ports of any name.",
		spec.ProxyEndpointPortNameMatched), alsoMatchPortNamesIf(func(_, endpoint string) bool { return endpoint == "" })},
	{fault.New("target-port-ignored", "Pods receive connections on port instead of targetPort.",
		spec.ProxyTargetPortNumber,
		spec.ProxyClusterIPReachable), targetPort.Replaced(func(sp *servicePort, _ *discoveryv1.EndpointSlice, _ *discoveryv1.EndpointPort) int32 {
		return sp.port.Port
	})},
	{fault.New("target-port-of-first-port", "Every Service port routes to the targetPort of the first port.",
		spec.ProxyPortsIndependent, spec.ProxyTargetPortNumber, spec.ProxyCapturesProtocol), targetPort.Wrapped(func(right targetPortRule) targetPortRule {
		return func(sp *servicePort, slice *discoveryv1.EndpointSlice, p *discoveryv1.EndpointPort) int32 {
			if ports := sp.service.ports; len(ports) > 0 {
				if first := *ports[0].endpointList(slice.AddressType); len(first) > 0 {
					return int32(first[0].Address.Port())
				}
			}
			return right(sp, slice, p)
		}
	})},
	{fault.New("duplicate-endpoints-count", "An endpoint listed in two EndpointSlices receives twice its share of traffic.",
		spec.ProxyEndpointDuplicate), addEndpoint.Replaced(func(_ *Objects, list []*Endpoint, e *Endpoint) []*Endpoint { return append(list, e) })},
	{fault.New("serving-unset-is-not", "An unset serving condition is treated as false unless the endpoint is ready.",
		spec.ProxyConditionUnset), defaultServingCondition.Replaced(func(c *discoveryv1.EndpointConditions) bool { return c.Ready == nil || *c.Ready })},
	{fault.New("ready-unset-is-not", "An unset ready condition is treated as false.",
		spec.ProxyReadyUnsetUsed), func(b *book) { defaultReadyCondition.In(b).Off() }},
	{fault.New("terminating-twin-wins", "If two endpoints have the same address, the terminating one takes precedence.",
		spec.ProxyEndpointAddressReused), isPreferredOverDuplicate.Replaced(func(e, _ *Endpoint) bool { return e.Terminating })},
	{fault.New("unready-twin-wins", "If two endpoints have the same address, the unready one takes precedence.",
		spec.ProxyEndpointReadyInOneSlice), isPreferredOverDuplicate.Wrapped(func(right func(e, other *Endpoint) bool) func(e, other *Endpoint) bool {
		return func(e, other *Endpoint) bool {
			if e.Terminating || other.Terminating || e.Ready == other.Ready {
				return right(e, other)
			}
			return other.Ready
		}
	})},
	{fault.NewSlow("endpoints-beyond-5000-lost", "After the first 5000 endpoints, only one endpoint of each further Service is used.",
		spec.ProxyManyServices), func(b *book) {
		var snapshot *Objects
		endpoints := 0 // the running total for the current snapshot
		collectEndpoints.In(b).Wrap(func(right collectEndpointsRule) collectEndpointsRule {
			return func(o *Objects, sp *servicePort, slices []*discoveryv1.EndpointSlice) {
				right(o, sp, slices)
				if o != snapshot {
					snapshot, endpoints = o, 0
				}
				endpoints += len(sp.v4)
				if endpoints > lostEndpointThreshold {
					sp.v4 = sp.v4[:min(1, len(sp.v4))]
				}
			}
		})
	}},

	// Faults that appear when endpoints change.
	{fault.New("endpoints-frozen", "The proxy keeps using a Service's initial endpoints.",
		spec.ProxyClusterIPOutlivesBackends, spec.ProxyBackendChangeTransparent, spec.ProxyEndpointAdded, spec.ProxyEndpointRemoved,
		spec.ProxyEndpointSlicesJoined, spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyIPVSWatches), withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		collectEndpoints.In(b).Wrap(func(right collectEndpointsRule) collectEndpointsRule {
			return func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) {
				if was := earlier().findServicePort(sp); was != nil && len(was.v4)+len(was.v6) > 0 {
					sp.v4, sp.v6 = was.v4, was.v6
					return
				}
				right(o, sp, of)
			}
		})
	})},
	{fault.New("removed-endpoint-kept", "A removed endpoint keeps receiving new connections.",
		spec.ProxyEndpointRemoved, spec.ProxyBackendChangeTransparent, spec.ProxyAffinityBackendLost, spec.ProxyClusterIPOutlivesBackends,
		spec.ProxyEndpointSlicesJoined, spec.ProxyIPVSWatches, spec.ProxySelectorAllLabels, spec.ProxyHealthCheckLocalEndpoints), changeEndpoints(func(now, before []*Endpoint) []*Endpoint {
		for _, e := range before {
			if indexOfEndpoint(now, e.Address) < 0 {
				now = append(now, e)
			}
		}
		return now
	})},
	{fault.New("added-endpoint-ignored", "An endpoint added to a Service that already has endpoints receives no connections.",
		spec.ProxyEndpointAdded, spec.ProxyBackendChangeTransparent, spec.ProxyIPVSWatches), changeEndpoints(func(now, before []*Endpoint) []*Endpoint {
		if len(before) == 0 {
			return now
		}
		return slices.DeleteFunc(now, func(e *Endpoint) bool {
			return !slices.ContainsFunc(before, func(old *Endpoint) bool { return old.Address.Addr() == e.Address.Addr() })
		})
	})},
	{fault.New("middle-endpoint-lost", "An endpoint that is inserted between two others receives no connections.",
		spec.ProxyEndpointAdded), changeEndpoints(func(now, before []*Endpoint) []*Endpoint {
		old := func(e *Endpoint) bool { return indexOfEndpoint(before, e.Address) >= 0 }
		for i, e := range now {
			if !old(e) && slices.ContainsFunc(now[:i], old) && slices.ContainsFunc(now[i:], old) {
				return slices.Delete(now, i, i+1)
			}
		}
		return now
	})},
	{fault.New("returned-endpoint-unused", "A terminating endpoint that becomes ready again receives no traffic.",
		spec.ProxyEndpointComesBack), keepUnreadyAfterTerminating},
	{fault.New("readiness-latched", "An endpoint keeps its initial readiness.",
		spec.ProxyUnreadyEndpointAvoided, spec.ProxyPolicyReadyBackends, spec.ProxyAffinityBackendLost), changeEndpoints(func(now, before []*Endpoint) []*Endpoint {
		for _, e := range now {
			if i := indexOfEndpoint(before, e.Address); i >= 0 {
				e.Ready, e.Serving = before[i].Ready, before[i].Serving
			}
		}
		return now
	})},
}

// keepUnreadyAfterTerminating makes the proxy treat an endpoint as unready forever once it has been terminating.
func keepUnreadyAfterTerminating(b *book) {
	terminated := map[string]bool{}
	collectEndpoints.In(b).Wrap(func(right collectEndpointsRule) collectEndpointsRule {
		return func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) {
			right(o, sp, of)
			for _, e := range slices.Concat(sp.v4, sp.v6) {
				key := sp.key() + e.Address.String()
				if e.Terminating {
					terminated[key] = true
				} else if terminated[key] {
					e.Ready = false
				}
			}
		}
	})
}

// lostEndpointThreshold is the total number of endpoints after which the fault "endpoints-beyond-5000-lost" starts to ignore endpoints.
const lostEndpointThreshold = 5000

func matchesPortNameOnly(sp *servicePort, p *discoveryv1.EndpointPort) bool {
	return ptr.Deref(p.Name, "") == sp.port.Name
}

func omitEndpointsIf(matches func(*Objects, *servicePort, []*discoveryv1.EndpointSlice) bool) func(*book) {
	return collectEndpoints.Wrapped(func(right collectEndpointsRule) collectEndpointsRule {
		return func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) {
			if !matches(o, sp, of) {
				right(o, sp, of)
			}
		}
	})
}

// changeEndpoints returns an edit that replaces a port's endpoints with the result of change, given its current and previous endpoints.
func changeEndpoints(change func(now, before []*Endpoint) []*Endpoint) func(*book) {
	return withPreviousSnapshot(func(b *book, earlier func() *Objects) {
		collectEndpoints.In(b).Wrap(func(right collectEndpointsRule) collectEndpointsRule {
			return func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice) {
				right(o, sp, of)
				if was := earlier().findServicePort(sp); was != nil {
					sp.v4, sp.v6 = change(sp.v4, was.v4), change(sp.v6, was.v6)
				}
			}
		})
	})
}

// withPreviousSnapshot lets a fault depend on past state: it passes edit a function that returns the Services and endpoints indexed last time.
func withPreviousSnapshot(edit func(b *book, earlier func() *Objects)) func(*book) {
	return func(b *book) {
		last := &Objects{}
		edit(b, func() *Objects { return last })
		indexServices.In(b).Wrap(func(right indexRule) indexRule {
			return func(o *Objects, services []*corev1.Service, of []*discoveryv1.EndpointSlice) {
				right(o, services, of)
				last = o
			}
		})
	}
}

// findServicePort returns the port in o that has the same Service UID, name and protocol as sp, or nil.
func (o *Objects) findServicePort(sp *servicePort) *servicePort {
	for _, s := range o.services {
		if s.UID != sp.service.UID {
			continue
		}
		for _, p := range s.ports {
			if p.port.Name == sp.port.Name && p.port.Protocol == sp.port.Protocol {
				return p
			}
		}
	}
	return nil
}

// alsoMatchPortNamesIf returns an edit that pairs a Service port with a differently named endpoint port if the predicate accepts their names.
func alsoMatchPortNamesIf(match func(service, endpoint string) bool) func(*book) {
	return matchesServicePort.Replaced(func(sp *servicePort, p *discoveryv1.EndpointPort) bool {
		name := ptr.Deref(p.Name, "")
		return (name == sp.port.Name || match(sp.port.Name, name)) && ptr.Deref(p.Protocol, corev1.ProtocolTCP) == sp.port.Protocol
	})
}
