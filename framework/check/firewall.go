package check

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
)

// verifyNoFirewall ends the check as inconclusive if a case lost packets on a path that drops them even without a Service: to a
// backend's pod IP and port, or to unused node ports of another node. Only a preexisting cluster has such firewalls.
func (n *Network) verifyNoFirewall(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	if !n.description.Preexisting {
		return
	}
	dropped := func(o candidate.Outcome) bool { return o.Result == candidate.Dropped }
	tried := map[candidate.Probe]bool{}
	for i, c := range cases {
		if c.Want.Silent || c.Want.Met(outcomes[i]) || !slices.ContainsFunc(outcomes[i], dropped) {
			continue
		}
		for _, path := range n.controlProbesPerPath(ctx, &c) {
			if _, open := n.reachableUDPNodePorts.Load(n.udpNodePortKey(&path[0])); open || tried[path[0]] {
				continue
			}
			tried[path[0]] = true
			if allOutcomesMatch(slices.Concat(n.send(ctx, path...)...), dropped) {
				Abort("positive control: the network drops %s from the client (%s) to %s, which no Service has; allow it in the firewall, or see --host-ports",
					path[0].Protocol, path[0].From, path[0].To)
			}
		}
	}
}

// verifyNoFirewallEarly tests for a firewall early, after a tenth of the time limit, so that a blocked check need not wait for the whole limit.
// It tests only cases whose first request timed out, over a protocol that was found to be blocked before the run.
func (p *casePoller) verifyNoFirewallEarly(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if p.hasTestedFirewall || p.elapsed < p.timeLimit/10 {
		return
	}
	var cases []Case
	var outcomes [][]candidate.Outcome
	for i := range p.cases {
		if p.timedOutPrechecks[i] != nil && slices.Contains(p.description.BlockedProtocols, string(p.probes[i].Protocol)) {
			cases, outcomes = append(cases, p.cases[i]), append(outcomes, p.timedOutPrechecks[i])
		}
	}
	p.hasTestedFirewall = len(cases) > 0
	p.verifyNoFirewall(ctx, cases, outcomes)
}

// noteOpenPath remembers that a client's UDP traffic reaches the node ports of a node. Probing an unused port later cannot always prove that, because
// the proof is an ICMP error. Linux sends each client only one error per second (net.ipv4.icmp_ratelimit), and failing probes use up that allowance.
func (n *Network) noteOpenPath(p *candidate.Probe, outcomes []candidate.Outcome) {
	if !n.description.Preexisting {
		return
	}
	reached := func(o candidate.Outcome) bool { return o.Result == candidate.Answered || o.Result == candidate.Refused }
	if path := n.udpNodePortKey(p); path.To.IsValid() && slices.ContainsFunc(outcomes, reached) {
		n.reachableUDPNodePorts.Store(path, true)
	}
}

// udpNodePortKey returns a map key with the client and node address of a UDP node port probe. For any other probe it returns the zero value.
func (n *Network) udpNodePortKey(p *candidate.Probe) candidate.Probe {
	if p.Protocol != corev1.ProtocolUDP || !n.isNodePort(&Case{To: p.To}) {
		return candidate.Probe{}
	}
	return candidate.Probe{From: p.From, To: netip.AddrPortFrom(p.To.Addr(), 0)}
}

// controlProbesPerPath returns probes that bypass Services, for each network path that c relies on. A path is open unless all its probes time out.
func (n *Network) controlProbesPerPath(ctx context.Context, c *Case) (paths [][]candidate.Probe) {
	ginkgo.GinkgoHelper()
	direct := candidate.Probe{From: c.From, Protocol: c.probe().Protocol, Count: 1, Timeout: 5 * time.Second, Repeats: contract.UDPRetransmissions}
	if node := n.sharedNodeWithAddress(c.To.Addr()); node != "" && n.isNodePort(c) && !c.From.Balanced {
		_, last := n.NodePorts()
		controls := contract.NodePortControls(c.From, c.To.Addr(), last, direct.Timeout)
		for i := range controls {
			controls[i].Protocol, controls[i].Repeats = direct.Protocol, direct.Repeats
		}
		paths, direct.From = append(paths, controls), n.Watcher(ctx, Host(node))
	}
	if direct.From.Gateway != "" || direct.From.Balanced {
		return paths
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, pod := range n.pods {
		for _, port := range pod.Ports {
			if a := AddressOf(pod.Addresses, familyOf(c.To.Addr())); a.IsValid() && port.Protocol == direct.Protocol && !n.terminatingPods[pod.PodName] && !n.sharedPods[pod.PodName] {
				direct.To = netip.AddrPortFrom(a, uint16(port.Number))
				paths = append(paths, []candidate.Probe{direct})
			}
		}
	}
	return paths
}
