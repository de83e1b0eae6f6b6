package coverage

import (
	"math/rand/v2"
	"net/http"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Rule is a Service setting that changes routing, such as session affinity. A Planner tests it with each Service type, IP family, protocol and so on.
type Rule struct {
	// enablingValue is the "dimension=value" that turns the rule on. The default value of that dimension turns it off.
	enablingValue string
	effects       []effect
	// needsIdleSessions means that the rule can be observed only by leaving affinity sessions idle.
	needsIdleSessions bool
}

// effect is an outcome, on one kind of Service address, that shows that a proxy implements a Rule, such as dropped traffic under a Local policy.
type effect struct {
	name    string
	to      scenario.To
	matches func(*oracle.Outcome) bool
}

func pinsClient(o *oracle.Outcome) bool        { return o.Affinity }
func hasSeveralChoices(o *oracle.Outcome) bool { return o.Choices > 1 }
func isServed(o *oracle.Outcome) bool          { return o.Backends != 0 }
func isDropped(o *oracle.Outcome) bool         { return o.Backends == 0 }

func hasHealthStatus(status int) func(*oracle.Outcome) bool {
	return func(o *oracle.Outcome) bool { return o.Health == status }
}

// The traffic rules that have generated scenarios.
var (
	AffinityRule = &Rule{enablingValue: clientIPAffinity, effects: []effect{
		{"pins", scenario.ToClusterIP, pinsClient}, {"pins", scenario.ToNodePort, pinsClient}, {"pins", scenario.ToIngress, pinsClient}, {"pins", scenario.ToExternal, pinsClient},
	}}
	TimeoutRule = &Rule{enablingValue: sixSecondTimeout, needsIdleSessions: true, effects: []effect{
		{"times out", scenario.ToClusterIP, hasSeveralChoices}, {"times out", scenario.ToNodePort, hasSeveralChoices}, {"times out", scenario.ToIngress, hasSeveralChoices}, {"times out", scenario.ToExternal, hasSeveralChoices},
	}}
	InternalLocalRule = &Rule{enablingValue: internalLocal, effects: []effect{{"serves", scenario.ToClusterIP, isServed}, {"drops", scenario.ToClusterIP, isDropped}}}
	// Probes for ExternalLocalRule also verify that the backend sees the client's source IP.
	ExternalLocalRule = &Rule{enablingValue: externalLocal, effects: []effect{
		{"serves", scenario.ToNodePort, isServed}, {"drops", scenario.ToNodePort, isDropped}, {"serves", scenario.ToIngress, isServed}, {"drops", scenario.ToIngress, isDropped},
		{"serves", scenario.ToExternal, isServed}, {"drops", scenario.ToExternal, isDropped},
		{"passes", scenario.ToHealth, hasHealthStatus(http.StatusOK)}, {"fails", scenario.ToHealth, hasHealthStatus(http.StatusServiceUnavailable)},
	}}
)

// effectSet is a bit set of indexes into Rule.effects.
type effectSet uint

// Planner plans the scenarios of a rule for one implementation and cluster. The result does not depend on the seed of the run.
type Planner struct {
	*Lifecycle
	Rule      *Rule
	Supported func(needs []spec.ID) bool
}

// exposureOptions lists ways to expose a Service outside the cluster, which some effects need. Those that show the most effects come first.
var exposureOptions = [][]string{
	{oneIngress, oneExternalIP}, {oneIngress}, {loadBalancerType, oneExternalIP}, {nodePortType, oneExternalIP}, {oneExternalIP}, {nodePortType}, {},
}

// splitPlan returns the planned Service configurations, and marks those to run first (FirstSlice): at most half, chosen greedily to cover the most
// dimension values. Covering every value would take most of the plan.
func (p *Planner) splitPlan() (plan []serviceConfig, first []bool) {
	plan, covered := p.planServiceConfigs(), map[valueIndex]bool{}
	first = make([]bool, len(plan))
	uncovered := func(s serviceConfig) (n int) {
		for d := range s {
			if !covered[s.valueIndexFor(d)] {
				n++
			}
		}
		return n
	}
	for range len(plan) / 2 {
		best := slices.MaxFunc(plan, func(a, b serviceConfig) int { return uncovered(a) - uncovered(b) })
		if uncovered(best) == 0 {
			break
		}
		first[slices.Index(plan, best)] = true
		for d := range best {
			covered[best.valueIndexFor(d)] = true
		}
	}
	return plan, first
}

func (p *Planner) firstOrRemainingScenarios(wantFirst bool) (all []scenario.Scenario) {
	plan, first := p.splitPlan()
	for i, s := range plan {
		if first[i] == wantFirst {
			all = append(all, p.buildScenario(s, i))
		}
	}
	return all
}

// FirstSlice returns the rule's scenarios that should run first: at most half of them, which cover most dimension values at least once.
func (p *Planner) FirstSlice() []scenario.Scenario { return p.firstOrRemainingScenarios(true) }

// Scenarios returns all of the rule's scenarios that FirstSlice does not.
func (p *Planner) Scenarios() []scenario.Scenario {
	all := p.firstOrRemainingScenarios(false)
	if p.Rule == AffinityRule {
		all = slices.Concat(all, p.rolloutsOfEachSize(), p.singleUpdateScenarios())
	}
	return slices.Concat(all, p.policyWithTimeoutScenarios(), p.endpointSelectionScenarios())
}

// policyWithTimeoutScenarios combines the rule's traffic policy with each commonly used affinity timeout. Each Service has a single endpoint, so
// an expired session changes nothing. If a proxy ignores the policy, a node without that endpoint responds when it should drop the traffic.
func (p *Planner) policyWithTimeoutScenarios() (all []scenario.Scenario) {
	s, _ := serviceConfig{}.add(p.Rule.enablingValue, clientIPAffinity, "endpoints.addresses=1+0+0")
	if p.Rule == ExternalLocalRule {
		s, _ = s.add(nodePortType)
	}
	if p.observableEffects(s) == 0 || !p.Supported(requirements(spec.ProxyAffinityTimeout)) {
		return nil
	}
	for i, timeout := range slices.Concat([]int32{scenario.ShortTimeout}, shortTimeouts, longTimeouts) {
		_, on, off, _ := p.buildRuleStates(s)
		on.Services[0].AffinityTimeout = timeout
		on.Probes = slices.DeleteFunc(p.chooseRuleProbes(&on, &off, rand.New(rand.NewPCG(uint64(i), 0))), func(probe scenario.Probe) bool { return p.effectsShownBy(&on, &off, probe) == 0 })
		control := newProbe(on.Probes[0].From, 0, on.Probes[0].To, 0, 0, on.Probes[0].Family)
		control.Brief = true
		on.Probes = append(on.Probes, control)
		all = append(all, scenario.Scenario{States: []scenario.State{on}})
	}
	return all
}

// planServiceConfigs chooses the Services to test: a plain one of each type, a dual-stack one, then others that each combine many untested dimension values.
func (p *Planner) planServiceConfigs() (plan []serviceConfig) {
	tested := map[valueIndex]effectSet{}
	accept := func(s serviceConfig) {
		effects := p.observableEffects(s)
		if effects == 0 || slices.Contains(plan, s) {
			return
		}
		plan = append(plan, s)
		for d := range s {
			tested[s.valueIndexFor(d)] |= effects
		}
	}
	on, _ := serviceConfig{}.add(p.Rule.enablingValue)
	for _, plain := range [][]string{{}, {nodePortType}, {oneIngress}, {oneExternalIP}, {nodePortType, bothFamilies}} {
		s, _ := on.add(plain...)
		accept(s)
	}
	// Start with the values of the later dimensions, which have the most prerequisites and are the hardest to combine with others.
	order := slices.DeleteFunc(slices.Clone(allValueIndexes), func(c valueIndex) bool { return c.definition().onlyForAffinityTimeoutRule && !p.Rule.needsIdleSessions })
	slices.Reverse(order)
	for _, c := range order {
		for _, s := range p.simplestServiceConfigs(on, c) {
			if tested[c] == 1<<len(p.Rule.effects)-1 {
				break
			}
			wanted := p.observableEffects(s) &^ tested[c]
			if wanted == 0 {
				continue
			}
			for _, other := range order {
				if s[other.dimension] == 0 && wanted&^tested[other] != 0 {
					if next, ok := s.add(other.String()); ok && wanted&^p.observableEffects(next) == 0 {
						s = next
					}
				}
			}
			accept(s)
		}
	}
	return plan
}

// simplestServiceConfigs adds dimension value c to a configuration, and returns a variant for each endpoint layout and kind of external address worth trying.
func (p *Planner) simplestServiceConfigs(on serviceConfig, c valueIndex) (all []serviceConfig) {
	layouts, exposed := [][]string{{}}, exposureOptions
	if p.Cluster.TwoNodes { // the default layout puts an endpoint on both nodes, so add a layout in which one node has none
		layouts = append(layouts, []string{"endpoints.addresses=2+0+0"})
	}
	if p.Rule == InternalLocalRule {
		exposed = [][]string{{}, {nodePortType}}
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

// buildRuleStates returns three states for s: the initial state, the state with the rule enabled, and the state with the rule disabled.
func (p *Planner) buildRuleStates(s serviceConfig) (before, on, off scenario.State, ok bool) {
	without := s.replace(valueIndex{dimension: valueIndexByName[p.Rule.enablingValue].dimension})
	if on, ok = s.buildState(p.Supported); !ok {
		return before, on, off, false
	}
	off, ok = without.buildState(p.Supported)
	switch earlier := s.beforeUpdate(); {
	case !ok:
	case s.has(enabledByUpdate):
		before, _ = without.buildState(p.Supported)
	case s.has(enabledByRecreation):
		before, _ = without.buildState(p.Supported)
		before.Services[0].Incarnation = 1
	case s.has(recreatedUnchanged):
		before, _ = s.buildState(p.Supported)
		before.Services[0].Incarnation = 1
	case s.has(createdAfterSlices):
		before.Slices = on.Slices
	case s.has(otherFieldsUpdated) && !earlier.has(p.Rule.enablingValue):
		ok = false
	case earlier != s:
		before, ok = earlier.buildState(p.Supported)
	}
	return before, on, off, ok
}

// observableEffects returns the rule's effects that probes can observe on a Service with configuration s.
func (p *Planner) observableEffects(s serviceConfig) (set effectSet) {
	_, on, off, ok := p.buildRuleStates(s)
	if !ok {
		return 0
	}
	v := on.Service(0)
	if p.Rule.needsIdleSessions { // an effect counts only if there are enough clients to give each port a separate session
		probed := map[scenario.To]uint{}
		for _, probe := range p.SessionProbes(&on, len(v.Ports)) {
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
			set |= p.effectsShownBy(&on, &off, newProbe(clientsOf(to)[0], node, to, 0, 0, v.IPFamilies()[0]))
		}
	}
	return set
}

// effectsShownBy returns the rule's effects that the probe tests at the MUST level, by comparing the states with and without the rule.
func (p *Planner) effectsShownBy(on, off *scenario.State, probe scenario.Probe) (set effectSet) {
	if !slices.ContainsFunc(p.Rule.effects, func(e effect) bool { return e.to == probe.To }) {
		return 0
	}
	out, ok := p.requiredOutcome(on, probe)
	if !ok {
		return 0
	}
	if ignored, _ := p.Cluster.Against(off, off, probe); ignored.Behavior == out.Behavior {
		return 0
	}
	for i, e := range p.Rule.effects {
		if e.to == probe.To && e.matches(&out) {
			set |= 1 << i
		}
	}
	return set
}

// requiredOutcome returns a probe's expected outcome, and false if the probe cannot be sent or the outcome is not a MUST.
func (l *Lifecycle) requiredOutcome(state *scenario.State, probe scenario.Probe) (oracle.Outcome, bool) {
	out, ok := l.Cluster.Against(state, state, probe)
	return out, ok && (out.Premise == "" || spec.Default().Get(out.Premise).Level == spec.Must) && l.CanSend(probe, &out)
}

// buildScenario brings a Service to configuration s, by the create or update that its "history" dimension names. TimeoutRule needs no more. AffinityRule
// then gets a rollout, in some scenarios after another Service is created. The last state turns the rule off, by updating or recreating the Service.
func (p *Planner) buildScenario(s serviceConfig, serial int) scenario.Scenario {
	before, on, off, _ := p.buildRuleStates(s)
	v := on.Service(0)
	if p.Rule.needsIdleSessions {
		on.Probes = p.SessionProbes(&on, len(v.Ports))
		return scenario.Scenario{States: []scenario.State{before, on}}
	}
	on.Probes = p.chooseRuleProbes(&on, &off, rand.New(rand.NewPCG(uint64(serial), 0)))
	var few []scenario.Probe // one for each kind of address and IP family
	for _, probe := range on.Probes {
		if probe.To != scenario.ToHealth && p.effectsShownBy(&on, &off, probe) != 0 && !slices.ContainsFunc(few, func(q scenario.Probe) bool { return q.To == probe.To && q.Family == probe.Family }) {
			few = append(few, probe)
			probe.Brief = true
			if before.Has(probe) { // probe before the change too, so that the proxy already has sessions and flows
				before.Probes = append(before.Probes, probe)
			}
		}
	}
	states := []scenario.State{before, on}
	if p.Rule == AffinityRule {
		kept := few
		if plain, _ := (serviceConfig{}).add(clientIPAffinity, nodePortType, bothFamilies); s == plain { // use many clients here, because a few could all keep their pods by chance
			kept = p.SessionProbes(&on, sessionsPerTimeout)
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
		if len(v.Families) > 1 || serial == 0 { // all scenarios run together, so only some of them need to create the extra Service
			states = append(states, scenario.State{Services: slices.Concat(on.Services, other.Services), Slices: slices.Concat(on.Slices, other.Slices), Probes: slices.Concat(kept, other.Probes)})
		} else {
			states = append(states, scenario.State{Services: on.Services, Slices: on.Slices, Probes: few})
		}
		states = append(states, p.rolloutStates(s, states[len(states)-1], few)...)
	}
	off.Probes, off.Epilogue = few, true
	if serial%2 == 1 && !v.Mirrored {
		off.Services[0].Incarnation = 2
	}
	return scenario.Scenario{States: append(states, off)}
}

// Crowded returns scenarios with three and with four endpoints on one node. It is meant for a cluster with only two nodes.
func (p *Planner) Crowded() (all []scenario.Scenario) {
	on, _ := serviceConfig{}.add(p.Rule.enablingValue)
	candidates := p.simplestServiceConfigs(on, valueIndexByName[allSixBackends])
	i := slices.IndexFunc(candidates, func(s serviceConfig) bool { return p.observableEffects(s) != 0 })
	for listed := scenario.Backends - 1; listed <= scenario.Backends && i >= 0; listed++ {
		_, state, off, _ := p.buildRuleStates(candidates[i])
		state.Slices[0].Endpoints = state.Slices[0].Endpoints[:listed]
		for _, probe := range p.chooseRuleProbes(&state, &off, rand.New(rand.NewPCG(0, 0))) {
			probe = newProbe(probe.From, 1, probe.To, 0, 0, probe.Family)
			if !slices.Contains(state.Probes, probe) {
				state.Probes = append(state.Probes, probe)
			}
		}
		all = append(all, scenario.Scenario{States: []scenario.State{state}})
	}
	return all
}
