package modes

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

// shortSyncPeriod is the syncPeriod for checks that tamper with a node's rules. ruleRepairTimeout, half the default syncPeriod, is how long the proxy has
// to restore them. pauseAfterRepair is how long to wait before tampering again, so that the proxy recreates the iptables chain by which it detects a flush.
const shortSyncPeriod, ruleRepairTimeout, pauseAfterRepair = 2 * time.Second, 15 * time.Second, 12 * time.Second

// idleNode is a node whose proxy receives no changes, so that only its periodic sync can restore rules that were removed.
type idleNode struct {
	net            *check.Network
	node           candidate.Node
	probeClient    candidate.Client
	serviceAddress netip.AddrPort // the cluster IP of the Service
	trafficCases   []check.Case
}

func newIdleNode(ctx context.Context, net *check.Network) *idleNode {
	ginkgo.GinkgoHelper()
	node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, SyncPeriod: shortSyncPeriod.String()})
	pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
	svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
	trafficCases := slices.Concat(
		kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), client, check.Host(node.Name)),
		kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.AnsweredByEach(pods...)))
	net.Expect(ctx, "the Service is created", trafficCases...)
	begun := time.Now()
	kit.Settled(ctx, net, check.Host(node.Name))
	if took := time.Since(begun); took > net.Patiently(ruleRepairTimeout/2) {
		check.TooSlow("the machine is too slow: an ordinary change took %s to reach %s, but rules must be restored within %s", took, node.Name, net.Patiently(ruleRepairTimeout))
	}
	// Cut the proxy off from the API server, because any Service change would also make it restore its rules. Then let pending syncs finish.
	check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.CutOff))
	net.Pass(ctx, shortSyncPeriod)
	return &idleNode{net: net, node: node, probeClient: client, serviceAddress: check.ServiceAddress(svc, kit.ExposedPort), trafficCases: trafficCases}
}

func (n *idleNode) isServing(ctx context.Context) bool {
	ginkgo.GinkgoHelper()
	return n.net.Send(ctx, candidate.Probe{From: n.probeClient, To: n.serviceAddress, Protocol: corev1.ProtocolTCP})[0][0].Result == candidate.Answered
}

// breakRules tampers with the node's rules until a probe fails. It tries three times, as the proxy may repair them before the probe.
func (n *idleNode) breakRules(ctx context.Context, what candidate.Interference) {
	ginkgo.GinkgoHelper()
	for range 3 {
		check.Must(n.net.OwnNodes().Interfere(ctx, n.node.Name, what))
		if !n.isServing(ctx) {
			return
		}
		n.net.Pass(ctx, pauseAfterRepair)
	}
	check.Abort("%s kept serving traffic despite the injected fault (%s), so recovery cannot be tested", n.node.Name, what)
}

var _ = ginkgo.Describe("syncPeriod", func() {
	check.It(spec.ProxySyncPeriodInterference, "restores flushed iptables rules within 15 seconds with a syncPeriod of 2s", check.Long(),
		func(ctx context.Context, net *check.Network) {
			n := newIdleNode(ctx, net)
			n.breakRules(ctx, candidate.FlushRules)
			net.ExpectWithin(ctx, "the rules are flushed externally", ruleRepairTimeout, n.trafficCases...)
			net.Pass(ctx, pauseAfterRepair)
			n.breakRules(ctx, candidate.FlushRules)
			net.ExpectWithin(ctx, "the rules are flushed again", ruleRepairTimeout, n.trafficCases...)
		})

	check.It(spec.ProxySyncPeriodInterference, "restores repeatedly flushed iptables rules within 15 seconds with a syncPeriod of 2s", check.Long(),
		func(ctx context.Context, net *check.Network) {
			const interval = 20 * time.Millisecond
			n := newIdleNode(ctx, net)
			n.breakRules(ctx, candidate.FlushRules)
			for range 3 {
				for waited := time.Duration(0); waited < ruleRepairTimeout && !n.isServing(ctx); waited += interval {
					net.Pass(ctx, interval)
				}
				check.Must(net.OwnNodes().Interfere(ctx, n.node.Name, candidate.FlushRules))
			}
			net.ExpectWithin(ctx, "the rules are flushed each time they are restored", ruleRepairTimeout, n.trafficCases...)
		})

	check.It(spec.ProxySyncPeriodInterference, "restores individually deleted iptables rules within 15 seconds with a syncPeriod of 2s", check.Long(),
		func(ctx context.Context, net *check.Network) {
			n := newIdleNode(ctx, net)
			n.breakRules(ctx, candidate.DropRules)
			net.ExpectWithin(ctx, "the cluster IP rules are deleted externally", ruleRepairTimeout, n.trafficCases...)
		})
})
