package coverage

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// plannedCluster is the cluster for which plan.txt is generated. A check recomputes the expected outcomes for the real cluster.
var plannedCluster = oracle.Cluster{Zones: [scenario.Nodes]string{"a", "a", "b"}, NodelessEndpoints: "remote", UDPFlows: "follow"}

// A coverageGoal is a combination of up to three features that some probe should cover, padded with 0. A feature is a number that stands for a
// dimension's value (such as spec.type=NodePort), a property of a probe (such as its protocol), or an effect of an update (the constants below).
type coverageGoal [3]uint8

// These are the effects that an update can have on traffic. Each of the first three is a separate goal for each change of value that causes it.
const (
	backendStarts   = 1 + iota // a backend starts to get traffic
	backendStops               // a backend stops getting traffic
	behaviorChanges            // something else that a client can observe changes
	flowMoves                  // an open UDP socket gets a new backend
	backendKept                // session affinity survives
	probeFeatureBase
)

var (
	clientKinds      = []scenario.From{scenario.FromPod, scenario.FromBackend, scenario.FromHost, scenario.FromOutside, scenario.FromOutsideOther, scenario.FromBalancer}
	destinationKinds = []scenario.To{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToExternal, scenario.ToIngress, scenario.ToHealth}
)

// Feature numbers from firstValueFeature on stand for dimension values. Each dimension gets a block of maxValuesPerDimension numbers.
const (
	firstValueFeature     = probeFeatureBase + 20
	maxValuesPerDimension = 5
)

func valueFeature(dimension int, chosen uint8) uint8 {
	return uint8(firstValueFeature+dimension*maxValuesPerDimension) + chosen
}

// probeFeatures returns four feature numbers for p: its kind of client, its kind of address, its IP family, and its protocol and socket type.
func probeFeatures(v *scenario.Service, p scenario.Probe) []uint8 {
	socket := 0
	if v.Ports[p.Port].Protocol == corev1.ProtocolUDP && p.To != scenario.ToHealth {
		socket = 1
		if p.Unconnected {
			socket = 2
		}
	}
	var all []uint8
	for _, n := range []int{slices.Index(clientKinds, p.From), 6 + slices.Index(destinationKinds, p.To), 11 + p.Family/6, 13 + socket} {
		all = append(all, uint8(probeFeatureBase+n))
	}
	return all
}

// probeOption is a probe that a scenario could send, with the coverage goals that it would meet.
type probeOption struct {
	probe scenario.Probe
	goals []coverageGoal
}

// PossibleProbes lists the probes to choose from for Service id. If flows is true, they include UDP sockets kept open across states.
func PossibleProbes(state *scenario.State, id int, flows bool) (all []scenario.Probe) {
	v := state.Service(id)
	for _, from := range clientKinds {
		for _, to := range destinationKinds {
			for n := range scenario.Nodes * 2 {
				p := scenario.Probe{From: from, Node: n / 2, Service: id, To: to, At: n / 2}
				switch to {
				case scenario.ToClusterIP, scenario.ToExternal, scenario.ToIngress:
					p.At = 1 - n%2 // try the second address first: proxies are more likely to miss it
					if to == scenario.ToClusterIP && p.At == 1 {
						continue
					}
				default:
					if n%2 == 1 {
						continue
					}
				}
				// Skip hairpin probes if a nodeName is wrong or unset. kube-proxy's nftables mode is known to fail them, and another check covers that.
				if from == scenario.FromBackend && slices.ContainsFunc(state.Slices, hasWrongNodeName) {
					continue
				}
				for port := range v.Ports {
					for _, family := range v.IPFamilies() {
						p.Port, p.Family = port, family
						if state.Has(p) {
							all = append(all, socketVariants(v, p, flows)...)
						}
					}
				}
			}
		}
	}
	return all
}

func hasWrongNodeName(l scenario.Slice) bool {
	return slices.ContainsFunc(l.Endpoints, func(e scenario.Endpoint) bool { return e.Node != scenario.OwnNode })
}

func socketVariants(v *scenario.Service, p scenario.Probe, flows bool) []scenario.Probe {
	if v.Ports[p.Port].Protocol != corev1.ProtocolUDP || p.To == scenario.ToHealth {
		return []scenario.Probe{p}
	}
	all := []scenario.Probe{p, p, p, p}
	all[1].Unconnected, all[2].Flow, all[3].Unconnected, all[3].Flow = true, true, true, true
	if flows {
		return all
	}
	return all[:2]
}

// combinationProbeOptions returns the probes that row r could send, each with the coverage goals that it would meet. A goal is a pair (strength 2) or a
// triple (strength 3) of the row's dimension values and the probe's properties, such as {sessionAffinity=ClientIP, UDP}. A dimension value counts only if
// mishandling it would change the probe's outcome. A neutral value, which must not affect routing, counts if the probe expects a response. Every triple
// must contain at least two values that affect the outcome.
func combinationProbeOptions(r *Row, strength int) (options []probeOption) {
	d, _ := r.values.draft(nil)
	state := d.buildState(d.IPFamilies())
	var effective, neutral []uint8
	var ignoring []scenario.State
	for i, chosen := range r.values {
		if chosen == 0 {
			continue
		}
		if v := &Dimensions[i].values[chosen-1]; v.isNeutral {
			neutral = append(neutral, valueFeature(i, chosen))
		} else {
			other, _ := r.values.with(i, Dimensions[i].valueNumber(v.mistakenFor)).draft(nil)
			effective, ignoring = append(effective, valueFeature(i, chosen)), append(ignoring, other.buildState(d.IPFamilies()))
		}
	}
	for _, p := range PossibleProbes(&state, 0, false) {
		out, ok := plannedCluster.Against(&state, &state, p)
		if !ok {
			continue
		}
		var features []uint8
		for i := range ignoring {
			if other, ok := plannedCluster.Against(&state, &ignoring[i], p); ok && other.Behavior != out.Behavior {
				features = append(features, effective[i])
			}
		}
		if isInClusterSourceRangeDrop(&out) {
			options = append(options, probeOption{p, []coverageGoal{{backendStops, probeFeatures(&d.Service, p)[0]}}})
			continue
		}
		matters := len(features)
		features = append(features, probeFeatures(&d.Service, p)...)
		answered := out.Backends != 0 || out.Health != 0
		if answered {
			features = append(features, neutral...)
		}
		o := probeOption{probe: p}
		for i, a := range features {
			for k := i + 1; k < len(features); k++ {
				if strength == 2 && (i < matters || answered) {
					o.goals = append(o.goals, sortedGoal(a, features[k], 0))
				}
				for _, c := range features[k+1:] {
					if strength == 3 && k < matters {
						o.goals = append(o.goals, sortedGoal(a, features[k], c))
					}
				}
			}
		}
		options = append(options, o)
	}
	return options
}

// isInClusterSourceRangeDrop reports whether loadBalancerSourceRanges block an in-cluster client. That is only a SHOULD, so it counts less as coverage.
func isInClusterSourceRangeDrop(out *oracle.Outcome) bool {
	return out.Backends == 0 && out.Health == 0 && slices.Contains(out.Requirements(), spec.ProxyLoadBalancerSourceRangesInCluster)
}

func sortedGoal(a, b, c uint8) coverageGoal {
	g := coverageGoal{a, b, c}
	slices.Sort(g[:])
	return g
}

// updateProbeOptions returns the possible probes of an update row, each with the goals that it covers. There is a goal for each visible
// effect of the update, and for each property of a probe that sees the update.
func updateProbeOptions(r *Row, dimension int) (options []probeOption) {
	s := scenario.Scenario{States: r.buildStates(nil)}
	old, next := &s.States[0], &s.States[1]
	candidates := PossibleProbes(next, 0, true)
	for _, p := range PossibleProbes(old, 0, false) {
		p.Former = true
		candidates = append(candidates, p)
	}
	for _, p := range candidates {
		addressed := next
		old.Probes = nil
		if p.Former {
			addressed = old
		} else if old.Has(p) {
			old.Probes = []scenario.Probe{p}
		}
		out, ok := plannedCluster.Expect(s, 1, p)
		stale, known := plannedCluster.Against(addressed, old, p)
		if !ok || !known || p.From == scenario.FromBackend && slices.ContainsFunc(slices.Concat(old.Slices, next.Slices), hasWrongNodeName) {
			continue
		}
		o, kind := probeOption{probe: p}, uint8(behaviorChanges)
		effects := visibleEffects(stale.Behavior, out.Behavior)
		switch {
		case stale.Affinity && out.Session.Kept == stale.Backends && out.Backends != stale.Backends && reflect.DeepEqual(old.Services, next.Services):
			kind = backendKept
		case len(effects) == 0, p.Flow && old.Probes == nil:
			continue
		case p.Flow:
			kind = flowMoves
		case isInClusterSourceRangeDrop(&out):
			kind = backendStops
		default:
			for _, effect := range effects {
				o.goals = append(o.goals, coverageGoal{effect, valueFeature(dimension, r.before[dimension]), valueFeature(dimension, r.values[dimension])})
			}
		}
		for _, f := range probeFeatures(&addressed.Services[0], p) {
			o.goals = append(o.goals, coverageGoal{kind, f})
		}
		options = append(options, o)
	}
	return options
}

// visibleEffects lists the differences that a client is certain to notice if a proxy still has the stale behavior instead of the next one.
func visibleEffects(stale, next oracle.Behavior) (all []uint8) {
	disjoint := stale.Backends&next.Backends == 0
	if next.Backends&^stale.Backends != 0 && (next.Each || disjoint) {
		all = append(all, backendStarts)
	}
	if stale.Backends&^next.Backends != 0 && (!stale.Affinity || disjoint) {
		all = append(all, backendStops)
	}
	if stale.Backends == next.Backends && (stale.Port != next.Port || stale.Health != next.Health || next.KeepsSource && !stale.KeepsSource ||
		stale.Affinity != next.Affinity && (stale.Each || next.Each)) {
		all = append(all, behaviorChanges)
	}
	return all
}
