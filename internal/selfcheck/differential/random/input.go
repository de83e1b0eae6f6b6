package random

import "math/rand/v2"

// One is true once in n times.
func One(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

// Pick chooses one of them.
func Pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
