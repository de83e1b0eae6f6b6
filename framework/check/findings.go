package check

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// This file supports checks that test many requirements at once, and must diagnose a failure to learn which one is violated.

// CanTest reports whether the requirements apply to the implementation, and the environment can test them.
func (cp *ControlPlane) CanTest(ids ...spec.ID) bool { return harness.Active.CanTest(ids...) }

// CanRelyOn is like CanTest, except that the core profile need not be claimed. An implementation that claims only its own part,
// such as load balancers, runs in a cluster that provides the rest.
func (cp *ControlPlane) CanRelyOn(ids ...spec.ID) bool {
	withCore := harness.Active
	if harness.Active.Profiles != nil {
		withCore.Profiles = append(slices.Clip(harness.Active.Profiles), spec.ProfileCore)
	}
	return withCore.CanTest(ids...)
}

// NeedClaimed ends the check as not applicable unless the implementation claims the features of the requirements.
func NeedClaimed(ids ...spec.ID) {
	ginkgo.GinkgoHelper()
	for _, id := range ids {
		if feature := spec.Default().Get(id).Feature; !isClaimed(feature) {
			skip(verdict.UsesUnclaimed, unclaimedReason(feature))
		} else if spec.IsOptional(feature) {
			noteFeatureUse(feature)
		}
	}
}

// mayStopAtKnownFailure reports whether a wait may end early: the check must be known to fail its only requirement, be past setup, and use the default limit.
func (n *Network) mayStopAtKnownFailure(limit time.Duration) (expected bool) {
	note(func(l *ledger) {
		d := current.declared
		expected = d.IsExpectedToFail() && limit == ConvergenceBound && len(d.Requirements) == 1 && (l.pastSetUp || l.converged)
	})
	return expected
}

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
			n.callOnFailure(ctx)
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

// Finding records that a check saw a requirement violated.
type Finding struct {
	Requirement spec.ID
	Message     string
	// Uses are the optional features without which the failure does not occur.
	Uses []string
	// Commands are shell commands that reproduce the failure.
	Commands []string
	// Services names the Services that the failure is about, if the check has others. A reproducer script creates only these.
	Services []string
	// Observations are the cases that show the failure. Their Go type is not a stable API.
	Observations []verdict.Case
	// Context, if set, replaces the objects and steps that would be derived from the check's requests. Its Go type is not a stable API.
	Context *verdict.Context

	// history ends with the wrong response of a Violation.
	history *history.History
	// confirmed is set if no outside event, such as an API server outage, had disturbed the check when it saw the failure.
	confirmed bool
}

// FailWith fails the check with the given findings, which may be about requirements that the check did not declare. If
// othersMet is true, the check's other requirements were seen to hold. If it is false, they get no verdict.
func FailWith(othersMet bool, findings ...Finding) {
	ginkgo.GinkgoHelper()
	if current == nil {
		ginkgo.Fail(findingsText(findings))
	}
	endAfterWrongWrite(findings...)
	current.failures, current.diagnosed = append(current.failures, findings...), true
	current.stoppedEarly = !othersMet
	current.finish()
}

func firstFindingPerRequirement(findings []Finding) (first []Finding) {
	for _, f := range findings {
		if !slices.ContainsFunc(first, func(g Finding) bool { return g.Requirement == f.Requirement }) {
			first = append(first, f)
		}
	}
	return first
}

func findingsText(findings []Finding) string {
	var messages []string
	for _, f := range firstFindingPerRequirement(findings) {
		messages = append(messages, string(f.Requirement)+" is broken, "+f.Message)
	}
	return strings.Join(messages, "\n\n")
}

func (r *running) addFindingsToFailure(failure *result.Failure) {
	var commands []string
	failure.Uses = nil
	for _, f := range firstFindingPerRequirement(r.failures) {
		commands = append(commands, f.Commands...)
		if r.diagnosed || slices.ContainsFunc(f.Observations, func(c verdict.Case) bool { return c.Client.Kind != "" }) {
			failure.Uses = append(failure.Uses, f.Uses)
		}
	}
	if r.diagnosed {
		failure.Reproduce = commands
	}
}
