// Package effort scales tests down under go test -short, which make test uses. make test-all and CI run them in full.
package effort

import "testing"

// Sweep skips a test that runs whole suites, many faults or many shards, or reads whole plans or all bundles.
func Sweep(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-all runs this sweep")
	}
}

// Samples returns how many of n seeded inputs a test tries.
func Samples[N int | uint64](n N) N {
	if testing.Short() {
		return max(1, n/8)
	}
	return n
}

// Cases returns the rows of a table that a test tries, if each starts the program. Under -short, that is every eighth.
func Cases[T any](rows []T) (tried []T) {
	for i, row := range rows {
		if !testing.Short() || i%8 == 0 {
			tried = append(tried, row)
		}
	}
	return tried
}
