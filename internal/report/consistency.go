package report

import (
	"math"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// TimeToConsistency is the time from a change until every probed client saw its effect, in seconds on the tested implementation's clock. It includes the
// polling delay: at most 0.2 s, or 1 s if the assertion also expects some probes to go unanswered.
type TimeToConsistency struct {
	Changes int     `json:"changes"`
	P50     float64 `json:"p50Seconds"`
	P99     float64 `json:"p99Seconds"`
	Max     float64 `json:"maxSeconds"`
}

// consistencySeconds returns, for each change that the proxy suite timed, how many seconds passed until every client saw its effect.
func (r *Report) consistencySeconds() (seconds []float64) {
	for i := range r.Checks {
		for _, c := range r.Checks[i].Convergence {
			if r.Checks[i].Suite == string(spec.Proxy) {
				seconds = append(seconds, c.Seconds)
			}
		}
	}
	return seconds
}

// summarizeConsistency returns the percentiles of the measured times to consistency, or nil if there are no measurements.
func (r *Report) summarizeConsistency() *TimeToConsistency {
	seconds := r.consistencySeconds()
	if len(seconds) == 0 {
		return nil
	}
	slices.Sort(seconds)
	rank := func(p float64) float64 { return seconds[max(0, int(math.Ceil(p*float64(len(seconds))))-1)] } // percentile by the nearest-rank method
	return &TimeToConsistency{Changes: len(seconds), P50: rank(0.5), P99: rank(0.99), Max: seconds[len(seconds)-1]}
}
