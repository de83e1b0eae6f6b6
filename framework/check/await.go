package check

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
)

// flaps is how often cases that held may cease to hold before they count as unmet: nodes follow a change one after the other.
const flaps = 3

// polling is the state of a wait for cases to hold.
type polling struct {
	*Network
	cases  []Case
	probes []candidate.Probe // of each case
	watch  *stopwatch
	// limit is when the wait ends, interval the next pause, and scoutTimeout how long the next scouts wait for a response.
	limit, interval, scoutTimeout time.Duration
}

// await sends the cases until they all hold or the time is up. In the second case, it also returns them as they were
// last sent, and how often they all held for a moment.
func (n *Network) await(ctx context.Context, what string, within time.Duration, cases []Case) (_ [][]candidate.Outcome, failed []Case, _ int) {
	ginkgo.GinkgoHelper()
	n.shots.expecting(what, cases)
	probes := make([]candidate.Probe, len(cases))
	for i := range cases {
		if probes[i] = cases[i].probe(); within == 0 && !cases[i].Want.Silent {
			probes[i].Timeout = LossTimeout
		}
	}
	p := &polling{Network: n, cases: cases, probes: probes, watch: startStopwatch(), limit: within, interval: n.Patiently(pollInterval), scoutTimeout: firstPatience}
	defer p.watch.stop()
	var passed, first time.Duration // on the candidate's clock
	var forStartup time.Duration
	var silentBefore map[int][]candidate.Outcome
	all, held, paced := indexes(len(cases)), 0, false
	for polled := false; ; polled = true {
		if polled && cases[0].superseded != nil && cases[0].superseded() {
			return nil, nil, 0
		}
		var silent map[int][]candidate.Outcome
		if within > 0 {
			var unmet []int
			if silent, unmet = p.scout(ctx, all); len(unmet) > 0 && p.watch.elapsed() < p.limit {
				silentBefore = silent
				p.awaitNodes(ctx, unmet, func(some []int) []int { _, still := p.scout(ctx, some); return still })
				continue
			}
		}
		// A scout waits only briefly, so one that times out for the first time does not decide its case.
		maps.DeleteFunc(silent, func(i int, _ []candidate.Outcome) bool { return silentBefore[i] == nil })
		outcomes := n.refusedOnly(ctx, cases, n.sendExcept(ctx, silent, probes))
		if !n.virtual {
			passed = p.watch.elapsed()
		}
		sent, met, last := cases, allMet(cases, outcomes), false
		if last = !met && passed >= p.limit; last || !met && onlyWithheld(cases, outcomes) {
			outcomes = n.refusedOnly(ctx, cases, n.findLost(ctx, within, cases, outcomes))
			met = allMet(cases, outcomes)
		}
		if met {
			if held++; held == 1 {
				first = passed
			}
			again, looked := cases, outcomes
			if within > 0 {
				again, looked = n.lookAgain(ctx, cases, probes)
				looked = n.refusedOnly(ctx, again, n.findLost(ctx, within, again, looked))
			}
			if allMet(again, looked) {
				n.control(ctx, cases)
				n.noteServed(cases)
				if within > 0 { // else nothing was waited for
					record(what, first)
				}
				return outcomes, nil, held
			}
			sent, outcomes = again, looked
		}
		if last || held > flaps {
			n.control(ctx, cases)
			n.controlUnanswered(ctx, sent, outcomes)
			n.controlStrangers(ctx, sent, outcomes)
			if last && !paced && within > 0 && !n.virtual { // a virtual clock waits for every node
				if left := n.startupTimeLeft(within, sent, outcomes); left > 0 && forStartup == 0 {
					forStartup, p.limit = left, p.watch.elapsed()+left
					Record("startup", "%s: the limit of %s is extended by %.1f s because the proxy may still be starting", what, within, left.Seconds())
					continue
				}
				paced = true
				if took := n.controlPace(ctx, within, forStartup, sent, outcomes); took > 0 {
					p.limit = p.watch.elapsed() + took
					continue
				}
			}
			return outcomes, sent, held
		}
		if n.virtual {
			passed += p.interval
			n.pause(ctx, p.interval)
			p.interval = min(2*p.interval, time.Second)
		} else {
			p.awaitNodes(ctx, unmetOf(all, sent, outcomes), func(some []int) []int { return p.sample(ctx, some) })
		}
	}
}

// fullPollEvery is how often all cases are sent while some are unmet. It keeps their flows and affinities from expiring.
const fullPollEvery = time.Second

// awaitNodes pauses between two polls of all cases. A node programs a change at once, so until that has happened it polls
// only one of the node's unmet cases. stillUnmet sends the cases with the given indexes. Nothing that it sees decides
// the assertion.
func (p *polling) awaitNodes(ctx context.Context, unmet []int, stillUnmet func([]int) []int) {
	ginkgo.GinkgoHelper()
	nodes := map[string]bool{}
	unmet = slices.DeleteFunc(unmet, func(i int) bool {
		node := p.servedBy(&p.cases[i])
		known := nodes[node]
		nodes[node] = true
		return known
	})
	until := min(p.watch.elapsed()+fullPollEvery, p.limit)
	everyCase := len(unmet) == len(p.cases) || p.shots != nil // a timeline shows when each path changed
	for len(unmet) > 0 {
		p.pause(ctx, p.interval)
		p.interval = p.nextPause(p.interval, p.watch.elapsed(), p.limit)
		if everyCase || p.watch.elapsed() >= until {
			return
		}
		unmet = stillUnmet(unmet)
	}
}

// nextPause is the time between two polls after a wait of that length: a tenth of the wait. So polling does not slow
// down a slow candidate, and the time is known within a tenth. It does not reach beyond the bound: that would be more
// time for the candidate.
func (n *Network) nextPause(pause, waited, within time.Duration) time.Duration {
	return min(2*pause, max(n.Patiently(shortPause), min(waited/10, within-waited)))
}

// shortPause is what a pause grows to however short the wait was, times the candidate's patience.
const shortPause = 200 * time.Millisecond

// firstPatience is how long the first scouts wait for a response. After a timeout, later ones wait longer, up to the
// default timeout of a probe.
const firstPatience = 100 * time.Millisecond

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
		still, ok := p.cases[i].Want.again()
		switch {
		case ok && still.Met(os): // also by a timeout, as on the former address of a load balancer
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
	return unmetOf(some, cases, p.refusedOnly(ctx, cases, p.Send(ctx, pick(p.probes, some)...)))
}

// sendExcept is Send for all probes but those whose outcomes are known.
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
		if outcomes[i] = known[i]; outcomes[i] == nil {
			outcomes[i], sent = sent[0], sent[1:]
		}
	}
	return outcomes
}

// lookAgain sends a few requests for each case, and returns what is expected of them and their outcomes.
func (n *Network) lookAgain(ctx context.Context, cases []Case, probes []candidate.Probe) ([]Case, [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	cases, probes = slices.Clone(cases), slices.Clone(probes)
	for i := range cases {
		if still, ok := cases[i].Want.again(); ok {
			if still.Text == "" {
				still.Text, still.plain = cases[i].Want.Text, cases[i].Want.plain
			}
			still.AboutSource, still.AboutPort = cases[i].Want.AboutSource, cases[i].Want.AboutPort
			cases[i].Want, probes[i].Count = still, min(probes[i].Count, shotsAgain)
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

// indexes returns 0 to n-1.
func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// pick returns a copy of the elements with the given indexes.
func pick[T any](all []T, indexes []int) []T {
	some := make([]T, len(indexes))
	for k, i := range indexes {
		some[k] = all[i]
	}
	return some
}
