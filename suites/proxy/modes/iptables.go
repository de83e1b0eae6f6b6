package modes

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// wantRandomPodOrder returns the expectation that the pods respond equally often, in no fixed order. To rule out round robin, the same pod must
// respond twice in a row about as often as it would by chance. A correct proxy fails each of the two tests with a probability of at most check.FalseAlarm.
func wantRandomPodOrder(pods ...candidate.Pod) check.Want {
	unordered := check.Want{Text: "in no fixed order", Met: func(os []candidate.Outcome) bool {
		inARow := 0
		for i := range os[1:] {
			if os[i].Pod == os[i+1].Pod {
				inARow++
			}
		}
		// With n pods, about 1/n of the m pairs of consecutive responses repeat a pod. By Hoeffding's inequality, P(deviation > t) <= 2 exp(-2 m t²).
		n, m := float64(len(pods)), float64(len(os)-1)
		t := math.Sqrt(-math.Log(check.FalseAlarm/2) / (2 * m))
		return math.Abs(float64(inARow)/m-1/n) <= t
	}}
	return check.AllOf(check.Evenly(pods...), unordered)
}

// expectNoRetry probes a Service with one working and one dead endpoint. It asserts that each connection is answered by
// the working endpoint or fails, and that both outcomes occur.
func expectNoRetry(ctx context.Context, net *check.Network, probe candidate.Probe, alive candidate.Pod) {
	ginkgo.GinkgoHelper()
	probe.Protocol = corev1.ProtocolTCP
	var probes []candidate.Probe
	answered, failed := 0, 0
	for _, probe.Timeout = range []time.Duration{0, check.LossTimeout} { // retry with a longer timeout in case the machine is busy
		probes = slices.Repeat([]candidate.Probe{probe}, check.TrialsUntil(0.5)) // sent concurrently, because each unanswered probe waits for its timeout
		answered, failed = 0, 0
		for _, os := range net.Send(ctx, probes...) {
			switch {
			case os[0].Result != candidate.Answered:
				failed++
			case os[0].Pod == alive.PodName:
				answered++
			}
		}
		if answered > 0 {
			break
		}
	}
	check.Record("connections", "%d of %d succeeded, %d failed", answered, len(probes), failed)
	Expect(answered+failed).To(Equal(len(probes)), "connections from the %s to %s that either failed or were answered by %s", probe.From, probe.To, alive.Name)
	Expect(answered).NotTo(BeZero(),
		"successful connections from the %s to %s, out of %d; one of the two endpoints responds", probe.From, probe.To, len(probes))
	Expect(failed).NotTo(BeZero(),
		"failed connections from the %s to %s, out of %d; one of the two endpoints does not respond, and the proxy must not retry with the other",
		probe.From, probe.To, len(probes))
}

var _ = ginkgo.Describe("the iptables mode", func() {
	check.It(spec.ProxyIptablesRandom, "chooses endpoints at random with equal probability in iptables mode",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			want := wantRandomPodOrder(pods...)
			net.Expect(ctx, "the Service is created", append(kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), want, clients[0]),
				check.Case{From: check.Outside(net.Node(1)), To: kit.OnNode(net, 1, svc), Want: want})...)
		})

	check.It(spec.ProxyIptablesAffinityOrRandom, "keeps a client on one endpoint with session affinity and uses all without it in iptables mode",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			plain, sticky := net.Expose(ctx, kit.Exposed("app")), net.Expose(ctx, kit.Exposed("bound", kit.Selecting("app"), kit.Sticky()))
			random, same := check.AnsweredByEach(pods...), check.AlwaysBySame(pods...)
			paths := func(first, second check.Want) []check.Case {
				return append(
					kit.EachWay(check.ServiceAddress(plain, kit.ExposedPort), first, clients[0], clients[1]),
					kit.EachWay(check.ServiceAddress(sticky, kit.ExposedPort), second, clients[0], clients[1])...)
			}
			net.Expect(ctx, "two Services are created, one with session affinity and one without", paths(random, same)...)
			net.Change(ctx, plain.Name, `{"spec":{"sessionAffinity":"ClientIP"}}`)
			net.Change(ctx, sticky.Name, `{"spec":{"sessionAffinity":"None"}}`)
			net.Expect(ctx, "session affinity is enabled on the first Service and disabled on the second", paths(same, random)...)
		})

	check.It(spec.ProxyIptablesNoRetry, "does not retry with another endpoint when the chosen one does not respond in iptables mode",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			net.Expect(ctx, "the Service is created", kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), clients[2])...)
			net.Remove(ctx, pods[1]) // the manual EndpointSlice still lists the pod
			expectNoRetry(ctx, net, candidate.Probe{From: clients[2], To: check.ServiceAddress(svc, kit.ExposedPort)}, pods[0])
		})

	check.It(spec.ProxyIptablesNoRetry, "does not retry with another endpoint when the chosen one refuses the connection in iptables mode",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := kit.ExposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			net.Expect(ctx, "the Service is created", kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), clients[2])...)
			net.Kill(ctx, pods[1])
			expectNoRetry(ctx, net, candidate.Probe{From: clients[2], To: check.ServiceAddress(svc, kit.ExposedPort)}, pods[0])
		})
})
