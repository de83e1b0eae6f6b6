package check

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/contract"
)

// This file has the positive and negative controls. They bypass Services, and so tell a broken network from a broken proxy.

// verifyClientsExpectingNoReply verifies that each client that expects no response can reach a pod IP, and gets no response from a closed port.
func (n *Network) verifyClientsExpectingNoReply(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	// A client behind a load balancer usually cannot reach pod IPs. Skip it if another case expects a response through a load balancer,
	// because that response proves connectivity.
	balancerAnswers := slices.ContainsFunc(cases, func(c Case) bool {
		return c.From.Balanced && !c.Want.Met([]candidate.Outcome{{Result: candidate.Dropped}})
	})
	n.verifyClientConnectivity(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !c.Want.Silent || c.From.Balanced && balancerAnswers }), true)
}

// verifyUnansweredClients verifies basic connectivity for each client that expected a response and got none. That connectivity
// does not depend on the implementation under test. The target is a newly started pod, so that a network that is slow to
// connect new pods is not mistaken for a broken Service.
func (n *Network) verifyUnansweredClients(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	var unanswered []Case
	for i, c := range cases {
		if !c.Want.Met(outcomes[i]) &&
			!slices.ContainsFunc(outcomes[i], func(o candidate.Outcome) bool { return o.Result == candidate.Answered }) {
			unanswered = append(unanswered, c)
		}
	}
	n.verifyClientConnectivity(ctx, unanswered, false)
	n.verifyExternalRoute(ctx, unanswered)
	n.verifyIngressStatus(ctx, unanswered)
	n.verifyNoFirewall(ctx, cases, outcomes)
}

// verifyExternalRoute verifies that each external client that got no answer from an external IP can reach its node at
// contract.Witness, an address in the same network. A firewall between client and node may drop traffic to unassigned networks.
func (n *Network) verifyExternalRoute(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	if !n.description.Witnesses {
		return
	}
	var probes []candidate.Probe
	for _, c := range unanswered {
		if c.From.Gateway == "" || !contract.IsExternal(c.To.Addr()) {
			continue
		}
		to := netip.AddrPortFrom(contract.Witness(c.To.Addr().Is6()), closedPort)
		p := candidate.Probe{From: c.From, To: to, Protocol: corev1.ProtocolTCP, Count: 1, Timeout: 10 * time.Second, Repeats: contract.UDPRetransmissions}
		if !slices.Contains(probes, p) {
			probes = append(probes, p)
		}
	}
	if len(probes) == 0 {
		return
	}
	for i, o := range n.send(ctx, probes...) {
		if o[0].Result != candidate.Refused {
			Abort("positive control: the client (%s) cannot reach its node at %s, the node's address in the external IP network: %s",
				probes[i].From, probes[i].To, describe.Outcomes(o))
		}
	}
}

func (n *Network) verifyClientConnectivity(ctx context.Context, cases []Case, mayBePooled bool) {
	ginkgo.GinkgoHelper()
	n.verifyUnroutedClients(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !n.isUnroutedExternalClient(c.From) }))
	var probes []candidate.Probe
	var pods []candidate.PodName // the pod that should answer each probe
	add := func(from candidate.Client, pod candidate.Pod, like netip.Addr, protocol corev1.Protocol) {
		p := candidate.Probe{From: from, To: controlAddress(pod, like), Protocol: protocol, Count: 1, Timeout: 10 * time.Second, Repeats: contract.UDPRetransmissions}
		negative := p
		negative.To = netip.AddrPortFrom(p.To.Addr(), closedPort)
		if !slices.Contains(probes, p) {
			probes, pods = append(probes, p, negative), append(pods, pod.PodName, pod.PodName)
		}
	}
	for _, c := range cases {
		if n.isUnroutedExternalClient(c.From) {
			continue
		}
		protocol := c.probe().Protocol
		if protocol == corev1.ProtocolSCTP { // use TCP for the control request, because few pods serve SCTP
			protocol = corev1.ProtocolTCP
		}
		from, pod := c.From, n.controlPod(ctx, c.From, protocol, mayBePooled, false)
		if n.stopsAtGateway(ctx, from, pod, familyOf(c.To.Addr())) { // test the way to the gateway node and the way on from there separately
			local := n.controlPod(ctx, from, protocol, mayBePooled, true)
			add(from, local, c.To.Addr(), protocol)
			from = candidate.Client{Pod: local.PodName}
		}
		add(from, pod, c.To.Addr(), protocol)
	}
	if len(probes) == 0 {
		return
	}
	outcomes := n.send(ctx, probes...)
	for i := 0; i < len(probes); i += 2 {
		if o := outcomes[i][0]; o.Result != candidate.Answered || o.Pod != pods[i] {
			Abort("positive control: the client (%s) cannot reach pod %s directly at %s/%s: %s", probes[i].From, pods[i].Name, probes[i].To, probes[i].Protocol, describe.Outcomes(outcomes[i]))
		}
		if o := outcomes[i+1][0]; o.Result == candidate.Answered {
			Abort("negative control: the client (%s) got a response from %s, where nothing is listening", probes[i].From, probes[i+1].To)
		}
	}
	Record("controls", "in %d attempts, a client reached a pod (%s) at its pod IP and could not connect to a closed port", len(probes)/2, pods[0].Name)
}

// stopsAtGateway reports whether from is an external client that cannot connect to the IP of pod, which is on another node than the client's gateway.
// No document promises that path, and by default Calico's eBPF data plane drops it. A check tests it once for each gateway and IP family.
func (n *Network) stopsAtGateway(ctx context.Context, from candidate.Client, pod candidate.Pod, family corev1.IPFamily) bool {
	ginkgo.GinkgoHelper()
	podIP := AddressOf(pod.Addresses, family)
	if from.Gateway == "" || from.Gateway == pod.Node || !podIP.IsValid() {
		return false
	}
	key := from.Gateway + "/" + string(family)
	stops, known := n.stoppingGateways.Load(key)
	if !known {
		result := n.send(ctx, candidate.Probe{From: from, To: netip.AddrPortFrom(podIP, BackendPort), Protocol: corev1.ProtocolTCP, Count: 1})[0][0].Result
		stops = result != candidate.Answered && result != candidate.Refused // a pod that serves only UDP refuses
		n.stoppingGateways.Store(key, stops)
	}
	return stops.(bool)
}

// controlAddress returns the pod's IP and BackendPort, for a connectivity test that bypasses Services. The parameter like selects the IP family.
func controlAddress(pod candidate.Pod, like netip.Addr) netip.AddrPort {
	ginkgo.GinkgoHelper()
	family := familyOf(like)
	a := AddressOf(pod.Addresses, family)
	if !a.IsValid() {
		Abort("cannot test direct connectivity: pod %s has no %s address", pod.Name, family)
	}
	return netip.AddrPortFrom(a, BackendPort)
}

// verifyNoCatchAllResponder makes the check inconclusive if the network responds on every address, as a transparent proxy does. It acts only
// if something other than a test pod responded to the failed cases. It probes an unassigned address, and a free address next to the cluster IP,
// which the network routes like a cluster IP that the Service proxy does not intercept.
func (n *Network) verifyNoCatchAllResponder(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	var probes []candidate.Probe
	for i, c := range cases {
		switch {
		case c.Want.Met(outcomes[i]):
			continue
		case !slices.ContainsFunc(outcomes[i], describe.IsFromUnexpectedResponder):
			return // this case fails regardless of unexpected responders
		// Skip this client: verifyUnroutedClients saw an unused port refuse its connection, so its network does not respond to everything.
		case n.isUnroutedExternalClient(c.From):
			continue
		}
		controls := []netip.Addr{control.UnassignedAddress(&n.description, c.To.Addr())}
		if free := nextFreeAddress(c.To.Addr(), n.AddressesInUse(ctx, netip.PrefixFrom(c.To.Addr(), 0))); free.IsValid() {
			controls = append(controls, free)
		}
		for _, a := range controls {
			p := c.probe()
			p.To, p.Count, p.SourcePort, p.Connection = netip.AddrPortFrom(a, c.To.Port()), 1, 0, ""
			if !slices.Contains(probes, p) {
				probes = append(probes, p)
			}
		}
	}
	if len(probes) == 0 {
		return
	}
	for i, o := range n.send(ctx, probes...) {
		if describe.IsFromUnexpectedResponder(o[0]) {
			Abort("negative control: the client (%s) got a response from the unassigned address %s; the upstream network responds on any address, so unexpected responses cannot be attributed to the proxy", probes[i].From, probes[i].To)
		}
	}
}

const closedPort = 9

// controlPod returns a target for testing connectivity without a Service: a pod of the check that serves the protocol on BackendPort. If local is set, it is
// on the client's node, and otherwise on another node if there is one. It starts such a pod if necessary. A pod shared with other checks is unsuitable,
// because the network may isolate namespaces.
func (n *Network) controlPod(ctx context.Context, from candidate.Client, protocol corev1.Protocol, mayBePooled, local bool) candidate.Pod {
	ginkgo.GinkgoHelper()
	own := n.nodeOf(from)
	n.mu.Lock()
	i := slices.IndexFunc(n.pods, func(p candidate.Pod) bool {
		return !n.sharedPods[p.PodName] && (mayBePooled || !n.pooledPods[p.PodName]) && !p.HostNetwork && (p.Node == own) == local &&
			slices.ContainsFunc(p.Ports, func(q candidate.PodPort) bool { return q.Protocol == protocol && q.Number == BackendPort })
	})
	var pod candidate.Pod
	if i >= 0 {
		pod = n.pods[i]
	}
	n.mu.Unlock()
	if i >= 0 {
		return pod
	}
	node := own
	if !local {
		node = n.otherNode(from)
	}
	return n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("control")}, Node: node, AnyName: mayBePooled})
}

// verifyIngressStatus aborts the check if a load balancer IP got no response because something removed it from the Service's status.
func (n *Network) verifyIngressStatus(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	for _, c := range unanswered {
		lists := func(svc corev1.Service) bool {
			return slices.ContainsFunc(svc.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == c.To.Addr().String() })
		}
		if n.description.Preexisting && !c.Want.Silent && slices.Contains(n.featuresOfCase(&c), spec.FeatureLoadBalancer) && !slices.ContainsFunc(n.List(ctx), lists) {
			Abort("something has removed %s from status.loadBalancer.ingress, although nothing implements the Service's loadBalancerClass", c.To.Addr())
		}
	}
}
