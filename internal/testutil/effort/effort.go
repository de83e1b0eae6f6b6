// Package effort scales tests down under go test -short, which make test uses. make test-all and CI run them in full.
package effort

import "testing"

// Sweep skips the test under -short. Call it in expensive tests, such as those that run whole suites or many faults, or read all bundles.
func Sweep(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-all runs this sweep")
	}
}

// Samples returns how many random inputs a test should try: n, or an eighth of n under -short.
func Samples[N int | uint64](n N) N {
	if testing.Short() {
		return max(1, n/8)
	}
	return n
}

// Cases returns all rows of a test table, or every eighth row under -short. Use it if each row starts the conformance binary.
func Cases[T any](rows []T) (tried []T) {
	for i, row := range rows {
		if !testing.Short() || i%8 == 0 {
			tried = append(tried, row)
		}
	}
	return tried
}
