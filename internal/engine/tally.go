package engine

import "github.com/service-conformance/conformance/internal/check/progress"

// tally counts the scenario states and probes that a check has tested, for the progress line and the verdict.
type tally struct {
	statesDone, statesPlanned int
	// These count probes: those that passed in the last planned state, those that passed in an epilogue (an extra
	// state, such as a final deletion), and those that could not be sent.
	passedProbes, passedEpilogueProbes, skippedProbes int
	ipHandoverCount                                   int // cluster IPs passed from a deleted Service to a new one
	unfinishedScenarios                               int // planned scenarios that lost their chosen node port to another Service in every attempt
}

func (t *tally) advance(states int) {
	t.statesDone += states
	progress.Count(t.statesDone, t.statesPlanned, "scenario steps")
}
