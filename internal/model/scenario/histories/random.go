package histories

import (
	"math/rand/v2"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// flavor is how the Services of a random history are exposed.
type flavor int

const (
	withExternalIPs flavor = iota // and node ports
	withIngress                   // and node ports
	withSelectors                 // on cluster IPs only
)

// generator draws the steps of random histories.
type generator struct {
	*World
	*rand.Rand
	flavor flavor
	// backends are the sets of pods that a Service can have.
	backends [][]int
	// deck holds the unused moves. It is refilled only when empty, so that every move occurs within a few histories.
	deck []move
}

// move returns a step for two different Services of a state.
type move func(g *generator, s *scenario.State, a, b *scenario.Service) Change

var moves = []move{
	func(g *generator, _ *scenario.State, a, _ *scenario.Service) Change {
		return put(a.ID, g.otherBackends)
	},
	func(_ *generator, _ *scenario.State, a, _ *scenario.Service) Change { return put(a.ID, otherPort(a)) },
	func(_ *generator, _ *scenario.State, a, _ *scenario.Service) Change { return remove(a.ID) },
	// The name passes to another Service.
	func(g *generator, _ *scenario.State, a, _ *scenario.Service) Change {
		return replace(a.ID, g.otherBackends)
	},
	// All addresses pass to another Service.
	func(g *generator, _ *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(remove(a.ID), replace(b.ID, g.addressesOf(a)))
	},
	func(g *generator, _ *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(replace(a.ID, g.addressesOf(b)), replace(b.ID, g.addressesOf(a)))
	},
	// Updates move the node ports, or in the next move the external address, to the other Service.
	func(g *generator, s *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(put(a.ID, g.nodePorts(g.unused(s, 1, NodePortSets, nodePortOf))), put(b.ID, g.nodePorts(nodePortOf(a))))
	},
	func(g *generator, s *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(put(a.ID, g.outside(g.unused(s, 0, scenario.Externals-1, outsideOf))), put(b.ID, g.outside(outsideOf(a)), PortNumber(a.Ports[0].Number)))
	},
	// Two Services share an external address.
	func(g *generator, _ *scenario.State, a, b *scenario.Service) Change {
		return put(b.ID, g.outside(outsideOf(a)), otherPort(a))
	},
}

func otherPort(v *scenario.Service) Setting {
	return PortNumber(DefaultPort + secondPort - v.Ports[0].Number)
}

func addressOf(v *scenario.Service) int  { return v.Address }
func nodePortOf(v *scenario.Service) int { return v.Ports[0].NodePort }

func outsideOf(v *scenario.Service) int {
	switch {
	case len(v.External) > 0:
		return v.External[0]
	case len(v.Ingress) > 0:
		return v.Ingress[0].Address
	}
	return 0
}

// unused returns a number from first to last that no Service has. There must be one.
func (g *generator) unused(s *scenario.State, first, last int, of func(*scenario.Service) int) int {
	for {
		if n := first + g.IntN(last-first+1); !slices.ContainsFunc(s.Services, func(v scenario.Service) bool { return of(&v) == n }) {
			return n
		}
	}
}

func (g *generator) nodePorts(number int) Setting {
	return func(d *Draft) {
		if g.flavor != withSelectors {
			RequestsNodePorts(number)(d)
		}
	}
}

func (g *generator) outside(number int) Setting {
	return map[flavor]Setting{withExternalIPs: ExternalIPs(number), withIngress: Ingress(number), withSelectors: func(*Draft) {}}[g.flavor]
}

func (g *generator) addressesOf(v *scenario.Service) Setting {
	return All(RequestsClusterIP(v.Address), g.nodePorts(nodePortOf(v)), g.outside(outsideOf(v)), PortNumber(v.Ports[0].Number))
}

// otherBackends gives a Service a different set of backends. There are so few sets that Services often share backends.
func (g *generator) otherBackends(d *Draft) {
	if g.flavor == withSelectors && g.Supports(spec.ProxySelectorAllLabels) {
		others := slices.DeleteFunc([]scenario.Selector{scenario.OnePod, scenario.FrontHalf, scenario.BackHalf}, func(s scenario.Selector) bool { return s == d.Selector })
		d.Selector = others[g.IntN(len(others))]
		return
	}
	others := slices.DeleteFunc(slices.Clone(g.backends), func(pods []int) bool {
		return slices.EqualFunc(pods, d.Endpoints, func(pod int, e scenario.Endpoint) bool { return pod == e.Pod })
	})
	pods(others[g.IntN(len(others))]...)(d)
}

// createMissing creates the Services that do not exist, with addresses that no other has.
func (g *generator) createMissing(b *Builder) {
	for id := range scenario.MaxServices {
		if s := b.State(); s.Service(id) == nil {
			put(id, g.otherBackends, RequestsClusterIP(g.unused(s, 1, scenario.MaxServices, addressOf)), g.nodePorts(g.unused(s, 1, NodePortSets, nodePortOf)),
				g.outside(g.unused(s, 0, scenario.Externals-1, outsideOf)))(b)
		}
	}
}

// advance adds a state with a node event and the next feasible move. It also recreates Services that the last move deleted.
func (g *generator) advance(b *builder, event Change) {
	before := b.States
	for {
		if len(g.deck) == 0 {
			g.deck = slices.Clone(moves)
			g.Shuffle(len(g.deck), func(i, k int) { g.deck[i], g.deck[k] = g.deck[k], g.deck[i] })
		}
		next := g.deck[0]
		g.deck = g.deck[1:]
		for _, pair := range g.Perm(scenario.MaxServices * scenario.MaxServices) {
			b.States = slices.Clip(before)
			was := b.State()
			first, second := was.Service(pair/scenario.MaxServices), was.Service(pair%scenario.MaxServices)
			if first == nil || second == nil || first == second {
				continue
			}
			b.then(AtOnce(event, g.createMissing))
			unmoved := scenario.Clone(*b.State())
			next(g, &unmoved, first, second)(&b.Builder)
			if !unmoved.SameObjects(b.State()) && writable(was, b.State()) {
				return
			}
		}
	}
}

// writable reports whether no two Services have the same address at any time while a state is written. Deletions come first,
// and then the other writes in the order of the Services.
func writable(was, is *scenario.State) bool {
	for written := range len(is.Services) + 1 {
		now := scenario.State{Services: slices.Clone(is.Services[:written])}
		for _, v := range is.Services[written:] {
			if old := was.Service(v.ID); old != nil && old.Incarnation == v.Incarnation {
				now.Services = append(now.Services, *old)
			}
		}
		if oracle.Contested(&now) {
			return false
		}
	}
	return true
}

// random returns a history with a move and one of the events in each step.
func (g *generator) random(f flavor, events []Change) *builder {
	g.flavor = f
	b := g.history(g.createMissing)
	for _, event := range events {
		g.advance(b, event)
	}
	if !g.Inherit {
		b.withoutReleased()
	}
	return b
}

// withoutReleased stops requesting any cluster IP or node port that may just have been released, so the API server allocates it.
func (b *builder) withoutReleased() {
	for index, state := range b.States {
		for i := range state.Services {
			v := &state.Services[i]
			for k := range v.Ports {
				v.Ports[k].NodePort = 0
			}
			if was := b.States[max(0, index-1)].Service(v.ID); was == nil || was.Incarnation != v.Incarnation || was.Address == 0 {
				v.Address = 0
			}
		}
	}
}

func nothing(*Builder) {}

// Colliding returns histories of Services with similar names and addresses. All but the first are random.
func (w *World) Colliding(random *rand.Rand) []scenario.Scenario {
	// The name and the cluster IP of Service 0 are prefixes of those of the others.
	prefixes := w.history(
		AtOnce(put(0, RequestsClusterIP(1), pods(0, 1)), put(1, RequestsClusterIP(2), pods(1)), put(2, RequestsClusterIP(3), pods(2))),
		put(0, pods(2)), put(1, pods(0, 2)), put(0, PortNumber(secondPort)), remove(2), remove(0))
	all := []scenario.Scenario{prefixes.probed(0, 0)}
	g := generator{World: w, Rand: random, backends: [][]int{{0}, {1}, {2}, {0, 1}, {1, 2}}}
	for i, f := range []flavor{withExternalIPs, withIngress, withSelectors, flavor(random.IntN(2))} {
		all = append(all, g.random(f, slices.Repeat([]Change{nothing}, len(prefixes.States)-1)).probed(i, (i+1)%scenario.Nodes))
	}
	return all
}

// NodeEvents returns random histories that share a random order of events on the scenario.ChangingNode.
func (w *World) NodeEvents(random *rand.Rand) []scenario.Scenario {
	zones := w.Supports(spec.ProxyNodeZoneFollowed, spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone)
	episodes := [][]Change{{ProxyRestarts}}
	if zones {
		episodes = append(episodes, []Change{NodeChangesZone, NodeChangesZone})
	}
	if w.Machines {
		episodes = append(episodes, []Change{NodeLeaves, NodeJoins}, []Change{NodeGainsAddress, nothing, NodeLosesAddress}) // a proxy may notice an address late
	}
	random.Shuffle(len(episodes), func(i, k int) { episodes[i], episodes[k] = episodes[k], episodes[i] })
	events := append(slices.Concat(episodes...), nothing)
	// Each step also changes a Service, so its probes pass only once the node's proxy has synced. No endpoint is on that node.
	g := generator{World: w, Rand: random, backends: [][]int{{0}, {1}, {0, 1}}}
	all := []scenario.Scenario{
		g.random(withExternalIPs, events).probed(0, scenario.ChangingNode), g.random(withIngress, events).probed(1, scenario.ChangingNode, 0),
	}
	if zones {
		all = append(all, w.history(put(0, hinted)).then(events...).probed(0, scenario.ChangingNode))
	}
	return all
}
