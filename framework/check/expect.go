package check

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Case is one traffic test: a client, a destination, and the expected result.
type Case struct {
	From candidate.Client
	To   netip.AddrPort
	// Protocol defaults to TCP.
	Protocol corev1.Protocol
	Want     Want
	// Shots is the number of requests to send. If it is 0, Want.Shots applies.
	Shots int
	// These fields are passed on to candidate.Probe.
	SourcePort int
	Connection string
	Path       string
	Interval   time.Duration
	Payload    int
	Reversed   bool
	Rate       int
	Wire       candidate.Wire
	// Aside marks a helper case that tests no requirement, such as one that waits for the nodes to catch up. The report's traffic timeline omits it.
	Aside bool
	// Unconnected sends UDP from a socket that is never connected; see candidate.Probe.
	Unconnected bool
	// ToExternalIP says that To is in spec.externalIPs. It is needed only if the Service was written without Expose or Change.
	ToExternalIP bool
	// If none of the Essential cases can run, the requirement is not tested. Decides, if set, is the requirement that the case tests instead of the check's.
	Essential bool
	Decides   spec.ID
	// Circumstances are conditions of the test that no API object shows. Known deviations can match them. Their Go type is not a stable API.
	Circumstances bug.Settings
	// superseded, if set, reports between polls whether the destination has been replaced, which ends the wait without a result (ExpectAtPublished).
	superseded func() bool
}

func (c *Case) probe() candidate.Probe {
	p := candidate.Probe{
		From: c.From, To: c.To, Protocol: c.Protocol, Count: c.Shots, SourcePort: c.SourcePort, Connection: c.Connection, Path: c.Path, Interval: c.Interval, Payload: c.Payload, Reversed: c.Reversed, Rate: c.Rate,
		Unconnected: c.Unconnected, Wire: c.Wire,
	}
	if p.Protocol == "" {
		p.Protocol = corev1.ProtocolTCP
	}
	if p.Count == 0 {
		p.Count = max(1, c.Want.Shots)
	}
	return p
}

// ConvergenceBound is how long a data plane may take to apply a change. An idle machine needs a fraction of a second;
// the margin keeps a loaded machine from failing a check.
const ConvergenceBound = 30 * time.Second

// Expect asserts that all cases hold together within ConvergenceBound, and still hold when they are sent again. The parameter what names
// the change, such as "the Service is created", and labels the recorded convergence time. Expect returns the outcomes of the
// last poll. On failure, the check ends with a table of expected and observed results. If a case expects no response, Expect
// also verifies that its client can reach a pod IP. If the client cannot, the check is inconclusive.
func (n *Network) Expect(ctx context.Context, what string, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.ExpectWithin(ctx, what, ConvergenceBound, cases...)
}

// ExpectNow asserts that all cases hold without waiting. Use it for behavior that must hold at every moment.
func (n *Network) ExpectNow(ctx context.Context, what string, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.ExpectWithin(ctx, what, 0, cases...)
}

// ExpectWithin is like Expect, with a custom time limit. The result is nil for a case that was skipped because it needs something
// unclaimed or unavailable, and for a case whose failure counted against another requirement.
func (n *Network) ExpectWithin(ctx context.Context, what string, within time.Duration, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	s, all := n.selectCases(cases), make([][]candidate.Outcome, len(cases))
	n.recordLeftOut(&s)
	if len(s.cases) == 0 && len(cases) > 0 {
		return all
	}
	pathBroken := false
	outcomes, failed, waited := n.awaitUnless(ctx, what, Bounded(n.Patiently(within)), s.cases, n.earlyStopPredicate(ctx, what, within, s.cases, &pathBroken))
	if pathBroken || n.failedOnUnservedPath(ctx, s.cases, outcomes) {
		return n.ExpectWithin(ctx, what, within, cases...)
	}
	within, relapses := waited.Limit, waited.Relapses
	if outcomes == nil && len(s.cases) > 0 { // the destination was replaced during the wait (Case.superseded)
		return all
	}
	n.noteProbes(what, within, s.cases, failed, outcomes)
	n.notePassedCases(s.cases, failed, outcomes, true)
	var reassigned []int
	if failed != nil {
		reassigned = n.handleFailedCases(ctx, what, within, relapses, failed, outcomes)
	}
	rest := caseSelection{omitted: s.omitted}
	for k, c := range s.cases {
		if slices.Contains(reassigned, k) {
			rest.omitted = append(rest.omitted, omittedCase{Case: &c})
			continue
		}
		all[s.originalIndexes[k]], rest.cases = outcomes[k], append(rest.cases, c)
		n.recordCasePassed(&c, outcomes[k])
	}
	if len(reassigned) > 0 {
		n.recordLeftOut(&rest)
	}
	return all
}

// recordCasePassed records that case c passed, as evidence for its network path and for the requirement that it tests.
func (n *Network) recordCasePassed(c *Case, outcomes []candidate.Outcome) {
	if slices.ContainsFunc(outcomes, isAnsweredByPod) && !n.isPodAddress(c.To) && !n.isPathBroken(c) {
		n.notePathWorks(c, true)
	}
	switch {
	case c.Decides != "":
		note(func(l *ledger) { l.passedRequirements = append(l.passedRequirements, c.Decides) })
	case !c.Aside:
		Asserted()
		markSetUpFinished()
	}
}

func recordConvergence(what string, took time.Duration) {
	note(func(*ledger) {
		current.result.Convergence = append(current.result.Convergence, Convergence{What: what, Seconds: took.Seconds()})
	})
}

// Send sends the probes concurrently and returns the outcomes of each. A broken test client makes the check inconclusive.
func (n *Network) Send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	probes = n.withAvailableClients(probes)
	record := n.recorder.Sending()
	outcomes := n.send(ctx, probes...)
	record(probes, outcomes)
	return outcomes
}

// send is like Send, but does not record the probes in the timeline. It is for helper requests, such as connectivity tests.
func (n *Network) send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	if n.timeoutFactor > 1 {
		probes = slices.Clone(probes)
		for i := range probes {
			if probes[i].Timeout == 0 {
				probes[i].Timeout = candidate.DefaultProbeTimeout
			}
			probes[i].Timeout *= time.Duration(n.timeoutFactor)
		}
	}
	outcomes, err := n.plane.Send(ctx, probes)
	endCheckOnError(err, "send probes")
	for i, os := range outcomes {
		n.noteOpenPath(&probes[i], os)
		for _, o := range os {
			if o.Result == candidate.Broken {
				Abort("the test client (%s) could not send to %s/%s: %s", probes[i].From, probes[i].To, probes[i].Protocol, o.Error)
			}
			if o.Wire != probes[i].Wire && isAnsweredByPod(o) {
				Abort("the test client (%s) does not know the probe %q; use an agent of this release", probes[i].From, probes[i].Wire)
			}
		}
	}
	if passedWithoutFragments(probes, outcomes) {
		LeaveUnjudged("a pod network with a lower MTU", "the MTU of the pod network is so high that datagrams are not fragmented")
	}
	return outcomes
}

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
// candidate.Witness, an address in the same network. A firewall between client and node may drop traffic to unassigned networks.
func (n *Network) verifyExternalRoute(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	if !n.description.Witnesses {
		return
	}
	var probes []candidate.Probe
	for _, c := range unanswered {
		if c.From.Gateway == "" || !candidate.IsExternal(c.To.Addr()) {
			continue
		}
		to := netip.AddrPortFrom(candidate.Witness(c.To.Addr().Is6()), closedPort)
		p := candidate.Probe{From: c.From, To: to, Protocol: corev1.ProtocolTCP, Count: 1, Timeout: 10 * time.Second, Repeats: udpRetransmissions}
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
				probes[i].From, probes[i].To, describeOutcomes(o))
		}
	}
}

func (n *Network) verifyClientConnectivity(ctx context.Context, cases []Case, mayBePooled bool) {
	ginkgo.GinkgoHelper()
	n.verifyUnroutedClients(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !n.isUnroutedExternalClient(c.From) }))
	var probes []candidate.Probe
	var pods []candidate.PodName // the pod that should answer each probe
	for _, c := range cases {
		if n.isUnroutedExternalClient(c.From) {
			continue
		}
		protocol := c.probe().Protocol
		if protocol == corev1.ProtocolSCTP { // use TCP for the control request, because few pods serve SCTP
			protocol = corev1.ProtocolTCP
		}
		pod := n.controlPod(ctx, c.From, protocol, mayBePooled)
		to := controlAddress(pod, c.To.Addr())
		p := candidate.Probe{From: c.From, To: to, Protocol: protocol, Count: 1, Timeout: 10 * time.Second, Repeats: udpRetransmissions}
		negative := p
		negative.To = netip.AddrPortFrom(to.Addr(), closedPort)
		if !slices.Contains(probes, p) {
			probes, pods = append(probes, p, negative), append(pods, pod.PodName, pod.PodName)
		}
	}
	if len(probes) == 0 {
		return
	}
	outcomes := n.send(ctx, probes...)
	for i := 0; i < len(probes); i += 2 {
		if o := outcomes[i][0]; o.Result != candidate.Answered || o.Pod != pods[i] {
			Abort("positive control: the client (%s) cannot reach pod %s directly at %s/%s: %s", probes[i].From, pods[i].Name, probes[i].To, probes[i].Protocol, describeOutcomes(outcomes[i]))
		}
		if o := outcomes[i+1][0]; o.Result == candidate.Answered {
			Abort("negative control: the client (%s) got a response from %s, where nothing is listening", probes[i].From, probes[i+1].To)
		}
	}
	Record("controls", "in %d attempts, a client reached a pod (%s) at its pod IP and could not connect to a closed port", len(probes)/2, pods[0].Name)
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
		case !slices.ContainsFunc(outcomes[i], isFromUnexpectedResponder):
			return // this case fails regardless of unexpected responders
		// Skip this client: verifyUnroutedClients saw an unused port refuse its connection, so its network does not respond to everything.
		case n.isUnroutedExternalClient(c.From):
			continue
		}
		controls := []netip.Addr{unassignedAddress(&n.description, c.To.Addr())}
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
		if isFromUnexpectedResponder(o[0]) {
			Abort("negative control: the client (%s) got a response from the unassigned address %s; the upstream network responds on any address, so unexpected responses cannot be attributed to the proxy", probes[i].From, probes[i].To)
		}
	}
}

// isFromUnexpectedResponder reports whether something other than a test pod answered a request or accepted its connection.
func isFromUnexpectedResponder(o candidate.Outcome) bool {
	return o.Stranger || o.Result == candidate.Answered && o.Pod.Name == ""
}

const closedPort = 9

// controlPod returns a target for testing connectivity without a Service: a pod of the check that serves the protocol on BackendPort, if possible not
// on the client's node. It starts such a pod if necessary. A pod shared with other checks is unsuitable, because the network may isolate namespaces.
func (n *Network) controlPod(ctx context.Context, from candidate.Client, protocol corev1.Protocol, mayBePooled bool) candidate.Pod {
	ginkgo.GinkgoHelper()
	own := n.nodeOf(from)
	n.mu.Lock()
	i := slices.IndexFunc(n.pods, func(p candidate.Pod) bool {
		return !n.sharedPods[p.PodName] && (mayBePooled || !n.pooledPods[p.PodName]) && !p.HostNetwork && p.Node != own &&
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
	return n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("control")}, Node: n.otherNode(from), AnyName: mayBePooled})
}

// handleFailedCases handles a failed assertion. If every failed case counts against another requirement, it returns their indexes and the
// check continues. Otherwise it ends the check, with a table of the cases as the message and the state of the nodes as evidence.
func (n *Network) handleFailedCases(ctx context.Context, what string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) (reassigned []int) {
	ginkgo.GinkgoHelper()
	n.PodsLive(ctx)
	var failed []int
	var destinations []netip.AddrPort
	for i, c := range cases {
		if !c.Want.Met(outcomes[i]) {
			failed, destinations = append(failed, i), append(destinations, c.To)
		}
	}
	n.Diagnose(ctx, destinations...)
	unexplained := n.diagnosePaths(ctx, what, within, cases, outcomes, failed)
	table, seen, recorded := n.describeCases(what, within, relapses, cases, outcomes)
	if len(failed) == 0 || slices.ContainsFunc(unexplained, func(i int) bool { return cases[i].Decides == "" }) {
		uses := n.featureSetsOfFailedCases(cases, outcomes)
		note(func(*ledger) { current.unmetUses, current.seen = uses, seen })
		noteCases(recorded...)
		ginkgo.Fail(table)
	}
	for _, i := range unexplained {
		recordFailureAndContinue(Finding{Requirement: cases[i].Decides, Message: table, Uses: n.featuresOfCase(&cases[i]), cases: seen, Observations: recorded, Context: n.trafficContext(recorded)})
	}
	return failed
}

// Diagnose records the nodes' state for the destinations of failed cases as evidence. It covers at most two destinations.
func (n *Network) Diagnose(ctx context.Context, unmet ...netip.AddrPort) {
	diagnosed := map[netip.AddrPort]bool{}
	for _, to := range unmet {
		if diagnosed[to] || len(diagnosed) == 2 {
			continue
		}
		diagnosed[to] = true
		if text, err := n.plane.Diagnose(ctx, to); err != nil {
			Record("diagnosis of "+to.String(), "failed: %v", err)
		} else if text != "" {
			Record("diagnosis of "+to.String(), "%s", text)
		}
	}
}

// maxTableBodyLength is the longest HTTP response body that a failure message shows.
const maxTableBodyLength = 200

func describeHTTP(a *candidate.HTTPAnswer) string {
	text := fmt.Sprintf("HTTP %d", a.Code)
	if weight := http.Header(a.Header).Get("X-Load-Balancing-Endpoint-Weight"); weight != "" {
		text += ", weight " + weight
	}
	if body := strings.Join(strings.Fields(a.Body), " "); body != "" && len(body) <= maxTableBodyLength {
		text += ", " + body
	}
	return text
}

// describeOutcomes summarizes outcomes: "12× by a-1 on 8080, seen from 10.0.0.1, 3× dropped".
func describeOutcomes(outcomes []candidate.Outcome) string {
	count := map[string]int{}
	var order []string
	for _, o := range outcomes {
		text := string(o.Result)
		switch {
		case o.HTTP != nil && o.Pod.Name == "":
			text = describeHTTP(o.HTTP)
		case isFromUnexpectedResponder(o) && o.Result == candidate.Answered:
			text = "answered by an unexpected responder"
		case isFromUnexpectedResponder(o):
			text = "accepted by an unexpected responder, then " + text
		case o.Mishap != "":
			text = fmt.Sprintf("by %s, then %s", o.Pod.Name, o.Mishap)
		case o.Result == candidate.Answered:
			text = fmt.Sprintf("by %s on %d, seen from %s", o.Pod.Name, o.PodPort, o.Source.Addr())
		}
		count[text]++
		if count[text] == 1 {
			order = append(order, text)
		}
	}
	slices.SortStableFunc(order, func(a, b string) int { return count[b] - count[a] })
	var parts []string
	for i, text := range order {
		if i == 6 {
			parts = append(parts, fmt.Sprintf("%d more outcomes", len(order)-i))
			break
		}
		parts = append(parts, fmt.Sprintf("%d× %s", count[text], text))
	}
	if len(parts) == 0 {
		return "nothing sent"
	}
	return strings.Join(parts, ", ")
}
