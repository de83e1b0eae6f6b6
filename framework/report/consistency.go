package report

import (
	"math"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// TimeToConsistency is the time from a change until every probed client saw its effect, in seconds on the candidate's clock.
// It includes the polling delay: at most 0.2 s, or 1 s if the assertion also expects some probes to go unanswered.
type TimeToConsistency struct {
	Changes int     `json:"changes"`
	P50     float64 `json:"p50Seconds"`
	P99     float64 `json:"p99Seconds"`
	Max     float64 `json:"maxSeconds"`
}

// timeToConsistency summarizes the measurements of the proxy suite. It returns nil if there are none.
func timeToConsistency(results []check.Result) *TimeToConsistency {
	var seconds []float64
	for _, r := range results {
		if r.Suite != string(spec.Proxy) {
			continue
		}
		for _, c := range r.Convergence {
			seconds = append(seconds, c.Seconds)
		}
	}
	if len(seconds) == 0 {
		return nil
	}
	slices.Sort(seconds)
	rank := func(p float64) float64 { return seconds[max(0, int(math.Ceil(p*float64(len(seconds))))-1)] } // nearest rank
	return &TimeToConsistency{Changes: len(seconds), P50: rank(0.5), P99: rank(0.99), Max: seconds[len(seconds)-1]}
}
