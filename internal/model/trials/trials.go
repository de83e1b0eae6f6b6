// Package trials says how much a number of independent trials shows.
package trials

import "math"

// ShareMissed is the inverse of check.TrialsUntil for any probability of error: n independent trials miss an event that is more
// likely than the result with less than that probability.
func ShareMissed(n int, probability float64) float64 {
	return -math.Expm1(math.Log(probability) / float64(n))
}
