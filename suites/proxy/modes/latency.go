package modes

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

const (
	// maxChangeLatency is how long a proxy may take to apply one endpoint change (requirement proxy-change-latency).
	maxChangeLatency = 10 * time.Second
	// timedChangeCount is the number of changes that are timed. Only the fastest is compared with the limit.
	timedChangeCount = 3
)

// measureProgrammingLatency calls change, and returns for how long afterwards probes were still routed the old way, as isStale decides. It uses
// the clock of the implementation under test. The bool is false if the stale routing did not stop within check.ConvergenceBound.
func measureProgrammingLatency(ctx context.Context, net *check.Network, probe candidate.Probe, change func(), isStale func(candidate.Outcome) bool) (time.Duration, bool) {
	ginkgo.GinkgoHelper()
	change()
	var first, last time.Time
	for cleanRounds := 0; cleanRounds < 3; { // until three rounds in a row have no stale outcome
		cleanRounds++
		for _, o := range net.Send(ctx, probe)[0] {
			if first.IsZero() {
				first, last = o.Start, o.Start
			}
			if isStale(o) {
				last, cleanRounds = o.Start, 0
			}
			if o.Start.Sub(first) > check.Bounded(net.Patiently(check.ConvergenceBound)) {
				return last.Sub(first), false
			}
		}
		net.Pass(ctx, 100*time.Millisecond)
	}
	return last.Sub(first), true
}

var _ = ginkgo.Describe("the removal of an endpoint", func() {
	check.It(spec.ProxyChangeLatency, "stops sending new connections to a removed endpoint within 10 seconds", check.Alone(), func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
		client := net.ClientPod(ctx, net.Node(0))
		svc := kit.ExposeSelectorless(ctx, net, "app")
		slice := net.CreateSlice(ctx, net.Slice(svc, pods...))
		net.Expect(ctx, "the Service is created", kit.ToClusterIP(svc, check.AnsweredByEach(pods...), client)...)
		probe := candidate.Probe{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Protocol: corev1.ProtocolTCP, Count: kit.OnlyBy(2).Shots}
		fastest := check.ConvergenceBound
		for i := range timedChangeCount {
			left := pods[1-i%2]
			took, ended := measureProgrammingLatency(ctx, net, probe, func() {
				slice.Endpoints = net.Slice(svc, left).Endpoints
				slice = net.UpdateSlice(ctx, slice)
			}, func(o candidate.Outcome) bool { return o.Pod != left.PodName })
			check.Record("an endpoint is removed", "connections were not all routed to the remaining endpoint for %s", took.Round(time.Millisecond))
			if ended {
				fastest = min(fastest, took)
			}
			slice.Endpoints = net.Slice(svc, pods...).Endpoints
			slice = net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "the endpoint is restored", kit.ToClusterIP(svc, check.AnsweredByEach(pods...), client)...)
		}
		Expect(fastest).To(BeNumerically("<=", net.Patiently(maxChangeLatency)), "shortest programming latency of %d endpoint removals", timedChangeCount)
	})
})
