package check

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// Kubernetes does not promise that a node intercepts traffic from its own pods and processes to an external IP. An implementation that
// ignores such traffic even for a plain Service fails one SHOULD requirement, and all other assertions skip that path. If the traffic
// is intercepted, every requirement applies to it, because the documentation says how a node routes the traffic that it accepts.

// optionalPaths maps each path that an implementation need not serve to the SHOULD requirement that covers it, for any protocol.
var optionalPaths = map[trafficPath]spec.ID{
	{client: "pod", destinationKind: spec.FeatureExternalIPs}:  spec.ProxyExternalIPFromPod,
	{client: "host", destinationKind: spec.FeatureExternalIPs}: spec.ProxyExternalIPFromNode,
}

var unservedPathOmission = Omission{Reason: "the implementation does not serve external IPs to clients inside the cluster", TestedBy: ByOutside}

// optionalPath returns the path of case c, and whether c may be skipped if the implementation does not serve that path.
func (n *Network) optionalPath(c *Case) (trafficPath, bool) {
	p := n.pathOf(c)
	p.isNonFirstPort = false
	if c.ToExternalIP {
		p.destinationKind = spec.FeatureExternalIPs
	}
	id, optional := optionalPaths[trafficPath{client: p.client, destinationKind: p.destinationKind}]
	// An external IP that is a node's own address is never optional: traffic to it arrives at that node, so the MUST requirement applies.
	return p, optional && current != nil && id != c.Decides && !slices.Contains(current.requirementsUnderTest(), id) && !n.isNodeAddress(c.To.Addr())
}

func (n *Network) isOnUnservedPath(c *Case) bool {
	p, optional := n.optionalPath(c)
	if optional {
		_, optional = setup.unserved.Load(p)
	}
	return optional
}

// failedOnUnservedPath reports whether a case failed because its path is optional and the implementation does not serve it. The caller
// then restarts the assertion, which skips that path. A path that has already worked in this check is never marked as unserved.
func (n *Network) failedOnUnservedPath(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) bool {
	ginkgo.GinkgoHelper()
	var failed []Case
	for i := range outcomes {
		if p, optional := n.optionalPath(&cases[i]); optional {
			switch met, answered := cases[i].Want.Met(outcomes[i]), slices.ContainsFunc(outcomes[i], isAnsweredByPod); {
			case met && answered:
				n.triedOptionalPaths.Store(p, true)
			case !met && !answered:
				failed = append(failed, cases[i])
			}
		}
	}
	for _, c := range failed {
		p, _ := n.optionalPath(&c)
		if _, tried := n.triedOptionalPaths.LoadOrStore(p, true); !tried {
			n.tryOptionalPaths(ctx, p)
		}
	}
	return slices.ContainsFunc(failed, func(c Case) bool { return n.isOnUnservedPath(&c) })
}

// tryOptionalPaths tests the failed path with a plain Service, along with the other optional paths that are still untried. Client and
// backend share a node, and the client must reach the cluster IP, so that no other bug is mistaken for an unserved path.
func (n *Network) tryOptionalPaths(ctx context.Context, failed trafficPath) {
	ginkgo.GinkgoHelper()
	defer n.journal.aside()()
	// Generated checks may be using every external address, so share an address, on a port that those checks never use.
	addresses := slices.Clone(n.plane.ExternalAddresses())
	slices.Reverse(addresses)
	to := netip.AddrPortFrom(AddressOf(addresses, n.PrimaryFamily()), plainPort-2)
	svc := Service(n.Name("plain"))
	svc.Spec.Selector, svc.Spec.Ports = nil, nil
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP} {
		if protocol == failed.protocol || protocol == corev1.ProtocolTCP || protocol == corev1.ProtocolUDP && isClaimed(spec.FeatureUDP) {
			svc.Spec.Ports = append(svc.Spec.Ports, Port(strings.ToLower(string(protocol)), protocol, int32(to.Port()), BackendPort))
		}
	}
	pod := candidate.Pod{PodName: candidate.PodName{Name: n.Name("plain")}, Node: n.Node(0), AnyName: true}
	for _, port := range svc.Spec.Ports {
		pod.Ports = append(pod.Ports, candidate.PodPort{Name: port.Name, Protocol: port.Protocol, Number: BackendPort})
	}
	pod = n.Start(ctx, pod)
	svc.Spec.ExternalIPs = []string{to.Addr().String()}
	svc = n.createAsIs(ctx, svc)
	n.CreateSlice(ctx, n.Slice(svc, pod))

	var controls, trials []Case
	for _, from := range []candidate.Client{n.ClientPod(ctx, pod.Node), Host(pod.Node)} {
		for _, port := range svc.Spec.Ports {
			c := Case{Aside: true, From: from, To: to, ToExternalIP: true, Protocol: port.Protocol, Want: AnsweredBy(pod)}
			p, _ := n.optionalPath(&c)
			if _, tried := n.triedOptionalPaths.LoadOrStore(p, true); (p == failed || !tried) && n.unclaimedPrerequisite(&c) == "" {
				trials = append(trials, c)
				c.To, c.ToExternalIP = ServiceAddress(svc, port.Port), false
				controls = append(controls, c)
			}
		}
	}
	const what = "a plain Service is created"
	bound := Bounded(n.Patiently(ConvergenceBound))
	reached, _, _ := n.await(ctx, what, bound, controls)
	seen, _, _ := n.await(ctx, what, bound/4, trials)
	for i := range trials {
		if p, _ := n.optionalPath(&trials[i]); controls[i].Want.Met(reached[i]) && !slices.ContainsFunc(seen[i], isAnsweredByPod) {
			setup.unserved.Store(p, true)
			Record("optional path", "a %s does not reach the external IP of a plain Service over %s", p.client, p.protocol)
		}
	}
	n.doWithRetries(ctx, http.MethodDelete, n.Path(svc.Name), "", nil)
}
