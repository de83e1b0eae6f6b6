package check

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// findLost sends the shots of those cases once more, and more patiently, of which all is well but for a few shots that met silence. A network may
// lose a packet, and a machine under load may leave a backend without its turn: neither accuses the candidate. What drops every so many connections,
// or all of a flow, does so again. What had to hold at once (within is 0) was asked with all patience; but for datagrams, which nobody repeated.
func (n *Network) findLost(ctx context.Context, within time.Duration, cases []Case, outcomes [][]candidate.Outcome) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	// A client's cases compete for its ICMP errors, so each round retries only one of them.
	rounds, turn := map[int][]int{}, map[candidate.Client]int{}
	for i, c := range cases {
		switch got := outcomes[i]; { //nolint:gosec // each case has its outcomes
		case c.Want.Met(got):
		case refusalsWithheld(&c, got):
			rounds[turn[c.From]] = append(rounds[turn[c.From]], i)
			turn[c.From]++
		case (within > 0 || c.Protocol == corev1.ProtocolUDP) && fewLost(&c, got),
			within > 0 && len(cases) > manyCases && lostInBurst(got):
			rounds[0] = append(rounds[0], i)
		}
	}
	if len(rounds) == 0 {
		return outcomes
	}
	again, sent := slices.Clone(outcomes), 0
	for r := range len(rounds) {
		n.resend(ctx, cases, rounds[r], again)
		if sent += len(rounds[r]); slices.ContainsFunc(rounds[r], func(i int) bool { return !cases[i].Want.Met(again[i]) }) {
			break
		}
	}
	Record("lost packets", "retried %d of %d cases with a %s timeout because some requests got no response", sent, len(cases), LossTimeout)
	return again
}

// resend sends the cases with the given indexes again with a long timeout, and replaces their outcomes.
func (n *Network) resend(ctx context.Context, cases []Case, indexes []int, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	var probes []candidate.Probe
	var of []int
	for _, i := range indexes {
		c := &cases[i]
		p := c.probe()
		if p.Timeout, p.Repeats = LossTimeout, lossRepeats; c.Want.ConnectionRefused {
			p.Repeats = int(LossTimeout/time.Second) - 1
		}
		// Shots that depend on each other follow one another; others need not wait for what is lost among them.
		p.Count = len(outcomes[i])
		if c.Connection == "" && c.SourcePort == 0 {
			p.Count = lossBatch
		}
		for left := len(outcomes[i]); left > 0; left -= p.Count {
			p.Count = min(p.Count, left)
			probes, of = append(probes, p), append(of, i)
		}
		outcomes[i] = nil
	}
	for k, os := range n.Send(ctx, probes...) {
		outcomes[of[k]] = append(outcomes[of[k]], os...)
	}
}

// fewLost reports whether a few shots met silence, and the others what is demanded of them.
func fewLost(c *Case, outcomes []candidate.Outcome) bool {
	rest := slices.DeleteFunc(slices.Clone(outcomes), func(o candidate.Outcome) bool { return o.Result == candidate.Dropped })
	lost := len(outcomes) - len(rest)
	if len(rest) == 0 && lost > 0 && c.Payload > 0 && !c.Want.Silent {
		return true // on a busy machine, a large payload can exceed the default timeout every time
	}
	if lost > 0 && c.Wire != "" {
		return true // it has a single request
	}
	unaccepted := 0 // a connection that was accepted and then timed out may have reached a backend that is short of CPU
	for _, o := range outcomes {
		if o.Result == candidate.Dropped && !o.Stranger {
			unaccepted++
		}
	}
	if c.Want.Silent || lost == 0 || len(rest) == 0 || unaccepted > max(1, len(outcomes)/lostOf) {
		return false
	}
	if still, ok := c.Want.again(); ok {
		return still.Met(rest)
	}
	return c.Want.Met(rest)
}

// lostInBurst reports whether all requests of a case timed out, but were so few that the load of many other cases can explain it.
func lostInBurst(outcomes []candidate.Outcome) bool {
	return len(outcomes) <= lossBatch && Dropped().Met(outcomes)
}

// refusalsWithheld reports whether rate limiting can explain the timeouts of a case that should be rejected. Linux
// sends a peer about one ICMP error a second (icmp_ratelimit), and proxies also reject TCP connections with such errors.
// The previous poll, or another check with the same client, may have used up all of them.
func refusalsWithheld(c *Case, outcomes []candidate.Outcome) bool {
	return c.Want.ConnectionRefused && every(outcomes, func(o candidate.Outcome) bool { return refused(o) || o.Result == candidate.Dropped })
}

// sawRefusal reports whether a client was rejected in any case. The rate limit is per client, not per destination.
func sawRefusal(cases []Case, outcomes [][]candidate.Outcome, client candidate.Client) bool {
	for i := range cases {
		if cases[i].From == client && slices.ContainsFunc(outcomes[i], refused) {
			return true
		}
	}
	return false
}

func refused(o candidate.Outcome) bool { return o.Result == candidate.Refused }

// onlyWithheld reports whether rate limiting can explain every case that is not met. The client must have seen some rejection:
// before a change takes effect, a retry would only wait in vain.
func onlyWithheld(cases []Case, outcomes [][]candidate.Outcome) bool {
	for i := range cases {
		if !cases[i].Want.Met(outcomes[i]) && (!refusalsWithheld(&cases[i], outcomes[i]) || !sawRefusal(cases, outcomes, cases[i].From)) {
			return false
		}
	}
	return true
}

// lostOf is of how many shots one may be lost. lossRepeats is how often a datagram is sent again before it counts as
// lost. lossBatch is how many shots wait for each other.
const (
	lostOf      = 12
	lossRepeats = 4
	lossBatch   = 4
)
