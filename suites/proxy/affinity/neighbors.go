package affinity

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/result/bug"
)

const (
	// neighborAffinityTimeout is the session affinity timeout, and busyClientInterval is the time between two connections of a busy client.
	neighborAffinityTimeout = 4 * time.Second
	busyClientInterval      = neighborAffinityTimeout / 4
	// maxIdleRounds is how many times the idle clients reconnect, each time after a longer pause, before the check fails. One round is not
	// enough: a round-robin proxy can, by chance, send every idle client back to its old pod although the sessions have expired.
	maxIdleRounds = 3
)

var _ = ginkgo.Describe("session affinity of neighboring clients", func() {
	const title = "expires the session affinity of an idle client while another client of its subnet keeps connecting"
	check.It(spec.ProxyAffinityTimeout, title, func(ctx context.Context, net *check.Network) {
		expectIdleSessionsExpire(ctx, net, net.PrimaryFamily())
	})
	check.It(spec.ProxyAffinityTimeout, title+", in the secondary IP family", check.DualStack(), check.Claiming(spec.FeatureDualStack),
		func(ctx context.Context, net *check.Network) {
			expectIdleSessionsExpire(ctx, net, net.OtherFamily())
		})
})

// expectIdleSessionsExpire asserts that the affinity sessions of an idle client pod expire while another pod on its node keeps connecting.
// Pods on one node have neighboring IPs, so a proxy that tracks sessions by IP prefix would wrongly keep the idle sessions alive.
func expectIdleSessionsExpire(ctx context.Context, net *check.Network, family corev1.IPFamily) {
	ginkgo.GinkgoHelper()
	kit.SettableTimeout(net)
	pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
	idlePods := kit.ClientPods(ctx, net)
	var busyPods []candidate.Client
	for i := range kit.NodeCount(net) {
		busyPods = append(busyPods, net.ClientPod(ctx, net.Node(i)))
	}
	idle, busy := &affinityClients{net: net, pods: pods}, &affinityClients{net: net, pods: pods}
	for range servicesPerClientPod {
		svc := net.Expose(ctx, kit.Exposed(net.Name("app"), kit.Selecting("app"), kit.Sticky(), kit.StickyTime(int32(neighborAffinityTimeout/time.Second)), check.WithFamilies(family)))
		to := check.ServiceAddress(svc, kit.ExposedPort)
		idle.clientTargets = append(idle.clientTargets, kit.FromEach(idlePods, to, corev1.ProtocolTCP)...)
		busy.clientTargets = append(busy.clientTargets, kit.FromEach(busyPods, to, corev1.ProtocolTCP)...)
	}
	served := slices.Clone(busy.clientTargets)
	for i := range served {
		served[i].Want = check.AnsweredBy(pods...)
	}
	net.Expect(ctx, "the Services are created", served...)
	kit.Settled(ctx, net, kit.Hosts(net)...)

	idle.connectAll(ctx)
	moved, pause := 0, time.Duration(0)
	for round := 1; round <= maxIdleRounds && moved == 0; round++ {
		pause = time.Duration(round)*neighborAffinityTimeout + 2*busyClientInterval
		for start := net.Now(); net.Now().Sub(start) < pause; net.Pass(ctx, busyClientInterval) {
			busy.connectAll(ctx)
		}
		before, now := idle.connectAll(ctx)
		for i := range now {
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	check.Record("beside a busy client", "%d of %d idle clients moved to another pod after %s (timeout %s)", moved, len(idle.clientTargets), pause, neighborAffinityTimeout)
	subject := check.As("idle clients that moved to another backend").Observed("none of %d", len(idle.clientTargets)).Kind(bug.AffinityKept).
		After("%s clients were idle for up to %s, while another pod on the node of each kept connecting; the session affinity timeout is %s", family, pause, neighborAffinityTimeout)
	Expect(moved, subject).NotTo(BeZero(), "idle clients that moved to another pod, with an affinity timeout of %s", neighborAffinityTimeout)
}
