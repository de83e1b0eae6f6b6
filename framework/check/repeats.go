package check

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
)

// Once a MUST has failed, the run cannot pass, and another failure of the same MUST adds little. So an assertion stops waiting
// early if its failing cases count only against requirements that have already failed. Otherwise it waits the full time.

// earlyStopPredicate returns a predicate that ends a wait early for known or repeated failures, or nil if none are possible. If the
// predicate finds a broken network path, it sets *pathBroken, and the caller must restart the assertion without the cases on that path.
func (n *Network) earlyStopPredicate(ctx context.Context, what string, within time.Duration, cases []Case, pathBroken *bool) knownFailurePredicate {
	var failed []spec.ID
	if within == ConvergenceBound && harness.Active.MaxWait == 0 {
		failed = state.AlreadyFailed()
	}
	repeats := func(c Case) bool { return len(failed) > 0 && containsAll(failed, requirementsBlamedFor(&c)) }
	onFailedPath := func(c Case) bool {
		return len(failed) > 0 && slices.Contains(failed, n.pathOf(&c).requirement()) && n.mayBeBrokenPath(&c, nil)
	}
	deviates, pathsTried := state.MayStopAtKnownFailure(within), false
	if !deviates && !slices.ContainsFunc(cases, repeats) && !slices.ContainsFunc(cases, onFailedPath) {
		return nil
	}
	return func(sent []Case, outcomes [][]candidate.Outcome) bool {
		unmet := unmetIndexes(indexesUpTo(len(sent)), sent, outcomes)
		every := func(is func(Case) bool) bool {
			return !slices.ContainsFunc(unmet, func(i int) bool { return !is(sent[i]) })
		}
		switch {
		case deviates && state.OnlyKnownFailures(n.toReportCases(what, within, 0, sent, outcomes)...):
			return true
		case every(repeats):
			Record("shorter wait", "%s: what is unmet has already failed in this run", what)
			return true
		case !pathsTried && every(onFailedPath):
			n.verifyUnansweredClients(ctx, sent, outcomes)
			pathsTried, *pathBroken = true, len(n.diagnosePaths(ctx, what, within, sent, outcomes, unmet)) < len(unmet)
		}
		return *pathBroken
	}
}

// requirementsBlamedFor returns the requirements that a failure of the case would count against, at this point of the running check.
func requirementsBlamedFor(c *Case) []spec.ID {
	if c.Decides != "" {
		return []spec.ID{c.Decides}
	}
	return state.WouldBreak()
}

func containsAll(set, ids []spec.ID) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id spec.ID) bool { return !slices.Contains(set, id) })
}
