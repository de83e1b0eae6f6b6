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
)

// interferencePeriod is the configured syncPeriod. repairBound is half of kube-proxy's default syncPeriod. quietPeriod
// is the pause after a repair, in which a proxy that detects flushes with a canary of its own has to re-create that.
const interferencePeriod, repairBound, quietPeriod = 2 * time.Second, 15 * time.Second, 12 * time.Second

// idleNode is a node whose proxy receives no changes, so that only its periodic sync can restore rules that were removed.
type idleNode struct {
	net   *check.Network
	node  candidate.Node
	from  candidate.Client
	to    netip.AddrPort // the cluster IP of the Service
	paths []check.Case
}

// newIdleNode adds the node, and creates a Service that is served there.
func newIdleNode(ctx context.Context, net *check.Network) *idleNode {
	ginkgo.GinkgoHelper()
	node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: candidate.IPTables, SyncPeriod: interferencePeriod.String()})
	pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
	svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
	paths := slices.Concat(
		kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), client, check.Host(node.Name)),
		kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.AnsweredByEach(pods...)))
	net.Expect(ctx, "the Service is created", paths...)
	begun := time.Now()
	kit.Settled(ctx, net, pods[0], check.Host(node.Name))
	if took := time.Since(begun); took > net.Patiently(repairBound/2) {
		check.TooSlow("the machine is too slow: an ordinary change took %s to reach %s, but rules must be restored within %s", took, node.Name, net.Patiently(repairBound))
	}
	// Any Service change would restore the rules too. So cut the node off from changes, and let it apply those that it has received.
	check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.CutOff))
	net.Pass(ctx, interferencePeriod)
	return &idleNode{net: net, node: node, from: client, to: check.ServiceAddress(svc, kit.ExposedPort), paths: paths}
}

// served reports whether one connection is answered.
func (i *idleNode) served(ctx context.Context) bool {
	ginkgo.GinkgoHelper()
	return i.net.Send(ctx, candidate.Probe{From: i.from, To: i.to, Protocol: corev1.ProtocolTCP})[0][0].Result == candidate.Answered
}

// breakRules interferes until the node stops serving. It retries, because the rules may be restored before the probe is sent.
func (i *idleNode) breakRules(ctx context.Context, what candidate.Interference) {
	ginkgo.GinkgoHelper()
	for range 3 {
		check.Must(i.net.OwnNodes().Interfere(ctx, i.node.Name, what))
		if !i.served(ctx) {
			return
		}
		i.net.Pass(ctx, quietPeriod)
	}
	check.Abort("%s kept serving traffic despite the injected fault (%s), so recovery cannot be tested", i.node.Name, what)
}

var _ = ginkgo.Describe("syncPeriod", func() {
	check.It(spec.ProxySyncPeriodInterference, "restores flushed iptables rules within 15 seconds with a syncPeriod of 2s", check.Long(),
		func(ctx context.Context, net *check.Network) {
			i := newIdleNode(ctx, net)
			i.breakRules(ctx, candidate.FlushRules)
			net.ExpectWithin(ctx, "the rules are flushed externally", repairBound, i.paths...)
			net.Pass(ctx, quietPeriod)
			i.breakRules(ctx, candidate.FlushRules)
			net.ExpectWithin(ctx, "the rules are flushed again", repairBound, i.paths...)
		})

	check.It(spec.ProxySyncPeriodInterference, "restores repeatedly flushed iptables rules within 15 seconds with a syncPeriod of 2s", check.Long(),
		func(ctx context.Context, net *check.Network) {
			const interval = 20 * time.Millisecond
			i := newIdleNode(ctx, net)
			i.breakRules(ctx, candidate.FlushRules)
			for range 3 {
				for waited := time.Duration(0); waited < repairBound && !i.served(ctx); waited += interval {
					net.Pass(ctx, interval)
				}
				check.Must(net.OwnNodes().Interfere(ctx, i.node.Name, candidate.FlushRules))
			}
			net.ExpectWithin(ctx, "the rules are flushed each time they are restored", repairBound, i.paths...)
		})

	check.It(spec.ProxySyncPeriodInterference, "restores individually deleted iptables rules within 15 seconds with a syncPeriod of 2s", check.Long(),
		func(ctx context.Context, net *check.Network) {
			i := newIdleNode(ctx, net)
			i.breakRules(ctx, candidate.DropRules)
			net.ExpectWithin(ctx, "the cluster IP rules are deleted externally", repairBound, i.paths...)
		})
})
