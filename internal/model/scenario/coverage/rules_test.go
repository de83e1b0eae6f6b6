package coverage

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

func allSupported([]spec.ID) bool { return true }

func plannerOf(rule *Rule, twoNodes bool) *Planner {
	cluster := plannedCluster
	cluster.TwoNodes = twoNodes
	return &Planner{Rule: rule, Supported: allSupported, Lifecycle: &Lifecycle{Cluster: &cluster, CanSend: func(scenario.Probe, *oracle.Outcome) bool { return true }}}
}

var allRules = []*Rule{AffinityRule, TimeoutRule, InternalLocalRule, ExternalLocalRule}

// probedEffects returns the rule's effects that the given state's probes show on every port, list entry and IP family.
func (p *Planner) probedEffects(s serviceConfig, state *scenario.State) (set effectSet) {
	_, _, off, _ := p.buildRuleStates(s)
	v := state.Service(0)
	for i, e := range p.Rule.effects {
		ports, at, families := map[int]bool{}, map[int]bool{}, map[int]bool{}
		for _, probe := range state.Probes {
			out, specified := p.Cluster.Against(state, state, probe)
			ignored, _ := p.Cluster.Against(&off, &off, probe)
			if specified && probe.To == e.to && e.matches(&out) && (p.Rule.needsIdleSessions || out.Behavior != ignored.Behavior) {
				ports[probe.Port], at[probe.At], families[probe.Family] = true, true, true
			}
		}
		if (len(ports) == len(v.Ports) || e.to == scenario.ToHealth) && len(at) >= addressCount(v, e.to) && len(families) == len(v.Families) {
			set |= 1 << i
		}
	}
	return set
}

// If random Services show that a rule can have an effect with a dimension value, such as spec.type=NodePort, the plan must probe that combination.
func TestThePlanOfEachRuleIsComplete(t *testing.T) {
	for _, rule := range allRules {
		p, tested, probes := plannerOf(rule, false), map[valueIndex]effectSet{}, 0
		plan := p.planServiceConfigs()
		for i, s := range plan {
			built := p.buildScenario(s, i)
			data, _ := json.Marshal(built)
			if _, err := scenario.Parse(data); err != nil {
				t.Errorf("%s, scenario %d: %v", rule.enablingValue, i, err)
			}
			effects := p.probedEffects(s, &built.States[1])
			for d := range s {
				tested[s.valueIndexFor(d)] |= effects
			}
			probes += len(built.States[1].Probes)
		}
		t.Logf("%s: %d Services, %d probes, %d circumstances", rule.enablingValue, len(plan), probes, len(tested))
		on, _ := serviceConfig{}.add(rule.enablingValue)
		random, possible := rand.New(rand.NewPCG(1, 0)), map[valueIndex]effectSet{}
		for range 3000 {
			s := on
			for range 8 {
				if c := allValueIndexes[random.IntN(len(allValueIndexes))]; !c.definition().onlyForAffinityTimeoutRule || rule.needsIdleSessions {
					if next, ok := s.add(c.String()); ok {
						s = next
					}
				}
			}
			effects := p.observableEffects(s)
			for d := range s {
				possible[s.valueIndexFor(d)] |= effects
			}
		}
		for _, c := range allValueIndexes {
			for i, e := range rule.effects {
				if possible[c]&^tested[c]&(1<<i) != 0 {
					t.Errorf("%s: no probe shows that it %s on the %s with %s", rule.enablingValue, e.name, e.to, c)
				}
			}
			if _, compatible := on.add(c.String()); compatible && tested[c] == 0 && !c.definition().onlyForAffinityTimeoutRule && !slices.Contains(unobservableCircumstances[rule], c.String()) {
				t.Errorf("%s is never tested with %s", rule.enablingValue, c)
			}
		}
	}
}

// unobservableCircumstances lists where a rule cannot be tested. Affinity is invisible with one endpoint. No requirement covers the spread over
// terminating endpoints, or the locality of an endpoint without a nodeName. An update that turns affinity on is tested as "history=updated to it".
var unobservableCircumstances = map[*Rule][]string{
	AffinityRule:      {"endpoints.addresses=1+0+0", "update of spec.sessionAffinity=yes"},
	TimeoutRule:       {"endpoints.addresses=1+0+0", "update of spec.sessionAffinity=yes", "endpoints.conditions=all-terminating"},
	InternalLocalRule: {"endpoints.nodeName=unset"},
	ExternalLocalRule: {"endpoints.nodeName=unset"},
}

func TestPoliciesAreCrossedWithEveryTimeout(t *testing.T) {
	for _, rule := range allRules {
		for _, twoNodes := range []bool{false, true} {
			p, dropped := plannerOf(rule, twoNodes), map[int32]bool{}
			for _, s := range p.policyWithTimeoutScenarios() {
				state := &s.States[0]
				for _, probe := range state.Probes {
					out, specified := p.Cluster.Against(state, state, probe)
					if !specified || out.Affinity || out.Expires {
						t.Errorf("%s: the result of %s is open, or depends on a session", rule.enablingValue, probe)
					}
					if isDropped(&out) {
						dropped[state.Service(0).AffinityTimeout] = true
					}
				}
			}
			want := 0
			if rule == InternalLocalRule || rule == ExternalLocalRule {
				want = 1 + len(shortTimeouts) + len(longTimeouts)
			}
			if len(dropped) != want {
				t.Errorf("%s drops traffic with %d timeouts, want %d", rule.enablingValue, len(dropped), want)
			}
		}
	}
}

func TestRulesAreCrossedWithEveryDimension(t *testing.T) {
	leftOut := map[string]string{
		"provisioned":                        "each load balancer costs time or money",
		"spec.ports.nodePort":                "a proxy cannot tell a requested port from an allocated one",
		"metadata.labels.service-proxy-name": "no rule applies",
		"EndpointSlice.ports.port":           "host-network backends have another one",
		"EndpointSlice.ports.name":           "it follows spec.ports.name",
		"neighbor":                           "all Services of a plan share their backends",
		"order":                              "it is part of the history",

		"EndpointSlice.metadata.labels.service-name": "no rule applies",
	}
	for i := range Dimensions {
		name := Dimensions[i].Name
		if strings.HasPrefix(name, "endpoints.conditions.") {
			name = "endpoints.conditions"
		}
		if crossed := slices.ContainsFunc(allValueIndexes, func(c valueIndex) bool { return ruleDimensions[c.dimension].dimension == name }); crossed == (leftOut[name] != "") {
			t.Errorf("%s needs either circumstances or a reason why it has none", name)
		}
	}
}

func TestTheLadderHasEnoughSeparateSessionsOnEachPath(t *testing.T) {
	for _, twoNodes := range []bool{false, true} {
		count := map[[2]any]int{}
		for _, s := range plannerOf(TimeoutRule, twoNodes).Ladder(allSupported) {
			v, clients := s.States[0].Service(0), map[scenario.Probe]bool{}
			for _, p := range s.States[0].Probes {
				clients[scenario.Probe{From: p.From, Node: p.Node, Address: p.Address, Family: p.Family}] = true
				for _, path := range []any{p.To, p.From, p.Family, v.Type, v.Ports[0].Protocol} {
					count[[2]any{v.AffinityTimeout, path}]++
				}
			}
			if len(clients) != len(s.States[0].Probes) {
				t.Errorf("probes of %+v share a client", v)
			}
		}
		for _, timeout := range shortTimeouts {
			for _, path := range []any{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToIngress, scenario.ToExternal, 4, 6, corev1.ServiceType(""), corev1.ProtocolTCP, corev1.ProtocolUDP} {
				if n := count[[2]any{timeout, path}]; n < sessionsPerTimeout {
					t.Errorf("%d s, %v: only %d sessions", timeout, path, n)
				}
			}
		}
	}
}

func BenchmarkRulePlans(b *testing.B) {
	for b.Loop() {
		for _, rule := range allRules {
			plannerOf(rule, false).Scenarios()
		}
	}
}

func TestSessionsAreFollowedFromEveryNumberOfEndpoints(t *testing.T) {
	p, staying := plannerOf(AffinityRule, false), map[[2]int]int{} // sessions that must not move, by backend count before and after
	for _, s := range p.rolloutsOfEachSize() {
		for i := 1; i < len(s.States); i++ {
			for _, probe := range s.States[i].Probes {
				before, _ := p.Cluster.Expect(s, i-1, probe)
				if out, _ := p.Cluster.Expect(s, i, probe); out.Session.Kept != 0 && out.Session.Returning == 0 {
					staying[[2]int{before.Backends.Len(), out.Backends.Len()}]++
				}
			}
		}
	}
	for n := 1; n < scenario.Backends; n++ {
		if up, down := staying[[2]int{n, n + 1}], staying[[2]int{n + 1, n}]; min(up, down) < sessionsPerTimeout {
			t.Errorf("%d sessions go from %d endpoints to one more, and %d back", up, n, down)
		}
	}
	// Sessions must survive the update of every field except sessionAffinity, its timeout, the selector and the whole set of endpoints.
	if n := len(p.singleUpdateScenarios()); n != 12 {
		t.Errorf("sessions go through the updates of %d fields", n)
	}
}

func TestTheFirstSliceMeetsNineInTenCircumstancesOfItsPlan(t *testing.T) {
	for _, rule := range allRules {
		p := plannerOf(rule, false)
		plan, first := p.splitPlan()
		covered := map[valueIndex]bool{}
		for i, s := range plan {
			for d := range s {
				covered[s.valueIndexFor(d)] = covered[s.valueIndexFor(d)] || first[i]
			}
		}
		total := len(covered)
		maps.DeleteFunc(covered, func(_ valueIndex, inSlice bool) bool { return inSlice })
		if 10*len(covered) > total {
			t.Errorf("%s: of %d circumstances, the first slice lacks %v", rule.enablingValue, total, covered)
		}
	}
}
