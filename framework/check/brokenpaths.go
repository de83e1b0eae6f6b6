package check

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// A case can fail because the behavior under test is wrong, or because its network path does not work at all, such as from the
// host network to external IPs. To tell which, the same path is tried with a plain Service. If that fails too, the failure
// counts against the requirement that promises the path, and the check continues without the cases on that path.

// trafficPath is a route that traffic can take: a kind of client, a kind of destination and a protocol.
type trafficPath struct {
	client          string // "pod", "host" or "external"
	destinationKind string // NodePort, ExternalIPs or LoadBalancer; empty for a cluster IP
	protocol        corev1.Protocol
	isNonFirstPort  bool
}

func (n *Network) pathOf(c *Case) trafficPath {
	p := trafficPath{client: "pod", protocol: c.probe().Protocol}
	if c.From.Node != "" {
		p.client = "host"
	} else if c.From.Pod.Name == "" {
		p.client = "external"
	}
	if features := n.featuresOfCase(&Case{To: c.To, Path: c.Path}); len(features) > 0 {
		p.destinationKind = features[0]
		_, p.isNonFirstPort = n.nonFirstPorts.Load(servicePort{int32(c.To.Port()), p.protocol})
	}
	return p
}

// servicePort is a port or node port of a Service.
type servicePort struct {
	number   int32
	protocol corev1.Protocol
}

func (n *Network) noteNonFirstPorts(svc *corev1.Service) {
	for _, p := range svc.Spec.Ports[min(1, len(svc.Spec.Ports)):] {
		n.nonFirstPorts.Store(servicePort{p.Port, p.Protocol}, true)
		n.nonFirstPorts.Store(servicePort{p.NodePort, p.Protocol}, true)
	}
}

// requirement returns the requirement that promises that the path works.
func (p trafficPath) requirement() spec.ID {
	if id := p.optionalRequirement(); id != "" {
		return id
	}
	switch {
	case p.destinationKind == spec.FeatureNodePort:
		return spec.ProxyNodePortReachable
	case p.destinationKind == spec.FeatureExternalIPs:
		return spec.ProxyExternalIPReachable
	case p.destinationKind == spec.FeatureLoadBalancer && p.client == "external":
		return spec.ProxyLoadBalancerReachable
	case p.destinationKind == spec.FeatureLoadBalancer:
		return spec.ProxyLoadBalancerFromCluster
	}
	return spec.ProxyUDPForwarded
}

func (n *Network) notePathWorks(c *Case, works bool) {
	p := n.pathOf(c)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pathWorks[p] = works
}

func (n *Network) pathStatus(c *Case) (works, known bool) {
	p := n.pathOf(c)
	n.mu.Lock()
	defer n.mu.Unlock()
	works, known = n.pathWorks[p]
	return works, known
}

func (n *Network) isPathBroken(c *Case) bool {
	works, known := n.pathStatus(c)
	return known && !works && !n.topology.IsPodAddress(c.To)
}

func isAnsweredByPod(o candidate.Outcome) bool {
	return o.Result == candidate.Answered && o.Pod.Name != ""
}

// pathWorksPartly reports whether a request to a node port, external IP or load balancer IP got no response, although other
// requests on the same path were answered. This happens when the path reaches the endpoints of only some nodes.
func (n *Network) pathWorksPartly(c *Case, outcomes []candidate.Outcome) bool {
	p := n.pathOf(c)
	works, _ := n.pathStatus(c)
	return p.destinationKind != "" && len(n.plane.Nodes()) > 1 && !c.Want.Silent && len(outcomes) > 0 &&
		!allOutcomesMatch(outcomes, isAnsweredByPod) && (works || slices.ContainsFunc(outcomes, isAnsweredByPod))
}

// mayBeBrokenPath reports whether a broken path could explain the failure of a case: the path uses UDP or a destination other than a
// cluster IP, and this check has not yet seen the path work, or has seen only some requests on it answered.
func (n *Network) mayBeBrokenPath(c *Case, outcomes []candidate.Outcome) bool {
	p := n.pathOf(c)
	_, known := n.pathStatus(c)
	if c.From.Balanced || n.topology.IsPodAddress(c.To) {
		return false
	}
	if known || (c.Want.Silent || !p.isNonFirstPort) && slices.ContainsFunc(outcomes, isAnsweredByPod) {
		return n.pathWorksPartly(c, outcomes)
	}
	if id, optional := optionalPaths[trafficPath{client: p.client, destinationKind: p.destinationKind}]; optional && id == c.Decides {
		return p.protocol == corev1.ProtocolUDP // the case tests this path itself, so only broken UDP is another explanation
	}
	return p.destinationKind != "" || p.protocol == corev1.ProtocolUDP
}

// caseForPlainService adapts c for retrying its path with a plain Service. The result uses the primary IP family, uses TCP instead of
// SCTP, and avoids the nodes whose proxy the check controls. If a client pod must be replaced, the parameter pod is used.
func (n *Network) caseForPlainService(c Case, pod candidate.Client) Case {
	if c.Protocol == corev1.ProtocolSCTP {
		c.Protocol = corev1.ProtocolTCP
	}
	onNode := n.topology.IsNodePort(c.To, c.Path)
	if n.ownNodes == 0 && topology.FamilyOf(c.To.Addr()) == n.PrimaryFamily() && (!onNode || n.topology.SharedNodeWithAddress(c.To.Addr()) != "") {
		return c
	}
	c.From = map[string]candidate.Client{"pod": pod, "host": Host(n.Node(0)), "external": Outside(n.Node(0))}[n.pathOf(&c).client]
	if onNode {
		c.To = netip.AddrPortFrom(AddressOf(n.plane.Nodes()[0].Addresses, n.PrimaryFamily()), c.To.Port())
	}
	return c
}

// diagnosePaths retries the network paths of the failed cases with a plain Service, and records a finding for each path that is
// broken. It returns the indexes of the failed cases that no broken path explains.
func (n *Network) diagnosePaths(ctx context.Context, step string, within time.Duration, cases []Case, outcomes [][]candidate.Outcome, failed []int) []int {
	ginkgo.GinkgoHelper()
	if slices.ContainsFunc(failed, func(i int) bool { return !n.mayBeBrokenPath(&cases[i], outcomes[i]) }) {
		return failed // at least one failure is not due to a broken path, so the check fails anyway
	}
	defer n.log.Aside()()
	backendOn := func(node string) candidate.Pod {
		return n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("plain")}, Node: node, AnyName: true})
	}
	pods := []candidate.Pod{backendOn(n.Node(0))}
	if slices.ContainsFunc(failed, func(i int) bool { return n.pathWorksPartly(&cases[i], outcomes[i]) }) {
		pods = append(pods, backendOn(n.otherNode(Host(n.Node(0)))))
	}
	answered := AnsweredBy(pods...)
	client, services := n.anyClientPod(ctx, n.Node(0)), map[trafficPath]plainService{}
	serviceFor := func(p trafficPath) plainService {
		p.client = ""
		if _, ok := services[p]; !ok {
			services[p] = n.createPlainService(ctx, p, pods)
		}
		return services[p]
	}
	toClusterIP := func(p trafficPath) Case {
		return Case{Aside: true, From: client, To: ServiceAddress(serviceFor(p).Service, plainPort), Protocol: p.protocol, Want: answered}
	}
	base := []Case{toClusterIP(trafficPath{protocol: corev1.ProtocolTCP})}
	var plain []Case
	for _, i := range failed {
		c, p := new(n.caseForPlainService(cases[i], client)), n.pathOf(&cases[i])
		p.protocol = c.probe().Protocol
		if p.protocol == corev1.ProtocolTCP {
			base = append(base, toClusterIP(p))
		}
		plain = append(plain, Case{Aside: true, From: c.From, To: serviceFor(p).matchingDestination(c, p), Protocol: p.protocol, Want: answered})
	}
	if slices.ContainsFunc(plain, func(c Case) bool { return c.Protocol == corev1.ProtocolUDP }) {
		plain = append(plain, toClusterIP(trafficPath{protocol: corev1.ProtocolUDP}))
	}
	const what = "a plain Service is created"
	bound := Bounded(n.Patiently(ConvergenceBound))
	if _, unmet, _ := n.await(ctx, what, bound, base); unmet != nil {
		return failed // the plain Service fails even on its cluster IP, so it proves nothing about the paths
	}
	// A short wait is enough: one node has already programmed the Service, and await extends the wait if other nodes lag.
	seen, unmet, relapses := n.await(ctx, what, bound/4, plain)
	if unmet == nil {
		return failed
	}
	udpBroken := len(unmet) > len(failed) && !unmet[len(failed)].Want.Met(seen[len(failed)])
	blamed := func(i int) spec.ID {
		if p := n.pathOf(&cases[i]); !udpBroken || p.protocol != corev1.ProtocolUDP {
			return p.requirement()
		}
		return spec.ProxyUDPForwarded
	}
	for k, i := range failed {
		id := blamed(i)
		works := slices.ContainsFunc(seen[k], isAnsweredByPod) && (len(pods) == 1 || allOutcomesMatch(seen[k], isAnsweredByPod))
		if works || slices.Contains(state.UnderTest(), id) || !n.CanTest(id) {
			continue
		}
		n.notePathWorks(&cases[i], false)
		uses := n.featuresOfCase(&cases[i])
		if len(pods) > 1 { // report the original case, whose settings may matter
			n.failAndContinue(id, uses, step, within, 0, cases[i:i+1], outcomes[i:i+1])
			continue
		}
		own := withoutOtherFailures(unmet, seen, func(other int) bool { return other == len(failed) || blamed(failed[other]) == id })
		n.failAndContinue(id, uses, what, bound/4, relapses, elementsAt(unmet, own), elementsAt(seen, own))
	}
	// A path that is broken through one node also explains the failed cases that use it through another.
	return slices.DeleteFunc(slices.Clone(failed), func(i int) bool { return n.isPathBroken(&cases[i]) })
}

// plainService is a minimal Service for testing a network path. It has one or two ports and backends, and may have one external or load balancer IP.
type plainService struct {
	*corev1.Service
	externalIP netip.Addr
}

func (n *Network) createPlainService(ctx context.Context, p trafficPath, pods []candidate.Pod) (s plainService) {
	ginkgo.GinkgoHelper()
	svc := Service(n.Name("plain"), WithPorts(Port("plain", p.protocol, plainPort, BackendPort)))
	svc.Spec.Selector = nil
	if p.isNonFirstPort {
		svc.Spec.Ports = slices.Insert(svc.Spec.Ports, 0, Port("first", corev1.ProtocolTCP, plainPort-1, control.ClosedPort)) // no backend listens here
	}
	switch p.destinationKind {
	case spec.FeatureNodePort:
		svc.Spec.Type = corev1.ServiceTypeNodePort
	case spec.FeatureExternalIPs:
		s.externalIP = n.ExternalAddress()
		svc.Spec.ExternalIPs = []string{s.externalIP.String()}
	case spec.FeatureLoadBalancer:
		s.externalIP = n.ExternalAddress()
		svc.Spec.Type, svc.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(NoLoadBalancerClass)
	}
	s.Service = n.create(ctx, svc)
	n.CreateSlice(ctx, n.Slice(s.Service, pods...))
	if p.destinationKind == spec.FeatureLoadBalancer {
		n.ChangeStatus(ctx, svc.Name, fmt.Sprintf(`{"status":{"loadBalancer":{"ingress":[{"ip":%q}]}}}`, s.externalIP))
	}
	return s
}

// NoLoadBalancerClass is a loadBalancerClass that nothing implements, so that a check can write the status itself.
const NoLoadBalancerClass = testobjects.NoLoadBalancerClass

// matchingDestination returns this Service's counterpart of the destination of c: its cluster IP, node port, external IP or load balancer IP.
func (s plainService) matchingDestination(c *Case, p trafficPath) netip.AddrPort {
	switch p.destinationKind {
	case "":
		return ServiceAddress(s.Service, plainPort)
	case spec.FeatureNodePort:
		return netip.AddrPortFrom(c.To.Addr(), uint16(s.Spec.Ports[len(s.Spec.Ports)-1].NodePort))
	}
	return netip.AddrPortFrom(s.externalIP, plainPort)
}
