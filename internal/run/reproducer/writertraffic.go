package reproducer

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/result/transcript"
)

// convergence is how long a proxy has to apply a change, in seconds, even where the check allowed no time at all.
const convergence = 30

// defaultPorts are the ports that start_pod uses by default.
var defaultPorts = []transcript.Port{{Name: "tcp", Protocol: "TCP", Number: 8080}, {Name: "udp", Protocol: "UDP", Number: 8080}}

// chooseNodes maps each recorded node that matters to a node of the cluster.
func (w *writer) chooseNodes() {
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
		for _, v := range w.uses(s) {
			add(v.node)
		}
	}
	var names []string
	for _, node := range w.nodes {
		names = append(names, w.name(w.bound[node]))
	}
	w.line("need_nodes %s", strings.Join(names, " "))
	for _, v := range w.variables {
		if w.used[v] && v.node != "" && v.kind == address {
			w.line(`node_address %s "$%s" %s`, w.name(v), w.name(w.bound[v.node]), v.family())
		}
	}
}

func (w *writer) pod(s *step) {
	pod := s.Pod
	switch pod.Action {
	case transcript.Start:
		labels := jsonWord(overlay(w.policy.ObjectLabels, pod.Labels))
		var listening []string
		for _, port := range pod.Ports {
			if port.Protocol == "TCP" {
				listening = append(listening, strconv.Itoa(port.Number))
			}
		}
		command := fmt.Sprintf(`start_pod %s "$%s"`, pod.Name, w.name(w.bound[pod.Node]))
		switch {
		case !slices.Equal(pod.Ports, defaultPorts):
			command += fmt.Sprintf(" %s %s %s", labels, jsonWord(pod.Ports), quote(strings.Join(listening, " ")))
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
		w.line("%s", command)
		w.pending = append(w.pending, s)
	case transcript.Ready, transcript.Unready:
		w.line("set_ready %s %s", pod.Name, map[bool]string{true: "True", false: "False"}[pod.Action == transcript.Ready])
	case transcript.Terminate:
		w.line("terminate_pod %s", pod.Name)
	case transcript.Kill:
		w.line("stop_server %s", pod.Name)
	case transcript.Remove:
		w.line("remove_pod %s", pod.Name)
	}
}

func (w *writer) awaitPods() {
	for _, s := range w.pending {
		w.line("await_pod %s", s.Pod.Name)
		for _, v := range w.captures(s) {
			w.line("pod_address %s %s %s", w.name(v), s.Pod.Name, v.family())
		}
	}
	w.pending = nil
}

func (w *writer) probe(s *step) {
	p := s.probe
	client, node := p.Pod, p.Node
	if client != "" {
		node = w.started(client).Pod.Node
	} else if client = "host-of-" + w.name(w.bound[node]); !w.hosts[node] {
		w.hosts[node] = true
		w.line(`host_network=true start_pod %s "$%s" "$pod_labels" null ''`, client, w.name(w.bound[node]))
		w.line("await_pod %s", client)
	}
	allowed := make([]string, len(p.Allowed))
	for i, outcome := range p.Allowed {
		allowed[i] = quote(outcome)
	}
	spread := map[transcript.Spread]string{transcript.EachPod: "each-of", transcript.OnePod: "one-of"}[p.Spread]
	if spread == "" {
		spread = "any-of"
	}
	otherwise := "setup_failed"
	if p.Failed {
		// The control pod is on another node if the script has one.
		elsewhere := w.nodes[(slices.Index(w.nodes, node)+1)%len(w.nodes)]
		otherwise = fmt.Sprintf(`{ need_pod_network %s "$%s" %s; bug; }`, client, w.name(w.bound[elsewhere]), familyOf(netip.MustParseAddrPort(p.To).Addr()))
	}
	w.line("%s", comment("After: "+s.What))
	w.line("expect_connections %d %s %s %s %d %s %s ||\n    %s",
		min(max(s.Seconds, convergence), 2*maxWait), client, w.word(s.host), w.word(s.port), p.Count, spread, strings.Join(allowed, " "), otherwise)
}
