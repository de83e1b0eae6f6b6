package oracle

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// minLastingTimeout is the shortest affinity timeout, in seconds, that outlasts a check.
const minLastingTimeout = 1800

// Session is what session affinity requires of a client from one state to the next. A client whose backend is no longer
// in Outcome.Backends must move.
type Session struct {
	// Lasts means that the client has a session that does not expire during the scenario, even if there is only one backend.
	Lasts bool
	// Kept are the backends whose sessions must survive: a client that used one of them in the previous state must still reach the same backend.
	Kept Set
	// Returning are backends that the client may have used earlier and that have become usable again. The client may return to them, because a proxy
	// can remember clients separately for each endpoint (pkg/proxy/iptables/proxier.go, writeServiceToEndpointRules).
	Returning Set

	// stayRequirement is the requirement violated if the client moves to another backend.
	stayRequirement spec.ID
}

// Moved returns the requirement violated if a client moves from the first given backend to the second between two states, or "".
func (o *Outcome) Moved(from, to int) spec.ID {
	if from == to || !o.Session.Kept.Has(from) || o.Session.Returning.Has(to) {
		return ""
	}
	return o.requirementToReport(o.Session.stayRequirement)
}

// MovedAfterFirst is like Moved, but compares a client's first connection with a later one.
func (o *Outcome) MovedAfterFirst(from, to int) spec.ID {
	if from == to || !o.Session.Lasts || !o.guaranteedBackends().Has(from) {
		return ""
	}
	return o.requirementToReport(spec.ProxyAffinityClientIP)
}

// guaranteedBackends returns the backends that get traffic no matter how the proxy implements trafficDistribution.
func (o *Outcome) guaranteedBackends() Set { return cmp.Or(o.preferredBackends, o.Backends) }

// FewestChoices is like Choices, but allows for a proxy that follows incomplete hints. A client with one choice cannot show that its session expired.
func (o *Outcome) FewestChoices() int {
	if o.Premise == spec.ProxyEndpointWithoutNodeRemote { // the choices depend on a declaration, which may be wrong
		return 0
	}
	return min(o.Choices, cmp.Or(o.partlyHintedBackends, o.Backends).Len())
}

// continueSession fills in out.Session for a probe that is sent in both of the last two states.
func (c *Cluster) continueSession(out *Outcome, states []scenario.State, p scenario.Probe) {
	previous, state := &states[len(states)-2], &states[len(states)-1]
	before, known := c.Against(previous, previous, p)
	if !known || !before.Session.Lasts || before.Port != out.Port || !keepsSessions(previous, state, p) {
		return
	}
	s := &out.Session
	s.Kept, s.stayRequirement = before.Backends&out.guaranteedBackends(), spec.ProxyAffinityClientIP
	was, is := endpointsByBackend(previous, p), endpointsByBackend(state, p)
	for b := range was {
		if was[b].slice != is[b].slice { // a proxy may see the endpoint leave one slice before it joins the other
			s.Kept &^= 1 << b
		}
	}
	if !reflect.DeepEqual(was, is) || previous.Pods != state.Pods || len(previous.PodsOf(p.Service)) != len(state.PodsOf(p.Service)) {
		s.stayRequirement = spec.ProxyAffinityBackendAdded
	}
	for i := range states[:len(states)-2] {
		earlier, known := c.Against(&states[i], &states[i], p)
		if !known && states[i].Service(p.Service) != nil { // the outcome was unspecified, so the client may have reached any backend through another address
			earlier.Backends = out.Backends
		}
		s.Returning |= earlier.Backends & out.Backends &^ before.guaranteedBackends()
	}
}

// keepsSessions reports whether affinity sessions must survive the step between two states. That is so if p still reaches the same port of the same
// Service, and that Service never lacks endpoints in between. A changed timeout gives false, because its effect on sessions is undocumented.
func keepsSessions(previous, state *scenario.State, p scenario.Probe) bool {
	was, is := previous.Service(p.Service), state.Service(p.Service)
	from, _ := probedAddress(was, p)
	to, _ := probedAddress(is, p)
	// After these changes a controller may replace the Service's EndpointSlices in any order, which can briefly leave it without endpoints.
	rewritten := was.Selector != is.Selector || was.Mirrored != is.Mirrored || (is.Selector != "" || is.Mirrored) && !slices.Equal(was.Ports, is.Ports)
	return from == to && !rewritten && was.Incarnation == is.Incarnation && was.AffinityTimeout == is.AffinityTimeout
}

type sliceEndpoint struct {
	slice    int
	endpoint scenario.Endpoint
}

// endpointsByBackend returns the endpoints for the Service and IP family of p, indexed by backend number.
func endpointsByBackend(state *scenario.State, p scenario.Probe) (all [scenario.AllPods]sliceEndpoint) {
	for _, l := range state.Slices {
		for _, e := range l.Endpoints {
			if l.Service == p.Service && l.Family == p.Family {
				all[e.Pod] = sliceEndpoint{l.ID, e}
			}
		}
	}
	return all
}
