package check

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// This file supports checks that test many requirements at once, and must diagnose a failure to learn which one is violated.

// Observation is the result of one case.
type Observation struct {
	// Outcomes is nil if the case was skipped, because it needs an unclaimed feature or something that the environment lacks. If the
	// answered requests fail the case by themselves, the few that timed out are left out, as they are from the facts of Case.
	Outcomes []candidate.Outcome
	// Failure is the failure message, with the expected and observed result. It is empty if the case passed.
	Failure string
	// Case holds the expected and observed result in structured form, for Finding.Observations. Its Go type is not a stable API.
	Case verdict.Case
}

// Await is like ExpectWithin, except that it returns the result of each case instead of failing the check.
func (n *Network) Await(ctx context.Context, what string, within time.Duration, cases ...Case) []Observation {
	ginkgo.GinkgoHelper()
	return n.AwaitUnless(ctx, what, within, nil, cases...)
}

// AwaitUnless is like Await, but gives up after a quarter of the time limit if the optional predicate accepts every failing case.
func (n *Network) AwaitUnless(ctx context.Context, what string, within time.Duration, known func(index int, o Observation) bool, cases ...Case) []Observation {
	ginkgo.GinkgoHelper()
	s := n.selectCases(cases)
	if len(s.cases) == 0 {
		return make([]Observation, len(cases))
	}
	var onlyKnown knownFailurePredicate
	if known != nil {
		onlyKnown = func(sent []Case, outcomes [][]candidate.Outcome) bool {
			seen := n.observations(what, wait.Result{Limit: within}, len(cases), s.originalIndexes, sent, outcomes)
			return !slices.ContainsFunc(s.originalIndexes, func(i int) bool { return seen[i].Failure != "" && !known(i, seen[i]) })
		}
	}
	outcomes, failed, waited := n.awaitUnless(ctx, what, Bounded(n.Patiently(within)), s.cases, onlyKnown)
	if n.leaveOutUnserved(ctx, what, waited, &s, &failed, &outcomes) {
		return n.AwaitUnless(ctx, what, within, known, cases...)
	}
	if failed != nil {
		n.PodsLive(ctx)
		s.cases = failed
		if onlyKnown == nil || !onlyKnown(failed, outcomes) { // a generated check deletes its objects before it reports a failure
			state.CallOnFailure(ctx)
		}
	}
	defer n.noteAssertion(what, s.cases, outcomes, false)
	return n.observations(what, waited, len(cases), s.originalIndexes, s.cases, outcomes)
}

// Glance sends the cases once, without polling or testing the network. Use the results to explain a failure, never to establish one.
func (n *Network) Glance(ctx context.Context, what string, cases ...Case) []Observation {
	ginkgo.GinkgoHelper()
	s := n.selectCases(cases)
	if len(s.cases) == 0 {
		return make([]Observation, len(cases))
	}
	p := casePoller{Network: n, cases: s.cases, precheckTimeout: candidate.DefaultProbeTimeout}
	for i := range s.cases {
		p.probes = append(p.probes, s.cases[i].probe())
	}
	silent, _ := p.sendPrechecks(ctx, indexesUpTo(len(s.cases)))
	outcomes := n.sendProbesWithoutOutcomes(ctx, silent, p.probes)
	defer n.noteAssertion(what, s.cases, outcomes, false)
	return n.observations(what, wait.Result{}, len(cases), s.originalIndexes, s.cases, outcomes)
}

// observations returns count observations, with the result of sent[k] at index places[k]. The other elements are zero.
func (n *Network) observations(what string, waited wait.Result, count int, places []int, sent []Case, outcomes [][]candidate.Outcome) []Observation {
	Asserted()
	all := make([]Observation, count)
	for k, c := range n.toReportCases(what, waited.Limit, 0, sent, outcomes) {
		o := &all[places[k]]
		o.Outcomes, o.Case = outcomes[k], c
		if !c.Met {
			o.Outcomes = withoutIncidentalLosses(&sent[k], outcomes[k])
			o.Failure = describeFailedCases(what, waited.Limit, waited.Relapses, sent[k:k+1], outcomes[k:k+1])
		}
	}
	return all
}
