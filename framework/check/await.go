package check

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// polling is the state of a wait for cases to hold.
type polling struct {
	*Network
	cases  []Case
	probes []candidate.Probe // one for each case
	within time.Duration
	// scoutTimeout is how long the next scout requests wait for a response. silent has the last scouts that timed out, by case index.
	scoutTimeout time.Duration
	silent       map[int][]candidate.Outcome
	// doubtful marks the cases that could hold by chance, because they have been wrong in this wait.
	doubtful []bool
	// progress is how far each case has got, in a wait with more than manyCases. It is nil in other waits.
	progress []stage
	// lagging reports whether some node is still behind. It is nil if that takes a poll of all cases.
	lagging func() bool
	// elapsed is how long the wait had lasted when the current poll began. firewallTried is set by controlKnownFirewall.
	elapsed       time.Duration
	firewallTried bool
	// sent and outcomes are the cases and results of the last poll that counts. full has the results of the last full-size poll.
	sent           []Case
	outcomes, full [][]candidate.Outcome
}

// With more than manyCases, a busy machine delays some request of every poll. So each case goes through the stages on its own.
const manyCases = 100

type stage int

const (
	scouted stage = iota + 1
	sampled
	verified
)

// before returns the indexes of the cases that have not reached a stage.
func (p *polling) before(s stage) []int {
	return slices.DeleteFunc(indexes(len(p.cases)), func(i int) bool { return p.progress != nil && p.progress[i] >= s })
}

// reach notes that the cases which were sent have reached a stage, and that the unmet ones among them start over.
func (p *polling) reach(s stage, sent, unmet []int) {
	if p.progress == nil {
		return
	}
	for _, i := range sent {
		p.progress[i] = s
	}
	for _, i := range unmet {
		p.progress[i] = 0
	}
}

// knownFailure reports whether the unmet cases of a poll show only what has failed before.
type knownFailure func(sent []Case, outcomes [][]candidate.Outcome) bool

// await is awaitUnless without a shortcut for known failures.
func (n *Network) await(ctx context.Context, what string, within time.Duration, cases []Case) (_ [][]candidate.Outcome, failed []Case, relapses int) {
	outcomes, failed, r := n.awaitUnless(ctx, what, within, cases, nil)
	return outcomes, failed, r.Relapses
}

// awaitUnless sends the cases until they all hold, the time is up, or known recognizes the failure. If they do not
// hold, it also returns them as they were last sent.
func (n *Network) awaitUnless(ctx context.Context, what string, within time.Duration, cases []Case, known knownFailure) (_ [][]candidate.Outcome, failed []Case, _ wait.Result) {
	ginkgo.GinkgoHelper()
	n.markStep(what, cases)
	p := &polling{Network: n, cases: cases, within: within, scoutTimeout: firstScoutTimeout, doubtful: make([]bool, len(cases))}
	for i := range cases {
		p.probes = append(p.probes, cases[i].probe())
		if within == 0 && !cases[i].Want.Silent {
			p.probes[i].Timeout = LossTimeout
		}
	}
	if len(cases) > manyCases {
		p.progress = make([]stage, len(cases))
	}
	begun, superseded := false, false
	w := wait.Wait{Limit: within, Interval: n.Patiently(pollInterval), Extend: p.extension(ctx, what), Replicas: 2}
	w.Confirm = func(samples int) bool { return within == 0 || superseded || p.confirm(ctx, samples) }
	if known != nil {
		w.Known = func() bool { return known(p.sent, p.outcomes) }
	}
	clock, stop := n.clock(ctx)
	defer stop()
	var fullPollDue time.Duration
	r := w.Until(clock, func(decisive bool) bool {
		if !decisive && p.lagging != nil && clock.Elapsed() < fullPollDue && p.lagging() {
			return false
		}
		superseded, begun = begun && cases[0].superseded != nil && cases[0].superseded(), true
		p.elapsed = clock.Elapsed()
		defer func() { fullPollDue = clock.Elapsed() + fullPollEvery }()
		return superseded || p.poll(ctx, decisive)
	})
	switch {
	case superseded:
		return nil, nil, r
	case !r.Met:
		return p.outcomes, p.sent, r
	case within > 0:
		record(what, p.elapsed) // leave out the duration of the last poll, which the proxy did not cause
	}
	n.control(ctx, cases)
	n.noteServed(cases)
	return p.outcomes, nil, r
}

func (p *polling) poll(ctx context.Context, decisive bool) bool {
	all := indexes(len(p.cases))
	var silent map[int][]candidate.Outcome
	if p.within > 0 {
		var unmet []int
		open := p.before(scouted)
		silent, unmet = p.scout(ctx, open)
		p.reach(scouted, open, unmet)
		if len(unmet) > 0 && !decisive {
			p.silent = silent
			p.controlKnownFirewall(ctx)
			p.watchNodes(unmet, func(some []int) []int { _, still := p.scout(ctx, some); return still })
			return false
		}
	}
	// A scout waits only briefly, so one that times out for the first time does not decide its case.
	maps.DeleteFunc(silent, func(i int, _ []candidate.Outcome) bool { return p.silent[i] == nil })
	if p.progress != nil && len(silent) > 0 { // so many requests can overflow the socket buffer of a backend that is short of CPU
		again := make([][]candidate.Outcome, len(p.cases))
		for i := range silent {
			again[i] = silent[i]
		}
		p.resend(ctx, p.cases, slices.Sorted(maps.Keys(silent)), again)
		maps.DeleteFunc(silent, func(i int, _ []candidate.Outcome) bool { return again[i][0].Result != candidate.Dropped })
	}
	known := map[int][]candidate.Outcome{}
	maps.Copy(known, silent)
	for i, reached := range p.progress {
		if reached >= sampled {
			known[i] = p.full[i]
		}
	}
	p.sent, p.outcomes = p.cases, p.discountRouterErrors(ctx, p.cases, p.sendExcept(ctx, known, p.probes))
	if !allMet(p.cases, p.outcomes) && (decisive || onlyRateLimited(p.cases, p.outcomes)) {
		p.outcomes = p.discountRouterErrors(ctx, p.cases, p.retryLost(ctx, p.within, p.cases, p.outcomes))
	}
	unmet := unmetOf(all, p.cases, p.outcomes)
	p.full = p.outcomes
	p.reach(sampled, p.before(sampled), unmet)
	for _, i := range unmet { // slow requests are repeated only after a relapse
		c := &p.cases[i]
		p.doubtful[i] = p.doubtful[i] || !c.Want.Met([]candidate.Outcome{{Result: candidate.Dropped}}) && !c.Want.Silent && c.Interval == 0 && c.Payload == 0 && c.Wire == ""
	}
	p.watchNodes(slices.Clone(unmet), func(some []int) []int { return p.sample(ctx, some) })
	return len(unmet) == 0
}

// confirm sends a few more requests for each case, and the given number for a doubtful one. Each case addresses one node, so
// no replica hides behind another.
func (p *polling) confirm(ctx context.Context, samples int) bool {
	sent, outcomes, counts := slices.Clone(p.cases), slices.Clone(p.outcomes), make([]int, len(p.cases))
	for open := p.before(verified); len(open) > 0; {
		again, seen := p.recheck(ctx, pick(p.cases, open), pick(p.probes, open))
		seen = p.discountRouterErrors(ctx, again, p.retryLost(ctx, p.within, again, seen))
		for k, i := range open {
			sent[i], outcomes[i], counts[i] = again[k], seen[k], counts[i]+len(seen[k])
		}
		unmet, enough := unmetOf(open, again, seen), func(i int) bool { return !p.doubtful[i] || counts[i] >= samples }
		p.reach(verified, slices.DeleteFunc(slices.Clone(open), func(i int) bool { return !enough(i) }), unmet)
		if len(unmet) > 0 {
			for _, i := range unmet {
				p.doubtful[i] = true
			}
			p.sent, p.outcomes = sent, outcomes
			return false
		}
		open = slices.DeleteFunc(open, enough)
	}
	return true
}

// extension runs the controls of a failure, and gives more time to a proxy that is starting or starved.
func (p *polling) extension(ctx context.Context, what string) func(time.Duration) time.Duration {
	var forStartup time.Duration
	done := p.within == 0 || p.virtual // on a virtual clock, no node can be slow
	return func(limit time.Duration) time.Duration {
		p.control(ctx, p.cases)
		p.controlUnanswered(ctx, p.sent, p.outcomes)
		p.controlStrangers(ctx, p.sent, p.outcomes)
		if done {
			return 0
		}
		if left := p.startupTimeLeft(limit, p.sent, p.outcomes); left > 0 && forStartup == 0 {
			Record("startup", "%s: the limit of %s is extended by %.1f s because the proxy may still be starting", what, limit, left.Seconds())
			forStartup = left
			return left
		}
		done = true
		return p.controlLatency(ctx, limit, forStartup, p.sent, p.outcomes)
	}
}

// fullPollEvery is how often all cases are sent while some are unmet. It keeps their flows and affinities from expiring.
const fullPollEvery = time.Second

// watchNodes saves requests between two polls of all cases, by sending only one unmet case of each node. stillUnmet sends the
// cases with the given indexes. Nothing that it sees decides the assertion.
func (p *polling) watchNodes(unmet []int, stillUnmet func([]int) []int) {
	nodes := map[string]bool{}
	unmet = slices.DeleteFunc(unmet, func(i int) bool {
		node := p.servedBy(&p.cases[i])
		known := nodes[node]
		nodes[node] = true
		return known
	})
	p.lagging = nil
	if len(unmet) > 0 && len(unmet) < len(p.cases) && p.recorder == nil { // a timeline shows when each path changed
		p.lagging = func() bool { unmet = stillUnmet(unmet); return len(unmet) > 0 }
	}
}

// firstScoutTimeout is the initial timeout of scout requests. It doubles after each timeout, up to the default timeout of a probe.
const firstScoutTimeout = 100 * time.Millisecond

// scout sends a single request for each of the cases that expect a response. It returns the cases that this already
// shows to be unmet, and the outcomes of those that timed out. Without scouts, polling a Service that is not
// programmed yet would cost many requests, and a timeout for each.
func (p *polling) scout(ctx context.Context, cases []int) (silent map[int][]candidate.Outcome, unmet []int) {
	ginkgo.GinkgoHelper()
	cases = slices.DeleteFunc(slices.Clone(cases), func(i int) bool { return p.cases[i].Want.Silent })
	if len(cases) == 0 || p.virtual { // where waiting takes no time, scouts save nothing
		return nil, nil
	}
	scouts := pick(p.probes, cases)
	for k := range scouts {
		scouts[k].Count, scouts[k].Timeout, scouts[k].Wire = 1, p.scoutTimeout, ""
	}
	silent = map[int][]candidate.Outcome{}
	for k, os := range p.Send(ctx, scouts...) {
		i := cases[k]
		still, ok := p.cases[i].Want.forRecheck()
		switch {
		case ok && still.Met(os): // a timeout can meet the expectation too, as on the former address of a load balancer
		case os[0].Result == candidate.Dropped:
			silent[i], unmet = os, append(unmet, i)
		case ok:
			unmet = append(unmet, i)
		}
	}
	if len(silent) > 0 {
		p.scoutTimeout = min(2*p.scoutTimeout, candidate.DefaultProbeTimeout)
	}
	return silent, unmet
}

// sample sends the cases with the given indexes in full, and returns those that are unmet.
func (p *polling) sample(ctx context.Context, some []int) []int {
	ginkgo.GinkgoHelper()
	cases := pick(p.cases, some)
	return unmetOf(some, cases, p.discountRouterErrors(ctx, cases, p.Send(ctx, pick(p.probes, some)...)))
}

func (n *Network) sendExcept(ctx context.Context, known map[int][]candidate.Outcome, probes []candidate.Probe) [][]candidate.Outcome {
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

// recheck sends a few requests for each case. It returns the cases with their expectations for a small sample, and the outcomes.
func (n *Network) recheck(ctx context.Context, cases []Case, probes []candidate.Probe) ([]Case, [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	cases, probes = slices.Clone(cases), slices.Clone(probes)
	for i := range cases {
		if still, ok := cases[i].Want.forRecheck(); ok {
			if still.Text == "" {
				still.Text, still.plain = cases[i].Want.Text, cases[i].Want.plain
			}
			still.AboutSource, still.AboutPort = cases[i].Want.AboutSource, cases[i].Want.AboutPort
			cases[i].Want, probes[i].Count = still, min(probes[i].Count, recheckRequests)
		}
	}
	return cases, n.Send(ctx, probes...)
}

func allMet(cases []Case, outcomes [][]candidate.Outcome) bool {
	return len(unmetOf(indexes(len(cases)), cases, outcomes)) == 0
}

// unmetOf returns the indexes of the unmet cases. The three slices correspond to each other.
func unmetOf(indexes []int, cases []Case, outcomes [][]candidate.Outcome) (unmet []int) {
	for k, i := range indexes {
		if !cases[k].Want.Met(outcomes[k]) {
			unmet = append(unmet, i)
		}
	}
	return unmet
}

func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func pick[T any](all []T, indexes []int) []T {
	some := make([]T, len(indexes))
	for k, i := range indexes {
		some[k] = all[i]
	}
	return some
}
