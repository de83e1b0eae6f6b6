package control

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/contract"
)

// VerifySilence verifies that each client that expects no response can reach a pod IP, and gets no response from a closed port.
func (k *Controls) VerifySilence(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	// A client behind a load balancer usually cannot reach pod IPs. Skip it if another case expects a response through a load balancer,
	// because that response proves connectivity.
	balancerAnswers := slices.ContainsFunc(cases, func(c Case) bool {
		return c.From.Balanced && !c.Met([]candidate.Outcome{{Result: candidate.Dropped}})
	})
	k.verifyClientConnectivity(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !c.Silent || c.From.Balanced && balancerAnswers }), true)
}

// VerifyUnanswered verifies basic connectivity for each client that expected a response and got none. That connectivity
// does not depend on the implementation under test. The target is a newly started pod, so that a network that is slow to
// connect new pods is not mistaken for a broken Service.
func (k *Controls) VerifyUnanswered(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	unanswered := slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !c.IsUnanswered() })
	k.verifyClientConnectivity(ctx, unanswered, false)
	k.verifyExternalRoute(ctx, unanswered)
}

// verifyExternalRoute verifies that each external client that got no answer from an external IP can reach its node at
// contract.Witness, an address in the same network. A firewall between client and node may drop traffic to unassigned networks.
func (k *Controls) verifyExternalRoute(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	if !k.description.Witnesses {
		return
	}
	var probes []candidate.Probe
	for _, c := range unanswered {
		if c.From.Gateway == "" || !contract.IsExternal(c.To.Addr()) {
			continue
		}
		to := netip.AddrPortFrom(contract.Witness(c.To.Addr().Is6()), ClosedPort)
		p := candidate.Probe{From: c.From, To: to, Protocol: corev1.ProtocolTCP, Count: 1, Timeout: 10 * time.Second, Repeats: contract.UDPRetransmissions}
		if !slices.Contains(probes, p) {
			probes = append(probes, p)
		}
	}
	if len(probes) == 0 {
		return
	}
	for i, o := range k.net.Send(ctx, probes...) {
		if o[0].Result != candidate.Refused {
			state.Abort("positive control: the client (%s) cannot reach its node at %s, the node's address in the external IP network: %s",
				probes[i].From, probes[i].To, describe.Outcomes(o))
		}
	}
}

func (k *Controls) verifyClientConnectivity(ctx context.Context, cases []Case, mayBePooled bool) {
	ginkgo.GinkgoHelper()
	k.verifyUnroutedClients(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !k.IsUnrouted(c.From) }))
	var probes []candidate.Probe
	var pods []candidate.PodName // the pod that should answer each probe
	add := func(from candidate.Client, pod candidate.Pod, like netip.Addr, protocol corev1.Protocol) {
		p := candidate.Probe{From: from, To: PodAddress(pod, like), Protocol: protocol, Count: 1, Timeout: 10 * time.Second, Repeats: contract.UDPRetransmissions}
		negative := p
		negative.To = netip.AddrPortFrom(p.To.Addr(), ClosedPort)
		if !slices.Contains(probes, p) {
			probes, pods = append(probes, p, negative), append(pods, pod.PodName, pod.PodName)
		}
	}
	for _, c := range cases {
		if k.IsUnrouted(c.From) {
			continue
		}
		protocol := c.Protocol
		if protocol == corev1.ProtocolSCTP { // use TCP for the control request, because few pods serve SCTP
			protocol = corev1.ProtocolTCP
		}
		from, pod := c.From, k.Pod(ctx, c.From, protocol, mayBePooled, false)
		if k.StopsAtGateway(ctx, from, pod, topology.FamilyOf(c.To.Addr())) { // test the way to the gateway node and the way on from there separately
			local := k.Pod(ctx, from, protocol, mayBePooled, true)
			add(from, local, c.To.Addr(), protocol)
			from = candidate.Client{Pod: local.PodName}
		}
		add(from, pod, c.To.Addr(), protocol)
	}
	if len(probes) == 0 {
		return
	}
	outcomes := k.net.Send(ctx, probes...)
	for i := 0; i < len(probes); i += 2 {
		if o := outcomes[i][0]; o.Result != candidate.Answered || o.Pod != pods[i] {
			state.Abort("positive control: the client (%s) cannot reach pod %s directly at %s/%s: %s", probes[i].From, pods[i].Name,
				probes[i].To, probes[i].Protocol, describe.Outcomes(outcomes[i]))
		}
		if o := outcomes[i+1][0]; o.Result == candidate.Answered {
			state.Abort("negative control: the client (%s) got a response from %s, where nothing is listening", probes[i].From, probes[i+1].To)
		}
	}
	state.Record("controls", "in %d attempts, a client reached a pod (%s) at its pod IP and could not connect to a closed port", len(probes)/2, pods[0].Name)
}

// StopsAtGateway reports whether from is an external client that cannot connect to the IP of pod, which is on another node than the client's gateway.
// No document promises that path, and by default Calico's eBPF data plane drops it. A check tests it once for each gateway and IP family.
func (k *Controls) StopsAtGateway(ctx context.Context, from candidate.Client, pod candidate.Pod, family corev1.IPFamily) bool {
	ginkgo.GinkgoHelper()
	podIP := topology.AddressOf(pod.Addresses, family)
	if from.Gateway == "" || from.Gateway == pod.Node || !podIP.IsValid() {
		return false
	}
	key := from.Gateway + "/" + string(family)
	stops, known := k.stoppingGateways.Load(key)
	if !known {
		result := k.net.Send(ctx, candidate.Probe{From: from, To: netip.AddrPortFrom(podIP, contract.BackendPort),
			Protocol: corev1.ProtocolTCP, Count: 1})[0][0].Result
		stops = result != candidate.Answered && result != candidate.Refused // a pod that serves only UDP refuses
		k.stoppingGateways.Store(key, stops)
	}
	return stops.(bool)
}

// PodAddress returns the pod's IP and BackendPort, for a connectivity test that bypasses Services. The parameter like selects the IP family.
func PodAddress(pod candidate.Pod, like netip.Addr) netip.AddrPort {
	ginkgo.GinkgoHelper()
	family := topology.FamilyOf(like)
	a := topology.AddressOf(pod.Addresses, family)
	if !a.IsValid() {
		state.Abort("cannot test direct connectivity: pod %s has no %s address", pod.Name, family)
	}
	return netip.AddrPortFrom(a, contract.BackendPort)
}

// ClosedPort is a port on which no test pod listens.
const ClosedPort = 9

// verifyUnroutedClients verifies that the external client of each case can reach the node ports: an unused port must refuse the connection.
func (k *Controls) verifyUnroutedClients(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	var done []netip.Addr
	for _, c := range cases {
		from, to := c.From, c.To.Addr()
		if from.Balanced {
			first := k.topology.Plane.Nodes()[0]
			from, to = candidate.Client{Gateway: first.Name}, topology.AddressOf(first.Addresses, topology.FamilyOf(to))
		}
		if slices.Contains(done, to) {
			continue
		}
		if !k.description.Has(spec.ExternalClient) {
			state.LeaveOut("", harness.NoExternalClientOmission.TestedBy, "%s, so a missing response proves nothing", harness.NoExternalClientOmission.Reason)
		}
		done = append(done, to)
		_, last := k.topology.Plane.NodePorts()
		outcomes := slices.Concat(k.net.Send(ctx, contract.NodePortControls(from, to, last, 10*candidate.DefaultProbeTimeout)...)...)
		if !anyHas(outcomes, candidate.Refused) {
			state.Abort("positive control: the external client cannot reach unused node ports of %s: %s", to, describe.Outcomes(outcomes))
		}
	}
}

// Pod returns a target for testing connectivity without a Service: a pod of the check that serves the protocol on the default port. If
// local is set, it is on the client's node, and otherwise on another node if there is one. It starts such a pod if necessary. A pod shared
// with other checks is unsuitable, because the network may isolate namespaces.
func (k *Controls) Pod(ctx context.Context, from candidate.Client, protocol corev1.Protocol, mayBePooled, local bool) candidate.Pod {
	ginkgo.GinkgoHelper()
	node := k.topology.NodeOf(from)
	serves := func(port candidate.PodPort) bool {
		return port.Protocol == protocol && port.Number == contract.BackendPort
	}
	if pod, found := k.topology.FindPod(func(p *topology.Pod) bool {
		return !p.Shared && (mayBePooled || !p.Pooled) && !p.HostNetwork && (p.Node == node) == local && slices.ContainsFunc(p.Ports, serves)
	}); found {
		return pod.Pod
	}
	if !local {
		node = k.net.OtherNode(from)
	}
	return k.net.StartPod(ctx, node, mayBePooled)
}
