// Package proxy is the reference's Service proxy. It decides which Service a packet is for, which endpoint gets it, and
// which source address that endpoint sees. It only computes decisions, and sends no traffic. Start at Node.Decide.
package proxy

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Rules holds the behavior of the proxies of one cluster. All Nodes and Objects of that cluster share it.
type Rules struct{ *book }

// Objects is a snapshot of Services, EndpointSlices and Service CIDRs, indexed for routing. It is immutable and safe for concurrent use.
type Objects struct {
	// Version identifies the snapshot.
	Version uint64
	// ServiceRanges are the CIDRs that cluster IPs are allocated from.
	ServiceRanges []netip.Prefix

	*book
	services             []*service
	destinationsByTarget map[target][]*destination
	allocatedClusterIPs  map[netip.Addr]bool
	healthCheckPorts     map[int]*service // maps a health check node port to its Service
}

const serviceNameLabel = discoveryv1.LabelServiceName

// serviceProxyNameLabel assigns a Service to another proxy (KEP-2447).
const serviceProxyNameLabel = "service.kubernetes.io/service-proxy-name"

// service is a Service with its endpoints.
type service struct {
	*corev1.Service
	ports []*servicePort
}

// servicePort is a port of a Service with its IPv4 and IPv6 endpoints.
type servicePort struct {
	service *service
	port    corev1.ServicePort
	v4, v6  []*Endpoint
}

func (p *servicePort) endpoints(ipv6 bool) []*Endpoint {
	if ipv6 {
		return p.v6
	}
	return p.v4
}

// target is the destination address, port and protocol of a packet.
type target struct {
	address  netip.Addr // the zero Addr matches every node address
	port     uint16
	protocol corev1.Protocol
}

// Kind is the kind of address that a packet was sent to.
type Kind int

// The kinds of Service address.
const (
	ClusterIP Kind = iota
	ExternalIP
	LoadBalancer
	NodePort
)

// destination is a Service port, together with the kind of address (cluster IP, node port and so on) that it was reached on.
type destination struct {
	kind Kind
	port *servicePort
}

// NewObjects indexes a snapshot of Services and EndpointSlices. Calls must be sequential and in order, because faults keep state.
func (r *Rules) NewObjects(version uint64, services []*corev1.Service, slices []*discoveryv1.EndpointSlice, ranges []netip.Prefix) *Objects {
	o := &Objects{Version: version, ServiceRanges: ranges, book: r.book, destinationsByTarget: map[target][]*destination{}, allocatedClusterIPs: map[netip.Addr]bool{}, healthCheckPorts: map[int]*service{}}
	indexServices.In(o.book).Do(o, services, slices)
	return o
}

// indexServices builds the routes and endpoints of o. Every port of a Service is served as long as the Service exists, even while it is terminating.
var indexServices = rulebook.Rule(registry, "proxy-services-served", func(o *Objects, services []*corev1.Service, slices []*discoveryv1.EndpointSlice) {
	headless := map[string]bool{} // slices of headless Services are kept despite their headless label; only a fault that proxies them uses them
	for _, svc := range services {
		if svc.Spec.ClusterIP == corev1.ClusterIPNone {
			headless[svc.Namespace+"/"+svc.Name] = true
		}
	}
	bySvc := map[string][]*discoveryv1.EndpointSlice{}
	for _, s := range slices {
		if name := s.Labels[serviceNameLabel]; name != "" && (!hasHeadlessLabel.In(o.book).Do(s) || headless[s.Namespace+"/"+name]) {
			bySvc[s.Namespace+"/"+name] = append(bySvc[s.Namespace+"/"+name], s)
		}
	}
	for _, svc := range services {
		if o.skipsService(svc) {
			continue
		}
		s := &service{Service: svc}
		o.services = append(o.services, s)
		for _, p := range svc.Spec.Ports {
			sp := &servicePort{service: s, port: p}
			collectEndpoints.In(o.book).Do(o, sp, bySvc[svc.Namespace+"/"+svc.Name])
			s.ports = append(s.ports, sp)
			if isPortProxied.In(o.book).Do(sp) {
				for i := range exposePortRules.In(o.book) {
					exposePortRules.In(o.book)[i].Do(o, sp)
				}
			}
		}
		registerHealthCheckPort.In(o.book).Do(o, s)
	}
}, spec.ProxyServiceAdded, spec.ProxyServiceRemoved, spec.ProxyServiceRecreated, spec.ProxyAddressWithdrawn, spec.ProxySliceRelabeled, spec.ProxyFinalizerKeepsTraffic, spec.ProxyManyServices, spec.ProxyVIPForEveryType,
	spec.ProxyDualStackTransition, spec.ProxyServicesIndependent)

// Slices with the headless label are ignored.
var hasHeadlessLabel = rulebook.Rule(registry, "proxy-headless-slice-left", func(s *discoveryv1.EndpointSlice) bool {
	_, labeled := s.Labels[corev1.IsHeadlessService]
	return labeled
}, spec.ProxyHeadlessSliceIgnored)

func (b *book) skipsService(svc *corev1.Service) bool {
	for i := range skipServiceRules.In(b) {
		if skipServiceRules.In(b)[i].Do(svc) {
			return true
		}
	}
	return false
}

var skipServiceRules = rulebook.List(registry, belongsToAnotherProxy, isExternalNameService, isHeadlessService)

// Rules for Services that this proxy does not serve.
var (
	belongsToAnotherProxy = rule.New("proxy-name-of-another", func(svc *corev1.Service) bool {
		return svc.Labels[serviceProxyNameLabel] != ""
	}, spec.ProxyServiceProxyName)

	isExternalNameService = rule.New("proxy-not-for-external-name", func(svc *corev1.Service) bool {
		return svc.Spec.Type == corev1.ServiceTypeExternalName
	}, spec.ProxyExternalNameNotProxied, spec.ProxyExternalNameStopsProxying)

	isHeadlessService = rule.New("proxy-not-for-headless", func(svc *corev1.Service) bool {
		return svc.Spec.ClusterIP == corev1.ClusterIPNone
	}, spec.ProxyHeadlessNotProxied, spec.ProxyHeadlessLabel)
)

var exposePortRules = rulebook.List(registry, recordClusterIPs, exposeClusterIPs, exposeExternalIPs, exposeLoadBalancerIPs, exposeNodePort)

// Rules for the addresses on which a Service port is exposed.
var (
	// Every port is served, whatever its protocol and appProtocol.
	isPortProxied = rulebook.Rule(registry, "proxy-every-port-served", func(*servicePort) bool {
		return true
	}, spec.ProxyTCPForwarded, spec.ProxyUDPForwarded, spec.ProxySCTPForwarded, spec.ProxyAppProtocolForwarded, spec.ProxyPortsIndependent)

	// Cluster IPs are also recorded without a port, so that traffic to an unused port can be rejected.
	recordClusterIPs = rule.New("proxy-virtual-ip-known", func(o *Objects, sp *servicePort) {
		for _, ip := range sp.service.Spec.ClusterIPs {
			if a, err := netip.ParseAddr(ip); err == nil {
				o.allocatedClusterIPs[a] = true
			}
		}
	}, spec.ProxyCapturesPort, spec.ProxyNftablesUnusedPortRejected)

	exposeClusterIPs = rule.New("proxy-cluster-ip-served", func(o *Objects, sp *servicePort) {
		for _, ip := range sp.service.Spec.ClusterIPs {
			o.addRoute(ClusterIP, ip, sp.port.Port, sp)
		}
	}, spec.ProxyClusterIPReachable, spec.ProxyVIPForEveryType, spec.ProxyNodePortClusterIP, spec.ProxyDualStackAddresses, spec.ProxyAddedServiceCIDR)

	exposeExternalIPs = rule.New("proxy-external-ip-served", func(o *Objects, sp *servicePort) {
		for _, ip := range sp.service.Spec.ExternalIPs {
			o.addRoute(ExternalIP, ip, sp.port.Port, sp)
		}
	}, spec.ProxyExternalIPReachable, spec.ProxyExternalIPShared, spec.ProxyExternalIPOtherFamily, spec.ProxyExternalIPOfNode)

	exposeLoadBalancerIPs = rule.New("proxy-load-balancer-served", func(o *Objects, sp *servicePort) {
		for i := range sp.service.Status.LoadBalancer.Ingress {
			if in := &sp.service.Status.LoadBalancer.Ingress[i]; in.IP != "" && interceptsIngressIP.In(o.book).Do(in) {
				o.addRoute(LoadBalancer, in.IP, sp.port.Port, sp)
			}
		}
	}, spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerFromCluster, spec.ProxyLoadBalancerWithoutNodePorts, spec.ProxyLoadBalancerMixedProtocols,
		spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerOtherFamily)

	// With ipMode VIP, the default, the node itself handles traffic for a load balancer IP (KEP-1860).
	interceptsIngressIP = rulebook.Rule(registry, "proxy-ip-mode", func(in *corev1.LoadBalancerIngress) bool {
		return in.IPMode == nil || *in.IPMode != corev1.LoadBalancerIPModeProxy
	}, spec.ProxyLoadBalancerIPModeVIP, spec.ProxyLoadBalancerIPModeProxy)

	exposeNodePort = rule.New("proxy-node-port-served", func(o *Objects, sp *servicePort) {
		if sp.port.NodePort != 0 {
			o.addRoute(NodePort, "", sp.port.NodePort, sp)
		}
	}, spec.ProxyNodePortReachable, spec.ProxyNodePortSameEndpoints, spec.ProxyClusterIPClusterInternal)

	registerHealthCheckPort = rulebook.Rule(registry, "proxy-health-check-node-port", func(o *Objects, s *service) {
		if port := int(s.Spec.HealthCheckNodePort); port != 0 {
			o.healthCheckPorts[port] = s
		}
	}, spec.ProxyHealthCheckPortFollows, spec.ProxyHealthCheckPortCloses)
)

// addRoute maps an address and port to a Service port. An empty address means every node address.
func (o *Objects) addRoute(kind Kind, address string, port int32, to *servicePort) {
	var a netip.Addr
	if address != "" {
		var err error
		a, err = netip.ParseAddr(address)
		if err != nil {
			return
		}
	}
	t := makeLookupTarget.In(o.book).Do(a, uint16(port), to.port.Protocol)
	o.destinationsByTarget[t] = append(o.destinationsByTarget[t], &destination{kind: kind, port: to})
}
