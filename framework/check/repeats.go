package check

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Once a MUST has failed, the run cannot pass, and a further failure of it says little. So an assertion stops waiting early if
// what is still unmet would count only against such requirements. Any other failure gets its full time to go away.

// AlreadyFailed returns the MUST requirements that other checks of the run have failed so far, without an excuse.
func AlreadyFailed() []spec.ID {
	if setup.Failed == nil {
		return nil
	}
	return setup.Failed()
}

// SharedTriggers tells the other checks of the run about triggers, and returns all that they have shared. Its Go types are not a
// stable API.
func SharedTriggers(add ...verdict.Trigger) []verdict.Trigger {
	if setup.Triggers == nil {
		return nil
	}
	return setup.Triggers(add)
}

// awaitUnlessRepeated is await for an assertion, and also returns the limit that applied. If it finds that a path is broken, the
// limit is 0 and nothing else is returned: the assertion has to start over without the cases of that path.
func (n *Network) awaitUnlessRepeated(ctx context.Context, what string, within time.Duration, cases []Case) (_ [][]candidate.Outcome, failed []Case, held int, limit time.Duration) {
	ginkgo.GinkgoHelper()
	var known []spec.ID
	if within == n.Patiently(ConvergenceBound) {
		known = AlreadyFailed()
	}
	repeats := func(c Case) bool { return len(known) > 0 && containsAll(known, blamedFor(&c)) }
	onFailedPath := func(c Case) bool {
		return len(known) > 0 && slices.Contains(known, n.pathOf(&c).requirement()) && n.suspect(&c, nil)
	}
	if slices.ContainsFunc(cases, repeats) || slices.ContainsFunc(cases, onFailedPath) {
		outcomes, failed, held := n.await(ctx, what, within/4, cases)
		if failed == nil {
			return outcomes, nil, held, within / 4
		}
		unmet := unmetOf(indexes(len(failed)), failed, outcomes)
		every := func(is func(Case) bool) bool {
			return len(unmet) > 0 && !slices.ContainsFunc(unmet, func(i int) bool { return !is(failed[i]) })
		}
		if every(repeats) {
			Record("shorter wait", "%s: what is unmet has already failed in this run", what)
			return outcomes, failed, held, within / 4
		}
		if every(onFailedPath) && len(n.blamePaths(ctx, failed, outcomes, unmet)) < len(unmet) {
			return nil, nil, 0, 0
		}
	}
	outcomes, failed, held := n.await(ctx, what, within, cases)
	return outcomes, failed, held, within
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

// containsAll is false if there are no ids.
func containsAll(set, ids []spec.ID) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id spec.ID) bool { return !slices.Contains(set, id) })
}
