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

// entries is the length of the Service's list of a kind of address, or 1.
func entries(v *scenario.Service, to scenario.To) int {
	switch to {
	case scenario.ToExternal:
		return len(v.External)
	case scenario.ToIngress:
		return len(v.Ingress)
	}
	return 1
}

// route returns a probe of Service 0. A node port is that of the client's node.
func route(from scenario.From, node int, to scenario.To, entry, port, family int) scenario.Probe {
	if to == scenario.ToNodePort || to == scenario.ToHealth {
		entry = node
	}
	return scenario.Probe{From: from, Node: node, To: to, At: entry, Port: port, Family: family}
}

// probes chooses probes that show each effect on every port, list entry, IP family, kind of client and socket, and
// number of backends. Every other path gets one probe, to show that the rule does not apply where it should not.
func (p *Planner) probes(on, off *scenario.State, random *rand.Rand) (chosen []scenario.Probe) {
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
		for _, n := range random.Perm(scenario.Nodes * len(clients) * entries(v, to) * ports * len(families) * 2) {
			digit := func(base int) (d int) { n, d = n/base, n%base; return d }
			entry := digit(entries(v, to))
			probe := route(clients[digit(len(clients))], digit(scenario.Nodes), to, entry, digit(ports), families[digit(len(families))])
			probe.Unconnected = n == 1
			if probe.Unconnected && (to != scenario.ToClusterIP || v.Ports[probe.Port].Protocol != corev1.ProtocolUDP) {
				continue
			}
			if e := p.shows(on, off, probe); e != 0 {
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
			probe := route(from, scenario.Nodes-1, to, 0, ports-1, families[0])
			covered := slices.ContainsFunc(chosen, func(q scenario.Probe) bool { return q.To == to && q.From == from })
			if _, ok := p.promised(on, probe); ok && !covered && (from.External() || to != scenario.ToExternal && to != scenario.ToHealth) {
				chosen = append(chosen, probe)
			}
		}
	}
	return chosen
}

// sessions returns probes whose affinity can expire: one per client in the cluster, and about external per kind of external
// address. A proxy may share a session among a Service's ports and addresses, so each probe has its own client address.
func (l *Lifecycle) sessions(state *scenario.State, external int) (all []scenario.Probe) {
	v, nodes := state.Service(0), scenario.Nodes
	if l.Cluster.TwoNodes {
		nodes--
	}
	families, used := v.IPFamilies(), map[scenario.Probe]bool{}
	for _, to := range []scenario.To{scenario.ToClusterIP, scenario.ToIngress, scenario.ToNodePort, scenario.ToExternal} {
		clients, count, wanted := len(clientsOf(to)), 0, math.MaxInt
		if to != scenario.ToClusterIP {
			clients, wanted = candidate.OutsideBackend, max(external, 2, entries(v, to))
		}
		for k, found := 0, entries(v, to) > 0; k < clients && count < wanted && found; k++ {
			found = false
			for n := 0; n < nodes*len(families) && count < wanted; n++ {
				client := scenario.Probe{From: scenario.FromOutsideOther, Node: n / len(families), Family: families[n%len(families)], Address: k - 1}
				if k < len(clientsOf(to)) {
					client.From, client.Address = clientsOf(to)[k], 0
				}
				probe := route(client.From, client.Node, to, count%entries(v, to), count%len(v.Ports), client.Family)
				probe.Address, probe.Brief = client.Address, true
				if out, ok := l.promised(state, probe); ok && canRepin(&out) {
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
