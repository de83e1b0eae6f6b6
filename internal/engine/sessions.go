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

// pin is the backend of a client's session.
type pin struct {
	backend int
	// state is the index of the scenario state in which the backend answered.
	state int
}

// startsSession reports whether a trial is the first traffic to a new Service, whose clients cannot have a session yet.
func (t *trial) startsSession() bool {
	return !slices.ContainsFunc(t.States[:t.index], func(s scenario.State) bool { return s.Service(t.probe.Service) != nil })
}

// connectFirst makes the first connection of each client to a new Service. It uses one address and port for each client, because
// concurrent connections may each begin a session. Nodes are left out, because an implementation need not serve them.
func (tb *testbed) connectFirst(ctx context.Context, trials []trial) {
	ginkgo.GinkgoHelper()
	var first []*trial
	var probes []candidate.Probe
	connected := map[[3]any]bool{}
	for i := range trials {
		t := &trials[i]
		if client := [3]any{t.member, t.From, t.probe.Family}; t.expected.Session.Lasts && t.startsSession() && len(t.pins) == 0 && !connected[client] && t.probe.From != scenario.FromHost {
			connected[client], first = true, append(first, t)
			probes = append(probes, candidate.Probe{From: t.From, To: t.To, Protocol: t.Protocol, Unconnected: t.Unconnected})
		}
	}
	if len(probes) == 0 {
		return
	}
	for i, outcomes := range tb.net.Send(ctx, probes...) {
		if backend := tb.backendOf(&outcomes[0]); backend >= 0 {
			first[i].pins[first[i].probe.Path()] = pin{backend, first[i].index}
		}
	}
}

// followSessions fails the trials that passed although their client has left its backend. observe sends trials again.
func (st *Stage) followSessions(trials []trial, seen []check.Observation, observe func([]trial) []check.Observation) {
	ginkgo.GinkgoHelper()
	var moved []int
	var again []trial
	pins := map[*trial]pin{} // two trials may share a path
	for i := range trials {
		t, o := &trials[i], &seen[i]
		if !t.expected.Session.Lasts || hasFailed(*o) || len(o.Outcomes) == 0 {
			continue
		}
		was, pinned := t.pins[t.probe.Path()]
		is, session := st.backendOf(&o.Outcomes[0]), t.expected.Session
		continued := pinned && was.state == t.index-1
		if continued {
			t.moved = t.expected.Moved(was.backend, is)
		} else if pinned && was.state == t.index {
			t.moved = t.expected.MovedAfterFirst(was.backend, is)
		}
		switch {
		case t.moved != "":
			st.describeMove(t, was, is, o)
			moved, again = append(moved, i), append(again, *t)
			last := &again[len(again)-1]
			last.Shots, last.moved = check.TrialsUntil(0.5), ""
		// Record the pin only if no change that could end the session is still in flight. With singleBatch, the stage has waited for that.
		case st.singleBatch, t.startsSession(), continued && session.Kept.Has(was.backend) && session.Returning == 0:
			pins[t] = pin{is, t.index}
		}
	}
	for t, p := range pins {
		t.pins[t.probe.Path()] = p
	}
	if len(again) == 0 {
		return
	}
	for k, o := range observe(again) { // resend, in case affinity does not work at all on that path
		if hasFailed(o) {
			seen[moved[k]], trials[moved[k]].moved = o, ""
		}
	}
}

// describeMove rewrites o to report that the client moved from its pinned backend to another.
func (tb *testbed) describeMove(t *trial, was pin, is int, o *check.Observation) {
	from, to := tb.env.Backends[was.backend].Name, tb.env.Backends[is].Name
	observed, since := bug.WrongEndpoint, "before the change"
	if was.state == t.index {
		observed, since = bug.AffinityLost, "on its first connection"
	}
	c := &o.Case
	c.Met, c.Waited, c.Facts = false, 0, tb.net.FactsOf(t.Case, observed)
	c.Expected.Text = fmt.Sprintf("still answered by %s, as %s", from, since)
	o.Failure = fmt.Sprintf("the client (%s) of %s/%s moved to %s from %s, which it had %s", t.From, t.To, t.Protocol, to, from, since)
}

// dependsOnSession reports whether a failed trial might have passed if its client had been given another backend.
func (tb *testbed) dependsOnSession(t *trial, o *check.Observation) bool {
	was, pinned := t.pins[t.probe.Path()]
	return t.moved != "" || pinned && was.state < t.index && !t.expected.Backends.Has(was.backend) &&
		!slices.ContainsFunc(o.Outcomes, func(o candidate.Outcome) bool { return tb.backendOf(&o) != was.backend })
}
