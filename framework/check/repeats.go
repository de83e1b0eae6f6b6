package check

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Once a MUST has failed, the run cannot pass, and another failure of the same MUST adds little. So an assertion stops waiting early if
// its failing cases would count only against such requirements. Any other failure gets its full time to go away.

// AlreadyFailed returns the MUST requirements that other checks of the run have failed so far, apart from known deviations.
func AlreadyFailed() []spec.ID {
	if setup.Failed == nil {
		return nil
	}
	return setup.Failed()
}

// SharedTriggers shares failure triggers with the run's other checks, and returns all of them. Its Go types are not a stable API.
func SharedTriggers(add ...verdict.Trigger) []verdict.Trigger {
	if setup.Triggers == nil {
		return nil
	}
	return setup.Triggers(add)
}

// failedBefore returns a predicate that lets an assertion stop waiting early, or nil if there can be no reason to. If the predicate
// finds a broken path, it sets pathBroken: the assertion has to start over without the cases of that path.
func (n *Network) failedBefore(ctx context.Context, what string, within time.Duration, cases []Case, pathBroken *bool) knownFailure {
	var failed []spec.ID
	if within == ConvergenceBound && setup.MaxWait == 0 {
		failed = AlreadyFailed()
	}
	repeats := func(c Case) bool { return len(failed) > 0 && containsAll(failed, blamedFor(&c)) }
	onFailedPath := func(c Case) bool {
		return len(failed) > 0 && slices.Contains(failed, n.pathOf(&c).requirement()) && n.pathSuspected(&c, nil)
	}
	deviates, pathsTried := n.expectsFailure(within), false
	if !deviates && !slices.ContainsFunc(cases, repeats) && !slices.ContainsFunc(cases, onFailedPath) {
		return nil
	}
	return func(sent []Case, outcomes [][]candidate.Outcome) bool {
		unmet := unmetOf(indexes(len(sent)), sent, outcomes)
		every := func(is func(Case) bool) bool {
			return !slices.ContainsFunc(unmet, func(i int) bool { return !is(sent[i]) })
		}
		switch {
		case deviates && onlyKnownFailures("", n.recordedCases(what, within, 0, sent, outcomes)...):
			return true
		case every(repeats):
			Record("shorter wait", "%s: what is unmet has already failed in this run", what)
			return true
		case !pathsTried && every(onFailedPath):
			n.controlUnanswered(ctx, sent, outcomes)
			pathsTried, *pathBroken = true, len(n.blamePaths(ctx, what, within, sent, outcomes, unmet)) < len(unmet)
		}
		return *pathBroken
	}
}

// blamedFor returns the requirements that a failure of the case would count against, at this point of the running check.
func blamedFor(c *Case) (ids []spec.ID) {
	if c.Decides != "" {
		return []spec.ID{c.Decides}
	}
	note(func(l *ledger) {
		ids = current.subject()
		if behind := setUpOf(ids); behind != "" && !l.pastSetUp && !l.usedDeciding {
			ids = []spec.ID{behind}
		}
	})
	return ids
}

func containsAll(set, ids []spec.ID) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id spec.ID) bool { return !slices.Contains(set, id) })
}
