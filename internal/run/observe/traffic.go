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
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

var withTypeNodePort = check.OfType(corev1.ServiceTypeNodePort)

// pollUntil polls condition, and reports whether it became true within the given time bound.
func (s *fixture) pollUntil(ctx context.Context, bound time.Duration, condition func() bool) bool {
	const interval = 500 * time.Millisecond
	for range check.Bounded(s.Patiently(bound)) / interval {
		if condition() {
			return true
		}
		s.Pass(ctx, interval)
	}
	return condition()
}

func observeUDPFlows(ctx context.Context, s *fixture) {
	next := s.Backends(ctx, "app", s.Node(1))[0]
	svc := s.createReachableService(ctx, check.WithPorts(check.Port("port", corev1.ProtocolUDP, servicePort, check.BackendPort)))
	flow := check.Case{From: s.client, To: svc.addr, Protocol: corev1.ProtocolUDP, Connection: "flow", Want: check.AnsweredBy(s.backend)}
	s.Expect(ctx, "a UDP flow starts", flow)
	svc.slice.Endpoints = s.Slice(svc.Service, next).Endpoints
	s.UpdateSlice(ctx, svc.slice)
	s.Expect(ctx, "the endpoint is replaced", check.Case{From: s.client, To: svc.addr, Protocol: corev1.ProtocolUDP, Want: check.AnsweredBy(next)})
	follows := s.pollUntil(ctx, 10*time.Second, func() bool {
		return s.Send(ctx, candidate.Probe{From: flow.From, To: flow.To, Protocol: flow.Protocol, Connection: flow.Connection})[0][0].Pod == next.PodName
	})
	recordDeclaration(spec.UDPFlows, ifElse(follows, "follow", "stay"))
}

func observeNoEndpoints(ctx context.Context, s *fixture) {
	svc := s.createService(ctx, nil)
	s.awaitProxySync(ctx)
	s.recordRejectOrDrop(ctx, spec.NoEndpoints, s.client, svc.addr, "")
}

func observeInternalLocal(ctx context.Context, s *fixture) {
	local := check.With(func(svc *corev1.Service) {
		svc.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
	})
	remote, nodeless := s.createService(ctx, []candidate.Pod{s.backend}, local), s.createService(ctx, []candidate.Pod{s.backend}, local)
	nodeless.slice.Endpoints[0].NodeName = nil
	s.UpdateSlice(ctx, nodeless.slice)
	s.awaitProxySync(ctx)
	s.recordRejectOrDrop(ctx, spec.InternalLocalWithoutEndpoints, s.client, remote.addr, "")
	recordDeclaration(spec.NodelessEndpoints, ifElse(s.reachesBackend(ctx, s.client, nodeless.addr), "local", "remote"))
}

func observeExternalLocal(ctx context.Context, s *fixture) {
	if !s.Has(spec.ExternalClient) {
		check.LeaveUnjudged(result.ByOutside, "there is no external client")
	}
	svc := s.createReachableService(ctx, withTypeNodePort)
	at := func(node int) netip.AddrPort { return s.nodeAddr(node, svc.Spec.Ports[0].NodePort) }
	from := check.Outside(s.Node(0))
	s.Expect(ctx, "the Service is created", check.Case{From: from, To: at(0), Want: check.AnsweredBy(s.backend)})
	s.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Local"}}`)
	s.awaitProxySync(ctx)
	s.recordRejectOrDrop(ctx, spec.ExternalLocalWithoutEndpoints, from, at(0), "")
}

func observeUnusedPort(ctx context.Context, s *fixture) {
	svc := s.createReachableService(ctx)
	s.awaitProxySync(ctx)
	s.recordRejectOrDrop(ctx, spec.UnusedPort, s.client, check.ServiceAddress(svc.Service, servicePort+1), "network")
}

func observeNodePortLoopback(ctx context.Context, s *fixture) {
	if s.PrimaryFamily() != corev1.IPv4Protocol {
		check.LeaveUnjudged("", "it is about the IPv4 loopback address, and the primary IP family is IPv6")
	}
	port := s.createReachableService(ctx, withTypeNodePort).Spec.Ports[0].NodePort
	s.awaitProxySync(ctx)
	loopback := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port))
	recordDeclaration(spec.NodePortLoopback, ifElse(s.reachesBackend(ctx, check.Host(s.Node(0)), loopback), "served", "not-served"))
}

func observeHairpin(ctx context.Context, s *fixture) {
	self, neighbor := check.FromPod(s.backend), s.ClientPod(ctx, s.Node(1))
	svc := s.createReachableService(ctx)
	s.awaitProxySync(ctx, neighbor)
	if !s.reachesBackend(ctx, self, svc.addr) {
		recordDeclaration(spec.Hairpin, "not-served")
		return
	}
	recordDeclaration(spec.Hairpin, "cluster-ip")
	var others []netip.AddrPort
	options := []check.ServiceOption{withTypeNodePort}
	if len(s.Plane().ExternalAddresses()) > 0 {
		external := s.ExternalAddress()
		others = append(others, netip.AddrPortFrom(external, servicePort))
		options = append(options, check.With(func(svc *corev1.Service) { svc.Spec.ExternalIPs = []string{external.String()} }))
	}
	port := s.createReachableService(ctx, options...).Spec.Ports[0].NodePort
	s.awaitProxySync(ctx, neighbor)
	others = append(others, s.nodeAddr(0, port), s.nodeAddr(1, port))
	if !slices.ContainsFunc(others, func(to netip.AddrPort) bool {
		return !s.reachesBackend(ctx, self, to) && s.reachesBackend(ctx, neighbor, to)
	}) {
		recordDeclaration(spec.Hairpin, "every-address")
	}
}

func observeHostAccess(ctx context.Context, s *fixture) {
	svc := s.createReachableService(ctx)
	s.awaitProxySync(ctx)
	recordDeclaration(spec.HostAccess, ifElse(s.reachesBackend(ctx, check.Host(s.Node(0)), svc.addr), "served", "not-served"))
}

func observeProxyHealth(ctx context.Context, s *fixture) {
	s.awaitProxySync(ctx)
	healthz := candidate.Probe{From: check.Host(s.Node(0)), To: s.nodeAddr(0, candidate.ProxyHealthPort), Protocol: corev1.ProtocolTCP, Path: "/healthz", Timeout: connectTimeout}
	recordDeclaration(spec.ProxyHealth, ifElse(check.HTTPStatus(http.StatusOK).Met(s.Send(ctx, healthz)[0]), "port-10256", "none"))
}

// These name the report evidence that records the IP address or hostname that a load balancer provider publishes.
const ingressIPEvidence, ingressHostnameEvidence = "load balancer IP", "load balancer hostname"

func observeLoadBalancers(ctx context.Context, s *fixture) {
	s.LoadBalancerSettings() // this call ends the check if the run is not allowed to provision load balancers
	svc := s.createReachableService(ctx, check.OfType(corev1.ServiceTypeLoadBalancer), check.WithPorts(check.Port("port", corev1.ProtocolTCP, int32(s.HostPort()), check.BackendPort))).Service
	// Detect a load balancer controller by its finalizer, which appears at once even if assigning the address takes minutes.
	taken := s.pollUntil(ctx, check.ConvergenceBound, func() bool {
		if now := s.Get(ctx, svc.Name); now.Accepted() {
			svc = now.Service
		}
		return len(svc.Finalizers) > 0 || len(svc.Status.LoadBalancer.Ingress) > 0
	})
	if taken { // wait for the address: deleting the Service during provisioning may leak the load balancer
		s.pollUntil(ctx, 3*time.Minute, func() bool {
			svc = cmp.Or(s.Get(ctx, svc.Name).Service, svc)
			return len(svc.Status.LoadBalancer.Ingress) > 0
		})
	}
	for _, in := range svc.Status.LoadBalancer.Ingress {
		check.Record(ifElse(in.IP == "", ingressHostnameEvidence, ingressIPEvidence), "%s", cmp.Or(in.IP, in.Hostname))
	}
	if slices.Contains(svc.Finalizers, testobjects.BalancerCleanup) {
		recordDeclaration(spec.LoadBalancers, "service-controller")
		return
	}
	recordDeclaration(spec.LoadBalancers, ifElse(taken, "another-way", "none"))
}
