package observe

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// fixture is what every observer starts with: a client pod on the first node, and a backend pod on the second.
type fixture struct {
	*check.Network
	client  candidate.Client
	backend candidate.Pod
}

const (
	servicePort = 80
	// connectTimeout is long enough for the kernel to retransmit a lost SYN twice.
	connectTimeout = 5 * time.Second
)

func newFixture(ctx context.Context, net *check.Network) *fixture {
	return &fixture{net, net.ClientPod(ctx, net.Node(0)), net.Backends(ctx, "app", net.Node(1))[0]}
}

// service is a Service without a selector, and its EndpointSlice.
type service struct {
	*corev1.Service
	slice *discoveryv1.EndpointSlice
	addr  netip.AddrPort
}

func (s *fixture) createService(ctx context.Context, pods []candidate.Pod, options ...check.ServiceOption) service {
	ginkgo.GinkgoHelper()
	defaults := []check.ServiceOption{
		check.WithPorts(check.Port("port", corev1.ProtocolTCP, servicePort, check.BackendPort)),
		check.With(func(svc *corev1.Service) { svc.Spec.Selector = nil }),
	}
	svc := s.Expose(ctx, check.Service(s.Name("app"), append(defaults, options...)...))
	return service{svc, s.CreateSlice(ctx, s.Slice(svc, pods...)), check.ServiceAddress(svc, svc.Spec.Ports[0].Port)}
}

func (s *fixture) createReachableService(ctx context.Context, options ...check.ServiceOption) service {
	ginkgo.GinkgoHelper()
	svc := s.createService(ctx, []candidate.Pod{s.backend}, options...)
	s.Expect(ctx, "the Service is created", check.Case{From: s.client, To: svc.addr, Protocol: svc.Spec.Ports[0].Protocol, Want: check.AnsweredBy(s.backend)})
	return svc
}

// awaitProxySync waits until a new marker Service works from s.client and the other clients, so their nodes have applied earlier changes.
func (s *fixture) awaitProxySync(ctx context.Context, others ...candidate.Client) {
	ginkgo.GinkgoHelper()
	marker := s.createReachableService(ctx)
	for _, c := range others {
		s.Expect(ctx, "the Service is created", check.Case{From: c, To: marker.addr, Want: check.AnsweredBy(s.backend)})
	}
}

func (s *fixture) nodeAddr(node int, port int32) netip.AddrPort {
	return netip.AddrPortFrom(check.AddressOf(s.Nodes()[node].Addresses, s.PrimaryFamily()), uint16(port))
}

// connect makes one TCP connection and returns its outcome. Unlike Expect, it does not depend on how the implementation says it behaves.
func (s *fixture) connect(ctx context.Context, from candidate.Client, to netip.AddrPort) candidate.Outcome {
	ginkgo.GinkgoHelper()
	return s.Send(ctx, candidate.Probe{From: from, To: to, Protocol: corev1.ProtocolTCP, Timeout: connectTimeout})[0][0]
}

func (s *fixture) reachesBackend(ctx context.Context, from candidate.Client, to netip.AddrPort) bool {
	ginkgo.GinkgoHelper()
	return s.connect(ctx, from, to).Pod == s.backend.PodName
}

// recordRejectOrDrop records d as "reject" or "drop", depending on what happens to connections. If neither fits, it records fallback, unless that is empty.
func (s *fixture) recordRejectOrDrop(ctx context.Context, d spec.Declarable, from candidate.Client, to netip.AddrPort, fallback string) {
	ginkgo.GinkgoHelper()
	// Kernels rate-limit ICMP errors, so one refusal among several attempts is enough. As in the checks, "unreachable" counts as a refusal unless
	// the network responds that way for every unused address.
	refused := check.ConnectionRefused()
	anything := refused
	anything.Met = func([]candidate.Outcome) bool { return true }
	outcomes := check.NeedSent(s.ExpectNow(ctx, "there is no endpoint", check.Case{From: from, To: to, Want: anything, Shots: 3}))[0]
	switch {
	case slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Pod.Name != "" }):
		check.LeaveUnjudged("", "a pod answered a connection that should reach no endpoint")
	case slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return refused.Met([]candidate.Outcome{o}) }):
		recordDeclaration(d, "reject")
	case check.Dropped().Met(outcomes):
		recordDeclaration(d, "drop")
	case fallback != "":
		recordDeclaration(d, fallback)
	default:
		check.LeaveUnjudged("", "connections were neither rejected nor dropped, but %s", outcomes[0].Result)
	}
}

func ifElse(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
