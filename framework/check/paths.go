package check

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file decides which cases of an assertion can run. A case that cannot run is skipped and recorded, and the remaining cases still run.

// Essential marks the cases that actually test the requirement, as opposed to cases that only provide context. If none of the
// marked cases can run, the requirement is not tested. If an assertion has no marked cases, it is enough that any case runs.
func Essential(cases ...Case) []Case {
	cases = slices.Clone(cases)
	for i := range cases {
		cases[i].Essential = true
	}
	return cases
}

// About marks cases that test requirement id instead of the check's main one. If one fails, only id is violated, and the check continues.
// The cases are skipped if id does not apply. Their passing counts only if the check declares id, usually as a side requirement with the Aside option.
func About(id spec.ID, cases ...Case) []Case {
	cases = slices.Clone(cases)
	for i := range cases {
		cases[i].Decides = id
	}
	return cases
}

// caseSelection divides the cases of an assertion into those that can run and those that are left out.
type caseSelection struct {
	cases           []Case
	originalIndexes []int // the index of each case in the original list
	omitted         []omittedCase
}

// omittedCase is a case that cannot run. If the fields unclaimed and missing are both empty, its network path is known to be broken.
type omittedCase struct {
	*Case
	unclaimed string           // the feature or declaration that the case needs and the implementation lacks
	missing   *result.Omission // what the test environment lacks for this case
}

func (n *Network) selectCases(cases []Case) (s caseSelection) {
	for i := range cases {
		c, left := cases[i], omittedCase{Case: &cases[i]}
		if c.Decides != "" && !n.CanTest(c.Decides) {
			continue
		}
		left.unclaimed = n.unclaimedPrerequisite(&c)
		if left.unclaimed == "" {
			c.From, left.missing = n.clientFor(c.From, c.To)
			if why := n.unservedPathOmission(&c); why != nil {
				left.missing = why
			} else if slices.Contains(n.featuresOfCase(&c), spec.FeatureLoadBalancer) && Restricted(environment.OverwrittenStatus) {
				left.missing = new(state.OmissionForRestriction(environment.OverwrittenStatus))
			}
		}
		if left.unclaimed == "" && left.missing == nil && !n.isPathBroken(&c) {
			s.cases, s.originalIndexes = append(s.cases, c), append(s.originalIndexes, i)
		} else {
			s.omitted = append(s.omitted, left)
		}
	}
	return s
}

// clientFor returns the client that stands in for the given one in this environment, or an Omission if there is none. The host
// network of another node can stand in for a missing external client, but only for a node port with externalTrafficPolicy Cluster.
// Local cannot be tested that way, because a proxy may treat traffic from nodes as if the policy were Cluster.
func (n *Network) clientFor(from candidate.Client, to netip.AddrPort) (candidate.Client, *result.Omission) {
	if from.Node != "" && Restricted(environment.NoHostNetwork) {
		return from, new(state.OmissionForRestriction(environment.NoHostNetwork))
	}
	if from.Gateway == "" || n.description.Has(spec.RoutedClient) {
		return from, nil
	}
	node, missing := n.topology.SharedNodeWithAddress(to.Addr()), harness.NoExternalClientOmission
	if n.description.Has(spec.ExternalClient) {
		switch {
		case node == "":
			missing = harness.NoRoutedClientOmission
		case from.Address != 0:
			missing = harness.OneSourceAddressOmission
		default:
			return from, nil
		}
	}
	state.RecordOmission(missing)
	n.mu.Lock()
	clusterPolicy := n.hasClusterPolicy[int32(to.Port())]
	n.mu.Unlock()
	if node != "" && from.Address == 0 && clusterPolicy && n.description.Has(spec.TwoNodes) && !Restricted(environment.NoHostNetwork) {
		return Host(n.otherNode(Host(node))), nil
	}
	return from, &missing
}

// needTwoNodesIfLocal skips the check if svc has a Local traffic policy and there is only one node, where every endpoint is local.
func (n *Network) needTwoNodesIfLocal(svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	local := svc.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal ||
		svc.Spec.InternalTrafficPolicy != nil && *svc.Spec.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal
	if local && !n.description.Has(spec.TwoNodes) {
		LeaveUnjudged(harness.NoSecondNodeOmission.TestedBy, "%s", harness.NoSecondNodeOmission.Reason)
	}
}

// noteTrafficPolicy remembers which node ports of a Service have externalTrafficPolicy Cluster. The caller holds n.mu.
func (n *Network) noteTrafficPolicy(svc *corev1.Service) {
	for _, p := range svc.Spec.Ports {
		n.hasClusterPolicy[p.NodePort] = svc.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal
	}
	n.hasClusterPolicy[svc.Spec.HealthCheckNodePort] = true // a health check node port responds to every client, as under the Cluster policy
}

// WithinClaims returns the cases that can run, given the implementation's claim and declarations and the environment. If no
// essential case remains, the requirement is reported as not applicable or not tested.
func (n *Network) WithinClaims(cases ...Case) []Case {
	ginkgo.GinkgoHelper()
	s := n.selectCases(cases)
	n.recordLeftOut(&s)
	return s.cases
}

// recordLeftOut records the cases that an assertion skips. If no essential case remains, the requirements under test are not tested or not applicable.
func (n *Network) recordLeftOut(s *caseSelection) {
	ginkgo.GinkgoHelper()
	if len(s.omitted) == 0 {
		return
	}
	if unclaimed, count := summarizeUnclaimed(s.omitted); count > 0 {
		Record("skipped", "%d of %d cases, because they require %s", count, len(s.cases)+len(s.omitted), strings.Join(unclaimed, ", "))
	}
	if why := unservedPathOmissions[spec.FeatureExternalIPs]; slices.ContainsFunc(s.omitted, func(l omittedCase) bool { return l.missing == why }) {
		Record("skipped", "some cases, because %s", why.Reason)
	}
	for _, essential := range n.essentialCaseGroups(s) {
		lost := slices.DeleteFunc(slices.Clone(s.omitted), func(l omittedCase) bool { return !essential(l.Case) })
		if len(lost) == 0 || slices.ContainsFunc(s.cases, func(c Case) bool { return essential(&c) }) {
			continue
		}
		unclaimed, count := summarizeUnclaimed(lost)
		missing := slices.IndexFunc(lost, func(l omittedCase) bool { return l.missing != nil })
		switch {
		case count == len(lost):
			state.Skip(verdict.UsesUnclaimed, state.UnclaimedReason(unclaimed...))
		case slices.ContainsFunc(lost, func(l omittedCase) bool { return l.missing == nil && l.unclaimed == "" }):
			state.MarkUntested(&result.Omission{Reason: "its cases need a path that does not work for a plain Service either"})
		default:
			state.MarkUntested(lost[missing].missing)
		}
		return
	}
}

// essentialCaseGroups returns one predicate for each group of cases in which at least one case must run. The groups are: all cases, the
// cases marked Essential, the cases that test the current requirements, and the cases that use the feature of each such requirement.
func (n *Network) essentialCaseGroups(s *caseSelection) []func(*Case) bool {
	groups := []func(*Case) bool{
		func(*Case) bool { return true },
		func(c *Case) bool { return c.Essential },
		func(c *Case) bool { return !c.Aside && c.Decides == "" },
	}
	if !slices.ContainsFunc(s.omitted, func(l omittedCase) bool { return l.Decides == "" }) {
		return nil // every skipped case tests another requirement (see About), and only that requirement stays unproven
	}
	for _, id := range state.UnderTest() {
		if feature := spec.Default().Get(id).Feature; isPathFeature(feature) {
			groups = append(groups, func(c *Case) bool { return slices.Contains(n.featuresOfCase(c), feature) })
		}
	}
	return groups
}

func summarizeUnclaimed(left []omittedCase) (names []string, count int) {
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

// withAvailableClients returns the probes with each client replaced as clientFor says. Unlike a case, a probe that a check
// sends directly cannot be skipped, so the check ends as not tested if a probe has no client.
func (n *Network) withAvailableClients(probes []candidate.Probe) []candidate.Probe {
	ginkgo.GinkgoHelper()
	if n.description.Has(spec.RoutedClient) {
		return probes
	}
	probes = slices.Clone(probes)
	for i := range probes {
		var missing *result.Omission
		probes[i].From, missing = n.clientFor(probes[i].From, probes[i].To)
		if missing != nil {
			state.EndForOmission(*missing)
		}
	}
	return probes
}

// SourceIP returns the client's source IP before any NAT. It connects to the given pod on BackendPort and reads the client's
// local socket address, because the pod network may masquerade even traffic to a pod IP. The pod may be on any node.
func (n *Network) SourceIP(ctx context.Context, client candidate.Client, pod candidate.Pod, family corev1.IPFamily) (source netip.Addr) {
	ginkgo.GinkgoHelper()
	defer func() { n.log.Add(history.Source{Client: client, Address: source}) }()
	n.withAvailableClients([]candidate.Probe{{From: client, To: netip.AddrPortFrom(AddressOf(n.plane.Nodes()[0].Addresses, family), 0)}})
	if known := AddressOf(n.description.ExternalClientIPs, family); known.IsValid() && client.Gateway != "" {
		return known
	}
	if n.controls.StopsAtGateway(ctx, client, pod, family) {
		pod = n.controls.Pod(ctx, client, corev1.ProtocolTCP, true, true)
	}
	to := netip.AddrPortFrom(AddressOf(pod.Addresses, family), BackendPort)
	o := n.send(ctx, candidate.Probe{From: client, To: to, Protocol: corev1.ProtocolTCP, Timeout: LossTimeout})[0][0]
	if o.Result != candidate.Answered {
		Abort("the client (%s) cannot reach pod %s at %s: %s", client, pod.Name, to, o.Result)
	}
	switch node := n.topology.NodeOf(client); {
	case o.Local.IsValid():
		return o.Local
	case node != "" && node != pod.Node: // an older test client reports no local address; ask a pod on its node, which sees no tunnel NAT
		return n.SourceIP(ctx, client, controlNetwork{n}.StartPod(ctx, node, true), family)
	}
	return o.Source.Addr().Unmap()
}
