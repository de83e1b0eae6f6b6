package check

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Kubernetes does not promise that a node intercepts traffic from its own pods and processes to an external IP. Nor does it promise
// that for a load balancer IP, except of kube-proxy, and no load balancer stands behind the addresses that checks assign. So a missing
// answer on these paths never fails a MUST, whether the proxy serves them for no Service or only for some. An answer from the wrong
// endpoint does, because the documentation says how a node routes the traffic that it accepts. So does a traffic policy that
// cuts off a client that was served without it (Case.PathShown).

// optionalPaths maps each path to an external IP that an implementation need not serve to the SHOULD requirement that covers it, for any protocol.
var optionalPaths = map[trafficPath]spec.ID{
	{client: "pod", destinationKind: spec.FeatureExternalIPs}:  spec.ProxyExternalIPFromPod,
	{client: "host", destinationKind: spec.FeatureExternalIPs}: spec.ProxyExternalIPFromNode,
}

// unservedPathOmissions has the reason for leaving out an optional path, by its kind of destination.
var unservedPathOmissions = map[string]*result.Omission{
	spec.FeatureExternalIPs: {Reason: "the implementation does not serve external IPs to clients inside the cluster", TestedBy: result.ByOutside, Code: verdict.NeedsLoadBalancer},
	spec.FeatureLoadBalancer: {
		Path: "clients inside the cluster to load balancer IPs", Reason: "the proxy may send such traffic to the load balancer, and none stands behind the IPs that checks assign",
		TestedBy: "a claim that names the profile kube-proxy", Code: verdict.NeedsLoadBalancer,
	},
}

// optionalPath returns the path of case c, and whether c may be skipped if the implementation does not serve that path.
func (n *Network) optionalPath(c *Case) (trafficPath, bool) {
	p := n.pathOf(c)
	p.isNonFirstPort = false
	if c.ToExternalIP {
		p.destinationKind = spec.FeatureExternalIPs
	} else if c.ToLoadBalancerIP {
		p.destinationKind = spec.FeatureLoadBalancer
	}
	// An address of a node or a pod is never optional, because traffic to it arrives there.
	if c.PathShown || p.client == "external" || n.topology.IsNodeAddress(c.To.Addr()) || n.topology.IsPodAddress(c.To) {
		return p, false
	}
	if p.destinationKind == spec.FeatureLoadBalancer {
		return p, !n.description.Has(spec.KubeProxy) && !ClaimsByName(spec.ProfileProxy)
	}
	id := p.optionalRequirement()
	return p, id != "" && id != c.Decides && !slices.Contains(state.UnderTest(), id)
}

func (p trafficPath) optionalRequirement() spec.ID {
	return optionalPaths[trafficPath{client: p.client, destinationKind: p.destinationKind}]
}

// isNeverServed reports whether the optional path has not worked even for a plain Service, before the checks began or in this check.
// What a check finds stays within it, because its own Services may be the cause.
func (n *Network) isNeverServed(p trafficPath) bool {
	_, never := n.unservedPaths.Load(p)
	probed := contract.OptionalPath{Feature: p.destinationKind, Client: p.client, Protocol: string(p.protocol)}
	return never || slices.Contains(n.description.Unserved, probed.String())
}

// findsUnservedPathEarly tries the optional paths of the unmet cases after a tenth of the time limit, and reports whether one is not served.
// The wait is then abandoned, and repeated without that path.
func (p *casePoller) findsUnservedPathEarly(ctx context.Context, unmet []int) (found bool) {
	ginkgo.GinkgoHelper()
	for _, i := range unmet {
		if path, optional := p.optionalPath(&p.cases[i]); optional && !p.cases[i].Aside && p.elapsed >= p.timeLimit/10 {
			p.tryOptionalPaths(ctx, path)
			found = found || p.unservedPathOmission(&p.cases[i]) != nil
		}
	}
	return found
}

// unservedPathOmission returns why case c is left out if it is on an optional path that has not answered, and otherwise nil.
func (n *Network) unservedPathOmission(c *Case) *result.Omission {
	if hostAccessIsMissing() && n.needsHostAccess(c) && !slices.Contains(state.UnderTest(), spec.ProxyHostAccessDeclared) {
		return &noHostAccessOmission
	}
	p, optional := n.optionalPath(c)
	if !optional {
		return nil
	}
	if _, inThisCheck := n.partlyServedPaths.Load(p); !n.isNeverServed(p) && !inThisCheck {
		return nil
	}
	why := unservedPathOmissions[p.destinationKind]
	if why.Path != "" {
		state.RecordOmission(*why)
	}
	return why
}

// leaveOutUnserved handles the cases of s that got no answer on an optional path. It returns true if nothing else failed; the caller then
// repeats the assertion, which skips that path. Otherwise it removes those cases from s, failed and outcomes, which have the same order.
func (n *Network) leaveOutUnserved(ctx context.Context, what string, waited wait.Result, s *caseSelection, failed *[]Case, outcomes *[][]candidate.Outcome) (repeat bool) {
	ginkgo.GinkgoHelper()
	if *outcomes == nil { // the wait was abandoned
		return slices.ContainsFunc(s.cases, func(c Case) bool { return n.unservedPathOmission(&c) != nil })
	}
	var unmet, unserved []int
	for i, seen := range *outcomes {
		c := &s.cases[i]
		p, optional := n.optionalPath(c)
		if *failed != nil && !(*failed)[i].Want.Met(seen) {
			unmet = append(unmet, i)
		} else if optional && slices.ContainsFunc(seen, isAnsweredByPod) {
			n.triedOptionalPaths.Store(p, true) // a path that has worked in this check needs no trial
		}
	}
	if n.failedWithoutHostAccess(ctx, s.cases, *outcomes, unmet) {
		return true
	}
	for _, i := range unmet {
		c, seen := &(*failed)[i], (*outcomes)[i]
		p, optional := n.optionalPath(c)
		if !optional || allOutcomesMatch(seen, func(o candidate.Outcome) bool { return o.Result == candidate.Answered }) {
			continue
		}
		if !slices.ContainsFunc(seen, isAnsweredByPod) {
			n.tryOptionalPaths(ctx, p)
		}
		// A failure that is no MUST keeps its requirement, unless a load balancer might have answered. Generated checks,
		// which set ToExternalIP, find out the requirement only later.
		mayKeep := p.optionalRequirement() != "" && !c.ToExternalIP &&
			!slices.ContainsFunc(requirementsBlamedFor(c), func(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must })
		if n.isNeverServed(p) || !c.Want.Silent && !mayKeep {
			unserved = append(unserved, i)
		}
	}
	if len(unserved) == 0 {
		return false
	}
	if len(unserved) == len(unmet) {
		n.PodsLive(ctx)
		for _, i := range unserved {
			n.notePartlyServed(what, waited, (*failed)[i:i+1], (*outcomes)[i:i+1])
		}
		return true
	}
	kept := slices.DeleteFunc(indexesUpTo(len(s.cases)), func(i int) bool { return slices.Contains(unserved, i) })
	s.cases, s.originalIndexes = elementsAt(s.cases, kept), elementsAt(s.originalIndexes, kept)
	*failed, *outcomes = elementsAt(*failed, kept), elementsAt(*outcomes, kept)
	return false
}

// notePartlyServed reports one unanswered case on an optional path, and leaves that path out for the rest of the check. It does
// nothing if the path is already left out.
func (n *Network) notePartlyServed(what string, waited wait.Result, one []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	if n.unservedPathOmission(&one[0]) != nil {
		return
	}
	p, _ := n.optionalPath(&one[0])
	n.partlyServedPaths.Store(p, true)
	if id := p.optionalRequirement(); id != "" {
		if n.topology.Pod(one[0].From.Pod).IsBackend() {
			id = spec.ProxyHairpinDeclared
		}
		n.failAndContinue(id, n.featuresOfCase(&one[0]), what, waited.Limit, waited.Relapses, one, outcomes)
	} else {
		Record("optional path", "%s", describeFailedCases(what, waited.Limit, waited.Relapses, one, outcomes))
	}
}

// tryOptionalPaths tests the failed path with a plain Service, along with the untried paths to the same kind of address. Client and
// backend share a node, and the client must reach the cluster IP, so that no other bug is mistaken for an unserved path.
// A check tries each path at most once, and none that the run found to be unserved at its start.
func (n *Network) tryOptionalPaths(ctx context.Context, failed trafficPath) {
	ginkgo.GinkgoHelper()
	if _, tried := n.triedOptionalPaths.LoadOrStore(failed, true); tried || n.isNeverServed(failed) {
		return
	}
	defer n.log.Aside()()
	// Generated checks may be using every external address, so share an address, on a port that those checks never use.
	addresses := slices.Clone(n.plane.ExternalAddresses())
	slices.Reverse(addresses)
	to := netip.AddrPortFrom(AddressOf(addresses, n.PrimaryFamily()), plainPort-2)
	svc := Service(n.Name("plain"))
	svc.Spec.Selector, svc.Spec.Ports = nil, nil
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP} {
		if protocol == failed.protocol || protocol == corev1.ProtocolTCP || protocol == corev1.ProtocolUDP && state.IsClaimed(spec.FeatureUDP) {
			svc.Spec.Ports = append(svc.Spec.Ports, Port(strings.ToLower(string(protocol)), protocol, int32(to.Port()), BackendPort))
		}
	}
	pod := candidate.Pod{PodName: candidate.PodName{Name: n.Name("plain")}, Node: n.Node(0), AnyName: true}
	for _, port := range svc.Spec.Ports {
		pod.Ports = append(pod.Ports, candidate.PodPort{Name: port.Name, Protocol: port.Protocol, Number: BackendPort})
	}
	pod = n.Start(ctx, pod)
	external := failed.destinationKind == spec.FeatureExternalIPs
	if external {
		svc.Spec.ExternalIPs = []string{to.Addr().String()}
	} else {
		svc.Spec.Type, svc.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(NoLoadBalancerClass)
		svc.Spec.AllocateLoadBalancerNodePorts = new(state.IsClaimed(spec.FeatureNodePort))
	}
	svc = n.createAsIs(ctx, svc)
	if !external {
		n.patch(ctx, n.Path(svc.Name)+"/status", fmt.Sprintf(`{"status":{"loadBalancer":{"ingress":[{"ip":%q}]}}}`, to.Addr()))
	}
	n.CreateSlice(ctx, n.Slice(svc, pod))

	var controls, trials []Case
	for _, from := range []candidate.Client{n.anyClientPod(ctx, pod.Node), Host(pod.Node)} {
		for _, port := range svc.Spec.Ports {
			c := Case{Aside: true, From: from, To: to, ToExternalIP: external, ToLoadBalancerIP: !external, Protocol: port.Protocol, Want: AnsweredBy(pod)}
			p, _ := n.optionalPath(&c)
			if _, tried := n.triedOptionalPaths.LoadOrStore(p, true); (p == failed || !tried) && n.unclaimedPrerequisite(&c) == "" {
				trials = append(trials, c)
				c.To, c.ToExternalIP, c.ToLoadBalancerIP = ServiceAddress(svc, port.Port), false, false
				controls = append(controls, c)
			}
		}
	}
	const what = "a plain Service is created"
	bound := Bounded(n.Patiently(ConvergenceBound))
	reached, _, _ := n.await(ctx, what, bound, controls)
	seen, _, _ := n.await(ctx, what, bound/4, trials)
	for i := range trials {
		switch p, _ := n.optionalPath(&trials[i]); {
		case slices.ContainsFunc(seen[i], isAnsweredByPod):
		case !controls[i].Want.Met(reached[i]): // not even the cluster IP answers, so the path is not what is broken
			n.partlyServedPaths.Store(p, true)
		default:
			n.unservedPaths.Store(p, true)
			Record("optional path", "a %s does not reach a plain Service through %s over %s", p.client, p.destinationKind, p.protocol)
		}
	}
	n.doWithRetries(ctx, http.MethodDelete, n.Path(svc.Name), "", nil)
}

// Most checks send some traffic from the host network. If an implementation declares host-access as served and serves no such
// traffic, only the requirement about that declaration fails, and the checks go on with their other clients.

// hostPath is the key in harness.Memory.UnservedPaths for all traffic from the host network to Services. Its value is false once such traffic has worked.
var hostPath = trafficPath{client: "host"}

var noHostAccessOmission = result.Omission{Reason: "the host network reaches no Service, although host-access is declared as served"}

func hostAccessIsMissing() bool {
	missing, _ := harness.Learned().UnservedPaths.Load(hostPath)
	return missing == true
}

func (n *Network) needsHostAccess(c *Case) bool {
	return c.From.Node != "" && !n.topology.IsPodAddress(c.To) && !n.isHTTPRequestToNode(c)
}

// failedWithoutHostAccess reports whether all unmet cases failed because the host network reaches not even a plain Service that pods
// reach. It then records the failure, and the caller repeats the assertion, which skips those cases.
func (n *Network) failedWithoutHostAccess(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome, unmet []int) bool {
	ginkgo.GinkgoHelper()
	for i := range outcomes {
		if n.needsHostAccess(&cases[i]) && slices.ContainsFunc(outcomes[i], isAnsweredByPod) {
			harness.Learned().UnservedPaths.LoadOrStore(hostPath, false)
		}
	}
	if _, known := harness.Learned().UnservedPaths.Load(hostPath); known || slices.Contains(state.UnderTest(), spec.ProxyHostAccessDeclared) ||
		len(unmet) == 0 || slices.ContainsFunc(unmet, func(i int) bool { return !n.needsHostAccess(&cases[i]) }) {
		return false
	}
	if _, tried := n.triedOptionalPaths.LoadOrStore(hostPath, true); tried {
		return false
	}
	defer n.log.Aside()()
	var pods []candidate.Pod
	for i := range 2 { // a proxy that reaches only local or only remote endpoints has another bug
		pods = append(pods, n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("plain")}, Node: n.Node(i), AnyName: true}))
	}
	svc := n.createPlainService(ctx, trafficPath{protocol: corev1.ProtocolTCP}, pods)
	control := Case{Aside: true, From: n.anyClientPod(ctx, n.Node(0)), To: ServiceAddress(svc.Service, plainPort), Want: AnsweredByEach(pods...)}
	trial := control
	trial.From = Host(n.Node(0))
	const what = "a plain Service is created"
	bound := Bounded(n.Patiently(ConvergenceBound))
	if _, failed, _ := n.await(ctx, what, bound, []Case{control}); failed != nil {
		return false
	}
	seen, failed, relapses := n.await(ctx, what, bound/4, []Case{trial})
	missing := !slices.ContainsFunc(seen[0], isAnsweredByPod)
	harness.Learned().UnservedPaths.Store(hostPath, missing)
	if missing {
		n.failAndContinue(spec.ProxyHostAccessDeclared, nil, what, bound/4, relapses, failed, seen)
	}
	return missing
}

// requirementsBlamedFor returns the requirements that a failure of the case would count against, at this point of the running check.
func requirementsBlamedFor(c *Case) []spec.ID {
	if c.Decides != "" {
		return []spec.ID{c.Decides}
	}
	return state.WouldBreak()
}
