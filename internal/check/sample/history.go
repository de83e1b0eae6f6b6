package sample

import (
	"github.com/service-conformance/conformance/framework/candidate"
)

// History sums up the results of one case during a wait. A proxy that has yet to apply a change is wrong in all requests, or in the share of one
// backend. A rarer wrong result passes a normal sample sooner or later, so the sample that ends the wait must fit the share that was seen.
type History struct {
	// streak counts the right results since the last wrong one.
	streak int
	// relapses counts the samples in which a wrong result followed a right one, and requestsPerError is the highest average distance between their wrong results.
	relapses         int
	requestsPerError float64
}

const (
	// minRelapses is how often a case must relapse before its sample grows. A single relapse may be a lost packet.
	minRelapses = 2
	// minErrorShare is the smallest share of wrong results that a sample is sized to find.
	minErrorShare = 0.01
)

// Add records the outcomes of one sample. The function met must accept any part of a correct sample.
func (h *History) Add(met func([]candidate.Outcome) bool, outcomes []candidate.Outcome) {
	if met(outcomes) {
		h.streak += len(outcomes)
		return
	}
	wrong, next := 0, 0 // next is the index after the last wrong result
	for k := range outcomes {
		if !met(outcomes[next : k+1]) {
			wrong, next = wrong+1, k+1
		}
	}
	if sent := h.streak + next; sent > wrong {
		h.relapses, h.requestsPerError = h.relapses+1, max(h.requestsPerError, float64(sent)/float64(wrong))
	}
	h.streak = len(outcomes) - next
}

// Missing returns how many more right results the case needs. It assumes half the lowest share of wrong results so far, which is only an estimate.
func (h *History) Missing() int {
	if h.relapses < minRelapses {
		return 0
	}
	return max(0, TrialsUntil(max(minErrorShare, 0.5/h.requestsPerError))-h.streak)
}
