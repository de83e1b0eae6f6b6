package check

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
)

// knownFailureTest returns a predicate that ends a wait early if known deviations accept all that is unmet, or nil if they cannot.
// Any other failure gets the full time, because a slow proxy would fail a shorter wait too.
func (n *Network) knownFailureTest(what string, within time.Duration) knownFailurePredicate {
	if !state.MayStopAtKnownFailure(within) {
		return nil
	}
	return func(sent []Case, outcomes [][]candidate.Outcome) bool {
		aboutAnother := func(i int) bool { return sent[i].Decides != "" }
		return !slices.ContainsFunc(unmetIndexes(indexesUpTo(len(sent)), sent, outcomes), aboutAnother) &&
			state.OnlyKnownFailures(n.toReportCases(what, within, 0, sent, outcomes)...)
	}
}
