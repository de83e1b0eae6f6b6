package observe

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var nodePort = check.OfType(corev1.ServiceTypeNodePort)

// within reports whether a condition comes true before a time has passed.
func (s *stage) within(ctx context.Context, bound time.Duration, condition func() bool) bool {
	const interval = 500 * time.Millisecond
	for range check.Bounded(s.Patiently(bound)) / interval {
		if condition() {
			return true
		}
		s.Pass(ctx, interval)
	}
	return condition()
}

func udpFlows(ctx context.Context, s *stage) {
	next := s.Backends(ctx, "app", s.Node(1))[0]
	svc := s.serve(ctx, check.WithPorts(check.Port("port", corev1.ProtocolUDP, servicePort, check.BackendPort)))
	flow := check.Case{From: s.client, To: svc.addr, Protocol: corev1.ProtocolUDP, Connection: "flow", Want: check.AnsweredBy(s.backend)}
	s.Expect(ctx, "a UDP flow starts", flow)
	svc.slice.Endpoints = s.Slice(svc.Service, next).Endpoints
	s.UpdateSlice(ctx, svc.slice)
	s.Expect(ctx, "the endpoint is replaced", check.Case{From: s.client, To: svc.addr, Protocol: corev1.ProtocolUDP, Want: check.AnsweredBy(next)})
	follows := s.within(ctx, 10*time.Second, func() bool {
		return s.Send(ctx, candidate.Probe{From: flow.From, To: flow.To, Protocol: flow.Protocol, Connection: flow.Connection})[0][0].Pod == next.PodName
	})
	found(spec.UDPFlows, either(follows, "follow", "stay"))
}

func noEndpoints(ctx context.Context, s *stage) {
	svc := s.create(ctx, nil)
	s.settle(ctx)
	s.observeRejection(ctx, spec.NoEndpoints, s.client, svc.addr, "")
}

func internalLocal(ctx context.Context, s *stage) {
	local := check.With(func(svc *corev1.Service) {
		svc.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
	})
	remote, nodeless := s.create(ctx, []candidate.Pod{s.backend}, local), s.create(ctx, []candidate.Pod{s.backend}, local)
	nodeless.slice.Endpoints[0].NodeName = nil
	s.UpdateSlice(ctx, nodeless.slice)
	s.settle(ctx)
	s.observeRejection(ctx, spec.InternalLocalWithoutEndpoints, s.client, remote.addr, "")
	found(spec.NodelessEndpoints, either(s.reaches(ctx, s.client, nodeless.addr), "local", "remote"))
}

func externalLocal(ctx context.Context, s *stage) {
	if !s.Has(spec.ExternalClient) {
		check.LeaveUnjudged(check.ByOutside, "there is no external client")
	}
	svc := s.serve(ctx, nodePort)
	at := func(node int) netip.AddrPort { return s.nodeAddr(node, svc.Spec.Ports[0].NodePort) }
	from := check.Outside(s.Node(0))
	s.Expect(ctx, "the Service is created", check.Case{From: from, To: at(0), Want: check.AnsweredBy(s.backend)})
	s.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Local"}}`)
	s.settle(ctx)
	s.observeRejection(ctx, spec.ExternalLocalWithoutEndpoints, from, at(0), "")
}

func unusedPort(ctx context.Context, s *stage) {
	svc := s.serve(ctx)
	s.settle(ctx)
	s.observeRejection(ctx, spec.UnusedPort, s.client, check.ServiceAddress(svc.Service, servicePort+1), "network")
}

func nodePortLoopback(ctx context.Context, s *stage) {
	if s.PrimaryFamily() != corev1.IPv4Protocol {
		check.LeaveUnjudged("", "it is about the IPv4 loopback address, and the primary IP family is IPv6")
	}
	port := s.serve(ctx, nodePort).Spec.Ports[0].NodePort
	s.settle(ctx)
	loopback := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port))
	found(spec.NodePortLoopback, either(s.reaches(ctx, check.Host(s.Node(0)), loopback), "served", "not-served"))
}

func hairpin(ctx context.Context, s *stage) {
	self, neighbor := check.FromPod(s.backend), s.ClientPod(ctx, s.Node(1))
	svc := s.serve(ctx)
	s.settle(ctx, neighbor)
	if !s.reaches(ctx, self, svc.addr) {
		found(spec.Hairpin, "not-served")
		return
	}
	found(spec.Hairpin, "cluster-ip")
	var others []netip.AddrPort
	options := []check.ServiceOption{nodePort}
	if len(s.Plane().ExternalAddresses()) > 0 {
		external := s.ExternalAddress()
		others = append(others, netip.AddrPortFrom(external, servicePort))
		options = append(options, check.With(func(svc *corev1.Service) { svc.Spec.ExternalIPs = []string{external.String()} }))
	}
	port := s.serve(ctx, options...).Spec.Ports[0].NodePort
	s.settle(ctx, neighbor)
	others = append(others, s.nodeAddr(0, port), s.nodeAddr(1, port))
	if !slices.ContainsFunc(others, func(to netip.AddrPort) bool { return !s.reaches(ctx, self, to) && s.reaches(ctx, neighbor, to) }) {
		found(spec.Hairpin, "every-address")
	}
}

func hostAccess(ctx context.Context, s *stage) {
	svc := s.serve(ctx)
	s.settle(ctx)
	found(spec.HostAccess, either(s.reaches(ctx, check.Host(s.Node(0)), svc.addr), "served", "not-served"))
}

func proxyHealth(ctx context.Context, s *stage) {
	s.settle(ctx)
	healthz := candidate.Probe{From: check.Host(s.Node(0)), To: s.nodeAddr(0, candidate.ProxyHealthPort), Protocol: corev1.ProtocolTCP, Path: "/healthz", Timeout: connectTimeout}
	found(spec.ProxyHealth, either(check.HTTPStatus(http.StatusOK).Met(s.Send(ctx, healthz)[0]), "port-10256", "none"))
}

// Evidence names for the addresses that a load balancer provider publishes.
const ingressIP, ingressHostname = "load balancer IP", "load balancer hostname"

func loadBalancers(ctx context.Context, s *stage) {
	s.LoadBalancerSettings() // it ends the check if the run may not provision load balancers
	svc := s.serve(ctx, check.OfType(corev1.ServiceTypeLoadBalancer), check.WithPorts(check.Port("port", corev1.ProtocolTCP, int32(s.HostPort()), check.BackendPort))).Service
	// A controller adds its finalizer at once, even if the address takes minutes.
	taken := s.within(ctx, check.ConvergenceBound, func() bool {
		if now := s.Get(ctx, svc.Name); now.Accepted() {
			svc = now.Service
		}
		return len(svc.Finalizers) > 0 || len(svc.Status.LoadBalancer.Ingress) > 0
	})
	if taken { // a provider may leak what it is still creating when the Service is deleted
		s.within(ctx, 3*time.Minute, func() bool {
			svc = cmp.Or(s.Get(ctx, svc.Name).Service, svc)
			return len(svc.Status.LoadBalancer.Ingress) > 0
		})
	}
	for _, in := range svc.Status.LoadBalancer.Ingress {
		check.Record(either(in.IP == "", ingressHostname, ingressIP), "%s", cmp.Or(in.IP, in.Hostname))
	}
	if slices.Contains(svc.Finalizers, candidate.BalancerCleanup) {
		found(spec.LoadBalancers, "service-controller")
		return
	}
	found(spec.LoadBalancers, either(taken, "another-way", "none"))
}
