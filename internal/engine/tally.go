package engine

import "github.com/service-conformance/conformance/framework/check"

// tally counts what a stage has tested, for the progress line and the verdict.
type tally struct {
	statesDone, statesPlanned int
	// These count probes: those that passed in the last planned state, those that passed in an epilogue, and those that could not be sent.
	passedProbes, passedEpilogueProbes, skippedProbes int
	handOverCount                                     int // cluster IPs passed from a deleted Service to a new one
	unfinishedScenarios                               int // planned scenarios that lost their chosen node port to another Service in every attempt
}

// advance adds to the number of tested states, and updates the progress line.
func (t *tally) advance(states int) {
	t.statesDone += states
	check.Progress(t.statesDone, t.statesPlanned, "scenario steps")
}
