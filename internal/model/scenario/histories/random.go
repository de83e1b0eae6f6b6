package histories

import (
	"math/rand/v2"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// exposure is how the Services of a random multi-step scenario are exposed.
type exposure int

const (
	externalIPExposure exposure = iota // the Services have external IPs and node ports
	ingressExposure                    // the Services have load balancer IPs and node ports
	selectorExposure                   // the Services have selectors, and only cluster IPs
)

// generator picks the steps of random multi-step scenarios.
type generator struct {
	*World
	*rand.Rand
	exposure    exposure
	backendSets [][]int
	// remainingMutations holds the Service changes not yet used, shuffled. It is refilled only when empty, so every change occurs within a few scenarios.
	remainingMutations []serviceMutation
}

// A serviceMutation returns one step of a random scenario: a change to Service a, to Service b, or to both. a and b are different Services of state s.
type serviceMutation func(g *generator, s *scenario.State, a, b *scenario.Service) Change

var serviceMutations = []serviceMutation{
	func(g *generator, _ *scenario.State, a, _ *scenario.Service) Change {
		return putService(a.ID, g.changeBackends)
	},
	func(_ *generator, _ *scenario.State, a, _ *scenario.Service) Change {
		return putService(a.ID, otherPortNumber(a))
	},
	func(_ *generator, _ *scenario.State, a, _ *scenario.Service) Change { return deleteService(a.ID) },
	// Recreate Service a under the same name, with other backends.
	func(g *generator, _ *scenario.State, a, _ *scenario.Service) Change {
		return recreateService(a.ID, g.changeBackends)
	},
	// Delete Service a, and recreate Service b with all the addresses of Service a.
	func(g *generator, _ *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(deleteService(a.ID), recreateService(b.ID, g.takeAddressesOf(a)))
	},
	func(g *generator, _ *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(recreateService(a.ID, g.takeAddressesOf(b)), recreateService(b.ID, g.takeAddressesOf(a)))
	},
	// Move the node ports of Service a to Service b by updating both. The next function does the same with the external address.
	func(g *generator, s *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(putService(a.ID, g.requestNodePorts(g.unusedNumber(s, 1, NodePortSets, nodePortOf))), putService(b.ID, g.requestNodePorts(nodePortOf(a))))
	},
	func(g *generator, s *scenario.State, a, b *scenario.Service) Change {
		return AtOnce(putService(a.ID, g.useExternalAddress(g.unusedNumber(s, 0, scenario.Externals-1, externalAddressOf))), putService(b.ID, g.useExternalAddress(externalAddressOf(a)), PortNumber(a.Ports[0].Number)))
	},
	// Two Services share an external address.
	func(g *generator, _ *scenario.State, a, b *scenario.Service) Change {
		return putService(b.ID, g.useExternalAddress(externalAddressOf(a)), otherPortNumber(a))
	},
}

func otherPortNumber(v *scenario.Service) Setting {
	return PortNumber(DefaultPort + secondPort - v.Ports[0].Number)
}

func clusterIPOf(v *scenario.Service) int { return v.Address }
func nodePortOf(v *scenario.Service) int  { return v.Ports[0].NodePort }

func externalAddressOf(v *scenario.Service) int {
	switch {
	case len(v.External) > 0:
		return v.External[0]
	case len(v.Ingress) > 0:
		return v.Ingress[0].Address
	}
	return 0
}

// unusedNumber returns a random number in [first, last] that differs from of(v) for every Service v in s. It loops forever if there is none.
func (g *generator) unusedNumber(s *scenario.State, first, last int, of func(*scenario.Service) int) int {
	for {
		if n := first + g.IntN(last-first+1); !slices.ContainsFunc(s.Services, func(v scenario.Service) bool { return of(&v) == n }) {
			return n
		}
	}
}

func (g *generator) requestNodePorts(number int) Setting {
	return func(d *Draft) {
		if g.exposure != selectorExposure {
			RequestsNodePorts(number)(d)
		}
	}
}

func (g *generator) useExternalAddress(number int) Setting {
	return map[exposure]Setting{externalIPExposure: ExternalIPs(number), ingressExposure: Ingress(number), selectorExposure: func(*Draft) {}}[g.exposure]
}

func (g *generator) takeAddressesOf(v *scenario.Service) Setting {
	return All(RequestsClusterIP(v.Address), g.requestNodePorts(nodePortOf(v)), g.useExternalAddress(externalAddressOf(v)), PortNumber(v.Ports[0].Number))
}

// changeBackends gives a Service a different set of backends. There are so few sets that Services often share backends.
func (g *generator) changeBackends(d *Draft) {
	if g.exposure == selectorExposure && g.Supports(spec.ProxySelectorAllLabels) {
		others := slices.DeleteFunc([]scenario.Selector{scenario.OnePod, scenario.FrontHalf, scenario.BackHalf}, func(s scenario.Selector) bool { return s == d.Selector })
		d.Selector = others[g.IntN(len(others))]
		return
	}
	others := slices.DeleteFunc(slices.Clone(g.backendSets), func(pods []int) bool {
		return slices.EqualFunc(pods, d.Endpoints, func(pod int, e scenario.Endpoint) bool { return pod == e.Pod })
	})
	withEndpoints(others[g.IntN(len(others))]...)(d)
}

// createMissingServices creates a Service for each unused ID, with addresses that no other Service has.
func (g *generator) createMissingServices(b *Builder) {
	for id := range scenario.MaxServices {
		if s := b.State(); s.Service(id) == nil {
			putService(id, g.changeBackends, RequestsClusterIP(g.unusedNumber(s, 1, scenario.MaxServices, clusterIPOf)), g.requestNodePorts(g.unusedNumber(s, 1, NodePortSets, nodePortOf)),
				g.useExternalAddress(g.unusedNumber(s, 0, scenario.Externals-1, externalAddressOf)))(b)
		}
	}
}

// addStep adds a state with the given node event and the next random Service change that is possible. It also recreates any deleted Service.
func (g *generator) addStep(b *builder, event Change) {
	before := b.States
	for {
		if len(g.remainingMutations) == 0 {
			g.remainingMutations = slices.Clone(serviceMutations)
			g.Shuffle(len(g.remainingMutations), func(i, k int) {
				g.remainingMutations[i], g.remainingMutations[k] = g.remainingMutations[k], g.remainingMutations[i]
			})
		}
		next := g.remainingMutations[0]
		g.remainingMutations = g.remainingMutations[1:]
		for _, pair := range g.Perm(scenario.MaxServices * scenario.MaxServices) {
			b.States = slices.Clip(before)
			was := b.State()
			first, second := was.Service(pair/scenario.MaxServices), was.Service(pair%scenario.MaxServices)
			if first == nil || second == nil || first == second {
				continue
			}
			b.appendSteps(AtOnce(event, g.createMissingServices))
			unmoved := scenario.Clone(*b.State())
			next(g, &unmoved, first, second)(&b.Builder)
			if !unmoved.SameObjects(b.State()) && canWriteWithoutConflict(was, b.State()) {
				return
			}
		}
	}
}

// canWriteWithoutConflict reports whether the cluster can go from the first state to the second without two Services sharing an address. Deletions
// happen first, and then the other writes in the order of the Services.
func canWriteWithoutConflict(was, is *scenario.State) bool {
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

// randomHistory builds a scenario with one step for each given node event. Each step combines that node event with a random change to the Services.
func (g *generator) randomHistory(f exposure, events []Change) *builder {
	g.exposure = f
	b := g.newHistory(g.createMissingServices)
	for _, event := range events {
		g.addStep(b, event)
	}
	if !g.Inherit {
		b.dropRequestsForReleasedValues()
	}
	return b
}

// dropRequestsForReleasedValues lets the API server pick the values that may just have been released: all node ports, and recreated Services' cluster IPs.
func (b *builder) dropRequestsForReleasedValues() {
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

func noChange(*Builder) {}

// Colliding returns histories (multi-step scenarios) of Services with similar names and addresses. The first history is fixed, and the rest are random.
func (w *World) Colliding(random *rand.Rand) []scenario.Scenario {
	// The name and the cluster IP of Service 0 are string prefixes of the names and cluster IPs of the other two Services.
	prefixes := w.newHistory(
		AtOnce(putService(0, RequestsClusterIP(1), withEndpoints(0, 1)), putService(1, RequestsClusterIP(2), withEndpoints(1)), putService(2, RequestsClusterIP(3), withEndpoints(2))),
		putService(0, withEndpoints(2)), putService(1, withEndpoints(0, 2)), putService(0, PortNumber(secondPort)), deleteService(2), deleteService(0))
	all := []scenario.Scenario{prefixes.withProbes(0, 0)}
	g := generator{World: w, Rand: random, backendSets: [][]int{{0}, {1}, {2}, {0, 1}, {1, 2}}}
	for i, f := range []exposure{externalIPExposure, ingressExposure, selectorExposure, exposure(random.IntN(2))} {
		all = append(all, g.randomHistory(f, slices.Repeat([]Change{noChange}, len(prefixes.States)-1)).withProbes(i, (i+1)%scenario.Nodes))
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
	g := generator{World: w, Rand: random, backendSets: [][]int{{0}, {1}, {0, 1}}}
	all := []scenario.Scenario{
		g.randomHistory(externalIPExposure, events).withProbes(0, scenario.ChangingNode), g.randomHistory(ingressExposure, events).withProbes(1, scenario.ChangingNode, 0),
	}
	if zones {
		all = append(all, w.newHistory(putService(0, withZoneHints)).appendSteps(events...).withProbes(0, scenario.ChangingNode))
	}
	return all
}
