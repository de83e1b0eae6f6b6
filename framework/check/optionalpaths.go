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

// No document promises that a node intercepts what its own pods and processes send to an external IP. An implementation
// that does not, even for a plain Service, fails the SHOULD of that path, and all other assertions leave the path out. One
// that does is held to every requirement on it, because the documents say how a node routes the traffic that it accepts.

// optionalPaths has the SHOULD of each such path, whatever its protocol.
var optionalPaths = map[path]spec.ID{
	{client: "pod", feature: spec.FeatureExternalIPs}:  spec.ProxyExternalIPFromPod,
	{client: "host", feature: spec.FeatureExternalIPs}: spec.ProxyExternalIPFromNode,
}

var unservedPath = Omission{Reason: "the implementation does not serve external IPs to clients inside the cluster", TestedBy: ByOutside}

// optionalPath returns the path of a case, and whether the case may be left out if that is not served.
func (n *Network) optionalPath(c *Case) (path, bool) {
	p := n.pathOf(c)
	p.laterPort = false
	if c.ToExternalIP {
		p.feature = spec.FeatureExternalIPs
	}
	id, optional := optionalPaths[path{client: p.client, feature: p.feature}]
	// Traffic for a node's own address arrives at that node, which is all that the MUST asks for.
	return p, optional && current != nil && id != c.Decides && !slices.Contains(current.subject(), id) && !n.isNode(c.To.Addr())
}

func (n *Network) isUnserved(c *Case) bool {
	p, optional := n.optionalPath(c)
	if optional {
		_, optional = setup.unserved.Load(p)
	}
	return optional
}

// foundUnserved reports whether a case has failed because its path is optional and not served. The assertion then has
// to start over, which leaves that path out. A path that has worked in this check is never excused.
func (n *Network) foundUnserved(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) bool {
	ginkgo.GinkgoHelper()
	var failed []Case
	for i := range outcomes {
		if p, optional := n.optionalPath(&cases[i]); optional {
			switch met, answered := cases[i].Want.Met(outcomes[i]), slices.ContainsFunc(outcomes[i], answeredByPod); {
			case met && answered:
				n.triedPaths.Store(p, true)
			case !met && !answered:
				failed = append(failed, cases[i])
			}
		}
	}
	for _, c := range failed {
		p, _ := n.optionalPath(&c)
		if _, tried := n.triedPaths.LoadOrStore(p, true); !tried {
			n.tryOptionalPaths(ctx, p)
		}
	}
	return slices.ContainsFunc(failed, func(c Case) bool { return n.isUnserved(&c) })
}

// tryOptionalPaths tests the failed path with a plain Service, along with the other optional paths that are still untried. Client and
// backend share a node, and the client must reach the cluster IP, so that no other bug is mistaken for an unserved path.
func (n *Network) tryOptionalPaths(ctx context.Context, failed path) {
	ginkgo.GinkgoHelper()
	defer n.journal.aside()()
	// Generated checks use all external addresses, but not this port.
	addresses := slices.Clone(n.plane.ExternalAddresses())
	slices.Reverse(addresses)
	to := netip.AddrPortFrom(AddressOf(addresses, n.PrimaryFamily()), plainPort-2)
	svc := Service(n.Name("plain"))
	svc.Spec.Selector, svc.Spec.Ports = nil, nil
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP} {
		if protocol == failed.protocol || protocol == corev1.ProtocolTCP || protocol == corev1.ProtocolUDP && claimed(spec.FeatureUDP) {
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
			if _, tried := n.triedPaths.LoadOrStore(p, true); (p == failed || !tried) && n.beyondClaims(&c) == "" {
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
		if p, _ := n.optionalPath(&trials[i]); controls[i].Want.Met(reached[i]) && !slices.ContainsFunc(seen[i], answeredByPod) {
			setup.unserved.Store(p, true)
			Record("optional path", "a %s does not reach the external IP of a plain Service over %s", p.client, p.protocol)
		}
	}
	n.doWithRetries(ctx, http.MethodDelete, n.Path(svc.Name), "", nil)
}
