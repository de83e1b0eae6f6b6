package reproducer

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// This file plans and writes the script of a failure of traffic. The functions that the script calls are in traffic.sh.

// A script waits at least minConvergenceSeconds for a change, even if the check allowed none, and pauses for at most maxPauseSeconds in all.
const (
	minConvergenceSeconds = 30
	maxPauseSeconds       = 300
)

func familyOf(a netip.Addr) string {
	if a.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

func (v *variable) family() string {
	a, _ := netip.ParseAddr(v.value) // if the transcript is malformed, either family will do
	return familyOf(a)
}

func (p *plan) addNodeVariables() {
	for _, node := range p.Nodes {
		p.addVariable(variable{kind: nodeName, value: node.Name, node: node.Name})
		if node.Zone != "" && p.variableByValue[node.Zone] == nil {
			p.addVariable(variable{kind: zoneName, value: node.Zone, node: node.Name})
		}
		for _, a := range node.Addresses {
			p.addVariable(variable{kind: address, value: a, node: node.Name})
		}
	}
	for _, a := range p.ExternalClient {
		p.addVariable(variable{kind: address, value: a})
	}
}

func (p *plan) isNode(name string) bool {
	v := p.variableByValue[name]
	return v != nil && v.kind == nodeName
}

func (p *plan) validatePodAndAddVariables(s *step) error {
	pod := s.Pod
	switch {
	case !dnsNamePattern.MatchString(pod.Name), pod.Action != transcript.Start && (p.podNamed(pod.Name) == nil || commandByAction[pod.Action] == ""),
		pod.Action == transcript.Start && !p.isNode(pod.Node):
		return errMalformed
	case !pod.HostNetwork:
		for _, a := range pod.Addresses {
			p.addVariable(variable{kind: address, value: a, step: s})
		}
	}
	return nil
}

func (p *plan) podNamed(name string) *transcript.Pod {
	for _, s := range p.steps {
		if s.Pod != nil && s.Pod.Action == transcript.Start && s.Pod.Name == name {
			return s.Pod
		}
	}
	return nil
}

// probeOptionsPattern matches a protocol and a path that the client accepts.
var probeOptionsPattern = regexp.MustCompile(`^(TCP|UDP) (/[\w./-]*)?$`)

func (p *plan) templatizeProbe(s *step) error {
	probe := &s.Probes[0]
	to, err := netip.ParseAddrPort(probe.To)
	if err != nil || to.Addr().Zone() != "" || !probeOptionsPattern.MatchString(probe.Protocol+" "+probe.Path) || p.podNamed(probe.Pod) == nil && !p.isNode(probe.Node+probe.Gateway) {
		return errMalformed
	}
	a := to.Addr()
	inCluster := slices.ContainsFunc(p.cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(a) })
	if p.variableByValue[a.String()] == nil && !a.IsLoopback() && !contract.IsExternal(a) && !(inCluster && p.isLiteral[a.String()]) {
		return noScriptErrorf("the probe goes to an address that only this cluster has")
	}
	s.probe, s.host, s.port = probe, p.templateOf(a.String()), p.templateOf(strconv.Itoa(int(to.Port())))
	return nil
}

// planTrafficScript returns an error unless a script can repeat the failed probe reliably, and works out which clusters it can run on.
func (p *plan) planTrafficScript() error {
	if len(p.steps) == 0 || p.lastProbe() == nil {
		return errMalformed
	}
	paused, otherFamily := 0, map[string]string{"IPv4": "IPv6", "IPv6": "IPv4"}[familyOf(p.cidrs[0].Addr())]
	for _, s := range p.steps {
		if s.Request == nil && s.What == "" {
			paused += max(0, s.Seconds)
		}
		if strings.Contains(string(s.body), otherFamily) || strings.Contains(string(s.body), "RequireDualStack") ||
			slices.ContainsFunc(p.variablesIn(s), func(v *variable) bool { return v.kind == address && v.family() == otherFamily }) {
			p.raiseClusterRequirement(transcript.SameFamilies)
		}
		if p.dependsOnClusterRanges(s) {
			p.raiseClusterRequirement(transcript.SameRanges)
		}
	}
	if last := p.lastProbe(); last.Spread == transcript.SessionExpires {
		paused += last.Timeout
	}
	if paused > maxPauseSeconds {
		return noScriptErrorf("the check waits for more than %d seconds", maxPauseSeconds)
	}
	return p.checkAllowedRequests()
}

func (p *plan) lastProbe() *transcript.Probe { return p.steps[len(p.steps)-1].probe }

// nodeOf returns the script's word for a recorded node.
func (w *scriptWriter) nodeOf(name string) string {
	return w.shellWord(w.variableByValue[name].placeholder())
}

func (w *scriptWriter) trafficFunctions() string {
	w.writePodSettings()
	var nodes []string
	for _, node := range w.Nodes {
		nodes = append(nodes, w.variableName(w.variableByValue[node.Name]))
		if node.Zone != "" {
			nodes[len(nodes)-1] += ":" + w.variableName(w.variableByValue[node.Zone])
		}
	}
	w.writeLine("need_nodes %s", strings.Join(nodes, " "))
	for _, v := range w.variables {
		if w.usedVariables[v] && v.node != "" && v.kind == address {
			w.writeLine("node_address %s %s %s", w.variableName(v), w.nodeOf(v.node), v.family())
		}
	}
	w.writeLine("run_attempts %d", w.attempts())
	main := w.function("main")
	w.writeSteps()
	return main + "\n" + w.function("steps")
}

// attempts returns how often the script repeats its steps. A client that loses its session may get the same pod again, so that takes more.
func (w *scriptWriter) attempts() int {
	if w.lastProbe().Spread != transcript.SessionExpires && (w.Affinity || w.Intermittent) {
		return 10
	}
	return 2
}

func (w *scriptWriter) writeSteps() {
	last := w.lastProbe()
	node := last.Node + last.Gateway
	if last.Pod != "" {
		node = w.podNamed(last.Pod).Node
	}
	// The control pod shows that the client reaches another node, or its gateway, without a Service.
	if i := slices.IndexFunc(w.Nodes, func(n transcript.Node) bool { return n.Name != node }); i >= 0 && last.Gateway == "" {
		node = w.Nodes[i].Name
	}
	w.writeStartPod(&transcript.Pod{Name: "control", Node: node, Labels: map[string]string{"reproducer-control": "yes"}, Ports: defaultPorts})
	if last.Node != "" {
		w.writeStartPod(&transcript.Pod{Name: "host-client", Node: last.Node, HostNetwork: true})
	}
	starting, hasClient, written := []*step{{Step: transcript.Step{Pod: &transcript.Pod{}}}}, false, false
	for _, s := range w.steps {
		if s.Pod != nil && s.Pod.Action == transcript.Start {
			w.writeStartPod(s.Pod)
			starting = append(starting, s)
			continue
		}
		w.writeAwaitPods(starting)
		starting = nil
		if !hasClient && (last.Pod == "" || slices.ContainsFunc(w.steps[:slices.Index(w.steps, s)], func(s *step) bool { return s.Pod != nil && s.Pod.Name == last.Pod })) {
			hasClient = true
			w.writeClient(last)
		}
		w.writeLine("")
		switch {
		case s.Request != nil:
			if !written {
				written = true
				w.writeLine("service_exists=yes")
			}
			w.lines = append(w.lines, w.requestCommands(s)...)
			if _, pod, patched := strings.Cut(s.objectPath, "/pods/"); patched {
				w.writeLine("changed_pods+=%s", shellQuote(" "+pod))
			}
		case s.Pod != nil:
			w.writeLine(commandByAction[s.Pod.Action], s.Pod.Name)
		case s.What != "" && hasClient:
			w.writeAssertion(s)
		default:
			w.writeLine("sleep %d", max(s.Seconds, 1))
		}
	}
}

var commandByAction = map[transcript.Action]string{
	transcript.Ready: "set_ready %s True", transcript.Unready: "set_ready %s False", transcript.Terminate: "terminate_pod %s", transcript.Kill: "stop_server %s", transcript.Remove: "remove_pod %s",
}

// defaultPorts must match the default ports of start_pod.
var defaultPorts = []transcript.Port{{Name: "tcp", Protocol: "TCP", Number: 8080}, {Name: "udp", Protocol: "UDP", Number: 8080}}

func (w *scriptWriter) writeStartPod(pod *transcript.Pod) {
	labels := mergeLabels(w.policy.ObjectLabels, pod.Labels)
	if slices.Contains(pod.Ports, defaultPorts[0]) && !pod.HostNetwork {
		labels = mergeLabels(labels, map[string]string{"reproducer": "pod"}) // the unrelated Services select it
	}
	command := fmt.Sprintf("start_pod %s %s %s", pod.Name, w.nodeOf(pod.Node), quoteJSON(labels))
	if !slices.Equal(pod.Ports, defaultPorts) {
		command += " " + quoteJSON(pod.Ports)
		for _, port := range pod.Ports {
			if port.Protocol == "TCP" || port.Protocol == "UDP" {
				command += fmt.Sprintf(" %s:%d", port.Protocol, port.Number)
			}
		}
	}
	if pod.HostNetwork {
		command = "host_network=true " + command
	}
	makesUnready := func(s *step) bool {
		return s.Pod != nil && s.Pod.Name == pod.Name && s.Pod.Action == transcript.Unready
	}
	if pod.Unready || slices.ContainsFunc(w.steps, makesUnready) {
		command = fmt.Sprintf("ready=%t %s", !pod.Unready, command)
	}
	w.writeLine("%s", command)
}

func (w *scriptWriter) writeAwaitPods(starting []*step) {
	if len(starting) > 0 {
		w.writeLine("await_pods")
	}
	for _, s := range starting {
		for _, v := range w.variablesToCapture(s) {
			w.writeLine("pod_address %s %s %s", w.variableName(v), s.Pod.Name, v.family())
		}
	}
}

func (w *scriptWriter) writeClient(p *transcript.Probe) {
	family := familyOf(netip.MustParseAddrPort(p.To).Addr())
	if p.Gateway == "" {
		w.writeLine("client_in_pod %s %s", cmp.Or(p.Pod, "host-client"), family)
		return
	}
	w.writeLine("client_outside %s %s", w.nodeOf(p.Gateway), family)
	if slices.ContainsFunc(p.Allowed, func(outcome string) bool { return strings.Count(outcome, ":") > 1 }) {
		w.writeLine("need_client_address")
	}
	for _, a := range w.ExternalClient {
		if v := w.variableByValue[a]; w.usedVariables[v] && v.family() == family {
			w.writeLine("need_client_address && %s=$client_address", w.variableName(v))
		} else if w.usedVariables[v] {
			w.writeLine("%s=%s", w.variableName(v), shellQuote(a))
		}
	}
}

// shortIdleSeconds is how long the client of a long session is idle in the first attempts, since most bugs end it at once.
const shortIdleSeconds = 3

func (w *scriptWriter) writeAssertion(s *step) {
	w.writeLine("%s", shellComment("After: "+s.What))
	p := s.probe
	if p == nil || !p.Failed {
		w.writeLine("await_proxies")
	}
	if p == nil {
		return
	}
	to := template(p.Protocol) + " " + s.host + " " + s.port
	for _, option := range []struct {
		used bool
		text string
	}{{p.Path != "", "path=" + p.Path}, {p.SourcePort != 0, fmt.Sprint("source-port=", p.SourcePort)}, {p.Connection != "", "connection=kept"}, {p.Unconnected, "unconnected"}} {
		if option.used {
			to += template(" " + option.text)
		}
	}
	words := w.expand(to, identity, func(v *variable) string { return "$" + w.variableName(v) }) // templatizeProbe has verified the rest
	switch {
	case !p.Failed:
		first := map[bool]string{true: "answered", false: "unanswered"}[p.Answered]
		w.writeLine("first_connect %s %s || return", shellQuote(cmp.Or(p.Pinned, first)), words)
	case p.Spread == transcript.SessionLasts:
		idle := strconv.Itoa(min(max(p.Timeout-3, p.Timeout/2), p.Timeout*9/10, 190))
		if p.Timeout > minConvergenceSeconds {
			idle = fmt.Sprintf("$((attempt > 8 ? %s : %d))", idle, shortIdleSeconds)
		}
		w.writeLine(`expect_session lasts 2 "%s idle=%s within=%d"`, words, idle, p.Timeout-1)
	case p.Spread == transcript.SessionExpires:
		w.writeLine(`expect_session expires 31 "%s idle=%d"`, words, p.Timeout+2)
	default:
		spread := cmp.Or(map[transcript.Spread]string{transcript.EachPod: "each-of", transcript.OnePod: "one-of"}[p.Spread], "any-of")
		for _, outcome := range p.Allowed {
			spread += " " + shellQuote(outcome)
		}
		w.writeLine(`expect_outcomes %d %d "%s" %s`, min(max(s.Seconds, minConvergenceSeconds), 2*maxRetrySeconds), p.Count, words, spread)
	}
}
