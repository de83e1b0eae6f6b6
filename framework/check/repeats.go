package check

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Once a MUST has failed, the run cannot pass, and another failure of the same MUST adds little. So an assertion stops waiting
// early if its failing cases count only against requirements that have already failed. Otherwise it waits the full time.

// AlreadyFailed returns the MUST requirements that other checks of the run have failed so far, apart from known deviations.
func AlreadyFailed() []spec.ID {
	if harness.Active.Failed == nil {
		return nil
	}
	return harness.Active.Failed()
}

// SharedTriggers extends and returns the run-wide list of triggers: minimal Service settings known to cause a failure. The types are not a stable API.
func SharedTriggers(add ...verdict.Trigger) []verdict.Trigger {
	if harness.Active.Triggers == nil {
		return nil
	}
	return harness.Active.Triggers(add)
}

// earlyStopPredicate returns a predicate that ends a wait early for known or repeated failures, or nil if none are possible. If the
// predicate finds a broken network path, it sets *pathBroken, and the caller must restart the assertion without the cases on that path.
func (n *Network) earlyStopPredicate(ctx context.Context, what string, within time.Duration, cases []Case, pathBroken *bool) knownFailurePredicate {
	var failed []spec.ID
	if within == ConvergenceBound && harness.Active.MaxWait == 0 {
		failed = AlreadyFailed()
	}
	repeats := func(c Case) bool { return len(failed) > 0 && containsAll(failed, requirementsBlamedFor(&c)) }
	onFailedPath := func(c Case) bool {
		return len(failed) > 0 && slices.Contains(failed, n.pathOf(&c).requirement()) && n.mayBeBrokenPath(&c, nil)
	}
	deviates, pathsTried := n.mayStopAtKnownFailure(within), false
	if !deviates && !slices.ContainsFunc(cases, repeats) && !slices.ContainsFunc(cases, onFailedPath) {
		return nil
	}
	return func(sent []Case, outcomes [][]candidate.Outcome) bool {
		unmet := unmetIndexes(indexesUpTo(len(sent)), sent, outcomes)
		every := func(is func(Case) bool) bool {
			return !slices.ContainsFunc(unmet, func(i int) bool { return !is(sent[i]) })
		}
		switch {
		case deviates && onlyKnownFailures(n.toReportCases(what, within, 0, sent, outcomes)...):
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
func requirementsBlamedFor(c *Case) (ids []spec.ID) {
	if c.Decides != "" {
		return []spec.ID{c.Decides}
	}
	note(func(*ledger) { ids, _ = current.brokenBy(nil) })
	return ids
}

func containsAll(set, ids []spec.ID) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id spec.ID) bool { return !slices.Contains(set, id) })
}
