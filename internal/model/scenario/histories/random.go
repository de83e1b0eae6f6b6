package histories

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/novelty"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// member is one Service of a random history.
type member struct {
	coverage.Choice
	// earlier is the Choice before the last change of a field, if there was one.
	earlier *coverage.Choice
	addresses
	incarnation int
	// deleted leaves only the EndpointSlices, so that a proxy which misses the deletion still forwards. The next step creates the Service again.
	deleted bool
	// returned is set in the step that creates it again.
	returned bool
}

// addresses selects a Service's addresses by number. Equal numbers select the same ones.
type addresses struct {
	// clusterIP and nodePorts are requested from the API server, unless they are 0. external and port are added to the numbers in the Choice.
	clusterIP, nodePorts, external int
	port                           int32
}

// generator draws random histories, for the fixed checks and for searches.
type generator struct {
	*World
	*rand.Rand
	seen        *novelty.Seen
	backendSets [][]int
	// changeShare is the share of steps that change a field. The others are collisions.
	changeShare float64
	// undoShare is the share of those changes that undo the previous one, so that one field goes back and forth.
	undoShare float64
	// remaining holds the collisions not yet used, shuffled. It is refilled only when empty, so each occurs within a few histories.
	remaining []collision
}

// A collision changes Service a, Service b or both, in a way that a proxy may confuse them by.
type collision func(g *generator, a, b *member)

var collisions = []collision{
	func(g *generator, a, _ *member) { g.changeBackends(a) },
	func(_ *generator, a, _ *member) { a.port ^= 1 },
	func(_ *generator, a, _ *member) { a.deleted = true },
	func(g *generator, a, _ *member) { a.incarnation++; g.changeBackends(a) },
	func(_ *generator, a, b *member) {
		a.deleted, b.addresses, b.incarnation = true, a.addresses, b.incarnation+1
	},
	func(_ *generator, a, b *member) {
		a.addresses, b.addresses, a.incarnation, b.incarnation = b.addresses, a.addresses, a.incarnation+1, b.incarnation+1
	},
	// The next two pass an address on by updating both Services. The last makes them share one.
	func(g *generator, a, b *member) { a.nodePorts, b.nodePorts = 1+g.IntN(NodePortSets), a.nodePorts },
	func(g *generator, a, b *member) {
		a.external, b.external, b.port = g.IntN(scenario.Externals), a.external, a.port
	},
	func(_ *generator, a, b *member) { b.external, b.port = a.external, a.port^1 },
}

func (g *generator) changeBackends(m *member) {
	m.Choice = m.WithBackends(g.backendSets[g.IntN(len(g.backendSets))]...)
}

// changeField changes one dimension of m, or undoes the last such change. At times it also recreates the Service.
func (g *generator) changeField(m *member, undo bool) {
	was := m.Choice
	if undo && m.earlier != nil {
		m.Choice = *m.earlier
	} else {
		m.Choice = m.Changed(g.Rand, g.supportsAll)
	}
	if m.earlier = &was; g.IntN(8) == 0 {
		m.incarnation++
	}
}

func (w *World) supportsAll(ids []spec.ID) bool { return w.Supports(ids...) }

// stateOf returns the objects of the members, or false if one of them is invalid.
func (g *generator) stateOf(members []member) (state scenario.State, ok bool) {
	for id, m := range members {
		own, ok := m.State(g.supportsAll)
		if !ok {
			return state, false
		}
		for _, l := range own.Slices {
			if l.Service != 0 && len(members) > 1 { // a relabeled EndpointSlice would join another member
				return state, false
			}
			l.ID, l.Service = l.ID+100*id, l.Service+id
			state.Slices = append(state.Slices, l)
		}
		if !m.deleted {
			state.Services = append(state.Services, g.serviceOf(id, m, own.Services[0]))
		}
	}
	return state, true
}

// serviceOf gives v the name and addresses of a member. The name and cluster IP of the first member are prefixes of those of the others.
func (g *generator) serviceOf(id int, m member, v scenario.Service) scenario.Service {
	v.ID, v.Incarnation, v.PrefixName, v.External = id, m.incarnation, true, slices.Clone(v.External)
	if v.IPFamilies()[0] == 4 && (g.Inherit || m.incarnation == 0) {
		v.Address = m.clusterIP
	}
	for i := range v.External {
		v.External[i] = (v.External[i] + m.external) % scenario.Externals
	}
	for i := range v.Ingress {
		v.Ingress[i].Address = (v.Ingress[i].Address + m.external) % scenario.Externals
	}
	for i := range v.Ports {
		p := &v.Ports[i]
		if p.Number > DefaultPort {
			p.Number -= m.port
		} else {
			p.Number += m.port
		}
		switch {
		case !g.Inherit: // a later step could request the port just after its release
			p.NodePort = 0
		case p.NodePort != 0:
			p.NodePort += 100 * (id + 1)
		case m.nodePorts != 0 && v.Type != "" && !v.NoBalancerPorts:
			p.NodePort = m.nodePorts + i*NodePortSets
		}
	}
	return v
}

// canFollow reports whether a cluster can go from one state to the next, with a result that the documentation specifies.
func canFollow(history []scenario.State, next *scenario.State) bool {
	for i := range history {
		for _, was := range history[i].Services {
			// A controller may leave its EndpointSlices behind when a selector goes, and may delete the Endpoints of a deleted Service late.
			switch is := next.Service(was.ID); {
			case is == nil && was.Mirrored:
				return false
			case is == nil:
			case was.LongName != is.LongName, was.Selector != "" && is.Selector == "", was.Mirrored != is.Mirrored,
				was.Incarnation != is.Incarnation && was.Mirrored, was.Incarnation == is.Incarnation && (was.Families[0] != is.Families[0] || repeatsNodePort(&was, is)):
				return false
			}
		}
	}
	was := &scenario.State{}
	if len(history) > 0 {
		was = &history[len(history)-1]
	}
	// No two Services may have one address at any time. Deletions happen first, and then the other writes in the order of the Services.
	for written := range len(next.Services) + 1 {
		now := scenario.State{Services: slices.Clone(next.Services[:written])}
		for _, v := range next.Services[written:] {
			if old := was.Service(v.ID); old != nil && old.Incarnation == v.Incarnation {
				now.Services = append(now.Services, *old)
			}
		}
		if oracle.Contested(&now) {
			return false
		}
	}
	return !next.SameObjects(was)
}

// repeatsNodePort reports whether two ports that may have shared a node port now have one protocol. An update keeps the node port of each name, and
// kube-apiserver then responds with 500 (updateNodePorts in pkg/registry/core/service/storage/alloc.go).
func repeatsNodePort(was, is *scenario.Service) bool {
	shared := func(a, b scenario.Port) bool {
		i := slices.IndexFunc(was.Ports, func(p scenario.Port) bool { return p.Name == a.Name })
		k := slices.IndexFunc(was.Ports, func(p scenario.Port) bool { return p.Name == b.Name })
		if i < 0 || k < 0 {
			return false
		}
		a, b = was.Ports[i], was.Ports[k]
		return a.Number != 0 && a.Number == b.Number || a.NodePort != 0 && a.NodePort == b.NodePort
	}
	for i, a := range is.Ports {
		if slices.ContainsFunc(is.Ports[:i], func(b scenario.Port) bool { return a.Protocol == b.Protocol && shared(a, b) }) {
			return true
		}
	}
	return false
}

// step is a state of a history, and the members that it was built from.
type step struct {
	members []member
	state   scenario.State
}

// drawStep returns a valid step after the given states. Its change applies after any deleted Service has returned, with random addresses.
func (g *generator) drawStep(states []scenario.State, before []member, change func(members []member) bool) (step, novelty.Case) {
	for {
		members := slices.Clone(before)
		for i := range members {
			m := &members[i]
			if m.returned = m.deleted; m.returned {
				m.deleted, m.incarnation = false, m.incarnation+min(len(states), 1)
				m.external, m.port = g.IntN(scenario.Externals), g.Int32N(int32(len(members)))
				if len(members) > 1 {
					m.clusterIP, m.nodePorts = 1+g.IntN(scenario.MaxServices), 1+g.IntN(NodePortSets)
					g.changeBackends(m)
				}
			}
		}
		if !change(members) {
			continue
		}
		if state, ok := g.stateOf(members); ok && canFollow(states, &state) {
			return step{members, state}, describeStep(before, members)
		}
	}
}

// describeStep lists the transitions of the Service that changed most, such as "spec.type=NodePort to LoadBalancer", and the values that it then has.
func describeStep(before, after []member) (most novelty.Case) {
	for i, m := range after {
		was, c := before[i].Values(), novelty.Case{Values: m.Values()}
		if before[i].deleted {
			was = nil
		}
		for _, value := range c.Values {
			dimension, name, _ := strings.Cut(value, "=")
			if k := slices.IndexFunc(was, func(old string) bool { return strings.HasPrefix(old, dimension+"=") }); k < 0 {
				c.Actions = append(c.Actions, "set "+value)
			} else if was = slices.Clone(was); was[k] != value {
				c.Actions, was[k] = append(c.Actions, was[k]+" to "+name), value
			}
		}
		for _, value := range was {
			if !slices.Contains(c.Values, value) {
				c.Actions = append(c.Actions, "clear "+value)
			}
		}
		if m.incarnation != before[i].incarnation {
			c.Actions = append(c.Actions, "recreate")
		} else if m.deleted {
			c.Actions = append(c.Actions, "delete")
		}
		if len(c.Actions) >= len(most.Actions) {
			most = c
		}
	}
	return most
}

// nextChange returns a function that makes one kind of change to random members. If it keeps giving invalid steps, it moves on to another kind.
// The function returns false if it has picked a member that has just returned, and so has no address to give up or to change.
func (g *generator) nextChange() func([]member) bool {
	const triesPerCollision, triesToUndo = 200, 3
	var collide collision
	tries, undos := 0, 0
	if g.undoShare > 0 && g.Float64() < g.undoShare {
		undos = triesToUndo
	}
	return func(members []member) bool {
		order := g.Perm(len(members))
		a, b := &members[order[0]], &members[order[len(order)-1]]
		if g.Float64() < g.changeShare {
			g.changeField(a, undos > 0)
			undos--
			return true
		}
		if a != b && (a.returned || b.returned) {
			return false
		}
		if tries%triesPerCollision == 0 {
			if len(g.remaining) == 0 {
				g.remaining = slices.Clone(collisions)
				g.Shuffle(len(g.remaining), reflect.Swapper(g.remaining))
			}
			collide, g.remaining = g.remaining[0], g.remaining[1:]
		}
		tries++
		if a == b {
			b = &member{}
		}
		collide(g, a, b)
		return true
	}
}

// history draws the states of count Services that begin alike. It has one step for each node event, which also changes the Services.
func (g *generator) history(first func() coverage.Choice, count int, events []Change) (b *builder, members [][]member) {
	b = g.newHistory()
	now := slices.Repeat([]member{{deleted: true}}, count)
	for i, event := range append([]Change{noChange}, events...) {
		change := g.nextChange()
		if i == 0 {
			change = func(members []member) bool {
				g.begin(members, first())
				return true
			}
		}
		next, c := novelty.Prefer(g.seen, func() (step, novelty.Case) { return g.drawStep(b.States, now, change) })
		g.seen.Add(c)
		b.Add(AtOnce(event, func(b *Builder) { b.State().Services, b.State().Slices = next.state.Services, next.state.Slices }))
		now, members = next.members, append(members, next.members)
		if slices.ContainsFunc(next.state.Slices, func(l scenario.Slice) bool { return l.Service >= count }) {
			break // kube-proxy keeps the endpoints of a relabeled EndpointSlice, and later steps would take the blame for that
		}
	}
	return b, members
}

// begin gives all members the same Choice, and other backends.
func (g *generator) begin(members []member, choice coverage.Choice) {
	for i := range members {
		members[i].Choice = choice
		if i > 0 || g.changeShare == 0 {
			g.changeBackends(&members[i])
		}
	}
}

func noChange(*Builder) {}

// stepCount is the number of steps of a history after its first state, unless node events determine it.
const stepCount = 5

// allBackendSets are so few that Services often share backends.
var allBackendSets = [][]int{{0}, {1}, {2}, {0, 1}, {1, 2}}

// plainHistory draws a history of three Services that have only collisions. kind is an index into coverage.PlainChoices.
func (g *generator) plainHistory(kind int, events []Change) *builder {
	choice := coverage.PlainChoices(g.supportsAll)[kind]
	b, _ := g.history(func() coverage.Choice { return choice }, scenario.MaxServices, events)
	return b
}

// Colliding returns histories (multi-step scenarios) of Services with similar names and addresses. The first history is fixed, and the rest are random.
func (w *World) Colliding(random *rand.Rand) []scenario.Scenario {
	// The name and the cluster IP of Service 0 are string prefixes of the names and cluster IPs of the other two Services.
	prefixes := w.newHistory(
		AtOnce(putService(0, RequestsClusterIP(1), withEndpoints(0, 1)), putService(1, RequestsClusterIP(2), withEndpoints(1)), putService(2, RequestsClusterIP(3), withEndpoints(2))),
		putService(0, withEndpoints(2)), putService(1, withEndpoints(0, 2)), putService(0, PortNumber(secondPort)), deleteService(2), deleteService(0))
	all := []scenario.Scenario{prefixes.withProbes(0, 0)}
	g := generator{World: w, Rand: random, seen: &novelty.Seen{}, backendSets: allBackendSets}
	for i, kind := range []int{0, 1, 2, random.IntN(2)} {
		all = append(all, g.plainHistory(kind, slices.Repeat([]Change{noChange}, stepCount)).withProbes(i, (i+1)%scenario.Nodes))
	}
	return all
}

// NodeEvents returns random scenarios that all apply the same events to scenario.ChangingNode, in the same random order.
func (w *World) NodeEvents(random *rand.Rand) []scenario.Scenario {
	zones := w.Supports(spec.ProxyNodeZoneFollowed, spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone)
	episodes := [][]Change{{ProxyRestarts}}
	if zones {
		episodes = append(episodes, []Change{NodeChangesZone, NodeChangesZone})
	}
	if w.Machines {
		episodes = append(episodes, []Change{NodeLeaves, NodeJoins}, []Change{NodeGainsAddress, noChange, NodeLosesAddress}) // noChange gives a proxy time to notice the new address
	}
	random.Shuffle(len(episodes), func(i, k int) { episodes[i], episodes[k] = episodes[k], episodes[i] })
	events := append(slices.Concat(episodes...), noChange)
	// Each step also changes a Service, so the step's probes pass only once the proxy on the changing node has synced. No endpoint is on that node.
	g := generator{World: w, Rand: random, seen: &novelty.Seen{}, backendSets: [][]int{{0}, {1}, {0, 1}}}
	all := []scenario.Scenario{g.plainHistory(0, events).withProbes(0, scenario.ChangingNode), g.plainHistory(1, events).withProbes(1, scenario.ChangingNode, 0)}
	if zones {
		all = append(all, w.newHistory(putService(0, withZoneHints)).appendSteps(events...).withProbes(0, scenario.ChangingNode))
	}
	return all
}
