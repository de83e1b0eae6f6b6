package proxy

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// specialValueFaults affect only Services or EndpointSlices with certain sizes or field values.
var specialValueFaults = []faultEdit{
	{fault.New("first-16-endpoints", "Only the first 16 endpoints of a Service get traffic.", spec.ProxyEveryEndpointSelected), useOnlyFirstEndpoints(16)},
	{fault.New("first-100-endpoints", "Only the first 100 endpoints of a Service get traffic.", spec.ProxyEveryEndpointSelected), useOnlyFirstEndpoints(100)},
	{fault.New("port-443-unserved", "Port 443 of a Service is not proxied.", spec.ProxyEveryWay), proxyAllPortsExcept(func(sp *servicePort) bool { return sp.port.Port == 443 })},
	{fault.New("longest-port-name-unserved", "A port whose name has 63 characters is not proxied.", spec.ProxyEveryWay),
		proxyAllPortsExcept(func(sp *servicePort) bool { return len(sp.port.Name) == 63 })},
	{fault.New("highest-target-port-unserved", "Endpoints on port 65535 get no traffic.", spec.ProxyEveryWay),
		omitEndpointsIfAnySliceMatches(func(_ *servicePort, s *discoveryv1.EndpointSlice) bool {
			return slices.ContainsFunc(s.Ports, func(p discoveryv1.EndpointPort) bool { return p.Port != nil && *p.Port == 65535 })
		})},
	{fault.New("udp-lost-with-many-external-ips", "UDP is not proxied for a Service with four external IPs in one IP family.", spec.ProxyUDPForwarded, spec.ProxyExternalIPReachable),
		proxyAllPortsExcept(func(sp *servicePort) bool {
			return sp.port.Protocol == corev1.ProtocolUDP && len(sp.service.Spec.ExternalIPs) >= 4*len(sp.service.Spec.ClusterIPs)
		})},
	{fault.New("local-ignored-on-cluster-ip-type", "externalTrafficPolicy Local is ignored for a Service of type ClusterIP.", spec.ProxyExternalLocalClusterIPType),
		ignoreExternalLocalPolicyIf(func(c *connection) bool { return c.serviceSpec().Type == corev1.ServiceTypeClusterIP })},
	{fault.New("local-ignored-with-named-udp-target", "externalTrafficPolicy Local is ignored if targetPort is a name and the protocol is UDP.", spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops),
		ignoreExternalLocalPolicyIf(func(c *connection) bool {
			return c.dest.port.port.TargetPort.StrVal != "" && c.Protocol == corev1.ProtocolUDP
		})},
	{fault.New("placeholder-slice-clears", "An EndpointSlice without ports and endpoints hides the Service's other EndpointSlices.", spec.ProxyEndpointSlicesJoined),
		omitEndpointsIfAnySliceMatches(func(_ *servicePort, s *discoveryv1.EndpointSlice) bool { return len(s.Ports)+len(s.Endpoints) == 0 })},
	{fault.New("mirrored-slices-not-for-node-ports", "Mirrored EndpointSlices are not used for a port that has a node port.", spec.ProxySelectorlessEndpointsMirrored),
		omitEndpointsIfAnySliceMatches(func(sp *servicePort, s *discoveryv1.EndpointSlice) bool {
			return sp.port.NodePort != 0 && strings.Contains(s.Labels[discoveryv1.LabelManagedBy], "mirroring")
		})},
}

func useOnlyFirstEndpoints(n int) func(*book) {
	return applyClusterPolicy.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) { return right(c, all[:min(n, len(all))]) }
	})
}

func proxyAllPortsExcept(match func(*servicePort) bool) func(*book) {
	return func(b *book) { isPortProxied.In(b).Replace(func(sp *servicePort) bool { return !match(sp) }) }
}

func ignoreExternalLocalPolicyIf(where func(*connection) bool) func(*book) {
	return isExternalPolicyLocal.Replaced(func(c *connection) bool { return hasLocalPolicy(c.serviceSpec(), NodePort) && !where(c) })
}

// omitEndpointsIfAnySliceMatches leaves a port without endpoints if one of its EndpointSlices matches.
func omitEndpointsIfAnySliceMatches(match func(*servicePort, *discoveryv1.EndpointSlice) bool) func(*book) {
	return collectEndpoints.Wrapped(func(right collectEndpointsRule) collectEndpointsRule {
		return func(o *Objects, sp *servicePort, all []*discoveryv1.EndpointSlice) {
			if !slices.ContainsFunc(all, func(s *discoveryv1.EndpointSlice) bool { return match(sp, s) }) {
				right(o, sp, all)
			}
		}
	})
}
