package random

import "math/rand/v2"

// One returns true with probability 1/n.
func One(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

// Pick returns a random element of from.
func Pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
