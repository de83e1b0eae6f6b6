package coverage

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// plannedCluster is the cluster that the plan assumes. A check recomputes the expected outcomes for the real cluster.
var plannedCluster = oracle.Cluster{Zones: [scenario.Nodes]string{"a", "a", "b"}, NodelessEndpoints: "remote", UDPFlows: "follow"}

// A goal is something to cover: up to three features, sorted, with 0 for none. A feature is the value of a dimension,
// a property of a probe, or one of the constants below.
type goal [3]uint8

// Features for updates. Each of the first three, combined with the old and the new value, is a goal of that transition.
const (
	starts      = 1 + iota // a backend begins to answer
	stops                  // a backend ceases to answer
	changes                // anything that a client can see changes
	flowMoves              // an open UDP socket gets a new backend
	backendKept            // session affinity survives
	firstProbeFeature
)

var (
	clients      = []scenario.From{scenario.FromPod, scenario.FromBackend, scenario.FromHost, scenario.FromOutside, scenario.FromOutsideOther, scenario.FromBalancer}
	destinations = []scenario.To{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToExternal, scenario.ToIngress, scenario.ToHealth}
)

// Each dimension has maxValues features from firstValueFeature on.
const (
	firstValueFeature = firstProbeFeature + 20
	maxValues         = 5
)

func feature(dimension int, chosen uint8) uint8 {
	return uint8(firstValueFeature+dimension*maxValues) + chosen
}

// probeFeatures are the client, the destination, the IP family, and the protocol with the kind of socket.
func probeFeatures(v *scenario.Service, p scenario.Probe) []uint8 {
	socket := 0
	if v.Ports[p.Port].Protocol == corev1.ProtocolUDP && p.To != scenario.ToHealth {
		socket = 1
		if p.Unconnected {
			socket = 2
		}
	}
	var all []uint8
	for _, n := range []int{slices.Index(clients, p.From), 6 + slices.Index(destinations, p.To), 11 + p.Family/6, 13 + socket} {
		all = append(all, uint8(firstProbeFeature+n))
	}
	return all
}

// option is a probe with the goals that it covers.
type option struct {
	probe scenario.Probe
	goals []goal
}

// probesOf lists the probes that the first Service of a state can get.
func probesOf(state *scenario.State, flows bool) (all []scenario.Probe) {
	v := &state.Services[0]
	for _, from := range clients {
		for _, to := range destinations {
			for n := range scenario.Nodes * 2 {
				p := scenario.Probe{From: from, Node: n / 2, To: to, At: n / 2}
				switch to {
				case scenario.ToClusterIP, scenario.ToExternal, scenario.ToIngress:
					p.At = 1 - n%2 // the second address first, because it is the more likely to be overlooked
					if to == scenario.ToClusterIP && p.At == 1 {
						continue
					}
				default:
					if n%2 == 1 {
						continue
					}
				}
				// In nftables mode, kube-proxy has a known hairpin deviation here, which has a check of its own.
				if from == scenario.FromBackend && slices.ContainsFunc(state.Slices, hasWrongNodeName) {
					continue
				}
				for port := range v.Ports {
					for _, family := range v.IPFamilies() {
						p.Port, p.Family = port, family
						if state.Has(p) {
							all = append(all, sockets(v, p, flows)...)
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

func sockets(v *scenario.Service, p scenario.Probe, flows bool) []scenario.Probe {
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

// combinations returns the options of a row for goals of two or three features. A value counts for a probe only if
// the outcome would differ had the proxy ignored it. Of the features that have no effect, a triple has at most one.
func combinations(r *Row, strength int) (options []option) {
	d, _ := r.values.draft(nil)
	state := d.state(d.IPFamilies())
	var effective, neutral []uint8
	var ignoring []scenario.State
	for i, chosen := range r.values {
		if chosen == 0 {
			continue
		}
		if v := &Dimensions[i].values[chosen-1]; v.neutral {
			neutral = append(neutral, feature(i, chosen))
		} else {
			other, _ := r.values.with(i, Dimensions[i].index(v.ignored)).draft(nil)
			effective, ignoring = append(effective, feature(i, chosen)), append(ignoring, other.state(d.IPFamilies()))
		}
	}
	for _, p := range probesOf(&state, false) {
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
		if onlyRecommended(&out) {
			options = append(options, option{p, []goal{{stops, probeFeatures(&d.Service, p)[0]}}})
			continue
		}
		matters := len(features)
		features = append(features, probeFeatures(&d.Service, p)...)
		answered := out.Backends != 0 || out.Health != 0
		if answered {
			features = append(features, neutral...)
		}
		o := option{probe: p}
		for i, a := range features {
			for k := i + 1; k < len(features); k++ {
				if strength == 2 && (i < matters || answered) {
					o.goals = append(o.goals, sorted(a, features[k], 0))
				}
				for _, c := range features[k+1:] {
					if strength == 3 && k < matters {
						o.goals = append(o.goals, sorted(a, features[k], c))
					}
				}
			}
		}
		options = append(options, o)
	}
	return options
}

// onlyRecommended reports whether source ranges block a client inside the cluster. That is only a SHOULD, so such a
// probe cannot replace one from outside.
func onlyRecommended(out *oracle.Outcome) bool {
	return out.Backends == 0 && out.Health == 0 && slices.Contains(out.Requirements(), spec.ProxyLoadBalancerSourceRangesInCluster)
}

func sorted(a, b, c uint8) goal {
	g := goal{a, b, c}
	slices.Sort(g[:])
	return g
}

// updates returns the options of a row that updates a dimension. The goals are each effect of the transition, and each
// property of a probe together with the dimension.
func updates(r *Row, dimension int) (options []option) {
	s := scenario.Scenario{States: r.states(nil)}
	old, next := &s.States[0], &s.States[1]
	candidates := probesOf(next, true)
	for _, p := range probesOf(old, false) {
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
		o, kind := option{probe: p}, uint8(changes)
		effects := effects(stale.Behavior, out.Behavior)
		switch {
		case stale.Affinity && out.Session.Kept == stale.Backends && out.Backends != stale.Backends && reflect.DeepEqual(old.Services, next.Services):
			kind = backendKept
		case len(effects) == 0, p.Flow && old.Probes == nil:
			continue
		case p.Flow:
			kind = flowMoves
		case onlyRecommended(&out):
			kind = stops
		default:
			for _, effect := range effects {
				o.goals = append(o.goals, goal{effect, feature(dimension, r.before[dimension]), feature(dimension, r.values[dimension])})
			}
		}
		for _, f := range probeFeatures(&addressed.Services[0], p) {
			o.goals = append(o.goals, goal{kind, f})
		}
		options = append(options, o)
	}
	return options
}

// effects lists the ways in which a client is certain to notice that a proxy still has the stale behavior.
func effects(stale, next oracle.Behavior) (all []uint8) {
	disjoint := stale.Backends&next.Backends == 0
	if next.Backends&^stale.Backends != 0 && (next.Each || disjoint) {
		all = append(all, starts)
	}
	if stale.Backends&^next.Backends != 0 && (!stale.Affinity || disjoint) {
		all = append(all, stops)
	}
	if stale.Backends == next.Backends && (stale.Port != next.Port || stale.Health != next.Health || next.KeepsSource && !stale.KeepsSource ||
		stale.Affinity != next.Affinity && (stale.Each || next.Each)) {
		all = append(all, changes)
	}
	return all
}
