package oracle

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// lastingTimeout is the shortest affinity timeout, in seconds, that outlasts a check.
const lastingTimeout = 1800

// Session is what session affinity requires of a client from one state to the next. A client whose backend is no longer
// in Outcome.Backends must move.
type Session struct {
	// Lasts means that the client has a session that does not expire during the scenario, even if there is only one backend.
	Lasts bool
	// Kept are the backends whose clients must stay with them.
	Kept Set
	// Returning are backends that the client may have had earlier, and that are usable again. It may go back to one, because a proxy
	// can keep its clients for each endpoint (pkg/proxy/iptables/proxier.go, writeServiceToEndpointRules).
	Returning Set

	// broken is the requirement that a client breaks by moving.
	broken spec.ID
}

// Moved returns the requirement that is broken if a client had one backend in the previous state and has another now, or "".
func (o *Outcome) Moved(from, to int) spec.ID {
	if from == to || !o.Session.Kept.Has(from) || o.Session.Returning.Has(to) {
		return ""
	}
	return o.blame(o.Session.broken)
}

// MovedAfterFirst is like Moved, but compares a client's first connection with a later one.
func (o *Outcome) MovedAfterFirst(from, to int) spec.ID {
	if from == to || !o.Session.Lasts || !o.certain().Has(from) {
		return ""
	}
	return o.blame(spec.ProxyAffinityClientIP)
}

// certain returns the backends that a proxy uses however it implements trafficDistribution.
func (o *Outcome) certain() Set { return cmp.Or(o.preferred, o.Backends) }

// continueSession fills in the Session of a probe that is sent in both of the last two states.
func (c *Cluster) continueSession(out *Outcome, states []scenario.State, p scenario.Probe) {
	previous, state := &states[len(states)-2], &states[len(states)-1]
	before, known := c.Against(previous, previous, p)
	if !known || !before.Session.Lasts || before.Port != out.Port || !keepsSessions(previous, state, p) {
		return
	}
	s := &out.Session
	s.Kept, s.broken = before.Backends&out.certain(), spec.ProxyAffinityClientIP
	was, is := listings(previous, p), listings(state, p)
	for b := range was {
		if was[b].slice != is[b].slice { // a proxy may see it leave one EndpointSlice before it joins the other
			s.Kept &^= 1 << b
		}
	}
	if !reflect.DeepEqual(was, is) || previous.Pods != state.Pods || len(previous.PodsOf(p.Service)) != len(state.PodsOf(p.Service)) {
		s.broken = spec.ProxyAffinityBackendAdded
	}
	for i := range states[:len(states)-2] {
		earlier, known := c.Against(&states[i], &states[i], p)
		if !known && states[i].Service(p.Service) != nil { // the client may have reached any backend by another address
			earlier.Backends = out.Backends
		}
		s.Returning |= earlier.Backends & out.Backends &^ before.certain()
	}
}

// keepsSessions reports whether the probe goes to the same port of the same Service in both states, without a gap. No document says
// what a new timeout means for existing sessions.
func keepsSessions(previous, state *scenario.State, p scenario.Probe) bool {
	was, is := previous.Service(p.Service), state.Service(p.Service)
	from, _ := addressOf(was, p)
	to, _ := addressOf(is, p)
	// A controller may replace its EndpointSlices, in any order.
	rewritten := was.Selector != is.Selector || was.Mirrored != is.Mirrored || (is.Selector != "" || is.Mirrored) && !slices.Equal(was.Ports, is.Ports)
	return from == to && !rewritten && was.Incarnation == is.Incarnation && was.AffinityTimeout == is.AffinityTimeout
}

// listing is an endpoint and the ID of its EndpointSlice.
type listing struct {
	slice    int
	endpoint scenario.Endpoint
}

// listings returns the listing of each backend, for the Service and IP family of a probe.
func listings(state *scenario.State, p scenario.Probe) (all [scenario.AllPods]listing) {
	for _, l := range state.Slices {
		for _, e := range l.Endpoints {
			if l.Service == p.Service && l.Family == p.Family {
				all[e.Pod] = listing{l.ID, e}
			}
		}
	}
	return all
}
