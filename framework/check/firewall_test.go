package check

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

type planeWithNodeAddress struct {
	candidate.DataPlane
	address netip.Addr
}

func (p planeWithNodeAddress) Nodes() []candidate.Node {
	nodes := p.DataPlane.Nodes()
	nodes[1].Addresses = []netip.Addr{p.address}
	return nodes
}

// An unused UDP port sends no response either behind a firewall, or when the node has reached its ICMP rate limit.
var _ = ginkgo.Describe("a UDP node port that is as silent as the unused ones", func() {
	for earlier, want := range map[corev1.Protocol]wantResult{
		corev1.ProtocolUDP: {verdict: result.NonConformant, message: []string{"dropped"}},
		corev1.ProtocolTCP: {verdict: result.Unknown, reason: "positive control: the network drops UDP"},
	} {
		declareCheck(fmt.Sprintf("after another node port has answered over %s", earlier), func(ctx context.Context, net *Network) {
			net.description.Preexisting = true
			first, _ := net.NodePorts()
			node := netip.MustParseAddr("192.0.2.1")
			net.topology.Plane = planeWithNodeAddress{net.plane, node}
			working, broken := netip.AddrPortFrom(node, uint16(first)), netip.AddrPortFrom(node, uint16(first+1))
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				switch {
				case p.To == working:
					return answerFrom("a")
				case p.To.Addr() == node:
					return outcomeWith(candidate.Dropped)
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			net.send(ctx, candidate.Probe{From: Host("node-0"), To: working, Protocol: earlier, Count: 1})
			cases := []Case{{From: Host("node-0"), To: broken, Protocol: corev1.ProtocolUDP, Want: AnsweredBy(podNamed("a"))}}
			net.controls.VerifyNoFirewall(ctx, controlCases(cases, [][]candidate.Outcome{{outcomeWith(candidate.Dropped)}}))
			ginkgo.Fail("dropped")
		}, want)
	}
})

var _ = ginkgo.Describe("a wait for UDP in a network that was found to block it", func() {
	for name, c := range map[string]struct {
		blocked  []string
		elapsed  time.Duration
		pathOpen bool
		want     wantResult
	}{
		"ends early if its own path is blocked": {[]string{"UDP"}, ConvergenceBound / 10, false, wantResult{verdict: result.Unknown, reason: "positive control: the network drops UDP"}},
		"goes on if its own path is open":       {[]string{"UDP"}, ConvergenceBound / 10, true, wantResult{verdict: result.NonConformant, message: []string{"goes on"}}},
		"first gives the proxy some time":       {[]string{"UDP"}, 0, false, wantResult{verdict: result.NonConformant, message: []string{"goes on"}}},
		"goes on if only TCP was blocked":       {[]string{"TCP"}, ConvergenceBound / 10, false, wantResult{verdict: result.NonConformant, message: []string{"goes on"}}},
	} {
		declareCheck("with a known firewall "+name, func(ctx context.Context, net *Network) {
			net.description.Preexisting, net.description.BlockedProtocols, net.virtual = true, c.blocked, false
			backend := net.Start(ctx, candidate.Pod{Node: "node-1"})
			if !c.pathOpen {
				fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome { return outcomeWith(candidate.Dropped) }
			}
			udp := Case{From: Host("node-0"), To: serviceVIP, Protocol: corev1.ProtocolUDP, Want: AnsweredBy(backend)}
			p := &casePoller{Network: net, cases: []Case{udp}, probes: []candidate.Probe{udp.probe()}, timeLimit: ConvergenceBound, elapsed: c.elapsed}
			p.poll(ctx, false)
			ginkgo.Fail("the wait goes on")
		}, c.want)
	}
})
