package check

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// This file records the pods and probes of a check, and turns them into a transcript: the steps of a script that reproduces a failure.

type podAction struct {
	action transcript.Action
	pod    candidate.Pod
}

// probesSent records one traffic assertion and its outcomes.
type probesSent struct {
	what     string        // the change that the assertion waited for, such as "the Service is created"
	within   time.Duration // the assertion's time limit
	cases    []Case
	outcomes [][]candidate.Outcome
	failed   bool
}

// maxProbesPerStep limits the probes that are stored for one transcript step. A reproduction script uses only one of them.
const maxProbesPerStep = 12

func (n *Network) notePod(action transcript.Action, pod candidate.Pod) {
	switch {
	case pod.Outside || pod.Narrow:
		n.journal.obstruct("the check needs a backend outside the cluster, or a link with a small MTU")
	case len(pod.Labels) > 0 && pod.Namespace != n.Namespace():
		n.journal.obstruct("the check needs backends in several namespaces")
	}
	n.journal.add(entry{pod: &podAction{action, pod}})
}

func (n *Network) noteReadiness(pod candidate.Pod, ready bool) {
	if ready {
		n.notePod(transcript.Ready, pod)
	} else {
		n.notePod(transcript.Unready, pod)
	}
}

// noteProbes adds a traffic assertion to the check's recorded steps. If it failed, the parameter failed holds the cases as last sent.
func (n *Network) noteProbes(what string, within time.Duration, cases, failed []Case, outcomes [][]candidate.Outcome) {
	if failed != nil {
		cases = failed
		nodes := n.Nodes()
		n.journal.mu.Lock()
		n.journal.nodes = nodes
		n.journal.mu.Unlock()
	}
	n.journal.add(entry{probes: &probesSent{what, within, cases, outcomes, failed != nil}})
}

// noteUnrecordedFailure notes that probes failed which are not among the recorded steps, so a reproduction script cannot repeat them.
func (n *Network) noteUnrecordedFailure() {
	n.journal.mu.Lock()
	defer n.journal.mu.Unlock()
	n.journal.probedUnrecorded = true
}

// trafficTranscript returns the steps up to the first assertion on traffic that failed.
func (j *journal) trafficTranscript() *transcript.Transcript {
	t, topo := &transcript.Transcript{}, &nodesAndPods{nodes: j.nodes}
	for _, node := range j.nodes {
		t.Nodes = append(t.Nodes, transcript.Node{Name: node.Name, Addresses: addressTexts(node.Addresses)})
	}
	for _, e := range j.entries {
		switch {
		case e.pod != nil:
			if e.pod.action == transcript.Start {
				topo.pods = append(topo.pods, e.pod.pod)
			}
			t.Steps = append(t.Steps, transcript.Step{Pod: e.pod.toTranscriptPod()})
		case e.pause > 0:
			t.Steps = append(t.Steps, transcript.Step{Seconds: int(math.Ceil(e.pause.Seconds()))})
		case e.probes != nil:
			step := topo.step(e.probes)
			if len(step.Probes) > 0 {
				t.Steps = append(t.Steps, step)
			}
			if e.probes.failed && len(step.Probes) == 0 {
				return unscriptableTranscript("the failed probes need " + e.probes.describeUnscriptableNeeds())
			}
			if e.probes.failed {
				return t
			}
		case e.writes() && !e.createsNamespace() && e.code/100 == 2:
			t.Steps = append(t.Steps, e.toTranscriptStep(false))
		}
	}
	if j.probedUnrecorded {
		return unscriptableTranscript("the check evaluates its probes itself, as generated checks do, so the report has none that a script could repeat")
	}
	return unscriptableTranscript("the check observes DNS, controllers, a pod's environment, metrics or timing, not single connections")
}

// describeUnscriptableNeeds explains why a reproduction script cannot send the failed cases, by listing what they need, such as "UDP".
func (s *probesSent) describeUnscriptableNeeds() string {
	var needs []string
	for i := range s.cases {
		switch c := &s.cases[i]; {
		case c.Want.Met(s.outcomes[i]):
		case c.From.Pod.Name == "" && c.From.Node == "":
			needs = append(needs, "a client outside the cluster")
		case c.probe().Protocol != corev1.ProtocolTCP:
			needs = append(needs, string(c.probe().Protocol))
		case c.probe() != c.scriptableProbe():
			needs = append(needs, "a lasting connection or a special request")
		default:
			needs = append(needs, "a comparison of several connections")
		}
	}
	slices.Sort(needs)
	return cmp.Or(strings.Join(slices.Compact(needs), ", or "), "a result that stays right for some time")
}

// scriptableProbe returns the probe of c, reduced to what a reproduction script supports: plain TCP from a pod or a node.
func (c *Case) scriptableProbe() candidate.Probe {
	return candidate.Probe{From: candidate.Client{Pod: c.From.Pod, Node: c.From.Node}, To: c.To, Protocol: corev1.ProtocolTCP, Count: c.probe().Count}
}

func (a *podAction) toTranscriptPod() *transcript.Pod {
	pod := &transcript.Pod{Action: a.action, Name: a.pod.Name}
	if a.action != transcript.Start {
		return pod
	}
	pod.Node, pod.Labels, pod.Unready, pod.HostNetwork, pod.Addresses = a.pod.Node, a.pod.Labels, a.pod.Unready, a.pod.HostNetwork, addressTexts(a.pod.Addresses)
	for _, p := range a.pod.Ports {
		pod.Ports = append(pod.Ports, transcript.Port{Name: p.Name, Protocol: string(p.Protocol), Number: p.Number})
	}
	return pod
}

func addressTexts(addresses []netip.Addr) (texts []string) {
	for _, a := range addresses {
		texts = append(texts, a.String())
	}
	return texts
}

type nodesAndPods struct {
	nodes []candidate.Node
	pods  []candidate.Pod
}

// step converts a traffic assertion to a transcript step, with the probes that a reproduction script can send. For a failed assertion,
// only the failed probes are kept.
func (t *nodesAndPods) step(sent *probesSent) transcript.Step {
	step := transcript.Step{What: sent.what, Seconds: int(math.Ceil(sent.within.Seconds()))}
	for i := range sent.cases {
		c := &sent.cases[i]
		if c.probe() != c.scriptableProbe() || sent.failed && c.Want.Met(sent.outcomes[i]) || len(step.Probes) == maxProbesPerStep {
			continue
		}
		if p, ok := t.probe(c, sent.outcomes[i], sent.failed); ok {
			step.Probes = append(step.Probes, p)
		}
	}
	return step
}

// probe converts c to a transcript probe. It finds the allowed results by calling c.Want with every outcome that a connection
// can have. ok is false if a reproduction script could not tell the observed outcomes from correct ones.
func (t *nodesAndPods) probe(c *Case, observed []candidate.Outcome, failed bool) (p transcript.Probe, ok bool) {
	defer func() {
		if recover() != nil { // a Want may read fields that these synthetic outcomes lack
			ok = false
		}
	}()
	p = transcript.Probe{Pod: c.From.Pod.Name, Node: c.From.Node, To: c.To.String(), Count: max(3, c.probe().Count), Failed: failed}
	p.Answered = allOutcomesMatch(observed, func(o candidate.Outcome) bool { return o.Result == candidate.Answered })
	single, ok := c.Want.recheckExpectation()
	if !ok {
		single = c.Want
	}
	allows := func(o candidate.Outcome) bool { return single.Met(roundRobin(p.Count, o)) }
	for _, result := range []candidate.Result{candidate.Refused, candidate.Unreachable, candidate.Dropped} {
		if allows(candidate.Outcome{Result: result}) {
			p.Allowed = append(p.Allowed, string(result))
		}
	}
	own, others := t.sourceAddresses(c)
	var answers []candidate.Outcome // one allowed answer from each pod
	for _, pod := range t.pods {
		for _, port := range pod.Ports {
			if port.Protocol != corev1.ProtocolTCP {
				continue
			}
			from := func(source netip.Addr) candidate.Outcome {
				return candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName, PodPort: port.Number, Source: netip.AddrPortFrom(source, 1)}
			}
			name, source := fmt.Sprintf("%s:%d", pod.Name, port.Number), own
			preserved, other := allows(from(own)), slices.IndexFunc(others, func(a netip.Addr) bool { return allows(from(a)) })
			switch {
			case !preserved && other < 0:
				continue
			case preserved && other >= 0 || c.From.Node != "": // the source does not matter, or the client is a node, which has many addresses
			case preserved:
				name += ":preserved"
			default:
				name, source = name+":translated", others[other]
			}
			p.Allowed = append(p.Allowed, name)
			if len(answers) == 0 || answers[len(answers)-1].Pod != pod.PodName {
				answers = append(answers, from(source))
			}
		}
	}
	if len(p.Allowed) == 0 {
		return p, false
	}
	if !failed || slices.ContainsFunc(observed, func(o candidate.Outcome) bool { return isForbiddenOutcome(p.Allowed, &o, own) }) {
		p.Count = min(p.Count, maxScriptConnections)
		return p, true
	}
	p.Spread = violatedDistribution(&c.Want, p.Count, answers, observed)
	if p.Spread == transcript.EachPod {
		p.Count = min(p.Count, AnsweredByEach(make([]candidate.Pod, len(answers))...).Shots)
	}
	return p, p.Spread != ""
}

// maxScriptConnections limits how many connections a reproduction script opens when a single wrong outcome is enough to show the failure.
const maxScriptConnections = 30

// sourceAddresses returns the client's own IP, and the IPs that source NAT could replace it with.
func (t *nodesAndPods) sourceAddresses(c *Case) (own netip.Addr, others []netip.Addr) {
	family := corev1.IPv4Protocol
	if c.To.Addr().Is6() {
		family = corev1.IPv6Protocol
	}
	for _, pod := range t.pods {
		if pod.PodName == c.From.Pod {
			own = AddressOf(pod.Addresses, family)
		}
	}
	for _, node := range t.nodes {
		if node.Name == c.From.Node {
			own = AddressOf(node.Addresses, family)
		}
		others = append(others, AddressOf(node.Addresses, family))
	}
	return own, append(others, c.To.Addr())
}

// isForbiddenOutcome reports whether an outcome is not in allowed. It is false for outcomes that a script cannot identify.
func isForbiddenOutcome(allowed []string, o *candidate.Outcome, own netip.Addr) bool {
	if o.Result != candidate.Answered {
		return slices.Contains([]candidate.Result{candidate.Refused, candidate.Unreachable, candidate.Dropped}, o.Result) && !slices.Contains(allowed, string(o.Result))
	}
	name, source := fmt.Sprintf("%s:%d", o.Pod.Name, o.PodPort), ":translated"
	if o.Source.Addr().Unmap() == own {
		source = ":preserved"
	}
	return o.Pod.Name != "" && !slices.Contains(allowed, name) && !slices.Contains(allowed, name+source)
}

// violatedDistribution returns EachPod if want needs every pod to answer and some did not, OnePod if want needs a single pod and several answered, or "".
func violatedDistribution(want *Want, count int, answers, observed []candidate.Outcome) transcript.Spread {
	if len(answers) < 2 {
		return ""
	}
	seen := map[candidate.PodName]bool{}
	for _, o := range observed {
		seen[o.Pod] = true
	}
	byAll, needsEach := want.Met(roundRobin(count, answers...)), true
	for i := range answers {
		needsEach = needsEach && !want.Met(roundRobin(count, slices.Delete(slices.Clone(answers), i, i+1)...))
	}
	n := float64(len(answers))
	switch {
	case byAll && needsEach && len(seen) < len(answers) && n*math.Pow(1-1/n, float64(count)) <= FalseAlarm:
		return transcript.EachPod
	case !want.Met(roundRobin(count, answers[:2]...)) && want.Met(roundRobin(count, answers[0])) && len(seen) > 1:
		return transcript.OnePod
	}
	return ""
}

func roundRobin(count int, outcomes ...candidate.Outcome) []candidate.Outcome {
	return slices.Repeat(outcomes, count/len(outcomes)+1)[:count]
}
