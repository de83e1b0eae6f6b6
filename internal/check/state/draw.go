package state

import "github.com/service-conformance/conformance/internal/check/harness"

// Draw advances the named sequence of node ports or cluster IPs, and returns its position. The workers on one cluster share their sequences.
func Draw(sequence string) int {
	if position := Share(harness.Lessons{Sequence: sequence}).Position; position > 0 {
		return position
	}
	return harness.Learned().Draws.Next(sequence)
}
