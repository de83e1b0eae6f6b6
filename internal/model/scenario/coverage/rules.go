package coverage

import (
	"math/rand/v2"
	"net/http"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Rule is a traffic rule, such as session affinity. Its plan tests each effect under every circumstance that allows it.
type Rule struct {
	// setting is the circumstance that turns the rule on. The default of that dimension turns it off.
	setting string
	effects []effect
	// timed means that the rule is observable only with idle sessions.
	timed bool
}

// effect is a result on a kind of address that a proxy would not give if it ignored the rule.
type effect struct {
	name string
	to   scenario.To
	is   func(*oracle.Outcome) bool
}

func pins(o *oracle.Outcome) bool     { return o.Affinity }
func canRepin(o *oracle.Outcome) bool { return o.Choices > 1 }
func serves(o *oracle.Outcome) bool   { return o.Backends != 0 }
func drops(o *oracle.Outcome) bool    { return o.Backends == 0 }

func reports(status int) func(*oracle.Outcome) bool {
	return func(o *oracle.Outcome) bool { return o.Health == status }
}

// The rules.
var (
	AffinityRule = &Rule{setting: clientIP, effects: []effect{
		{"pins", scenario.ToClusterIP, pins}, {"pins", scenario.ToNodePort, pins}, {"pins", scenario.ToIngress, pins}, {"pins", scenario.ToExternal, pins},
	}}
	TimeoutRule = &Rule{setting: watchedTimeout, timed: true, effects: []effect{
		{"times out", scenario.ToClusterIP, canRepin}, {"times out", scenario.ToNodePort, canRepin}, {"times out", scenario.ToIngress, canRepin}, {"times out", scenario.ToExternal, canRepin},
	}}
	InternalLocalRule = &Rule{setting: internalLocal, effects: []effect{{"serves", scenario.ToClusterIP, serves}, {"drops", scenario.ToClusterIP, drops}}}
	// An answer under ExternalLocalRule includes the source IP.
	ExternalLocalRule = &Rule{setting: externalLocal, effects: []effect{
		{"serves", scenario.ToNodePort, serves}, {"drops", scenario.ToNodePort, drops}, {"serves", scenario.ToIngress, serves}, {"drops", scenario.ToIngress, drops},
		{"serves", scenario.ToExternal, serves}, {"drops", scenario.ToExternal, drops},
		{"passes", scenario.ToHealth, reports(http.StatusOK)}, {"fails", scenario.ToHealth, reports(http.StatusServiceUnavailable)},
	}}
)

// effectSet has a bit for each effect of a rule.
type effectSet uint

// Planner plans the scenarios of a rule for one implementation and cluster. The result does not depend on the seed of the run.
type Planner struct {
	*Lifecycle
	Rule      *Rule
	Supported func(needs []spec.ID) bool
}

// exposures are the extra settings that a Service may need for an effect to be visible. Those that allow the most effects come first.
var exposures = [][]string{
	{oneIngress, oneExternalIP}, {oneIngress}, {asLoadBalancer, oneExternalIP}, {asNodePort, oneExternalIP}, {oneExternalIP}, {asNodePort}, {},
}

// divided returns the settings of the plan, and marks up to half of them, chosen to cover the most circumstances. Covering every
// circumstance would take most of the plan.
func (p *Planner) divided() (plan []setting, first []bool) {
	plan, covered := p.settings(), map[choice]bool{}
	first = make([]bool, len(plan))
	uncovered := func(s setting) (n int) {
		for d := range s {
			if !covered[s.of(d)] {
				n++
			}
		}
		return n
	}
	for range len(plan) / 2 {
		best := slices.MaxFunc(plan, func(a, b setting) int { return uncovered(a) - uncovered(b) })
		if uncovered(best) == 0 {
			break
		}
		first[slices.Index(plan, best)] = true
		for d := range best {
			covered[best.of(d)] = true
		}
	}
	return plan, first
}

func (p *Planner) slice(wantFirst bool) (all []scenario.Scenario) {
	plan, first := p.divided()
	for i, s := range plan {
		if first[i] == wantFirst {
			all = append(all, p.scenario(s, i))
		}
	}
	return all
}

// FirstSlice returns the part of the plan that covers most circumstances at least once.
func (p *Planner) FirstSlice() []scenario.Scenario { return p.slice(true) }

// Scenarios returns the rest of the plan.
func (p *Planner) Scenarios() []scenario.Scenario {
	all := p.slice(false)
	if p.Rule == AffinityRule {
		all = slices.Concat(all, p.rolloutsOfEachSize(), p.singleUpdates())
	}
	return slices.Concat(all, p.besideTimeouts(), p.selections())
}

// besideTimeouts combines a traffic policy with each affinity timeout of Ladder. These Services have a single endpoint,
// so an expired session changes nothing, but ignoring the policy makes a node without that endpoint answer.
func (p *Planner) besideTimeouts() (all []scenario.Scenario) {
	s, _ := setting{}.add(p.Rule.setting, clientIP, "endpoints.addresses=1+0+0")
	if p.Rule == ExternalLocalRule {
		s, _ = s.add(asNodePort)
	}
	if p.effects(s) == 0 || !p.Supported(needs(spec.ProxyAffinityTimeout)) {
		return nil
	}
	for i, timeout := range slices.Concat([]int32{scenario.ShortTimeout}, shortTimeouts, longTimeouts) {
		_, on, off, _ := p.stages(s)
		on.Services[0].AffinityTimeout = timeout
		on.Probes = slices.DeleteFunc(p.probes(&on, &off, rand.New(rand.NewPCG(uint64(i), 0))), func(probe scenario.Probe) bool { return p.shows(&on, &off, probe) == 0 })
		control := route(on.Probes[0].From, 0, on.Probes[0].To, 0, 0, on.Probes[0].Family)
		control.Brief = true
		on.Probes = append(on.Probes, control)
		all = append(all, scenario.Scenario{States: []scenario.State{on}})
	}
	return all
}

// settings plans the Services: a plain one of each type, a dual-stack one, then each with as many untested circumstances as fit.
func (p *Planner) settings() (plan []setting) {
	tested := map[choice]effectSet{}
	accept := func(s setting) {
		effects := p.effects(s)
		if effects == 0 || slices.Contains(plan, s) {
			return
		}
		plan = append(plan, s)
		for d := range s {
			tested[s.of(d)] |= effects
		}
	}
	on, _ := setting{}.add(p.Rule.setting)
	for _, plain := range [][]string{{}, {asNodePort}, {oneIngress}, {oneExternalIP}, {asNodePort, bothFamilies}} {
		s, _ := on.add(plain...)
		accept(s)
	}
	// Start with the later circumstances, which have the most prerequisites and are the hardest to fit in.
	order := slices.DeleteFunc(slices.Clone(choices), func(c choice) bool { return c.circumstance().timed && !p.Rule.timed })
	slices.Reverse(order)
	for _, c := range order {
		for _, s := range p.simplest(on, c) {
			if tested[c] == 1<<len(p.Rule.effects)-1 {
				break
			}
			wanted := p.effects(s) &^ tested[c]
			if wanted == 0 {
				continue
			}
			for _, other := range order {
				if s[other.dimension] == 0 && wanted&^tested[other] != 0 {
					if next, ok := s.add(other.String()); ok && wanted&^p.effects(next) == 0 {
						s = next
					}
				}
			}
			accept(s)
		}
	}
	return plan
}

// simplest returns the settings that add circumstance c, with only the extras that some effect needs.
func (p *Planner) simplest(on setting, c choice) (all []setting) {
	layouts, exposed := [][]string{{}}, exposures
	if p.Cluster.TwoNodes { // the default leaves no node without an endpoint
		layouts = append(layouts, []string{"endpoints.addresses=2+0+0"})
	}
	if p.Rule == InternalLocalRule {
		exposed = [][]string{{}, {asNodePort}}
	}
	for _, layout := range layouts {
		for _, exposure := range exposed {
			if s, ok := on.add(slices.Concat([]string{c.String()}, layout, exposure)...); ok {
				all = append(all, s)
			}
		}
	}
	return all
}

// stages returns the objects before the rule is tested, those with the rule, and those without it.
func (p *Planner) stages(s setting) (before, on, off scenario.State, ok bool) {
	without := s.replace(choice{dimension: choiceNamed[p.Rule.setting].dimension})
	if on, ok = s.state(p.Supported); !ok {
		return before, on, off, false
	}
	off, ok = without.state(p.Supported)
	switch earlier := s.beforeUpdate(); {
	case !ok:
	case s.has(updatedToIt):
		before, _ = without.state(p.Supported)
	case s.has(recreated):
		before, _ = without.state(p.Supported)
		before.Services[0].Incarnation = 1
	case s.has(recreatedAlike):
		before, _ = s.state(p.Supported)
		before.Services[0].Incarnation = 1
	case s.has(afterSlices):
		before.Slices = on.Slices
	case s.has(updatedElsewhere) && !earlier.has(p.Rule.setting):
		ok = false
	case earlier != s:
		before, ok = earlier.state(p.Supported)
	}
	return before, on, off, ok
}

// effects returns the rule's effects that are observable on every port of a Service with this setting.
func (p *Planner) effects(s setting) (set effectSet) {
	_, on, off, ok := p.stages(s)
	if !ok {
		return 0
	}
	v := on.Service(0)
	if p.Rule.timed { // each port needs a client of its own
		probed := map[scenario.To]uint{}
		for _, probe := range p.sessions(&on, len(v.Ports)) {
			probed[probe.To] |= 1 << probe.Port
		}
		for i, e := range p.Rule.effects {
			if probed[e.to] == 1<<len(v.Ports)-1 {
				set |= 1 << i
			}
		}
		return set
	}
	for _, to := range addressKinds {
		for node := range scenario.Nodes {
			set |= p.shows(&on, &off, route(clientsOf(to)[0], node, to, 0, 0, v.IPFamilies()[0]))
		}
	}
	return set
}

// shows returns the effects that a probe tests at the MUST level.
func (p *Planner) shows(on, off *scenario.State, probe scenario.Probe) (set effectSet) {
	if !slices.ContainsFunc(p.Rule.effects, func(e effect) bool { return e.to == probe.To }) {
		return 0
	}
	out, ok := p.promised(on, probe)
	if !ok {
		return 0
	}
	if ignored, _ := p.Cluster.Against(off, off, probe); ignored.Behavior == out.Behavior {
		return 0
	}
	for i, e := range p.Rule.effects {
		if e.to == probe.To && e.is(&out) {
			set |= 1 << i
		}
	}
	return set
}

// promised returns a probe's expected outcome, and false if the probe cannot be sent or the outcome is not a MUST.
func (l *Lifecycle) promised(state *scenario.State, probe scenario.Probe) (oracle.Outcome, bool) {
	out, ok := l.Cluster.Against(state, state, probe)
	return out, ok && (out.Premise == "" || spec.Default().Get(out.Premise).Level == spec.Must) && l.CanSend(probe, &out)
}

// scenario takes a Service through its history. With affinity, it then creates another Service and goes through a rollout.
// It ends by turning the rule off, by an update or a recreation.
func (p *Planner) scenario(s setting, serial int) scenario.Scenario {
	before, on, off, _ := p.stages(s)
	v := on.Service(0)
	if p.Rule.timed {
		on.Probes = p.sessions(&on, len(v.Ports))
		return scenario.Scenario{States: []scenario.State{before, on}}
	}
	on.Probes = p.probes(&on, &off, rand.New(rand.NewPCG(uint64(serial), 0)))
	var few []scenario.Probe // one for each kind of address and IP family
	for _, probe := range on.Probes {
		if probe.To != scenario.ToHealth && p.shows(&on, &off, probe) != 0 && !slices.ContainsFunc(few, func(q scenario.Probe) bool { return q.To == probe.To && q.Family == probe.Family }) {
			few = append(few, probe)
			probe.Brief = true
			if before.Has(probe) { // so that the proxy already has sessions and flows
				before.Probes = append(before.Probes, probe)
			}
		}
	}
	states := []scenario.State{before, on}
	if p.Rule == AffinityRule {
		kept := few
		if plain, _ := (setting{}).add(clientIP, asNodePort, bothFamilies); s == plain { // a few clients could keep their pods by chance
			kept = p.sessions(&on, ladderSessions)
			states[1].Probes = slices.Concat(on.Probes, kept)
		}
		other := PlainIn(v.Families, false).States[0]
		other.Services[0].ID = neighborID
		for i := range other.Slices {
			other.Slices[i].ID, other.Slices[i].Service = other.Slices[i].Family, neighborID
		}
		for i := range other.Probes {
			other.Probes[i].Service, other.Probes[i].Brief = neighborID, true
		}
		if len(v.Families) > 1 || serial == 0 { // one new Service affects the whole batch, so not every scenario adds one
			states = append(states, scenario.State{Services: slices.Concat(on.Services, other.Services), Slices: slices.Concat(on.Slices, other.Slices), Probes: slices.Concat(kept, other.Probes)})
		} else {
			states = append(states, scenario.State{Services: on.Services, Slices: on.Slices, Probes: few})
		}
		states = append(states, p.rollout(s, states[len(states)-1], few)...)
	}
	off.Probes, off.Epilogue = few, true
	if serial%2 == 1 && !v.Mirrored {
		off.Services[0].Incarnation = 2
	}
	return scenario.Scenario{States: append(states, off)}
}

// Crowded returns scenarios with three and four endpoints on a node, for a cluster with TwoNodes.
func (p *Planner) Crowded() (all []scenario.Scenario) {
	on, _ := setting{}.add(p.Rule.setting)
	candidates := p.simplest(on, choiceNamed[everyBackend])
	i := slices.IndexFunc(candidates, func(s setting) bool { return p.effects(s) != 0 })
	for listed := scenario.Backends - 1; listed <= scenario.Backends && i >= 0; listed++ {
		_, state, off, _ := p.stages(candidates[i])
		state.Slices[0].Endpoints = state.Slices[0].Endpoints[:listed]
		for _, probe := range p.probes(&state, &off, rand.New(rand.NewPCG(0, 0))) {
			probe = route(probe.From, 1, probe.To, 0, 0, probe.Family)
			if !slices.Contains(state.Probes, probe) {
				state.Probes = append(state.Probes, probe)
			}
		}
		all = append(all, scenario.Scenario{States: []scenario.State{state}})
	}
	return all
}
