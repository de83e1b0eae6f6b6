package coverage

import (
	"math"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

var addressKinds = []scenario.To{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToIngress, scenario.ToExternal, scenario.ToHealth}

// clientsOf returns the clients that a kind of address is meant for.
func clientsOf(to scenario.To) []scenario.From {
	if to == scenario.ToClusterIP {
		return []scenario.From{scenario.FromPod, scenario.FromHost}
	}
	return []scenario.From{scenario.FromOutside}
}

// addressCount returns the number of external IPs or ingress entries of v, whichever kind is given. It returns 1 for other kinds of address.
func addressCount(v *scenario.Service, to scenario.To) int {
	switch to {
	case scenario.ToExternal:
		return len(v.External)
	case scenario.ToIngress:
		return len(v.Ingress)
	}
	return 1
}

// newProbe returns a probe of Service 0. For a node port or a health check, it ignores the entry index and targets the client's own node.
func newProbe(from scenario.From, node int, to scenario.To, entry, port, family int) scenario.Probe {
	if to == scenario.ToNodePort || to == scenario.ToHealth {
		entry = node
	}
	return scenario.Probe{From: from, Node: node, To: to, At: entry, Port: port, Family: family}
}

// chooseRuleProbes picks probes whose outcome differs with the rule on and off, to show each effect on every port, address, IP family, kind of client and
// socket, and number of backends. It also probes paths that the rule must not affect, such as pod to cluster IP under externalTrafficPolicy: Local.
func (p *Planner) chooseRuleProbes(on, off *scenario.State, random *rand.Rand) (chosen []scenario.Probe) {
	v := on.Service(0)
	type aspect struct {
		effects effectSet
		name    string
		value   any
	}
	for _, to := range addressKinds {
		var candidates []scenario.Probe
		var aspects [][]aspect
		families, clients, ports := v.IPFamilies(), clientsOf(to), len(v.Ports)
		if to == scenario.ToHealth {
			ports = 1
		}
		for _, n := range random.Perm(scenario.Nodes * len(clients) * addressCount(v, to) * ports * len(families) * 2) {
			digit := func(base int) (d int) { n, d = n/base, n%base; return d }
			entry := digit(addressCount(v, to))
			probe := newProbe(clients[digit(len(clients))], digit(scenario.Nodes), to, entry, digit(ports), families[digit(len(families))])
			probe.Unconnected = n == 1
			if probe.Unconnected && (to != scenario.ToClusterIP || v.Ports[probe.Port].Protocol != corev1.ProtocolUDP) {
				continue
			}
			if e := p.effectsShownBy(on, off, probe); e != 0 {
				out, _ := p.Cluster.Against(on, on, probe)
				candidates, aspects = append(candidates, probe), append(aspects, []aspect{
					{e, "port", probe.Port}, {e, "entry", [2]int{entry, probe.Family}}, {e, "client", probe.From}, {e, "socket", probe.Unconnected}, {e, "backends", out.Backends.Len()},
				})
			}
		}
		seen := map[aspect]bool{}
		for gain := 5; gain > 0; gain-- {
			for i, probe := range candidates {
				aspects[i] = slices.DeleteFunc(aspects[i], func(a aspect) bool { return seen[a] })
				if len(aspects[i]) >= gain {
					chosen = append(chosen, probe)
					for _, a := range aspects[i] {
						seen[a] = true
					}
				}
			}
		}
		for _, from := range []scenario.From{scenario.FromPod, scenario.FromOutside} {
			probe := newProbe(from, scenario.Nodes-1, to, 0, ports-1, families[0])
			covered := slices.ContainsFunc(chosen, func(q scenario.Probe) bool { return q.To == to && q.From == from })
			if _, ok := p.requiredOutcome(on, probe); ok && !covered && (from.External() || to != scenario.ToExternal && to != scenario.ToHealth) {
				chosen = append(chosen, probe)
			}
		}
	}
	return chosen
}

// SessionProbes returns one probe per affinity session: one for each in-cluster client, and about externalCount for each kind of external address. Each
// probe has its own source IP, because a proxy may share one session among a Service's ports and addresses.
func (l *Lifecycle) SessionProbes(state *scenario.State, externalCount int) (all []scenario.Probe) {
	v, nodes := state.Service(0), scenario.Nodes
	if l.Cluster.TwoNodes {
		nodes--
	}
	families, used := v.IPFamilies(), map[scenario.Probe]bool{}
	for _, to := range []scenario.To{scenario.ToClusterIP, scenario.ToIngress, scenario.ToNodePort, scenario.ToExternal} {
		clients, count, wanted := len(clientsOf(to)), 0, math.MaxInt
		if to != scenario.ToClusterIP {
			clients, wanted = candidate.OutsideBackend, max(externalCount, 2, addressCount(v, to))
		}
		for k, found := 0, addressCount(v, to) > 0; k < clients && count < wanted && found; k++ {
			found = false
			for n := 0; n < nodes*len(families) && count < wanted; n++ {
				client := scenario.Probe{From: scenario.FromOutsideOther, Node: n / len(families), Family: families[n%len(families)], Address: k - 1}
				if k < len(clientsOf(to)) {
					client.From, client.Address = clientsOf(to)[k], 0
				}
				probe := newProbe(client.From, client.Node, to, count%addressCount(v, to), count%len(v.Ports), client.Family)
				probe.Address, probe.Brief = client.Address, true
				if out, ok := l.requiredOutcome(state, probe); ok && hasSeveralChoices(&out) {
					found = true
					if !used[client] {
						all, used[client], count = append(all, probe), true, count+1
					}
				}
			}
		}
	}
	return all
}
