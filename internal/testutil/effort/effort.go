// Package effort scales tests down under go test -short, which make test uses. make test-all and CI run them in full.
package effort

import "testing"

// Sweep skips a test that runs whole suites or many faults.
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
