package control

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/contract"
)

// VerifyNoFirewall ends the check as inconclusive if a case lost packets on a path that drops them even without a Service: to a
// backend's pod IP and port, or to unused node ports of another node. Only a preexisting cluster has such firewalls.
func (k *Controls) VerifyNoFirewall(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	if !k.description.Preexisting {
		return
	}
	gotThrough := func(o candidate.Outcome) bool { return o.Result != candidate.Dropped }
	tried := map[candidate.Probe]bool{}
	for _, c := range cases {
		if c.Silent || c.Met(c.Outcomes) || !anyHas(c.Outcomes, candidate.Dropped) {
			continue
		}
		for _, path := range k.controlProbesPerPath(ctx, &c) {
			if _, open := k.reachableUDPNodePorts.Load(k.udpNodePortKey(&path[0])); open || tried[path[0]] {
				continue
			}
			tried[path[0]] = true
			if !slices.ContainsFunc(slices.Concat(k.net.Send(ctx, path...)...), gotThrough) {
				state.Abort("positive control: the network drops %s from the client (%s) to %s, which no Service has; allow it in the firewall, or see --host-ports",
					path[0].Protocol, path[0].From, path[0].To)
			}
		}
	}
}

// NoteOpenPath remembers that a client's UDP traffic reaches the node ports of a node. Probing an unused port later cannot always prove that, because
// the proof is an ICMP error. Linux sends each client only one error per second (net.ipv4.icmp_ratelimit), and failing probes use up that allowance.
func (k *Controls) NoteOpenPath(p *candidate.Probe, outcomes []candidate.Outcome) {
	if !k.description.Preexisting {
		return
	}
	reached := func(o candidate.Outcome) bool { return o.Result == candidate.Answered || o.Result == candidate.Refused }
	if path := k.udpNodePortKey(p); path.To.IsValid() && slices.ContainsFunc(outcomes, reached) {
		k.reachableUDPNodePorts.Store(path, true)
	}
}

// udpNodePortKey returns a map key with the client and node address of a UDP node port probe. For any other probe it returns the zero value.
func (k *Controls) udpNodePortKey(p *candidate.Probe) candidate.Probe {
	if p.Protocol != corev1.ProtocolUDP || !k.topology.IsNodePort(p.To, "") {
		return candidate.Probe{}
	}
	return candidate.Probe{From: p.From, To: netip.AddrPortFrom(p.To.Addr(), 0)}
}

// controlProbesPerPath returns probes that bypass Services, for each network path that c relies on. A path is open unless all its probes time out.
func (k *Controls) controlProbesPerPath(ctx context.Context, c *Case) (paths [][]candidate.Probe) {
	ginkgo.GinkgoHelper()
	direct := candidate.Probe{From: c.From, Protocol: c.Protocol, Count: 1, Timeout: 5 * time.Second, Repeats: contract.UDPRetransmissions}
	if node := k.topology.SharedNodeWithAddress(c.To.Addr()); node != "" && k.topology.IsNodePort(c.To, c.Path) && !c.From.Balanced {
		_, last := k.topology.Plane.NodePorts()
		controls := contract.NodePortControls(c.From, c.To.Addr(), last, direct.Timeout)
		for i := range controls {
			controls[i].Protocol, controls[i].Repeats = direct.Protocol, direct.Repeats
		}
		paths, direct.From = append(paths, controls), k.net.Watcher(ctx, candidate.Client{Node: node})
	}
	if direct.From.Gateway != "" || direct.From.Balanced {
		return paths
	}
	for _, pod := range k.topology.Pods() {
		for _, port := range pod.Ports {
			if a := topology.AddressOf(pod.Addresses, topology.FamilyOf(c.To.Addr())); a.IsValid() && port.Protocol == direct.Protocol &&
				!pod.Terminating && !pod.Shared {
				direct.To = netip.AddrPortFrom(a, uint16(port.Number))
				paths = append(paths, []candidate.Probe{direct})
			}
		}
	}
	return paths
}
