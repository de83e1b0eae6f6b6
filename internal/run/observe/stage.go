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

// stage is what every observer starts with: a client on the first node, and a backend on the second.
type stage struct {
	*check.Network
	client  candidate.Client
	backend candidate.Pod
}

const (
	servicePort = 80
	// connectTimeout lets the kernel repeat a lost SYN twice before a path counts as not served.
	connectTimeout = 5 * time.Second
)

func newStage(ctx context.Context, net *check.Network) *stage {
	return &stage{net, net.ClientPod(ctx, net.Node(0)), net.Backends(ctx, "app", net.Node(1))[0]}
}

// service is a Service without a selector, and its EndpointSlice.
type service struct {
	*corev1.Service
	slice *discoveryv1.EndpointSlice
	addr  netip.AddrPort
}

func (s *stage) create(ctx context.Context, pods []candidate.Pod, options ...check.ServiceOption) service {
	ginkgo.GinkgoHelper()
	defaults := []check.ServiceOption{
		check.WithPorts(check.Port("port", corev1.ProtocolTCP, servicePort, check.BackendPort)),
		check.With(func(svc *corev1.Service) { svc.Spec.Selector = nil }),
	}
	svc := s.Expose(ctx, check.Service(s.Name("app"), append(defaults, options...)...))
	return service{svc, s.CreateSlice(ctx, s.Slice(svc, pods...)), check.ServiceAddress(svc, svc.Spec.Ports[0].Port)}
}

// serve creates a Service for the backend, and waits until the client reaches it.
func (s *stage) serve(ctx context.Context, options ...check.ServiceOption) service {
	ginkgo.GinkgoHelper()
	svc := s.create(ctx, []candidate.Pod{s.backend}, options...)
	s.Expect(ctx, "the Service is created", check.Case{From: s.client, To: svc.addr, Protocol: svc.Spec.Ports[0].Protocol, Want: check.AnsweredBy(s.backend)})
	return svc
}

// settle waits until the nodes of the client and of other pods have applied all changes so far.
func (s *stage) settle(ctx context.Context, others ...candidate.Client) {
	ginkgo.GinkgoHelper()
	marker := s.serve(ctx)
	for _, c := range others {
		s.Expect(ctx, "the Service is created", check.Case{From: c, To: marker.addr, Want: check.AnsweredBy(s.backend)})
	}
}

func (s *stage) nodeAddr(node int, port int32) netip.AddrPort {
	return netip.AddrPortFrom(check.AddressOf(s.Nodes()[node].Addresses, s.PrimaryFamily()), uint16(port))
}

// connect makes one connection. Unlike Expect, it ignores the implementation's declarations.
func (s *stage) connect(ctx context.Context, from candidate.Client, to netip.AddrPort) candidate.Outcome {
	ginkgo.GinkgoHelper()
	return s.Send(ctx, candidate.Probe{From: from, To: to, Protocol: corev1.ProtocolTCP, Timeout: connectTimeout})[0][0]
}

func (s *stage) reaches(ctx context.Context, from candidate.Client, to netip.AddrPort) bool {
	ginkgo.GinkgoHelper()
	return s.connect(ctx, from, to).Pod == s.backend.PodName
}

// observeRejection records whether traffic that reaches no endpoint is rejected or dropped. It records other if it is neither.
func (s *stage) observeRejection(ctx context.Context, d spec.Declarable, from candidate.Client, to netip.AddrPort, other string) {
	ginkgo.GinkgoHelper()
	// Kernels rate-limit ICMP errors, so one refusal among several attempts decides. As in the checks, "unreachable"
	// counts as a refusal unless the network answers that way for any unused address.
	refused := check.ConnectionRefused()
	anything := refused
	anything.Met = func([]candidate.Outcome) bool { return true }
	outcomes := check.NeedSent(s.ExpectNow(ctx, "there is no endpoint", check.Case{From: from, To: to, Want: anything, Shots: 3}))[0]
	switch {
	case slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Pod.Name != "" }):
		check.LeaveUnjudged("", "a pod answered a connection that should reach no endpoint")
	case slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return refused.Met([]candidate.Outcome{o}) }):
		found(d, "reject")
	case check.Dropped().Met(outcomes):
		found(d, "drop")
	case other != "":
		found(d, other)
	default:
		check.LeaveUnjudged("", "connections were neither rejected nor dropped, but %s", outcomes[0].Result)
	}
}

func either(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
