package check

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file decides which cases of an assertion can run. One that cannot is left out and recorded, and the rest go on.

// The paths that an environment can lack.
var (
	noExternalClient = Omission{Path: "external clients", Reason: "this machine cannot reach the node ports of the cluster", TestedBy: byCapability[spec.ExternalClient]}
	noRoutedClient   = Omission{
		Path:   "external clients to external IPs, load balancer IPs that a check sets, cluster IPs and pod IPs",
		Reason: "no external client has routes through the nodes", TestedBy: ByOutside,
	}
	oneSourceAddress = Omission{Path: "external clients with several source IPs", Reason: "the external client has one address", TestedBy: ByOutside}
	noThirdNode      = Omission{Path: "a third node", Reason: "fewer than three nodes can run test pods", TestedBy: byCapability[spec.ThreeNodes]}
	noSecondNode     = Omission{Path: "traffic between nodes", Reason: "only one node can run test pods", TestedBy: byCapability[spec.TwoNodes]}
)

var omissionOf = map[spec.Capability]Omission{
	spec.TwoNodes: noSecondNode, spec.ThreeNodes: noThirdNode, spec.ExternalClient: noExternalClient, spec.RoutedClient: noRoutedClient,
}

// Omissions returns the paths that the traffic checks leave out on a candidate.
func Omissions(what *candidate.Description) (all []Omission) {
	switch {
	case !what.Has(spec.DataPlane):
		return nil
	case !what.Has(spec.ExternalClient):
		all = append(all, noExternalClient)
	case !what.Has(spec.RoutedClient):
		all = append(all, noRoutedClient, oneSourceAddress)
	}
	switch {
	case !what.Has(spec.TwoNodes):
		all = append(all, noSecondNode)
	case !what.Has(spec.ThreeNodes):
		all = append(all, noThirdNode)
	}
	return all
}

// Essential marks the cases that an assertion is about, as opposed to those that only show its context. If none of them
// can run, the requirement is not tested. In an assertion without such marks, any case will do.
func Essential(cases ...Case) []Case {
	cases = slices.Clone(cases)
	for i := range cases {
		cases[i].Essential = true
	}
	return cases
}

// About marks cases that decide another requirement. If one fails, it counts against that requirement alone, and the
// check goes on. They are left out if it does not apply, and their passing counts only if the check declares it with Aside.
func About(id spec.ID, cases ...Case) []Case {
	cases = slices.Clone(cases)
	for i := range cases {
		cases[i].Decides = id
	}
	return cases
}

// selection divides the cases of an assertion into those that can run and those that are left out.
type selection struct {
	cases  []Case
	places []int // the index of each case in the original list
	left   []leftOut
}

// leftOut is a case that cannot run. Unless one of the reasons is set, its path is known to be broken.
type leftOut struct {
	*Case
	unclaimed string // the feature or declaration that rules it out
	missing   *Omission
}

func (n *Network) selectCases(cases []Case) (s selection) {
	for i := range cases {
		c, left := cases[i], leftOut{Case: &cases[i]}
		if c.Decides != "" && !n.CanTest(c.Decides) {
			continue
		}
		left.unclaimed = n.beyondClaims(&c)
		if left.unclaimed == "" {
			c.From, left.missing = n.clientFor(c.From, c.To)
			if n.isUnserved(&c) {
				left.missing = &unservedPath
			} else if slices.Contains(n.featuresOf(&c), spec.FeatureLoadBalancer) && Restricted(candidate.OverwrittenStatus) {
				left.missing = new(restricted(candidate.OverwrittenStatus))
			}
		}
		if left.unclaimed == "" && left.missing == nil && !n.isBroken(&c) {
			s.cases, s.places = append(s.cases, c), append(s.places, i)
		} else {
			s.left = append(s.left, left)
		}
	}
	return s
}

// clientFor returns the client that sends to a destination in this environment, or what is missing. Without an external
// client, the host network of another node can stand in for it. That is sound only for a node port with
// externalTrafficPolicy Cluster, because a proxy may serve its own node by that policy whatever the Service says.
func (n *Network) clientFor(from candidate.Client, to netip.AddrPort) (candidate.Client, *Omission) {
	if from.Node != "" && Restricted(candidate.NoHostNetwork) {
		return from, new(restricted(candidate.NoHostNetwork))
	}
	if from.Gateway == "" || n.what.Has(spec.RoutedClient) {
		return from, nil
	}
	node, missing := n.nodeWith(to.Addr()), noExternalClient
	if n.what.Has(spec.ExternalClient) {
		switch {
		case node == "":
			missing = noRoutedClient
		case from.Address != 0:
			missing = oneSourceAddress
		default:
			return from, nil
		}
	}
	omit(missing)
	n.mu.Lock()
	anyPolicy := n.clusterPolicy[int32(to.Port())]
	n.mu.Unlock()
	if node != "" && from.Address == 0 && anyPolicy && n.what.Has(spec.TwoNodes) && !Restricted(candidate.NoHostNetwork) {
		return Host(n.otherNode(Host(node))), nil
	}
	return from, &missing
}

// needNodesFor ends the check if a Service has a Local traffic policy on a single node, where every endpoint is local.
func (n *Network) needNodesFor(svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	local := svc.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal ||
		svc.Spec.InternalTrafficPolicy != nil && *svc.Spec.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal
	if local && !n.what.Has(spec.TwoNodes) {
		LeaveUnjudged(noSecondNode.TestedBy, "%s", noSecondNode.Reason)
	}
}

// notePolicy remembers which node ports of a Service have externalTrafficPolicy Cluster. The caller holds n.mu.
func (n *Network) notePolicy(svc *corev1.Service) {
	if n.clusterPolicy == nil {
		n.clusterPolicy = map[int32]bool{}
	}
	for _, p := range svc.Spec.Ports {
		n.clusterPolicy[p.NodePort] = svc.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal
	}
	n.clusterPolicy[svc.Spec.HealthCheckNodePort] = true // a health check node port answers all clients alike
}

func (n *Network) nodeWith(a netip.Addr) string {
	for _, node := range n.plane.Nodes() {
		if slices.Contains(node.Addresses, a) {
			return node.Name
		}
	}
	return ""
}

// isDirect reports whether a client is an external one that can send only to nodes and load balancers.
func (n *Network) isDirect(from candidate.Client) bool {
	return (from.Gateway != "" || from.Balanced) && !n.what.Has(spec.RoutedClient)
}

// WithinClaims returns the cases that the claims, the declarations and the environment allow. If that leaves none that
// is essential, the requirement is not applicable or not tested.
func (n *Network) WithinClaims(cases ...Case) []Case {
	ginkgo.GinkgoHelper()
	s := n.selectCases(cases)
	n.recordLeftOut(&s)
	return s.cases
}

// recordLeftOut records the cases that an assertion leaves out. If essential cases are among them, its requirements are not tested.
func (n *Network) recordLeftOut(s *selection) {
	ginkgo.GinkgoHelper()
	if len(s.left) == 0 {
		return
	}
	if unclaimed, count := unclaimedIn(s.left); count > 0 {
		Record("skipped", "%d of %d cases, because they require %s", count, len(s.cases)+len(s.left), listed(unclaimed, len(unclaimed)))
	}
	if slices.ContainsFunc(s.left, func(l leftOut) bool { return l.missing == &unservedPath }) {
		Record("skipped", "some cases, because %s", unservedPath.Reason)
	}
	for _, essential := range n.essentials(s) {
		lost := slices.DeleteFunc(slices.Clone(s.left), func(l leftOut) bool { return !essential(l.Case) })
		if len(lost) == 0 || slices.ContainsFunc(s.cases, func(c Case) bool { return essential(&c) }) {
			continue
		}
		unclaimed, count := unclaimedIn(lost)
		missing := slices.IndexFunc(lost, func(l leftOut) bool { return l.missing != nil })
		switch {
		case count == len(lost):
			skip(verdict.UsesUnclaimed, notClaimed(unclaimed...))
		case slices.ContainsFunc(lost, func(l leftOut) bool { return l.missing == nil && l.unclaimed == "" }):
			recordGap(&Omission{Reason: "its cases need a path that does not work for a plain Service either"})
		default:
			recordGap(lost[missing].missing)
		}
		return
	}
}

// essentials returns predicates for groups of cases. At least one case of each group must run: of all cases, of those
// marked Essential, of those about the current requirements, and of those that use a requirement's feature.
func (n *Network) essentials(s *selection) []func(*Case) bool {
	groups := []func(*Case) bool{
		func(*Case) bool { return true },
		func(c *Case) bool { return c.Essential },
		func(c *Case) bool { return !c.Aside && c.Decides == "" },
	}
	if current == nil {
		return groups
	}
	if !slices.ContainsFunc(s.left, func(l leftOut) bool { return l.Decides == "" }) {
		return nil // only cases about other requirements are left out, which are then not credited
	}
	for _, id := range current.subject() {
		if feature := spec.Default().Get(id).Feature; isPathFeature(feature) {
			groups = append(groups, func(c *Case) bool { return slices.Contains(n.featuresOf(c), feature) })
		}
	}
	return groups
}

func unclaimedIn(left []leftOut) (names []string, count int) {
	for _, l := range left {
		if l.unclaimed == "" {
			continue
		}
		count++
		if !slices.Contains(names, l.unclaimed) {
			names = append(names, l.unclaimed)
		}
	}
	return names, count
}

// sendable returns the probes with the clients that this environment has. A check cannot do without a probe that it
// sends itself, so it ends as not tested if a probe has no client.
func (n *Network) sendable(probes []candidate.Probe) []candidate.Probe {
	ginkgo.GinkgoHelper()
	if n.what.Has(spec.RoutedClient) {
		return probes
	}
	probes = slices.Clone(probes)
	for i := range probes {
		var missing *Omission
		probes[i].From, missing = n.clientFor(probes[i].From, probes[i].To)
		if missing != nil {
			missing.endCheck()
		}
	}
	return probes
}

// SourceIP returns the address that a client is seen from if nothing translates it. That is the address of its own socket,
// because the pod network may masquerade even traffic to a pod IP. The pod, on any node, must answer on BackendPort.
func (n *Network) SourceIP(ctx context.Context, client candidate.Client, pod candidate.Pod, family corev1.IPFamily) netip.Addr {
	ginkgo.GinkgoHelper()
	n.sendable([]candidate.Probe{{From: client, To: netip.AddrPortFrom(AddressOf(n.plane.Nodes()[0].Addresses, family), 0)}})
	if known := AddressOf(n.what.ExternalClientIPs, family); known.IsValid() && client.Gateway != "" {
		return known
	}
	to := netip.AddrPortFrom(AddressOf(pod.Addresses, family), BackendPort)
	o := n.send(ctx, candidate.Probe{From: client, To: to, Protocol: corev1.ProtocolTCP, Timeout: LossTimeout})[0][0]
	if o.Result != candidate.Answered {
		Abort("the client (%s) cannot reach pod %s at %s: %s", client, pod.Name, to, o.Result)
	}
	switch node := n.nodeOf(client); {
	case o.Local.IsValid():
		return o.Local
	case node != "" && node != pod.Node: // an older client does not report it; at least avoid a tunnel
		return n.SourceIP(ctx, client, n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("control")}, Node: node, AnyName: true}), family)
	}
	return o.Source.Addr().Unmap()
}

// controlDirect proves that each direct client still reaches the node ports: an unused one refuses the connection.
func (n *Network) controlDirect(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	var done []netip.Addr
	for _, c := range cases {
		from, to := c.From, c.To.Addr()
		if from.Balanced {
			from, to = Outside(n.Node(0)), AddressOf(n.plane.Nodes()[0].Addresses, familyOf(to))
		}
		if slices.Contains(done, to) {
			continue
		}
		if !n.what.Has(spec.ExternalClient) {
			LeaveUnjudged(noExternalClient.TestedBy, "%s, so a missing response proves nothing", noExternalClient.Reason)
		}
		done = append(done, to)
		_, last := n.NodePorts()
		outcomes := slices.Concat(n.send(ctx, candidate.NodePortControls(from, to, last, 10*candidate.DefaultProbeTimeout)...)...)
		if !slices.ContainsFunc(outcomes, refused) {
			Abort("positive control: the external client cannot reach unused node ports of %s: %s", to, describe(outcomes))
		}
	}
}

func familyOf(a netip.Addr) corev1.IPFamily {
	if a.Is6() {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}

// Nodes returns at least three shared nodes. If the cluster has fewer, the last one is repeated, so a check that needs
// distinct nodes must declare Needs(spec.TwoNodes) or Needs(spec.ThreeNodes).
func (n *Network) Nodes() []candidate.Node {
	nodes := n.plane.Nodes()
	switch {
	case !n.what.Has(spec.TwoNodes):
		omit(noSecondNode)
		return []candidate.Node{nodes[0], nodes[0], nodes[0]}
	case !n.what.Has(spec.ThreeNodes):
		omit(noThirdNode)
		return []candidate.Node{nodes[0], nodes[1], nodes[1]}
	}
	return nodes
}

// DistinctNodes is Nodes without repeats.
func (n *Network) DistinctNodes() []candidate.Node {
	return slices.CompactFunc(slices.Clone(n.Nodes()), func(a, b candidate.Node) bool { return a.Name == b.Name })
}

// Node is the name of a shared node, see Nodes.
func (n *Network) Node(i int) string {
	if i == 0 || i == 1 && n.what.Has(spec.TwoNodes) {
		return n.plane.Nodes()[i].Name
	}
	return n.Nodes()[i].Name
}
