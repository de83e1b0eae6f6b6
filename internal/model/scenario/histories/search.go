package histories

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/internal/model/novelty"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// Search draws the histories of --explore. It prefers the steps and probes that make combinations which it has not tried yet.
type Search struct {
	generator
	flowsLeft int
}

// maxHistoriesWithFlows limits the histories that keep UDP sockets open, because a client closes them only when its check ends.
const maxHistoriesWithFlows = 200

// NewSearch returns a Search that records what it draws in seen.
func (w *World) NewSearch(random *rand.Rand, seen *novelty.Seen) *Search {
	return &Search{generator{World: w, Rand: random, seen: seen, backendSets: allBackendSets}, maxHistoriesWithFlows}
}

func (s *Search) randomChoice() coverage.Choice { return coverage.RandomChoice(s.Rand, s.supportsAll) }

// Traffic draws a history whose probes need no idle time. Most have one Service whose fields change. The others have three that also collide.
func (s *Search) Traffic() scenario.Scenario {
	steps, count := slices.Repeat([]Change{noChange}, stepCount), 1
	s.changeShare, s.undoShare = 0.9, []float64{0, 0.2, 0.8}[s.IntN(3)]
	switch s.IntN(8) {
	case 0:
		s.changeShare = 0
		return s.plainHistory(s.IntN(3), steps).withProbes(s.IntN(2), s.IntN(scenario.Nodes))
	case 1:
		s.changeShare, count = 0.5, scenario.MaxServices
	}
	b, members := s.history(s.randomChoice, count, steps)
	for index := range b.States {
		for id := range count {
			s.addProbes(b.Scenario, index, id, members[index][id].Values())
		}
	}
	if last := b.State(); s.flowsLeft > 0 && count == 1 && len(b.States) > stepCount && last.Service(0) != nil && !last.InHostNetwork(last.Service(0)) && len(last.PodsOf(0)) < scenario.Backends && s.IntN(8) == 0 {
		s.flowsLeft--
		return s.Extend(b.Scenario, s.IntN(12), coverage.MoveFlows)
	}
	return b.Scenario
}

// Each state of a Service gets up to this many probes: of the previous state, new ones out of a sample, and of addresses that it has given up.
const (
	keptProbes, newProbes, sampledProbes, formerProbes = 5, 7, 40, 2
)

// addProbes chooses the probes of Service id in h.States[index], whose settings are values.
func (s *Search) addProbes(h scenario.Scenario, index, id int, values []string) {
	state, previous := &h.States[index], &scenario.State{}
	if index > 0 {
		previous = &h.States[index-1]
	}
	type option struct {
		scenario.Probe
		novelty.Case
		score float64
	}
	add := func(limit int, candidates []scenario.Probe) {
		s.Shuffle(len(candidates), reflect.Swapper(candidates))
		var options []option
		for _, p := range candidates {
			if len(options) == sampledProbes {
				break
			}
			out, specified := s.Cluster.Expect(h, index, p)
			if !specified || out.Expires || !s.CanSend(p, &out) || slices.Contains(state.Probes, p) ||
				out.Session.Kept != 0 && changedSlices(previous, state, p) > 1 { // between two of those writes, the client's pod may be unusable
				continue
			}
			o := option{Probe: p, Case: novelty.Case{Actions: describeProbe(state, p, &out), Values: values}}
			o.score = s.seen.Gain(o.Case)
			if stale, known := s.Cluster.Against(state, previous, p); known && stale.Behavior != out.Behavior {
				o.score += 0.5 // this probe notices a missed update
			}
			options = append(options, o)
		}
		// Take the best of each kind first, so that one kind of address or outcome does not get all probes.
		slices.SortStableFunc(options, func(a, b option) int { return int(1000 * (b.score - a.score)) })
		kinds := map[string]int{}
		for round := range 2 {
			for _, o := range options {
				if kind := o.Actions[0]; limit > 0 && kinds[kind] == round && !slices.Contains(state.Probes, o.Probe) {
					state.Probes, limit, kinds[kind] = append(state.Probes, o.Probe), limit-1, round+1
					s.seen.Add(o.Case)
				}
			}
		}
	}
	earlier := slices.DeleteFunc(slices.Clone(previous.Probes), func(p scenario.Probe) bool { return p.Service != id || p.Former })
	if state.Service(id) != nil {
		possible := possibleProbes(state, id)
		add(keptProbes, slices.DeleteFunc(slices.Clone(earlier), func(p scenario.Probe) bool { return !slices.Contains(possible, p) }))
		add(newProbes, possible)
	}
	for i := range earlier {
		earlier[i].Former = true
	}
	add(formerProbes, earlier)
}

// possibleProbes adds the third external IP and load balancer IP to the probes of the fixed plan, whose Services have at most two.
func possibleProbes(state *scenario.State, id int) []scenario.Probe {
	all := coverage.PossibleProbes(state, id, false)
	for _, p := range all {
		if p.At++; isListed(p) && p.At == 2 && state.Has(p) {
			all = append(all, p)
		}
	}
	return all
}

// isListed reports whether p goes to a kind of address of which a Service has a list.
func isListed(p scenario.Probe) bool {
	return p.To == scenario.ToExternal || p.To == scenario.ToIngress
}

// changedSlices counts the EndpointSlices behind probe p that are written between two states.
func changedSlices(was, is *scenario.State, p scenario.Probe) int {
	changed := map[int]bool{}
	for _, l := range slices.Concat(was.Slices, is.Slices) {
		same := func(other scenario.Slice) bool { return reflect.DeepEqual(l, other) }
		if l.Service == p.Service && l.Family == p.Family && !(slices.ContainsFunc(was.Slices, same) && slices.ContainsFunc(is.Slices, same)) {
			changed[l.ID] = true
		}
	}
	return len(changed)
}

// describeProbe names the kind of address with the expected outcome, and then the rest of the path.
func describeProbe(state *scenario.State, p scenario.Probe, out *oracle.Outcome) []string {
	kind := fmt.Sprint(p.To, p.From.External(), p.Former, out.Backends != 0, out.Affinity, out.Health)
	all := []string{kind, fmt.Sprint(kind, p.From), fmt.Sprint(kind, p.Family)}
	if v := state.Service(p.Service); !p.Former {
		all = append(all, fmt.Sprint(kind, v.Ports[p.Port].Protocol, p.Unconnected), fmt.Sprint(kind, " port ", p.Port))
	}
	if isListed(p) {
		all = append(all, fmt.Sprint(kind, " entry ", p.At))
	}
	return all
}

// sessionsPerAddressKind is the number of external clients whose sessions a history of Timeouts watches on each kind of address.
const sessionsPerAddressKind = 3

// Timeouts draws a history of one step, after which a Service has session affinity and clients whose sessions can be watched. Only its last state has probes,
// because a session that began before an update may keep its old timeout. It returns false if the cluster allows no such history.
func (s *Search) Timeouts() (scenario.Scenario, bool) {
	s.changeShare = 0.9
	for range 1000 {
		tried := s.seen
		s.seen = &novelty.Seen{} // the draw may be of no use, and then must not count
		b, members := s.history(func() coverage.Choice { return s.randomChoice().WithRandomTimeout(s.Rand) }, 1, []Change{noChange})
		s.seen = tried
		last := b.State()
		if v := last.Service(0); v == nil || !v.Affinity {
			continue
		}
		if c := describeStep(members[0], members[1]); s.seen.Gain(c) > 0 || s.IntN(3) == 0 {
			if last.Probes = s.SessionProbes(last, sessionsPerAddressKind); len(last.Probes) > 0 {
				s.seen.Add(c)
				return b.Scenario, true
			}
		}
	}
	return scenario.Scenario{}, false
}
