package reproducer

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/result/transcript"
)

// minConvergenceSeconds is the least time that a script gives the proxy to apply a change, even if the check allowed none.
const minConvergenceSeconds = 30

// defaultPorts must match the default ports of start_pod in library.sh.
var defaultPorts = []transcript.Port{{Name: "tcp", Protocol: "TCP", Number: 8080}, {Name: "udp", Protocol: "UDP", Number: 8080}}

// writeNodeSelection writes the commands that pick a node of the user's cluster for each recorded node that the script uses.
func (w *scriptWriter) writeNodeSelection() {
	add := func(node string) {
		if node != "" && !slices.Contains(w.nodes, node) {
			w.nodes = append(w.nodes, node)
		}
	}
	for _, s := range w.steps {
		if s.Pod != nil && s.Pod.Action == transcript.Start {
			add(s.Pod.Node)
		}
		if s.probe != nil && s.probe.Pod == "" {
			add(s.probe.Node)
		}
		for _, v := range w.variablesIn(s) {
			add(v.node)
		}
	}
	var names []string
	for _, node := range w.nodes {
		names = append(names, w.variableName(w.variableByValue[node]))
	}
	w.writeLine("need_nodes %s", strings.Join(names, " "))
	for _, v := range w.variables {
		if w.usedVariables[v] && v.node != "" && v.kind == address {
			w.writeLine(`node_address %s "$%s" %s`, w.variableName(v), w.variableName(w.variableByValue[v.node]), v.family())
		}
	}
}

func (w *scriptWriter) writePodStep(s *step) {
	pod := s.Pod
	switch pod.Action {
	case transcript.Start:
		labels := quoteJSON(mergeLabels(w.policy.ObjectLabels, pod.Labels))
		var listening []string
		for _, port := range pod.Ports {
			if port.Protocol == "TCP" {
				listening = append(listening, strconv.Itoa(port.Number))
			}
		}
		command := fmt.Sprintf(`start_pod %s "$%s"`, pod.Name, w.variableName(w.variableByValue[pod.Node]))
		switch {
		case !slices.Equal(pod.Ports, defaultPorts):
			command += fmt.Sprintf(" %s %s %s", labels, quoteJSON(pod.Ports), shellQuote(strings.Join(listening, " ")))
		case len(pod.Labels) > 0:
			command += " " + labels
		}
		if pod.HostNetwork {
			command = "host_network=true " + command
		}
		if pod.Unready || slices.ContainsFunc(w.steps, func(s *step) bool {
			return s.Pod != nil && s.Pod.Name == pod.Name && s.Pod.Action == transcript.Unready
		}) {
			command = fmt.Sprintf("ready=%t %s", !pod.Unready, command)
		}
		w.writeLine("%s", command)
		w.startingPods = append(w.startingPods, s)
	case transcript.Ready, transcript.Unready:
		w.writeLine("set_ready %s %s", pod.Name, map[bool]string{true: "True", false: "False"}[pod.Action == transcript.Ready])
	case transcript.Terminate:
		w.writeLine("terminate_pod %s", pod.Name)
	case transcript.Kill:
		w.writeLine("stop_server %s", pod.Name)
	case transcript.Remove:
		w.writeLine("remove_pod %s", pod.Name)
	}
}

func (w *scriptWriter) writeAwaitPods() {
	for _, s := range w.startingPods {
		w.writeLine("await_pod %s", s.Pod.Name)
		for _, v := range w.variablesToCapture(s) {
			w.writeLine("pod_address %s %s %s", w.variableName(v), s.Pod.Name, v.family())
		}
	}
	w.startingPods = nil
}

func (w *scriptWriter) writeProbeStep(s *step) {
	p := s.probe
	client, node := p.Pod, p.Node
	if client != "" {
		node = w.podStartStep(client).Pod.Node
	} else if client = "host-of-" + w.variableName(w.variableByValue[node]); !w.hasHostClient[node] {
		w.hasHostClient[node] = true
		w.writeLine(`host_network=true start_pod %s "$%s" "$pod_labels" null ''`, client, w.variableName(w.variableByValue[node]))
		w.writeLine("await_pod %s", client)
	}
	allowed := make([]string, len(p.Allowed))
	for i, outcome := range p.Allowed {
		allowed[i] = shellQuote(outcome)
	}
	spread := map[transcript.Spread]string{transcript.EachPod: "each-of", transcript.OnePod: "one-of"}[p.Spread]
	if spread == "" {
		spread = "any-of"
	}
	otherwise := "setup_failed"
	if p.Failed {
		// need_pod_network starts a test pod to rule out a broken pod network. The pod runs on a different node from the client, if the script has several.
		elsewhere := w.nodes[(slices.Index(w.nodes, node)+1)%len(w.nodes)]
		otherwise = fmt.Sprintf(`{ need_pod_network %s "$%s" %s; bug; }`, client, w.variableName(w.variableByValue[elsewhere]), familyOf(netip.MustParseAddrPort(p.To).Addr()))
	}
	w.writeLine("%s", shellComment("After: "+s.What))
	w.writeLine("expect_connections %d %s %s %s %d %s %s ||\n    %s",
		min(max(s.Seconds, minConvergenceSeconds), 2*maxRetrySeconds), client, w.shellWord(s.host), w.shellWord(s.port), p.Count, spread, strings.Join(allowed, " "), otherwise)
}
