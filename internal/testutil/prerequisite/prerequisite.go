// Package prerequisite skips tests that lack a prerequisite, such as a program. `make test` lists the skipped tests, and CI fails them.
package prerequisite

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

const (
	requireAllEnvVar  = "CONFORMANCE_REQUIRE_ALL_TESTS" // if set, a missing prerequisite is a failure
	skippedListEnvVar = "CONFORMANCE_SKIPPED_TESTS"     // a file that collects the skipped tests
)

// Require skips the test if missingErr is not nil. If $CONFORMANCE_REQUIRE_ALL_TESTS is set, it fails the test instead.
func Require(t testing.TB, missingErr error) {
	t.Helper()
	if missingErr == nil {
		return
	}
	if os.Getenv(requireAllEnvVar) != "" {
		t.Fatalf("%s is set, but this test cannot run: %v", requireAllEnvVar, missingErr)
	}
	if path := os.Getenv(skippedListEnvVar); path != "" {
		list, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err == nil {
			_, err = fmt.Fprintf(list, "%q\t%s\n", missingErr, t.Name())
			err = errors.Join(err, list.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Skip(missingErr)
}
