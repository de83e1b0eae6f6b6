package transcribe

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Case is a probe of an assertion, with what led to it.
type Case struct {
	history.History
	Nodes    func() []candidate.Node
	Time     time.Time
	What     string
	Within   time.Duration
	Probe    candidate.Probe
	Outcomes []candidate.Outcome
	// Met judges a full sample of outcomes, and MetByFew a sample of any size.
	Met, MetByFew func([]candidate.Outcome) bool
}

// maxCasesToTry bounds the work for a failure with many cases.
const maxCasesToTry = 8

// Traffic returns the transcript of the first failed case that a script can repeat, and when the first case failed. services names
// the Services that the failure is about, if the check knows them.
func Traffic(cases []verdict.Case, services []string, context *verdict.Context) (t *transcript.Transcript, seen time.Time) {
	cases = slices.DeleteFunc(slices.Clone(cases), func(c verdict.Case) bool { return c.Met || c.Recording == nil })
	for i := range cases[:min(len(cases), maxCasesToTry)] {
		c, _ := cases[i].Recording.(*Case)
		seen = cmp.Or(seen, c.Time)
		own := c.transcribe(&cases[i], services, context)
		if own.Obstacle == "" {
			return own, seen
		}
		t = cmp.Or(t, own)
	}
	return cmp.Or(t, transcript.Impossible("the check observes DNS, controllers, a pod's environment, metrics or timing, not the result of one probe")), seen
}

func (c *Case) transcribe(reported *verdict.Case, services []string, context *verdict.Context) (t *transcript.Transcript) {
	defer func() { // a check's expectation may read fields that made-up outcomes lack, and the failure must be reported anyway
		if cause := recover(); cause != nil {
			t = transcript.Impossible(fmt.Sprint("an internal error occurred while recording the probe: ", cause))
		}
	}()
	if reason := cmp.Or(c.Obstacle, unsupported(&c.Probe)); reason != "" {
		return transcript.Impossible(reason)
	}
	e := &excerpt{Case: c}
	e.selectWrites(services, context)
	e.selectPods()
	if e.obstacle != "" {
		return transcript.Impossible(e.obstacle)
	}
	t = &transcript.Transcript{Nodes: e.nodes(), Intermittent: reported.Unstable, Affinity: strings.Contains(e.text, `"ClientIP"`)}
	if c.Probe.From.Gateway != "" {
		t.ExternalClient = plaintext.Strings(e.clientAddresses())
	}
	last := e.failedProbe(reported)
	if last == nil {
		return transcript.Impossible("only statistics, or details of the responses, distinguish the wrong result from a right one")
	}
	t.Steps = append(e.steps(last, t.Affinity), transcript.Step{What: c.What, Seconds: seconds(c.Within), Probes: []transcript.Probe{*last}})
	return t
}

// unsupported returns why the client of a script cannot send p, or "".
func unsupported(p *candidate.Probe) string {
	switch {
	case p.From.Balanced:
		return "the probe goes through a load balancer that a provider sets up"
	case p.Protocol == corev1.ProtocolSCTP:
		return "the probe uses SCTP"
	case p.Mapped:
		return "the probe sends to an IPv4 address from an IPv6 socket"
	case p.Payload > 0 || p.Wire != "" || p.Rate > 0 || p.Interval > 0 || p.Connection != "" && p.Path != "":
		return "the probe depends on the size, timing or flags of its packets"
	}
	return ""
}

// excerpt is the part of a History that bears on one probe.
type excerpt struct {
	*Case
	// writes has the kept writes by the serial number of their event, and text all their requests and responses.
	writes   map[int]*write
	text     string
	pods     []candidate.Pod
	obstacle string
	// service is the Service that was probed, and timeout its session affinity timeout.
	service string
	timeout int
}

// selectPods keeps the client, the pods that the writes may refer to or select, and those that answered.
func (e *excerpt) selectPods() {
	for p := range history.All[history.Pod](e.History) {
		if p.Action != transcript.Start {
			continue
		}
		used := p.PodName == e.Probe.From.Pod || slices.ContainsFunc(e.Outcomes, func(o candidate.Outcome) bool { return o.Pod == p.PodName }) ||
			e.mentions(p.Name) || e.mentions(slices.Collect(maps.Values(p.Labels))...)
		if p.HostNetwork {
			used = used || slices.ContainsFunc(p.Ports, func(port candidate.PodPort) bool {
				return hasPort(e.text, port.Number) || port.Number == int(e.Probe.To.Port())
			})
		} else {
			used = used || e.mentions(plaintext.Strings(p.Addresses)...) || slices.Contains(p.Addresses, e.Probe.To.Addr())
		}
		if !used || slices.ContainsFunc(e.pods, func(q candidate.Pod) bool { return q.PodName == p.PodName }) {
			continue
		}
		e.pods = append(e.pods, p.Pod)
		if p.Outside || p.Narrow {
			e.obstacle = "the check needs a backend outside the cluster, or a link with a small MTU"
		} else if slices.ContainsFunc(e.pods, func(q candidate.Pod) bool { return len(p.Labels)*len(q.Labels) > 0 && q.Namespace != p.Namespace }) {
			e.obstacle = "the check needs backends in several namespaces"
		}
	}
}

func (e *excerpt) mentions(values ...string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.Contains(e.text, strconv.Quote(v)) })
}

var topologyPattern = regexp.MustCompile(`forZones|trafficDistribution|topology-`)

// nodes returns the nodes that the pods, the client, the destination or the writes need.
func (e *excerpt) nodes() (nodes []transcript.Node) {
	zonesMatter := topologyPattern.MatchString(e.text)
	for _, n := range e.Nodes() {
		node := transcript.Node{Name: n.Name, Addresses: plaintext.Strings(n.Addresses)}
		if zonesMatter {
			node.Zone = n.Zone
		}
		if slices.ContainsFunc(e.pods, func(p candidate.Pod) bool { return p.Node == n.Name }) || n.Name == e.Probe.From.Node+e.Probe.From.Gateway ||
			slices.Contains(n.Addresses, e.Probe.To.Addr()) || e.mentions(n.Name) || e.mentions(node.Addresses...) || node.Zone != "" && e.mentions(node.Zone) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// clientAddresses returns the addresses of the failed probe's client, as far as they are known.
func (e *excerpt) clientAddresses() (addresses []netip.Addr) {
	from := e.Probe.From
	for p := range history.All[history.Pod](e.History) {
		if p.Action == transcript.Start && p.PodName == from.Pod {
			return p.Addresses
		}
	}
	for _, n := range e.Nodes() {
		if n.Name == from.Node {
			return n.Addresses
		}
	}
	for s := range history.All[history.Source](e.History) {
		if s.Client == from && s.Address.IsValid() && !slices.Contains(addresses, s.Address) {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}

// steps returns what precedes the last probe. A script has one client, so an earlier assertion becomes a wait for the proxies and at most
// one probe of that client, which starts the session or the flow that the last probe may depend on.
func (e *excerpt) steps(last *transcript.Probe, affinity bool) (steps []transcript.Step) {
	pinning, pinnedFlow := &transcript.Probe{}, false
	written, changed := false, false
	needed := 0 // the steps after these only wait, as the last probe does anyway
	for _, v := range e.Events {
		pod, isPod := v.What.(history.Pod)
		pause, _ := v.What.(history.Pause)
		assertion, _ := v.What.(history.Assertion)
		switch {
		case e.writes[v.Serial] != nil:
			steps, written, changed = append(steps, e.writes[v.Serial].Step), true, true
		case isPod && slices.ContainsFunc(e.pods, func(p candidate.Pod) bool { return p.PodName == pod.PodName }):
			steps, changed = append(steps, transcript.Step{Pod: podOf(pod.Action, &pod.Pod)}), written
		case time.Duration(pause) >= time.Second/2 && written && last.Timeout == 0:
			steps = append(steps, transcript.Step{Seconds: seconds(time.Duration(pause))})
		case assertion.What != "":
			p, same := e.earlierProbe(assertion.Passed)
			// A session must be new to test its timeout. Only a flow from a fixed port can begin before its Service.
			if p == nil || last.Timeout > 0 || !changed && !same || !written && p.Probe.SourcePort == 0 {
				if changed {
					steps, changed = append(steps, transcript.Step{What: assertion.What}), false
				}
				continue
			}
			probes := []transcript.Probe{probeOf(&p.Probe)}
			probes[0].Answered = p.Answered
			steps, changed = append(steps, transcript.Step{What: assertion.What, Probes: probes}), false
			if (same || !pinnedFlow) && (affinity || p.Probe.Connection != "" || p.Probe.SourcePort != 0) {
				pinning.Pinned = "" // only the latest pod matters
				pinning, pinnedFlow, probes[0].Pinned = &probes[0], same, p.Pod
			}
			if !same && !affinity {
				continue
			}
		default:
			continue
		}
		needed = len(steps)
	}
	return steps[:needed]
}

// earlierProbe returns the probe that is most like the failed one, among those of its client to the kept Services.
func (e *excerpt) earlierProbe(passed []history.Passed) (_ *history.Passed, same bool) {
	failed := history.PassedWith(e.Probe, nil).Probe
	if i := slices.IndexFunc(passed, func(p history.Passed) bool { return p.Probe == failed }); i >= 0 {
		return &passed[i], true
	}
	for i := range passed {
		if p := &passed[i].Probe; p.From == failed.From && p.To.Addr().Is4() == failed.To.Addr().Is4() && unsupported(p) == "" && e.mentions(p.To.Addr().String()) {
			return &passed[i], false
		}
	}
	return nil, false
}

func probeOf(p *candidate.Probe) transcript.Probe {
	return transcript.Probe{
		Pod: p.From.Pod.Name, Node: p.From.Node, Gateway: p.From.Gateway, To: p.To.String(), Protocol: string(p.Protocol),
		Path: p.Path, SourcePort: p.SourcePort, Connection: p.Connection, Unconnected: p.Unconnected,
	}
}

func podOf(action transcript.Action, p *candidate.Pod) *transcript.Pod {
	pod := &transcript.Pod{Action: action, Name: p.Name}
	if action == transcript.Start {
		pod.Node, pod.Labels, pod.Unready, pod.HostNetwork, pod.Addresses = p.Node, p.Labels, p.Unready, p.HostNetwork, plaintext.Strings(p.Addresses)
		for _, port := range p.Ports {
			pod.Ports = append(pod.Ports, transcript.Port{Name: port.Name, Protocol: string(port.Protocol), Number: port.Number})
		}
	}
	return pod
}

func seconds(d time.Duration) int { return int(math.Ceil(d.Seconds())) }
