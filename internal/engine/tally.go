package engine

import "github.com/service-conformance/conformance/framework/check"

// tally counts what a stage has tested, for the progress line and the verdict.
type tally struct {
	statesDone, statesPlanned int
	// held and later count the probes that passed in the last planned state and in an epilogue. skipped probes could not be sent.
	held, later, skipped int
	handOvers            int // cluster IPs passed from a deleted Service to a new one
	unfinished           int // planned scenarios that lost a node port in every attempt
}

// advance reports that some more states have been tested.
func (t *tally) advance(states int) {
	t.statesDone += states
	check.Progress(t.statesDone, t.statesPlanned, "scenario steps")
}
