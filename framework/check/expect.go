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

// Case is one cell of a matrix of clients and destinations: what is sent, and what is demanded of the outcomes.
type Case struct {
	From candidate.Client
	To   netip.AddrPort
	// Protocol is TCP unless it says otherwise.
	Protocol corev1.Protocol
	Want     Want
	// Shots replaces the number that the demand asks for.
	Shots int
	// The rest is that of candidate.Probe.
	SourcePort int
	Connection string
	Path       string
	Interval   time.Duration
	Payload    int
	Reversed   bool
	Rate       int
	Wire       candidate.Wire
	// Aside cases tell nothing about what the check is about: that nodes have followed all changes, for example. Its timeline leaves them out.
	Aside bool
	// Unconnected sends UDP from a socket that is never connected; see candidate.Probe.
	Unconnected bool
	// ToExternalIP says that To is in spec.externalIPs. It is needed only if the Service was written without Expose or Change.
	ToExternalIP bool
	// Essential and Decides say what the case means for the requirements of the check; see Essential and About.
	Essential bool
	Decides   spec.ID
	// Circumstances are settings for known deviations that the check's objects do not show. Their Go type is not a stable API.
	Circumstances bug.Settings
	// superseded, if set, ends the wait for an unmet assertion without a result; see ExpectAtPublished.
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

// ConvergenceBound is how long a data plane may take to follow a change. It takes a fraction of a second on an idle machine;
// a loaded one must not make a red verdict.
const ConvergenceBound = 30 * time.Second

// Expect demands that all cases hold at a time within ConvergenceBound, and still hold when they are looked at again. It records how long that
// took under the name what, which says what was changed, for example "the Service is created". It returns the outcomes of the look that
// decided. If they do not hold, the check fails with the table of what was demanded and observed. Silent demands are
// looked at beside controls: if the same client does not reach a pod by its own address, the check is unknown.
func (n *Network) Expect(ctx context.Context, what string, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.ExpectWithin(ctx, what, ConvergenceBound, cases...)
}

// ExpectNow demands that all cases hold at once: for what must hold at every moment.
func (n *Network) ExpectNow(ctx context.Context, what string, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.ExpectWithin(ctx, what, 0, cases...)
}

// ExpectWithin is Expect with a bound of its own. A case has no outcomes if it is left out: it needs what the candidate
// does not claim or the environment lacks, or it has failed another requirement than those of the assertion.
func (n *Network) ExpectWithin(ctx context.Context, what string, within time.Duration, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	s, all := n.choose(cases), make([][]candidate.Outcome, len(cases))
	if n.account(&s); len(s.cases) == 0 && len(cases) > 0 {
		return all
	}
	pathBroken := false
	outcomes, failed, waited := n.awaitUnless(ctx, what, Bounded(n.Patiently(within)), s.cases, n.failedBefore(ctx, what, within, s.cases, &pathBroken))
	if pathBroken || n.foundUnserved(ctx, s.cases, outcomes) {
		return n.ExpectWithin(ctx, what, within, cases...)
	}
	within, held := waited.Limit, waited.Relapses
	if outcomes == nil && len(s.cases) > 0 { // superseded
		return all
	}
	n.noteProbes(what, within, s.cases, failed, outcomes)
	n.notePasses(s.cases, failed, outcomes, true)
	var elsewhere []int
	if failed != nil {
		elsewhere = n.fail(ctx, what, within, held, failed, outcomes)
	}
	rest := selection{left: s.left}
	for k, c := range s.cases {
		if slices.Contains(elsewhere, k) {
			rest.left = append(rest.left, leftOut{Case: &c})
			continue
		}
		all[s.places[k]], rest.cases = outcomes[k], append(rest.cases, c)
		n.credit(&c, outcomes[k])
	}
	if len(elsewhere) > 0 {
		n.account(&rest)
	}
	return all
}

// credit records that a case has held.
func (n *Network) credit(c *Case, outcomes []candidate.Outcome) {
	if slices.ContainsFunc(outcomes, answeredByPod) && !n.isPod(c.To) && !n.isBroken(c) {
		n.learn(c, true)
	}
	switch {
	case c.Decides != "":
		note(func(l *ledger) { l.decided = append(l.decided, c.Decides) })
	case !c.Aside:
		Asserted()
		endSetUp()
	}
}

func record(what string, took time.Duration) {
	note(func(*ledger) {
		current.result.Convergence = append(current.result.Convergence, Convergence{What: what, Seconds: took.Seconds()})
	})
}

// Send sends probes, all at a time, and returns the outcomes of each. A prober that is broken makes the check unknown.
func (n *Network) Send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	probes = n.sendable(probes)
	record := n.recorder.Sending()
	outcomes := n.send(ctx, probes...)
	record(probes, outcomes)
	return outcomes
}

// send is Send of what the timeline of the check leaves out: controls.
func (n *Network) send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	if n.patience > 1 {
		probes = slices.Clone(probes)
		for i := range probes {
			if probes[i].Timeout == 0 {
				probes[i].Timeout = candidate.DefaultProbeTimeout
			}
			probes[i].Timeout *= time.Duration(n.patience)
		}
	}
	outcomes, err := n.plane.Send(ctx, probes)
	mustOffer(err, "send probes")
	for i, os := range outcomes {
		n.noteOpenPath(&probes[i], os)
		for _, o := range os {
			if o.Result == candidate.Broken {
				Abort("the test client (%s) could not send to %s/%s: %s", probes[i].From, probes[i].To, probes[i].Protocol, o.Error)
			}
			if o.Wire != probes[i].Wire && answeredByPod(o) {
				Abort("the test client (%s) does not know the probe %q; use an agent of this release", probes[i].From, probes[i].Wire)
			}
		}
	}
	if passedWithoutFragments(probes, outcomes) {
		LeaveUnjudged("a pod network with a lower MTU", "the MTU of the pod network is so high that datagrams are not fragmented")
	}
	return outcomes
}

// control proves, for each client of a silent demand, that its prober reaches what is reachable and is not answered where nobody answers.
func (n *Network) control(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	// The client of a load balancer usually has no route to pods. A case in which it must be answered is its control.
	balancerAnswers := slices.ContainsFunc(cases, func(c Case) bool {
		return c.From.Balanced && !c.Want.Met([]candidate.Outcome{{Result: candidate.Dropped}})
	})
	n.controlClients(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !c.Want.Silent || c.From.Balanced && balancerAnswers }), true)
}

// controlUnanswered proves the same for each client that met no answer where answers are demanded. Pods reach each
// other, and clients outside of the cluster reach the nodes, without anything that the candidate makes. The pod
// that they try is new, so that a network that is late with new pods is not taken for a broken Service.
func (n *Network) controlUnanswered(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	var unanswered []Case
	for i, c := range cases {
		if !c.Want.Met(outcomes[i]) &&
			!slices.ContainsFunc(outcomes[i], func(o candidate.Outcome) bool { return o.Result == candidate.Answered }) {
			unanswered = append(unanswered, c)
		}
	}
	n.controlClients(ctx, unanswered, false)
	n.controlWay(ctx, unanswered)
	n.controlStatus(ctx, unanswered)
	n.controlFirewall(ctx, cases, outcomes)
}

// controlWay looks at each client outside of the cluster that met no answer at an external address. It proves that a
// node answers the client at the witness, which is in the same network. A firewall between them may drop what goes to
// networks that nobody has.
func (n *Network) controlWay(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	if !n.what.Witnesses {
		return
	}
	var probes []candidate.Probe
	for _, c := range unanswered {
		if c.From.Gateway == "" || !candidate.IsExternal(c.To.Addr()) {
			continue
		}
		to := netip.AddrPortFrom(candidate.Witness(c.To.Addr().Is6()), closedPort)
		p := candidate.Probe{From: c.From, To: to, Protocol: corev1.ProtocolTCP, Count: 1, Timeout: 10 * time.Second, Repeats: lossRepeats}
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
				probes[i].From, probes[i].To, describe(o))
		}
	}
}

func (n *Network) controlClients(ctx context.Context, cases []Case, mayBePooled bool) {
	ginkgo.GinkgoHelper()
	n.controlDirect(ctx, slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !n.isDirect(c.From) }))
	var probes []candidate.Probe
	var pods []candidate.PodName // that are to answer, by the index of the probe
	for _, c := range cases {
		if n.isDirect(c.From) {
			continue
		}
		protocol := c.probe().Protocol
		if protocol == corev1.ProtocolSCTP { // few pods answer it
			protocol = corev1.ProtocolTCP
		}
		pod := n.controlPod(ctx, c.From, protocol, mayBePooled)
		to := controlAddress(pod, c.To.Addr())
		p := candidate.Probe{From: c.From, To: to, Protocol: protocol, Count: 1, Timeout: 10 * time.Second, Repeats: lossRepeats}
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
			Abort("positive control: the client (%s) cannot reach pod %s directly at %s/%s: %s", probes[i].From, pods[i].Name, probes[i].To, probes[i].Protocol, describe(outcomes[i]))
		}
		if o := outcomes[i+1][0]; o.Result == candidate.Answered {
			Abort("negative control: the client (%s) got a response from %s, where nothing is listening", probes[i].From, probes[i+1].To)
		}
	}
	Record("controls", "in %d attempts, a client reached a pod (%s) at its pod IP and could not connect to a closed port", len(probes)/2, pods[0].Name)
}

// controlAddress is where a pod answers controls, in the family of the address that they are for.
func controlAddress(pod candidate.Pod, like netip.Addr) netip.AddrPort {
	ginkgo.GinkgoHelper()
	family := familyOf(like)
	a := AddressOf(pod.Addresses, family)
	if !a.IsValid() {
		Abort("cannot test direct connectivity: pod %s has no %s address", pod.Name, family)
	}
	return netip.AddrPortFrom(a, BackendPort)
}

// controlStrangers looks at each client that something other than a pod of the check has answered, where that was not
// wanted. It proves that nothing answers the client at an address that nobody can have, nor at a free one beside the
// cluster IP that it asked: what no proxy captures there goes the way of that address. In some networks something (a
// transparent proxy) answers for every address, and no verdict is possible.
func (n *Network) controlStrangers(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	var probes []candidate.Probe
	for i, c := range cases {
		switch {
		case c.Want.Met(outcomes[i]):
			continue
		case !slices.ContainsFunc(outcomes[i], byStranger):
			return // this one is unmet whoever answers elsewhere
		case n.isDirect(c.From): // which controlDirect has seen to be refused
			continue
		}
		controls := []netip.Addr{nobody(&n.what, c.To.Addr())}
		if free := freeBeside(c.To.Addr(), n.AddressesInUse(ctx, netip.PrefixFrom(c.To.Addr(), 0))); free.IsValid() {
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
		if byStranger(o[0]) {
			Abort("negative control: the client (%s) got a response from the unassigned address %s; the upstream network responds on any address, so unexpected responses cannot be attributed to the proxy", probes[i].From, probes[i].To)
		}
	}
}

// byStranger reports whether something that is no pod of this suite answered a shot, or accepted its connection.
func byStranger(o candidate.Outcome) bool {
	return o.Stranger || o.Result == candidate.Answered && o.Pod.Name == ""
}

// closedPort is a port on which no backend answers.
const closedPort = 9

// controlPod is a pod of the check's own that answers the protocol on BackendPort, on another node than the client. It
// starts one if there is none. One that is lent would not do: a network may keep namespaces apart.
func (n *Network) controlPod(ctx context.Context, from candidate.Client, protocol corev1.Protocol, mayBePooled bool) candidate.Pod {
	ginkgo.GinkgoHelper()
	own := n.nodeOf(from)
	n.mu.Lock()
	i := slices.IndexFunc(n.pods, func(p candidate.Pod) bool {
		return !n.lent[p.PodName] && (mayBePooled || !n.pooled[p.PodName]) && !p.HostNetwork && p.Node != own &&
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
	return n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("control")}, Node: n.elsewhere(from), AnyName: mayBePooled})
}

// fail handles the cases of an assertion that do not hold. If each counts against another requirement, it returns their
// indexes and the check goes on. Otherwise it ends the check, with the table as its message and what the nodes know as evidence.
func (n *Network) fail(ctx context.Context, what string, within time.Duration, held int, cases []Case, outcomes [][]candidate.Outcome) (elsewhere []int) {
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
	unexplained := n.blamePaths(ctx, what, within, cases, outcomes, failed)
	table, seen, recorded := n.describeCases(what, within, held, cases, outcomes)
	if len(failed) == 0 || slices.ContainsFunc(unexplained, func(i int) bool { return cases[i].Decides == "" }) {
		uses := n.unmetUses(cases, outcomes)
		note(func(*ledger) { current.unmetUses, current.seen = uses, seen })
		noteCases(recorded...)
		ginkgo.Fail(table)
	}
	for _, i := range unexplained {
		failLater(Finding{Requirement: cases[i].Decides, Message: table, Uses: n.featuresOf(&cases[i]), cases: seen, Observations: recorded, Context: n.contextOf(recorded)})
	}
	return failed
}

// Diagnose records as evidence what the nodes know of what a demand is unmet for: of two destinations at most.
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

// shortBody is how long the body of an HTTP answer may be to stand in a matrix.
const shortBody = 200

// describeHTTP is the code of an answer, and what a load balancer reads in it.
func describeHTTP(a *candidate.HTTPAnswer) string {
	text := fmt.Sprintf("HTTP %d", a.Code)
	if weight := http.Header(a.Header).Get("X-Load-Balancing-Endpoint-Weight"); weight != "" {
		text += ", weight " + weight
	}
	if body := strings.Join(strings.Fields(a.Body), " "); body != "" && len(body) <= shortBody {
		text += ", " + body
	}
	return text
}

// describe sums outcomes up: "12 answered by a-1 (from 10.0.0.1, port 8080), 3 dropped".
func describe(outcomes []candidate.Outcome) string {
	count := map[string]int{}
	var order []string
	for _, o := range outcomes {
		text := string(o.Result)
		switch {
		case o.HTTP != nil && o.Pod.Name == "":
			text = describeHTTP(o.HTTP)
		case byStranger(o) && o.Result == candidate.Answered:
			text = "answered by an unexpected responder"
		case byStranger(o):
			text = "accepted by an unexpected responder, then " + text
		case o.Mishap != "":
			text = fmt.Sprintf("by %s, then %s", o.Pod.Name, o.Mishap)
		case o.Result == candidate.Answered:
			text = fmt.Sprintf("by %s on %d, seen from %s", o.Pod.Name, o.PodPort, o.Source.Addr())
		}
		if count[text]++; count[text] == 1 {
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
