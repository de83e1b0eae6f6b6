package check

import (
	"github.com/service-conformance/conformance/internal/check/sample"
)

// FalseAlarm bounds the probability that a statistical assertion fails on a correct implementation.
const FalseAlarm = sample.FalseAlarm

// TrialsUntil returns the smallest number of independent trials after which an event of probability p (0 < p <= 1) has
// happened at least once. The probability of error is below FalseAlarm.
func TrialsUntil(p float64) int { return sample.TrialsUntil(p) }

// OrderedBy returns the smallest number of random, distinct values that come in one given order (for example ascending)
// with a probability below FalseAlarm.
func OrderedBy() int {
	n, p := 1, 1.0
	for p >= FalseAlarm {
		n++
		p /= float64(n)
	}
	return n
}
