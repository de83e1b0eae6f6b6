package check

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/sample"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// casePoller holds the state of a polling loop that sends traffic cases until they all have their expected result.
type casePoller struct {
	*Network
	cases     []Case
	probes    []candidate.Probe // one for each case
	timeLimit time.Duration
	// A precheck is one quick request that is sent before the rest of a case's requests. precheckTimeout is the timeout of the next prechecks, and timedOutPrechecks
	// holds the outcomes of the latest prechecks that timed out, keyed by case index.
	precheckTimeout   time.Duration
	timedOutPrechecks map[int][]candidate.Outcome
	// mayPassByChance marks the cases that failed an earlier poll, and so need more requests to confirm a pass.
	mayPassByChance []bool
	histories       []sample.History // one for each case
	// stages holds each case's progress: precheck passed, all requests passed, or confirmed. It is nil unless there are more than manyCasesThreshold cases.
	stages []pollStage
	// isAnyNodeLagging cheaply tests whether some node's proxy has yet to apply the awaited change. The field is nil if all cases must be sent to find out.
	isAnyNodeLagging func() bool
	// elapsed is how long the wait had lasted when the current poll began. hasTestedFirewall limits the early firewall test to one per wait.
	elapsed           time.Duration
	hasTestedFirewall bool
	abandoned         bool // the wait ends without a result
	// isExtensible says that the wait always polls once more after its time limit. It does not on a node of the check's own; see measureProxyLatency.
	isExtensible, isExtended bool
	// sent and outcomes are the cases and results to report if the wait ends now. fullOutcomes is from the last poll that went beyond prechecks.
	sent                   []Case
	outcomes, fullOutcomes [][]candidate.Outcome
}

// manyCasesThreshold is the number of cases above which a busy machine delays some request in every poll, so that the cases may
// never all pass in the same poll. Each case's progress (its pollStage) is then tracked separately.
const manyCasesThreshold = 100

type pollStage int

const (
	stagePrecheckPassed pollStage = iota + 1
	stageFullSamplePassed
	stagePassConfirmed
)

func (p *casePoller) casesBeforeStage(s pollStage) []int {
	return slices.DeleteFunc(indexesUpTo(len(p.cases)), func(i int) bool { return p.stages != nil && p.stages[i] >= s })
}

// advanceStage sets the stage of the sent cases to s, and then resets the stage of the unmet cases. Both slices hold case indexes.
func (p *casePoller) advanceStage(s pollStage, sent, unmet []int) {
	if p.stages == nil {
		return
	}
	for _, i := range sent {
		p.stages[i] = s
	}
	for _, i := range unmet {
		p.stages[i] = 0
	}
}

// knownFailurePredicate reports whether every failing case of a poll shows an already known failure, so that the wait can end early.
type knownFailurePredicate func(sent []Case, outcomes [][]candidate.Outcome) bool

// await is like awaitUnless, but never stops early for a known failure.
func (n *Network) await(ctx context.Context, what string, within time.Duration, cases []Case) (_ [][]candidate.Outcome, failed []Case, relapses int) {
	outcomes, failed, r := n.awaitUnless(ctx, what, within, cases, nil)
	return outcomes, failed, r.Relapses
}

// awaitUnless sends the cases until they all pass, the time limit expires, or the predicate known returns true. It returns the last outcomes. On
// failure, the result failed holds all the cases as last sent, even those that passed. Both slices are nil if the wait was abandoned,
// because of Case.superseded or an optional path that is not served.
func (n *Network) awaitUnless(ctx context.Context, what string, within time.Duration, cases []Case, known knownFailurePredicate) (_ [][]candidate.Outcome, failed []Case, _ wait.Result) {
	ginkgo.GinkgoHelper()
	n.noteExpectation(what, cases)
	if within > 0 {
		cases = n.withSampleSizes(cases)
	}
	p := &casePoller{Network: n, cases: cases, timeLimit: within, precheckTimeout: firstPrecheckTimeout}
	p.isExtensible = within > 0 && !n.virtual && !slices.ContainsFunc(cases, func(c Case) bool {
		node := n.topology.HandlingNode(c.From, c.To)
		return node != "" && !n.topology.IsSharedNode(node)
	})
	p.mayPassByChance, p.histories = make([]bool, len(cases)), make([]sample.History, len(cases))
	for i := range cases {
		p.probes = append(p.probes, cases[i].probe())
		if within == 0 && !cases[i].Want.Silent {
			p.probes[i].Timeout = LossTimeout
		}
	}
	if len(cases) > manyCasesThreshold {
		p.stages = make([]pollStage, len(cases))
	}
	begun := false
	w := wait.Wait{Limit: within, Interval: n.Patiently(pollInterval), Extend: p.newTimeoutExtender(ctx, what), Replicas: 2}
	w.Confirm = func(samples int) bool {
		return within == 0 || p.abandoned || p.confirm(ctx, samples) && p.confirmRelapsedCases(ctx)
	}
	if known != nil {
		w.Known = func() bool { return known(p.sent, p.outcomes) }
	}
	clock, stop := n.clock(ctx)
	defer stop()
	var fullPollDue time.Duration
	r := w.Until(clock, func(decisive bool) bool {
		if !decisive && p.isAnyNodeLagging != nil && clock.Elapsed() < fullPollDue && p.isAnyNodeLagging() {
			return false
		}
		p.abandoned, begun = begun && cases[0].superseded != nil && cases[0].superseded(), true
		p.elapsed = clock.Elapsed()
		defer func() { fullPollDue = clock.Elapsed() + fullPollInterval }()
		return p.abandoned || p.poll(ctx, decisive) || p.abandoned
	})
	switch {
	case p.abandoned:
		return nil, nil, r
	case !r.Met:
		return p.outcomes, p.sent, r
	case within > 0:
		state.RecordConvergence(what, p.elapsed) // p.elapsed excludes the last poll, which began after the cases had converged
		state.NoteProxyLatency(p.elapsed)
	}
	n.controls.VerifySilence(ctx, controlCases(cases, nil))
	n.noteServedPaths(cases)
	return p.outcomes, nil, r
}

func (p *casePoller) poll(ctx context.Context, decisive bool) bool {
	all := indexesUpTo(len(p.cases))
	var silent map[int][]candidate.Outcome
	if p.timeLimit > 0 {
		var unmet []int
		open := p.casesBeforeStage(stagePrecheckPassed)
		silent, unmet = p.sendPrechecks(ctx, open)
		p.advanceStage(stagePrecheckPassed, open, unmet)
		if len(unmet) > 0 && !decisive {
			p.timedOutPrechecks = silent
			p.verifyNoFirewallEarly(ctx)
			p.abandoned = p.findsUnservedPathEarly(ctx, unmet)
			p.setLaggingNodeTest(unmet, func(some []int) []int { _, still := p.sendPrechecks(ctx, some); return still })
			return false
		}
	}
	// A precheck (a case's single first request) has a short timeout, so a timeout counts only if the case's previous precheck timed out too.
	maps.DeleteFunc(silent, func(i int, _ []candidate.Outcome) bool { return p.timedOutPrechecks[i] == nil })
	var resent []int
	if p.isLastChance() {
		resent = p.forgetDelayedPrechecks(ctx, silent)
	}
	known := map[int][]candidate.Outcome{}
	maps.Copy(known, silent)
	for i, reached := range p.stages {
		if reached >= stageFullSamplePassed {
			known[i] = p.fullOutcomes[i]
		}
	}
	p.sent, p.outcomes = p.cases, p.markRouterErrors(ctx, p.cases, p.sendProbesWithoutOutcomes(ctx, known, p.probes))
	fresh := slices.DeleteFunc(slices.Clone(all), func(i int) bool { return known[i] != nil })
	p.addToHistories(fresh, elementsAt(p.outcomes, fresh))
	retries := decisive && (p.isLastChance() || len(silent) == 0 && allFailuresMayBeLosses(p.cases, p.outcomes))
	if !allCasesMet(p.cases, p.outcomes) && (retries || allFailuresMayBeRateLimited(p.cases, p.outcomes)) {
		p.outcomes = p.markRouterErrors(ctx, p.cases, p.retryLostRequests(ctx, p.timeLimit, p.cases, p.outcomes, resent...))
	}
	unmet := unmetIndexes(all, p.cases, p.outcomes)
	p.fullOutcomes = p.outcomes
	p.advanceStage(stageFullSamplePassed, p.casesBeforeStage(stageFullSamplePassed), unmet)
	for _, i := range unmet { // a case that failed may later pass by luck, so confirm it with more requests, unless it is slow or needs no answer
		p.mayPassByChance[i] = p.mayPassByChance[i] || p.cases[i].isCheap()
	}
	p.setLaggingNodeTest(slices.Clone(unmet), func(some []int) []int { return p.sendFullSamples(ctx, some) })
	return len(unmet) == 0
}

// isLastChance reports whether a decisive poll must rule out lost packets even if it fails anyway, which takes long if requests are dropped.
// One such poll is enough: the one after the whole time limit and its extension. A wait that is cut short by a known failure needs none.
func (p *casePoller) isLastChance() bool {
	return !p.isExtensible || p.isExtended && p.elapsed >= p.timeLimit
}

// forgetDelayedPrechecks resends, with a long timeout, the timed-out prechecks that load can explain, and removes those that then get a response. A large
// batch can overflow a busy backend's socket buffer, and a backend that is short of CPU responds late to a connection that its kernel has accepted.
// It returns the cases that timed out again.
func (p *casePoller) forgetDelayedPrechecks(ctx context.Context, silent map[int][]candidate.Outcome) []int {
	ginkgo.GinkgoHelper()
	doubtful := slices.DeleteFunc(slices.Sorted(maps.Keys(silent)), func(i int) bool { return p.stages == nil && !silent[i][0].Stranger })
	if len(doubtful) == 0 {
		return nil
	}
	again := make([][]candidate.Outcome, len(p.cases))
	for _, i := range doubtful {
		again[i] = silent[i]
	}
	p.resend(ctx, p.cases, doubtful, again)
	maps.DeleteFunc(silent, func(i int, _ []candidate.Outcome) bool {
		return again[i] != nil && again[i][0].Result != candidate.Dropped
	})
	return slices.DeleteFunc(doubtful, func(i int) bool { return silent[i] == nil })
}

// confirm reports whether the cases still pass with a few more requests. The parameter samples is the minimum number of requests for a
// case that may have passed by chance. Each case goes through a single node, so a working proxy cannot hide a broken one.
func (p *casePoller) confirm(ctx context.Context, samples int) bool {
	sent, outcomes, counts := slices.Clone(p.cases), slices.Clone(p.outcomes), make([]int, len(p.cases))
	for open := p.casesBeforeStage(stagePassConfirmed); len(open) > 0; {
		again, probes := elementsAt(p.cases, open), elementsAt(p.probes, open)
		for k, i := range open {
			var mayBeSmall bool
			if again[k].Want, mayBeSmall = again[k].Want.weakened(); mayBeSmall && p.mayPassByChance[i] {
				probes[k].Count = min(probes[k].Count, max(maxRecheckRequests, samples-counts[i]))
			} else if mayBeSmall {
				probes[k].Count = min(probes[k].Count, maxRecheckRequests)
			}
		}
		seen := p.Send(ctx, probes...)
		p.addToHistories(open, seen)
		seen = p.markRouterErrors(ctx, again, p.retryLostRequests(ctx, p.timeLimit, again, seen))
		for k, i := range open {
			sent[i], outcomes[i], counts[i] = again[k], seen[k], counts[i]+len(seen[k])
		}
		unmet, enough := unmetIndexes(open, again, seen), func(i int) bool { return !p.mayPassByChance[i] || counts[i] >= samples }
		p.advanceStage(stagePassConfirmed, slices.DeleteFunc(slices.Clone(open), func(i int) bool { return !enough(i) }), unmet)
		if len(unmet) > 0 {
			for _, i := range unmet {
				p.mayPassByChance[i] = true
			}
			p.sent, p.outcomes = sent, outcomes
			return false
		}
		open = slices.DeleteFunc(open, enough)
	}
	return true
}

// newTimeoutExtender returns the function to call when the time limit expires. That function sends requests that bypass Services to rule out a broken network,
// and returns extra time if a proxy is still starting or is short of CPU.
func (p *casePoller) newTimeoutExtender(ctx context.Context, what string) func(time.Duration) time.Duration {
	var forStartup time.Duration
	done := p.timeLimit == 0 || p.virtual // on a virtual clock, no node can be slow
	return func(limit time.Duration) time.Duration {
		p.controls.VerifySilence(ctx, controlCases(p.cases, nil))
		p.verifyUnansweredClients(ctx, p.sent, p.outcomes)
		p.controls.VerifyNoCatchAllResponder(ctx, controlCases(p.sent, p.outcomes))
		if done {
			return 0
		}
		if left := p.startupTimeLeft(limit, p.sent, p.outcomes); left > 0 && forStartup == 0 {
			Record("startup", "%s: the limit of %s is extended by %.1f s because the proxy may still be starting", what, limit, left.Seconds())
			forStartup = left
			return left
		}
		done, p.isExtended = true, true
		more := p.measureProxyLatency(ctx, limit, forStartup, p.sent, p.outcomes)
		if p.isExtensible {
			return max(more, time.Nanosecond)
		}
		return more
	}
}

// fullPollInterval is how often all cases are sent while some still fail, so that their conntrack entries and session affinity do not expire.
const fullPollInterval = time.Second

// setLaggingNodeTest sets isAnyNodeLagging to a function that resends one failing case per node, which saves requests between full polls.
// stillUnmet sends the cases with the given indexes and returns those that fail. These results never pass or fail the assertion.
func (p *casePoller) setLaggingNodeTest(unmet []int, stillUnmet func([]int) []int) {
	nodes := map[string]bool{}
	unmet = slices.DeleteFunc(unmet, func(i int) bool {
		node := p.topology.HandlingNode(p.cases[i].From, p.cases[i].To)
		known := nodes[node]
		nodes[node] = true
		return known
	})
	p.isAnyNodeLagging = nil
	if len(unmet) > 0 && len(unmet) < len(p.cases) && !p.log.Timeline { // a traffic timeline needs every case in every poll
		p.isAnyNodeLagging = func() bool { unmet = stillUnmet(unmet); return len(unmet) > 0 }
	}
}

// firstPrecheckTimeout is the initial timeout of the single requests that sendPrechecks sends. It doubles after each timeout, up to DefaultProbeTimeout.
const firstPrecheckTimeout = 100 * time.Millisecond

// sendPrechecks sends a single request for each of the given cases that expects a response. It returns the outcomes of the requests
// that timed out, and the indexes of the cases that already fail. This is much cheaper than sending full samples to a Service
// that is not programmed yet, where every request would time out.
func (p *casePoller) sendPrechecks(ctx context.Context, cases []int) (silent map[int][]candidate.Outcome, unmet []int) {
	ginkgo.GinkgoHelper()
	cases = slices.DeleteFunc(slices.Clone(cases), func(i int) bool { return p.cases[i].Want.Silent })
	if len(cases) == 0 || p.virtual { // timeouts cost nothing on a virtual clock
		return nil, nil
	}
	prechecks := elementsAt(p.probes, cases)
	for k := range prechecks {
		prechecks[k].Count, prechecks[k].Timeout, prechecks[k].Wire = 1, p.precheckTimeout, ""
	}
	silent = map[int][]candidate.Outcome{}
	for k, os := range p.Send(ctx, prechecks...) {
		i := cases[k]
		still, ok := p.cases[i].Want.recheckExpectation()
		switch {
		case ok && still.Met(os): // passed; some cases accept even a timeout, such as on a load balancer's former address
		case os[0].Result == candidate.Dropped:
			silent[i], unmet = os, append(unmet, i)
		case ok:
			unmet = append(unmet, i)
		}
	}
	if len(silent) > 0 {
		p.precheckTimeout = min(2*p.precheckTimeout, candidate.DefaultProbeTimeout)
	}
	return silent, unmet
}

// sendFullSamples sends all requests of the cases with the given indexes, and returns the indexes of the failing cases.
func (p *casePoller) sendFullSamples(ctx context.Context, some []int) []int {
	ginkgo.GinkgoHelper()
	cases := elementsAt(p.cases, some)
	outcomes := p.markRouterErrors(ctx, cases, p.Send(ctx, elementsAt(p.probes, some)...))
	p.addToHistories(some, outcomes)
	return unmetIndexes(some, cases, outcomes)
}

func (n *Network) sendProbesWithoutOutcomes(ctx context.Context, known map[int][]candidate.Outcome, probes []candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	var rest []candidate.Probe
	for i, p := range probes {
		if known[i] == nil {
			rest = append(rest, p)
		}
	}
	sent := n.Send(ctx, rest...)
	outcomes := make([][]candidate.Outcome, len(probes))
	for i := range probes {
		outcomes[i] = known[i]
		if outcomes[i] == nil {
			outcomes[i], sent = sent[0], sent[1:]
		}
	}
	return outcomes
}

func allCasesMet(cases []Case, outcomes [][]candidate.Outcome) bool {
	return len(unmetIndexes(indexesUpTo(len(cases)), cases, outcomes)) == 0
}

func unmetIndexes(indexes []int, cases []Case, outcomes [][]candidate.Outcome) (unmet []int) {
	for k, i := range indexes {
		if !cases[k].Want.Met(outcomes[k]) {
			unmet = append(unmet, i)
		}
	}
	return unmet
}

func indexesUpTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func elementsAt[T any](all []T, indexes []int) []T {
	some := make([]T, len(indexes))
	for k, i := range indexes {
		some[k] = all[i]
	}
	return some
}

// verifyNoFirewallEarly tests for a firewall early, after a tenth of the time limit, so that a blocked check need not wait for the whole limit.
// It tests only cases whose first request timed out, over a protocol that was found to be blocked before the run.
func (p *casePoller) verifyNoFirewallEarly(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if p.hasTestedFirewall || p.elapsed < p.timeLimit/10 {
		return
	}
	var cases []Case
	var outcomes [][]candidate.Outcome
	for i := range p.cases {
		if p.timedOutPrechecks[i] != nil && slices.Contains(p.description.BlockedProtocols, string(p.probes[i].Protocol)) {
			cases, outcomes = append(cases, p.cases[i]), append(outcomes, p.timedOutPrechecks[i])
		}
	}
	p.hasTestedFirewall = len(cases) > 0
	p.controls.VerifyNoFirewall(ctx, controlCases(cases, outcomes))
}

// isCheap reports whether a case can afford many requests: none of them is paced, large or allowed to time out.
func (c *Case) isCheap() bool {
	return !c.Want.Silent && c.interval == 0 && c.Payload == 0 && c.Wire == "" && !c.Want.Met([]candidate.Outcome{{Result: candidate.Dropped}})
}

// maxSampledBackends bounds the sample of a case in a check with many backends. Such a check sets its own sample size.
const maxSampledBackends = 8

// withSampleSizes gives the cases enough requests to find a bug that affects only one backend: an expected backend that the traffic does not reach
// correctly, or another of the check's backends that answers too. It skips the cases that set Shots, and flows, which stay with one backend.
func (n *Network) withSampleSizes(cases []Case) []Case {
	running := len(slices.DeleteFunc(n.topology.Pods(), func(p topology.Pod) bool { return !p.IsBackend() }))
	cases = slices.Clone(cases)
	for i := range cases {
		c := &cases[i]
		choices := min(c.Want.backends+1, running, maxSampledBackends)
		if choices > 1 && c.Shots == 0 && c.Connection == "" && c.SourcePort == 0 && c.isCheap() && !n.topology.IsPodAddress(c.To) {
			c.Shots = max(c.Want.Shots, TrialsUntil(1/float64(choices)))
		}
	}
	return cases
}

// streakBatchSize is how many requests of a case are sent before their results are examined.
const streakBatchSize = 8 * retryBatchSize

// confirmRelapsedCases reports whether the cases that have relapsed are now right often enough in a row. The requests have long timeouts and are
// retransmitted, so a lost packet does not count, and a request that still fails gets no second try.
func (p *casePoller) confirmRelapsedCases(ctx context.Context) bool {
	ginkgo.GinkgoHelper()
	for {
		open := slices.DeleteFunc(indexesUpTo(len(p.cases)), func(i int) bool { return p.histories[i].Missing() == 0 })
		if len(open) == 0 {
			return true
		}
		sent, outcomes := slices.Clone(p.cases), slices.Clone(p.outcomes)
		for _, i := range open {
			sent[i].Want, _ = sent[i].Want.weakened()
			outcomes[i] = make([]candidate.Outcome, min(p.histories[i].Missing(), streakBatchSize))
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
		if still, ok := p.cases[i].Want.recheckExpectation(); ok && p.cases[i].isCheap() {
			p.histories[i].Add(still.Met, outcomes[k])
		}
	}
}
