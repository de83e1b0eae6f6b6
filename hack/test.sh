#!/usr/bin/env bash
# Runs all Go tests with the given flags, then lists the tests that this machine could not run (see internal/testutil/prerequisite).
set -uo pipefail
skipped=$(mktemp) || exit
trap 'rm -f "$skipped"' EXIT
export GOGC=${GOGC:-300} # the compiler and the many short processes make much garbage
cd "$(dirname "$0")/.." || exit
jobs=$(($(getconf _NPROCESSORS_ONLN) + 2)) # many tests wait for a process or a timeout
# make lint vets. internal/cli takes longest, so it starts first. The time limit is for tests that hang.
CONFORMANCE_SKIPPED_TESTS=$skipped go test -vet=off -p "$jobs" -timeout 45m "$@" ./internal/cli ./... &&
  go -C docs/examples/allocator test -vet=off "$@" ./...
status=$?
sort -u "$skipped" | awk -F '\t' '$1 != reason { reason = $1; print "\nSKIPPED: " reason } { print "  " $2 }'
exit "$status"
