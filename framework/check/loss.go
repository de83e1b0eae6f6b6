package check

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
)

// retryLostRequests resends, with a longer timeout, the cases that failed only because a few requests timed out. A lost packet or a stalled backend
// is not the implementation's fault, whereas a bug that drops every nth connection or a whole flow will recur. If the time limit is zero, the
// first try already had the long timeout. Then only UDP cases, which had no retransmissions, and rate-limited rejections are retried.
// The cases with the indexes in resent have just had such a retry.
func (n *Network) retryLostRequests(ctx context.Context, within time.Duration, cases []Case, outcomes [][]candidate.Outcome,
	resent ...int) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	// ICMP errors are rate-limited per client, so each round retries only one case per client that expects a rejection.
	rounds, turn := map[int][]int{}, map[candidate.Client]int{}
	for i, c := range cases {
		switch got := outcomes[i]; { //nolint:gosec // each case has its outcomes
		case c.Want.Met(got), slices.Contains(resent, i) && !c.Want.connectionRefused:
		case mayBeICMPRateLimited(&c, got):
			rounds[turn[c.From]] = append(rounds[turn[c.From]], i)
			turn[c.From]++
		case (within > 0 || c.Protocol == corev1.ProtocolUDP) && onlyFewRequestsLost(&c, got),
			within > 0 && len(cases) > manyCasesThreshold && mayBeLostInBurst(got):
			rounds[0] = append(rounds[0], i)
		}
	}
	if len(rounds) == 0 {
		return outcomes
	}
	again, sent := slices.Clone(outcomes), 0
	for r := range len(rounds) {
		n.resend(ctx, cases, rounds[r], again)
		sent += len(rounds[r])
		if slices.ContainsFunc(rounds[r], func(i int) bool { return !cases[i].Want.Met(again[i]) }) {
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
	var caseOf []int
	for _, i := range indexes {
		c := &cases[i]
		p := c.probe()
		p.Timeout, p.Repeats = LossTimeout, contract.UDPRetransmissions
		if c.Want.connectionRefused {
			p.Repeats = int(LossTimeout/time.Second) - 1
		}
		// Requests that share a connection or source port must be sent in order. Others go in batches, so that their timeouts overlap.
		p.Count = len(outcomes[i])
		if c.Connection == "" && c.SourcePort == 0 {
			p.Count = retryBatchSize
		}
		for left := len(outcomes[i]); left > 0; left -= p.Count {
			p.Count = min(p.Count, left)
			probes, caseOf = append(probes, p), append(caseOf, i)
		}
		outcomes[i] = nil
	}
	for k, os := range n.Send(ctx, probes...) {
		outcomes[caseOf[k]] = append(outcomes[caseOf[k]], os...)
	}
}

// onlyFewRequestsLost reports whether the timeouts of a case deserve a retry. Normally they must be few, and the other requests must meet the expectation.
func onlyFewRequestsLost(c *Case, outcomes []candidate.Outcome) bool {
	rest := slices.DeleteFunc(slices.Clone(outcomes), func(o candidate.Outcome) bool { return o.Result == candidate.Dropped })
	lost := len(outcomes) - len(rest)
	if len(rest) == 0 && lost > 0 && c.Payload > 0 && !c.Want.Silent {
		return true // on a busy machine, a large payload can exceed the default timeout every time
	}
	if lost > 0 && c.Wire != "" {
		return true // a packet-level test (Wire) sends only one request, so a single timeout counts as "few"
	}
	unaccepted := 0 // timeouts after the handshake are not counted, because the backend may just be short of CPU
	for _, o := range outcomes {
		if o.Result == candidate.Dropped && !o.Stranger {
			unaccepted++
		}
	}
	if c.Want.Silent || lost == 0 || unaccepted > max(1, len(outcomes)/requestsPerToleratedLoss) {
		return false
	}
	if len(rest) == 0 {
		return unaccepted == 0 && lost <= retryBatchSize
	}
	if still, ok := c.Want.recheckExpectation(); ok {
		return still.Met(rest)
	}
	return c.Want.Met(rest)
}

// allFailuresMayBeLosses reports whether every failed case lost only a few requests, so that a retry may end the wait.
func allFailuresMayBeLosses(cases []Case, outcomes [][]candidate.Outcome) bool {
	unmet := unmetIndexes(indexesUpTo(len(cases)), cases, outcomes)
	return !slices.ContainsFunc(unmet, func(i int) bool { return !onlyFewRequestsLost(&cases[i], outcomes[i]) })
}

// withoutIncidentalLosses removes the few requests that timed out, if the other requests fail the case by themselves. Such a case is not
// retried, so a lost packet or a slow backend would otherwise decide its kind of wrong result, and a known bug would look like a new one.
func withoutIncidentalLosses(c *Case, outcomes []candidate.Outcome) []candidate.Outcome {
	rest := slices.DeleteFunc(slices.Clone(outcomes), func(o candidate.Outcome) bool { return o.Result == candidate.Dropped })
	still, ok := c.Want.recheckExpectation()
	if !ok || c.Want.Silent || len(outcomes)-len(rest) > len(outcomes)/requestsPerToleratedLoss || still.Met(rest) {
		return outcomes
	}
	return rest
}

// mayBeLostInBurst reports whether all requests of a case timed out, but there were so few that a burst of other traffic can explain it.
func mayBeLostInBurst(outcomes []candidate.Outcome) bool {
	return len(outcomes) <= retryBatchSize && Dropped().Met(outcomes)
}

// mayBeICMPRateLimited reports whether rate limiting can explain the timeouts of a case that should be rejected. Linux sends a peer
// about one ICMP error a second (icmp_ratelimit), and proxies also reject TCP connections with such errors. The previous poll, or
// another check with the same client, may have used up that allowance.
func mayBeICMPRateLimited(c *Case, outcomes []candidate.Outcome) bool {
	return c.Want.connectionRefused && allOutcomesMatch(outcomes, func(o candidate.Outcome) bool { return isRefused(o) || o.Result == candidate.Dropped })
}

// sawRefusal reports whether any request of the client was refused. It looks at all cases, because the ICMP rate limit is per client.
func sawRefusal(cases []Case, outcomes [][]candidate.Outcome, client candidate.Client) bool {
	for i := range cases {
		if cases[i].From == client && slices.ContainsFunc(outcomes[i], isRefused) {
			return true
		}
	}
	return false
}

func isRefused(o candidate.Outcome) bool { return o.Result == candidate.Refused }

// allFailuresMayBeRateLimited reports whether ICMP rate limiting can explain every failed case. Each client must have been refused at least
// once. Otherwise the proxy may not have applied the change yet, and a retry would only time out again.
func allFailuresMayBeRateLimited(cases []Case, outcomes [][]candidate.Outcome) bool {
	for i := range cases {
		if !cases[i].Want.Met(outcomes[i]) && (!mayBeICMPRateLimited(&cases[i], outcomes[i]) || !sawRefusal(cases, outcomes, cases[i].From)) {
			return false
		}
	}
	return true
}

// A case is retried if at most one in requestsPerToleratedLoss requests was lost.
// retryBatchSize is how many requests of a retry are sent sequentially.
const (
	requestsPerToleratedLoss = 12
	retryBatchSize           = 4
)
