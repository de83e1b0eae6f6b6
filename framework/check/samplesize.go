package check

import (
	"context"
	"math"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
)

// This file decides how many requests or trials an assertion needs, so that luck neither passes a bug nor fails a correct implementation.

// isCheap reports whether a case can afford many requests: none of them is paced, large or allowed to time out.
func (c *Case) isCheap() bool {
	return !c.Want.Silent && c.interval == 0 && c.Payload == 0 && c.Wire == "" && !c.Want.Met([]candidate.Outcome{{Result: candidate.Dropped}})
}

// maxSampledBackends bounds the sample of a case in a check with many backends. Such a check sets its own sample size.
const maxSampledBackends = 8

// withSampleSizes gives the cases enough requests to find a bug that affects only one backend: an expected backend that the traffic does not reach
// correctly, or another of the check's backends that answers too. It skips the cases that set Shots, and flows, which stay with one backend.
func (n *Network) withSampleSizes(cases []Case) []Case {
	n.mu.Lock()
	pods := slices.Clone(n.pods)
	n.mu.Unlock()
	running := len(slices.DeleteFunc(pods, func(p candidate.Pod) bool { return !n.isBackend(p.PodName) }))
	cases = slices.Clone(cases)
	for i := range cases {
		c := &cases[i]
		choices := min(c.Want.backends+1, running, maxSampledBackends)
		if choices > 1 && c.Shots == 0 && c.Connection == "" && c.SourcePort == 0 && c.isCheap() && !n.isPodAddress(c.To) {
			c.Shots = max(c.Want.Shots, TrialsUntil(1/float64(choices)))
		}
	}
	return cases
}

// caseHistory sums up the results of one case during a wait. A proxy that has yet to apply a change is wrong in all requests, or in the share of one
// backend. A rarer wrong result passes a normal sample sooner or later, so the sample that ends the wait must fit the share that was seen.
type caseHistory struct {
	// streak counts the right results since the last wrong one.
	streak int
	// relapses counts the samples in which a wrong result followed a right one, and requestsPerError is the highest average distance between their wrong results.
	relapses         int
	requestsPerError float64
}

const (
	// minRelapses is how often a case must relapse before its sample grows. A single relapse may be a lost packet.
	minRelapses = 2
	// minErrorShare is the smallest share of wrong results that a sample is sized to find.
	minErrorShare = 0.01
	// streakBatchSize is how many requests of a case are sent before their results are examined.
	streakBatchSize = 8 * retryBatchSize
)

func (h *caseHistory) add(c *Case, outcomes []candidate.Outcome) {
	still, ok := c.Want.recheckExpectation()
	if !ok || !c.isCheap() {
		return
	}
	if still.Met(outcomes) {
		h.streak += len(outcomes)
		return
	}
	wrong, next := 0, 0 // next is the index after the last wrong result
	for k := range outcomes {
		if !still.Met(outcomes[next : k+1]) {
			wrong, next = wrong+1, k+1
		}
	}
	if sent := h.streak + next; sent > wrong {
		h.relapses, h.requestsPerError = h.relapses+1, max(h.requestsPerError, float64(sent)/float64(wrong))
	}
	h.streak = len(outcomes) - next
}

// missing returns how many more right results the case needs. It assumes half the lowest share of wrong results so far, which is only an estimate.
func (h *caseHistory) missing() int {
	if h.relapses < minRelapses {
		return 0
	}
	return max(0, TrialsUntil(max(minErrorShare, 0.5/h.requestsPerError))-h.streak)
}

// confirmRelapsedCases reports whether the cases that have relapsed are now right often enough in a row. The requests have long timeouts and are
// retransmitted, so a lost packet does not count, and a request that still fails gets no second try.
func (p *casePoller) confirmRelapsedCases(ctx context.Context) bool {
	ginkgo.GinkgoHelper()
	for {
		open := slices.DeleteFunc(indexesUpTo(len(p.cases)), func(i int) bool { return p.histories[i].missing() == 0 })
		if len(open) == 0 {
			return true
		}
		sent, outcomes := slices.Clone(p.cases), slices.Clone(p.outcomes)
		for _, i := range open {
			sent[i].Want, _ = sent[i].Want.weakened()
			outcomes[i] = make([]candidate.Outcome, min(p.histories[i].missing(), streakBatchSize))
		}
		p.resend(ctx, sent, open, outcomes)
		p.addToHistories(open, elementsAt(outcomes, open))
		if unmet := unmetIndexes(open, elementsAt(sent, open), elementsAt(outcomes, open)); len(unmet) > 0 {
			p.advanceStage(stagePassConfirmed, nil, unmet)
			p.sent, p.outcomes = sent, outcomes
			return false
		}
	}
}

// addToHistories adds outcomes[k] to the history of the case with the index indexes[k].
func (p *casePoller) addToHistories(indexes []int, outcomes [][]candidate.Outcome) {
	for k, i := range indexes {
		p.histories[i].add(&p.cases[i], outcomes[k])
	}
}

// FalseAlarm bounds the probability that a statistical assertion fails on a correct implementation.
const FalseAlarm = 1e-9

// TrialsUntil returns the smallest number of independent trials after which an event of probability p (0 < p <= 1) has
// happened at least once. The probability of error is below FalseAlarm.
func TrialsUntil(p float64) int {
	if p >= 1 {
		return 1
	}
	return int(math.Ceil(math.Log(FalseAlarm) / math.Log1p(-p)))
}

// OrderedBy returns the smallest number of random, distinct values that come in one given order (for example ascending)
// with a probability below FalseAlarm.
func OrderedBy() int {
	n, p := 1, 1.0
	for p >= FalseAlarm {
		n++
		p /= float64(n)
	}
	return n
}

// trialsWithin returns a number of independent trials. After them, the share of an event of probability p differs from
// p by at most t (0 < t < p, p+t < 1), on either side. sides is how many one-sided demands are made. The probability
// that one of them fails is below FalseAlarm (Chernoff's bound).
func trialsWithin(p, t float64, sides int) int {
	rate := min(divergence(p+t, p), divergence(p-t, p))
	return int(math.Ceil(math.Log(float64(sides)/FalseAlarm) / rate))
}

// divergence is how unlikely a share q is where the probability is p. n trials have q, or a share further from p, with
// a probability of at most exp(-n·divergence).
func divergence(q, p float64) float64 {
	return q*math.Log(q/p) + (1-q)*math.Log((1-q)/(1-p))
}
