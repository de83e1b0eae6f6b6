package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// This file tracks clients with session affinity from their first connection, and across the states of a scenario. A
// client that has moved stays with its new pod, so retrying until convergence would neither reveal nor undo the move.

// sessionPin records the backend that session affinity has pinned a client to.
type sessionPin struct {
	backend    int
	stateIndex int // the scenario state in which the backend answered
}

// startsSession reports whether the probed Service exists in no earlier state, so that no client can have a session from an earlier state.
func (t *probeTrial) startsSession() bool {
	return !slices.ContainsFunc(t.States[:t.stateIndex], func(s scenario.State) bool { return s.Service(t.probe.Service) != nil })
}

// makeFirstConnections makes the first connection of each client to a new Service. It uses one address and port for each client, because
// concurrent connections may each begin a session. Host-network clients are skipped, because an implementation need not serve them.
func (tb *testbed) makeFirstConnections(ctx context.Context, trials []probeTrial) {
	ginkgo.GinkgoHelper()
	var first []*probeTrial
	var probes []candidate.Probe
	connected := map[[3]any]bool{}
	for i := range trials {
		t := &trials[i]
		if client := [3]any{t.batchMember, t.From, t.probe.Family}; t.expected.Session.Lasts && t.startsSession() && len(t.sessionPins) == 0 && !connected[client] && t.probe.From != scenario.FromHost {
			connected[client], first = true, append(first, t)
			probes = append(probes, candidate.Probe{From: t.From, To: t.To, Protocol: t.Protocol, Unconnected: t.Unconnected})
		}
	}
	if len(probes) == 0 {
		return
	}
	for i, outcomes := range tb.net.Send(ctx, probes...) {
		if backend := first[i].backendOf(&outcomes[0]); backend >= 0 {
			first[i].sessionPins[first[i].probe.Path()] = sessionPin{backend, first[i].stateIndex}
		}
	}
}

// followSessions fails each probe that passed, but whose client has left the backend that session affinity pinned it to. observe resends probes.
func (st *Stage) followSessions(trials []probeTrial, seen []check.Observation, observe func([]probeTrial) []check.Observation) {
	ginkgo.GinkgoHelper()
	var moved []int
	var again []probeTrial
	sessionPins := map[*probeTrial]sessionPin{} // stored only after the loop, because two probes may have the same key and both must see the old backend
	for i := range trials {
		t, o := &trials[i], &seen[i]
		if !t.expected.Session.Lasts || hasFailed(*o) || len(o.Outcomes) == 0 {
			continue
		}
		was, pinned := t.sessionPins[t.probe.Path()]
		is, session := t.backendOf(&o.Outcomes[0]), t.expected.Session
		continued := pinned && was.stateIndex == t.stateIndex-1
		if continued {
			t.requirementBrokenByMove = t.expected.Moved(was.backend, is)
		} else if pinned && was.stateIndex == t.stateIndex {
			t.requirementBrokenByMove = t.expected.MovedAfterFirst(was.backend, is)
		}
		switch {
		case t.requirementBrokenByMove != "":
			st.recordBackendChange(t, was, is, o)
			moved, again = append(moved, i), append(again, *t)
			last := &again[len(again)-1]
			last.Shots, last.requirementBrokenByMove = check.TrialsUntil(0.5), ""
		// Record the backend only if no pending change could still end the session. With usesSingleBatch, the proxies have already synced.
		case st.usesSingleBatch, t.startsSession(), continued && session.Kept.Has(was.backend) && session.Returning == 0:
			sessionPins[t] = sessionPin{is, t.stateIndex}
		}
	}
	for t, p := range sessionPins {
		t.sessionPins[t.probe.Path()] = p
	}
	st.sawLostAffinity = st.sawLostAffinity || slices.ContainsFunc(seen, func(o check.Observation) bool { return o.Case.Facts.Observed == bug.AffinityLost })
	if len(again) == 0 {
		return
	}
	if st.sawLostAffinity { // other clients lost their sessions without any change, so a move does not show that the change caused it
		for _, i := range moved {
			seen[i].Case.Facts.Observed = bug.AffinityLost
		}
	}
	for k, o := range observe(again) { // resend; if the probe now fails outright, report that failure instead of the change of backend
		if hasFailed(o) {
			seen[moved[k]], trials[moved[k]].requirementBrokenByMove = o, ""
		}
	}
}

// recordBackendChange rewrites o to report that the client moved from its pinned backend to another.
func (tb *testbed) recordBackendChange(t *probeTrial, was sessionPin, is int, o *check.Observation) {
	from, to := tb.env.Backends[was.backend].Name, tb.env.Backends[is].Name
	observed, since := bug.WrongEndpoint, "before the change"
	if was.stateIndex == t.stateIndex {
		observed, since = bug.AffinityLost, "on its first connection"
	}
	c := &o.Case
	c.Met, c.Waited, c.Facts = false, 0, tb.net.FactsOf(t.Case, observed)
	c.Expected.Text = fmt.Sprintf("still answered by %s, as %s", from, since)
	o.Failure = fmt.Sprintf("the client (%s) of %s/%s moved to %s from %s, which it had %s", t.From, t.To, t.Protocol, to, from, since)
}

// dependsOnSession reports whether a failed probe might have passed if session affinity had pinned its client to another backend.
func (tb *testbed) dependsOnSession(t *probeTrial, o *check.Observation) bool {
	was, pinned := t.sessionPins[t.probe.Path()]
	return t.requirementBrokenByMove != "" || pinned && was.stateIndex < t.stateIndex && !t.expected.Backends.Has(was.backend) &&
		!slices.ContainsFunc(o.Outcomes, func(o candidate.Outcome) bool { return t.backendOf(&o) != was.backend })
}
